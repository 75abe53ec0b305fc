package ledger

import (
	"bytes"
	"errors"
	"fmt"

	"pentad.dev/pentad/dev/sample/ledger/ledgerpb"
	"pentad.dev/pentad/unitization/fence"
)

// replicate handles a message from a primary, or from a member that claims to become one.
func (c *core) replicate(m *ledgerpb.ReplicateRequest) (*ledgerpb.ReplicateResponse, error) {
	answer := &ledgerpb.ReplicateResponse{
		Token: m.GetToken(), Kept: c.token, Claim: m.GetClaim(), Position: c.positionProto(),
	}
	if m.GetToken() < c.token && !c.broken.has(brokenCompare) {
		return answer, nil
	}
	if c.role != replica && m.GetToken() == c.leadToken {
		return nil, fmt.Errorf("%s claims token %d, but %s already uses it", m.GetFrom(), m.GetToken(), c.self)
	}
	c.keep(m.GetToken())
	c.stepDown(fmt.Sprintf("%s is primary under token %d", m.GetFrom(), m.GetToken()))
	answer.Kept, c.lastPrimary = c.token, m.GetFrom()
	if m.GetClaim() {
		answer.Ok = true
		return answer, nil
	}
	prev := m.GetPrev()
	if c.tokenAt(prev.GetIndex()) != prev.GetEpoch() || prev.GetIndex() > c.last() {
		answer.Match = c.matchBefore(prev)
		return answer, nil
	}
	if err := c.replaceAfter(prev.GetIndex(), m.GetRecords()); err != nil {
		return nil, err
	}
	answer.Ok, answer.Match = true, prev.GetIndex()+uint64(len(m.GetRecords()))
	c.committed = max(c.committed, min(m.GetCommitted(), answer.Match))
	answer.Position = c.positionProto()
	return answer, nil
}

// matchBefore returns an index below prev up to which the two logs may agree. It skips all entries of this member with the same
// wrong token at once (Raft, 5.3).
func (c *core) matchBefore(prev *ledgerpb.Position) uint64 {
	index := min(prev.GetIndex(), c.last())
	if index < prev.GetIndex() {
		return index
	}
	other := c.tokenAt(index)
	for index > 0 && c.tokenAt(index) == other {
		index--
	}
	return index
}

// replaceAfter writes records after index. Records that the log already contains stay. At the first difference, the rest of the log
// is replaced.
func (c *core) replaceAfter(index uint64, records [][]byte) error {
	fresh := make([]entry, 0, len(records))
	for i, record := range records {
		at := index + uint64(i) + 1
		e, _, err := decodeEntry(record, at)
		if err != nil {
			return err
		}
		if len(fresh) == 0 && c.tokenAt(at) == e.token && at <= c.last() {
			if !bytes.Equal(c.log[at-1].record, record) {
				panic(fmt.Sprintf("%s of %s: entry %d of token %d exists twice with different content", c.self, c.store, at, e.token))
			}
			continue
		}
		if len(fresh) == 0 {
			c.measureLoss(at-1, e)
			c.cut(at - 1)
		}
		fresh = append(fresh, e)
	}
	if len(fresh) == 0 {
		return nil
	}
	var whole [][]byte
	for _, e := range fresh {
		c.push(e)
		whole = append(whole, e.record)
	}
	c.must(c.disk.append(whole))
	if !c.broken.has(brokenSync) {
		c.must(c.disk.sync())
	}
	return nil
}

// fetch answers a member that catches up. It only returns entries if this member can't accept more under a lower token.
func (c *core) fetch(r *ledgerpb.FetchRequest) *ledgerpb.FetchResponse {
	answer := &ledgerpb.FetchResponse{Kept: c.token, Position: c.positionProto(), Committed: c.committed}
	if c.token < r.GetToken() {
		return answer
	}
	after := r.GetAfter()
	if after.GetIndex() > c.last() || c.tokenAt(after.GetIndex()) != after.GetEpoch() {
		answer.Match = c.matchBefore(after)
		return answer
	}
	answer.Ok, answer.Records = true, c.records(after.GetIndex()+1)
	return answer
}

// catchUpState is the progress of a member that catches up to a position.
type catchUpState struct {
	token uint64
	to    fence.Position
	after uint64
}

// fetching returns the next request. ok is false if the member doesn't need one, or may no longer copy.
func (c *core) fetching(w *catchUpState) (r *ledgerpb.FetchRequest, ok bool) {
	if c.token != w.token || c.role != replica || c.position().Compare(w.to) >= 0 {
		return nil, false
	}
	w.after = min(w.after, c.last())
	return &ledgerpb.FetchRequest{
		Store: c.store, Token: w.token, After: &ledgerpb.Position{Epoch: c.tokenAt(w.after), Index: w.after},
	}, true
}

var errSource = errors.New("can't copy from this member")

// fetched handles the answer of a member that was fenced and has reached the required position. So any entry here that differs from
// it was never acknowledged.
func (c *core) fetched(w *catchUpState, peer string, asked *ledgerpb.FetchRequest, r *ledgerpb.FetchResponse) error {
	if c.token != w.token || c.role != replica {
		return fmt.Errorf("%w: a later order replaced the catch-up", errSource)
	}
	after := asked.GetAfter()
	same := after.GetIndex() <= c.last() && c.tokenAt(after.GetIndex()) == after.GetEpoch()
	if !same && !c.broken.has(brokenChanged) {
		w.after = min(w.after, c.last())
		return nil // another source was faster and has changed this log: ask again
	}
	theirs := fence.Position{Epoch: r.GetPosition().GetEpoch(), Index: r.GetPosition().GetIndex()}
	switch {
	case r.GetKept() < w.token:
		return fmt.Errorf("%w: %s still accepts token %d", errSource, peer, r.GetKept())
	case theirs.Compare(w.to) < 0:
		return fmt.Errorf("%w: %s has reached %s, but %s is required", errSource, peer, theirs, w.to)
	case theirs.Compare(c.position()) <= 0:
		return fmt.Errorf("%w: %s has reached %s, which is no further than this member", errSource, peer, theirs)
	case !r.GetOk():
		if w.after == 0 {
			return fmt.Errorf("%w: %s returned no entries from the start of the log", errSource, peer)
		}
		w.after = min(r.GetMatch(), w.after-1)
		return nil
	case len(r.GetRecords()) == 0:
		return fmt.Errorf("%w: %s returned no entries", errSource, peer)
	}
	if err := c.replaceAfter(asked.GetAfter().GetIndex(), r.GetRecords()); err != nil {
		return err
	}
	w.after = asked.GetAfter().GetIndex() + uint64(len(r.GetRecords()))
	return nil
}
