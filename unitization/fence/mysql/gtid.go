package mysql

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// gtid names a transaction. With gtid_strict_mode, the sequence number grows within a domain, also when another server takes over.
type gtid struct {
	domain, server uint32
	sequence       uint64
}

func (g gtid) String() string { return fmt.Sprintf("%d-%d-%d", g.domain, g.server, g.sequence) }

// parseGTIDs parses a list such as "0-1-17,1-2-5", which may be empty.
func parseGTIDs(text string) (list []gtid, _ error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	for word := range strings.SplitSeq(text, ",") {
		first, rest, _ := strings.Cut(strings.TrimSpace(word), "-")
		second, third, _ := strings.Cut(rest, "-")
		domain, err1 := strconv.ParseUint(first, 10, 32)
		server, err2 := strconv.ParseUint(second, 10, 32)
		sequence, err3 := strconv.ParseUint(third, 10, 64)
		if err1 != nil || err2 != nil || err3 != nil {
			return nil, fmt.Errorf("%.60q is not a GTID of MariaDB, such as 0-1-17", word)
		}
		list = append(list, gtid{uint32(domain), uint32(server), sequence})
	}
	return list, nil
}

func formatGTIDs(list []gtid) string {
	words := make([]string, len(list))
	for i, g := range list {
		words[i] = g.String()
	}
	return strings.Join(words, ",")
}

// position has the last transaction of each domain.
type position map[uint32]gtid

// latest returns the position that a list reaches.
func latest(list []gtid) position {
	p := position{}
	for _, g := range list {
		if !p.has(g) {
			p[g.domain] = g
		}
	}
	return p
}

func parsePosition(text string) (position, error) {
	list, err := parseGTIDs(text)
	return latest(list), err
}

// list returns the transactions, sorted by domain.
func (p position) list() (list []gtid) {
	for _, domain := range slices.Sorted(maps.Keys(p)) {
		list = append(list, p[domain])
	}
	return list
}

func (p position) String() string { return formatGTIDs(p.list()) }

// has reports whether the position reaches a transaction's sequence number.
func (p position) has(g gtid) bool { return p[g.domain].sequence >= g.sequence }

func (p position) covers(q position) bool {
	return !slices.ContainsFunc(q.list(), func(g gtid) bool { return !p.has(g) })
}

// index returns the number of transactions in all domains. It grows with each transaction of one history.
func (p position) index() (sum uint64) {
	for _, g := range p {
		sum += g.sequence
	}
	return sum
}
