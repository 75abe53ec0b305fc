package ledger

import (
	"context"
	"slices"
	"time"

	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/webhook"
)

var _ webhook.Measurer = driver{}

// Measure implements webhook.Measurer.
func (d driver) Measure(_ context.Context, r fence.Request) (moves []fence.Move, err error) {
	if err := d.checkRequest(r); err != nil {
		return nil, err
	}

	_, err = d.look(func(c *core) { moves = slices.Clone(c.journal.moves) })
	return moves, err
}

// openFor carries out Open or Unfence. The pause is measured later, when the member also has its permit.
func (c *core) openFor(r fence.Request) error {
	if r.Token > c.token { // a repeated order ends no pause
		c.opening = r
	}
	return c.openAt(r.Token)
}

// measurePause records the time without writes. It is called when the member begins to accept writes.
func (c *core) measurePause() {
	order := c.opening
	c.opening = fence.Request{}
	if order.Switchover == "" || order.Token != c.leadToken {
		return
	}

	last := len(c.log) - 1
	for last > 0 && c.log[last].id == "" {
		last--
	}

	now, date := c.calendar()
	pause := &fence.Pause{LastCommit: date(c.log[last].acceptedAt), Opened: now}
	c.must(c.journal.add(fence.Move{UID: order.Switchover, Ended: now, Pause: pause}))
}

// noteAcknowledged records the primary's commit point, before any client learns of it.
func (c *core) noteAcknowledged() {
	if c.journal != nil {
		c.must(c.journal.setAcknowledged(c.committed))
	}
}

// measureLoss records what a former primary loses. It is called when the member's log has been found to agree with
// another primary's up to the index common, before the entry next replaces the rest.
func (c *core) measureLoss(common uint64, next entry) {
	if c.journal == nil || c.journal.acknowledged == 0 || c.last() == 0 {
		return
	}

	acknowledged := c.journal.acknowledged
	succeeded := c.log[c.last()-1].acceptedBy == c.self && next.acceptedBy != c.self
	if !succeeded && acknowledged <= common {
		return
	}

	now, date := c.calendar()
	end := min(acknowledged, c.last())
	loss := &fence.Loss{Token: c.tokenAt(end), Compared: true}
	if succeeded {
		loss.Token = c.tokenAt(c.last())
	}
	if end < acknowledged {
		loss.Uncounted = "the old primary's log ends before its last acknowledged write"
	}

	for _, e := range c.log[min(common, end):end] {
		if e.id != "" {
			loss.Count(date(e.acceptedAt))
			loss.Bytes += uint64(len(e.record))
		}
	}

	c.must(c.journal.add(fence.Move{Ended: now, Loss: loss}))
	c.must(c.journal.setAcknowledged(min(acknowledged, common)))
}

// calendar returns the current date, and a function that converts the log's times, which count from the boot.
func (c *core) calendar() (time.Time, func(record.Time) time.Time) {
	now := time.Now().UTC()
	sinceBoot := c.now()

	return now, func(t record.Time) time.Time { return now.Add(t.Sub(sinceBoot)) }
}
