package remote

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"sync"
	"time"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/internal/foundation/audit"
	"pentad.dev/pentad/process/backoff"
)

// headStart is how long only the server of the last records is asked, so that a long export usually loads each page once.
const headStart = 500 * time.Millisecond

// Reader reads the trail in order, from whichever server has the next record. It continues across a restore.
type Reader struct {
	Client *client.Client
	// Last is the last record that was read. The zero Record starts at the oldest one.
	Last audit.Record
	// Silent is how many servers did not answer. It is complete after a call of Next that returns no lines.
	Silent int

	server int
}

// Next returns the next lines, which form a chain, and the first of them as a record. It returns no lines if no server that answers has
// more. The first record follows the previous call's last one, unless no server has such a record.
func (r *Reader) Next(ctx context.Context) (lines []string, first audit.Record, err error) {
	last, answered := r.Last, false
	var failure, damage error
	asking, cancel := context.WithCancel(ctx)
	var calls sync.WaitGroup
	defer calls.Wait()
	defer cancel()
	replies := r.askAll(asking, &calls)
	r.Silent = 0
	for i := 0; i < r.Client.Servers() && !first.Follows(r.Last); i++ {
		page := <-replies
		if page.err != nil {
			failure = page.err
			r.Silent++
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
		lines, first, last, r.server = page.Lines[:n], records[0], records[n-1], page.server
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

type reply struct {
	*answers.Audit
	server int
	err    error
}

// askAll sends one reply for each server. It asks them concurrently, so that a dead region doesn't delay the records of the others.
func (r *Reader) askAll(ctx context.Context, calls *sync.WaitGroup) <-chan reply {
	query := url.Values{"after": {fmt.Sprint(r.Last.Sequence)}, "incarnation": {fmt.Sprint(r.Last.Incarnation)}}
	replies, preferred := make(chan reply, r.Client.Servers()), r.server
	for server := range r.Client.Servers() {
		calls.Go(func() {
			if server != preferred {
				backoff.Sleep(ctx, headStart)
			}
			page, err := ask(ctx, r.Client.Only(server), query)
			replies <- reply{page, server, err}
		})
	}
	return replies
}
