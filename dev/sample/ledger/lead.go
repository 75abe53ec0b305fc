package ledger

import (
	"fmt"
	"slices"

	"pentad.dev/pentad/dev/sample/ledger/ledgerpb"
	"pentad.dev/pentad/unitization/fence"
)

const (
	// maxBatch and maxBatchBytes limit the entries in one message.
	maxBatchBytes = 256 << 10
	maxBatch      = 512
)

// write is a write that waits to be added to the log.
type write struct {
	*ledgerpb.Write
	done func(result)
}

// claim starts the way to the role of the primary: first a majority must refuse lower tokens and report its positions, like the
// voters in Raft.
func (c *core) claim(token uint64, open bool) {
	c.stepDown("this member claims again, under a new order")
	c.role, c.claimToken, c.leadToken, c.open, c.firstIndex, c.lastPrimary = claiming, token, token, open, 0, c.self
	for _, l := range c.links {
		*l = link{}
	}
	c.begin()
}

// begin makes the member the primary once a majority has accepted its claim.
func (c *core) begin() {
	claimed := 1
	for _, l := range c.links {
		if l.claimed {
			claimed++
		}
	}
	if c.role != claiming || claimed < c.majority {
		return
	}
	c.role, c.problem = primary, ""
	for _, l := range c.links {
		l.next, l.matched, l.probing, l.asked = c.last()+1, 0, true, false
	}
	if c.broken.has(brokenBegin) && c.last() > 0 {
		c.firstIndex = c.last()
		c.advance()
		return
	}
	c.add(&ledgerpb.Entry{})
	c.firstIndex = c.last()
	c.flush(c.last() - 1)
	c.advance()
}

// add appends an entry to the log in memory.
func (c *core) add(e *ledgerpb.Entry) {
	e.Index, e.Token, e.AcceptedAt, e.AcceptedBy = c.last()+1, c.leadToken, int64(c.now()), c.self
	encoded, err := encodeEntry(e)
	if err != nil {
		panic(err) // the service only accepts writes that can be encoded
	}
	c.push(encoded)
}

// flush writes all entries after index to disk. The primary does this before it sends any of them. So its log contains every entry
// of its token that any member has, and it can continue under the same token after a restart.
func (c *core) flush(index uint64) {
	if index >= c.last() {
		return
	}
	var records [][]byte
	for _, e := range c.log[index:] {
		records = append(records, e.record)
	}
	c.must(c.disk.append(records))
	if !c.broken.has(brokenFirst) {
		c.must(c.disk.sync())
	}
}

// append handles new writes, with one write and one fsync for all of them.
func (c *core) append(writes []write) {
	before := c.last()
	for _, w := range writes {
		if !c.accepts() {
			w.done(result{err: c.refusal()})
			continue
		}
		at, repeated := c.ids[w.GetId()]
		if !repeated && w.GetSince() < c.leadToken && !c.broken.has(brokenOldSince) {
			w.done(result{err: fmt.Errorf("%w: %s is the primary under token %d, but the write was admitted under epoch %d",
				ErrNotPrimary, c.self, c.leadToken, w.GetSince())})
			continue
		}
		if !repeated || c.broken.has(brokenDedup) {
			c.add(&ledgerpb.Entry{Write: w.Write})
			at, repeated = c.last(), false
		}
		done := func(r result) { r.repeated = repeated; w.done(r) }
		if at <= c.committed {
			done(c.acknowledge(at))
			continue
		}
		c.waiting[at] = append(c.waiting[at], done)
	}
	c.flush(before)
	c.advance()
}

func (c *core) refusal() error {
	switch {
	case c.role == replica:
		return fmt.Errorf("%w: %s is not the primary", ErrNotPrimary, c.self)
	case !c.ready():
		return fmt.Errorf("%w: %s is still becoming the primary", ErrNotPrimary, c.self)
	case !c.open:
		return fmt.Errorf("%w: %s is closed", ErrNotPrimary, c.self)
	}
	return fmt.Errorf("%w: %s has no permit under token %d", ErrNotPrimary, c.self, c.leadToken)
}

// acknowledge is called at the commit point, when a majority has the entry on disk. It checks the permit again.
func (c *core) acknowledge(index uint64) result {
	if !c.accepts() {
		return result{err: fmt.Errorf("%w: %w", ErrUnknown, c.refusal())}
	}
	return result{at: fence.Position{Epoch: c.tokenAt(index), Index: index}, token: c.leadToken}
}

