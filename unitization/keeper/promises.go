package keeper

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
)

// latestAsk is the most time that a server's permit may have left when the primary begins to ask for promises.
const latestAsk = 3 * time.Second

// mayPromise returns an error unless the member follows a primary under a token, and knows no later order (STORE-58).
func (c *core) mayPromise(primary string, token uint64) error {
	newest := c.mark.Order
	if c.task != nil {
		newest = marked(c.task.Order)
	}

	switch {
	case c.broken.promisesAlways.Active():
	case !c.mark.Ordered:
		return errors.New("the member has had no order yet")
	case c.mark.Stray:
		return errStray
	case primary == c.self || newest.Member != primary || newest.Token != token || !opens(newest.Action):
		return fmt.Errorf("the member's newest order is %s", newest)
	}
	return nil
}

// Promise implements link.Promiser.
func (m *member) Promise(primary string, token uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	if err := m.core.mayPromise(primary, token); err != nil {
		return err
	}
	m.promised = m.permits.clock.Now()
	return nil
}

// outlastPromises delays the end of a Fence until the member's last promise has expired (STORE-59). A planned switchover
// doesn't wait, because it needs the old primary's own report.
func (m *member) outlastPromises(ctx context.Context, step fence.Step) error {
	m.mu.Lock()
	last := m.promised
	m.mu.Unlock()

	if last == (permit.Instant{}) || !step.ReliesOnPermit() || m.core.broken.fencesEarly.Active() {
		return nil
	}
	for {
		left := permit.WithDrift(fence.PromiseLasts) - m.permits.clock.Now().Waited(last)
		if left <= 0 {
			return nil
		}

		step.Doing(partPromises, "")
		if !backoff.Sleep(ctx, left) {
			return context.Cause(ctx)
		}
	}
}

// promises is what an open primary has from the other members. The lock of permits guards it.
type promises struct {
	// from lists the members that must all promise. It is the list of the last opening.
	from []fence.Member
	// inherited says that an earlier keeper has set the deadline, perhaps with promises from another list.
	inherited bool
	ends      map[fence.Member]time.Time
	// granted is the end of the last permit from a server, and usual the longest time that such a permit has had left.
	granted time.Time
	usual   time.Duration
	// refused says that the servers no longer grant a permit under this token, as of revision.
	refused  bool
	revision uint64
}

// peersOf returns the other members, if the Task has the addresses of their keepers.
func peersOf(t *fence.Task) []fence.Member {
	if t == nil || slices.ContainsFunc(t.Members, func(m fence.Member) bool { return m.Keeper == "" }) {
		return nil
	}
	return t.Others()
}

// noteGrant records a server's permit for the present token.
func (p *promises) noteGrant(end time.Time) {
	if end.After(p.granted) {
		p.granted = end
		p.usual = max(p.usual, time.Until(end))
	}
}

// refuses reports whether a server's answer shows that the member may no longer be open under its token.
func (p *permits) refuses(answer *permit.Permit) bool {
	i := slices.IndexFunc(answer.Stores, func(s *permitpb.StorePermit) bool { return s.GetStore() == p.store })
	if i < 0 {
		return answer.Holds > 0 // the Store was deleted
	}

	s := answer.Stores[i]
	return s.GetToken() > p.token || s.GetToken() == p.token && s.GetPrimary() != p.self
}

// promiseDue returns the token under which the primary needs a member's promise, and how soon. It returns false if a
// promise would have no effect.
func (p *permits) promiseDue(from fence.Member) (token uint64, in time.Duration, wanted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.token, time.Until(p.promises.granted) - min(p.promises.usual/2, latestAsk), p.takesPromise(from)
}

func (p *permits) takesPromise(from fence.Member) bool {
	return p.armed && time.Now().Before(p.deadline) && !p.promises.refused && slices.Contains(p.promises.from, from)
}

// promised records a promise, which counts from its request. The promise that ends first sets the deadline.
func (p *permits) promised(from fence.Member, token uint64, asked permit.Instant) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if token != p.token || !p.takesPromise(from) || p.broken.ignoresPromises.Active() {
		return
	}

	now := time.Now() // read first, so that a pause of this process makes the end earlier
	end := now.Add(fence.PromiseLasts - p.clock.Now().Sub(asked))
	if end.After(p.promises.ends[from]) { // answers may overtake each other
		p.promises.ends[from] = end
	}

	for _, other := range p.promises.from {
		if theirs := p.promises.ends[other]; theirs.Before(end) && !p.broken.onePromise.Active() {
			end = theirs
		}
	}
	if end.After(p.deadline) && !p.deadline.After(p.promises.granted) {
		p.log.Warn("permits from the servers are late, so the promises of the other members keep the primary open")
	}
	p.extend(end)
}
