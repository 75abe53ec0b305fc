package remote

import (
	"cmp"
	"context"
	"fmt"
	"net/url"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/internal/audit"
)

// Reader reads the trail in order, from whichever server has the next record. It continues across a restore.
type Reader struct {
	Client *client.Client
	// Last is the last record that was read. The zero Record starts at the oldest one.
	Last audit.Record

	server int
}

// Next returns the next lines, which form a chain, and the first of them as a record. It returns no lines if no server that answers has
// more. The first record follows the previous call's last one, unless no server has such a record.
func (r *Reader) Next(ctx context.Context) (lines []string, first audit.Record, err error) {
	query := url.Values{"after": {fmt.Sprint(r.Last.Sequence)}, "incarnation": {fmt.Sprint(r.Last.Incarnation)}}
	last, start, answered := r.Last, r.server, false
	var failure, damage error
	for i := 0; i < r.Client.Servers() && !first.Follows(r.Last); i++ {
		server := (start + i) % r.Client.Servers()
		page, err := ask(ctx, r.Client.Only(server), query)
		if err != nil {
			failure = err
			continue
		}
		records, err := audit.ParseAll(page.Lines)
		answered, damage = true, cmp.Or(damage, err)
		if len(records) == 0 || lines != nil && !records[0].Follows(r.Last) && records[0].Compare(first.Position) >= 0 {
			continue
		}
		n := 1
		for n < len(records) && records[n].Follows(records[n-1]) {
			n++
		}
		lines, first, last, r.server = page.Lines[:n], records[0], records[n-1], server
	}
	switch {
	case !answered:
		return nil, first, failure
	case lines == nil:
		return nil, first, cmp.Or(damage, ctx.Err())
	}
	r.Last = last
	return lines, first, nil
}