// advance acknowledges the entries that a majority has on disk, as soon as the first entry of this primary is among them.
func (c *core) advance() {
	if c.role != primary {
		return
	}
	held := []uint64{c.last()}
	for _, l := range c.links {
		held = append(held, l.matched)
	}
	slices.Sort(held)
	n := held[len(held)-c.majority]
	if c.asynchronous {
		n = c.last()
	}
	if n < c.firstIndex || n <= c.committed {
		return
	}
	from := c.committed
	c.committed = n
	c.noteAcknowledged()
	for i := from + 1; i <= n; i++ {
		for _, done := range c.waiting[i] {
			done(c.acknowledge(i))
		}
		delete(c.waiting, i)
	}
}

// connected prepares a new stream to a replica.
func (c *core) connected(peer string) {
	l := c.links[peer]
	l.probing, l.asked, l.next, l.sentCommitted = true, false, c.last()+1, 0
}

// heartbeat is called regularly. It repeats a claim or a probe, and reports entries that were acknowledged since the last message.
func (c *core) heartbeat(peer string) {
	l := c.links[peer]
	if c.role == claiming || l.probing {
		l.asked = false
	} else if l.sentCommitted < c.committed {
		l.sentCommitted = 0
	}
}

// pending reports whether a heartbeat would have anything to send.
func (c *core) pending(peer string) bool {
	l := c.links[peer]
	return c.role == claiming || l.probing || l.sentCommitted < c.committed
}

// next returns the next message to a replica; nil: there is none now.
func (c *core) next(peer string) *ledgerpb.ReplicateRequest {
	l := c.links[peer]
	message := &ledgerpb.ReplicateRequest{Store: c.store, From: c.self, Token: c.leadToken}
	switch {
	case c.role == replica, (c.role == claiming || l.probing) && l.asked:
		return nil
	case c.role == claiming:
		l.asked, message.Claim = true, true
		return message
	case l.probing:
		l.asked = true
	case l.next > c.last() && (l.sentCommitted != 0 || c.committed == 0):
		return nil
	}
	message.Prev = &ledgerpb.Position{Epoch: c.tokenAt(l.next - 1), Index: l.next - 1}
	message.Committed, l.sentCommitted = c.committed, max(c.committed, 1)
	if !l.probing {
		message.Records = c.records(l.next)
		l.next += uint64(len(message.Records))
	}
	return message
}

// records returns the entries from index on, as many as fit into one message.
func (c *core) records(index uint64) (records [][]byte) {
	for bytes := 0; index <= c.last() && len(records) < maxBatch && bytes < maxBatchBytes; index++ {
		records = append(records, c.log[index-1].record)
		bytes += len(c.log[index-1].record)
	}
	return records
}

// replicated handles the answer of a replica. It ignores answers to messages under other tokens.
func (c *core) replicated(peer string, r *ledgerpb.ReplicateResponse) {
	if r.GetKept() > c.token {
		c.keep(r.GetKept())
		c.stepDown(fmt.Sprintf("%s has the higher token %d", peer, r.GetKept()))
	}
	if c.role == replica || r.GetToken() < c.claimToken || r.GetToken() > c.leadToken {
		return
	}
	l := c.links[peer]
	switch {
	case r.GetClaim():
		if c.role == claiming && r.GetOk() {
			c.claimedBy(peer, r)
		}
	case c.role != primary:
	case r.GetOk():
		l.matched = max(l.matched, r.GetMatch())
		l.next = max(l.next, l.matched+1)
		l.probing = false
		c.advance()
	default:
		l.probing, l.asked = true, false
		l.next = min(max(l.matched, r.GetMatch()), c.last()) + 1
	}
}

// claimedBy counts a member that now refuses lower tokens. If that member has more entries than this one, this member can't become
// the primary: some of them may be acknowledged.
func (c *core) claimedBy(peer string, r *ledgerpb.ReplicateResponse) {
	theirs := fence.Position{Epoch: r.GetPosition().GetEpoch(), Index: r.GetPosition().GetIndex()}
	if theirs.Compare(c.position()) > 0 && !c.broken.has(brokenClaim) {
		c.problem = fmt.Sprintf("%s has reached %s, but this member only %s: it must catch up first", peer, theirs, c.position())
		return
	}
	c.links[peer].claimed = true
	c.begin()
}
