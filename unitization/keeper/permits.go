package keeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/stream"
)

const (
	// leastPermit is the least time that a permit must have left when the member opens. With less, the fuse would fire before a renewal.
	leastPermit = fuse.Early + 100*time.Millisecond
	// permitWait is how long one attempt to open waits for a permit, and askEvery how often it requests one meanwhile.
	permitWait = time.Second
	askEvery   = 50 * time.Millisecond
)

var errNoPermit = errors.New("the member has no permit")

// timer is the part of a fuse.Fuse that ends the server at a deadline.
type timer interface {
	Set(deadline time.Time) error
	Disarm() error
}

// permitClient is the part of permitPaths that permits uses.
type permitClient interface {
	Ask()
	Paths() (agent, relays *stream.ClientStatus)
}

// permits holds the member's permit, and keeps the fuse's deadline at the permit's end. It is a permit.Holder.
type permits struct {
	store, self string
	timer       timer
	clock       permit.Clock
	log         *slog.Logger
	broken      breakage
	// client is nil if the configuration has neither agent.permits nor relays.
	client permitClient
	// twoRelays says that both paths of client lead to relays.
	twoRelays bool
	// arrived has a value after each answer.
	arrived chan struct{}

	mu     sync.Mutex
	newest *permit.Permit
	// armed says that the fuse is set to deadline. Only permits with this token move the deadline.
	armed    bool
	token    uint64
	deadline time.Time
	// opening says that a step may open the database now.
	opening  bool
	promises promises
}

// Granted moves the deadline if the permit fits. Any other permit leaves the deadline as it is: the servers wait for the end of the last
// permit that fitted.
func (p *permits) Granted(granted *permit.Permit) {
	p.mu.Lock()
	defer p.mu.Unlock()
	// The answers of the two paths may overtake each other, and one path may have no permit to give.
	now := p.clock.Now()
	if had, got := p.newest.Left(now), granted.Left(now); had < leastPermit || got >= leastPermit &&
		cmp.Or(cmp.Compare(granted.Revision, p.newest.Revision), cmp.Compare(got, had)) >= 0 {
		p.newest = granted
	}
	if end, err := p.end(granted, p.token); p.armed && err == nil {
		p.promises.noteGrant(end)
		p.extend(end)
	}
	if granted.Revision >= p.promises.revision && (len(granted.Stores) > 0 || granted.Holds > 0) {
		p.promises.revision, p.promises.refused = granted.Revision, p.refuses(granted)
	}
	signal(p.arrived)
}

// extend moves the deadline, unless it is later already. The caller holds the lock.
func (p *permits) extend(end time.Time) {
	if !end.After(p.deadline) {
		return
	}

	p.deadline = end
	if err := p.timer.Set(end); err != nil {
		p.log.Error("can't move the fuse's deadline, so the server is halted", "error", err)
	}
}

// Closed returns nothing: a store closes by orders, and at the end of its permit.
func (*permits) Closed() []uint64 { return nil }

// Rendered returns 0: a keeper has no data planes.
func (*permits) Rendered() uint64 { return 0 }

// end returns the end of a permit, or the reason why that permit doesn't let the member open under a token.
func (p *permits) end(granted *permit.Permit, token uint64) (time.Time, error) {
	now := time.Now() // read first, so that a pause of this process makes the end earlier
	left := granted.Left(p.clock.Now())
	if left < leastPermit {
		return now, fmt.Errorf("%w: no agent or relay grants one: check that they run and reach the servers", errNoPermit)
	}
	for _, s := range granted.Stores {
		switch {
		case s.GetStore() != p.store:
		case s.GetPrimary() == p.self && s.GetToken() == token, p.broken.anyPermit.Active():
			return now.Add(left), nil
		default:
			return now, fmt.Errorf("%w for the token %d: the last permit has the token %d and the primary %q",
				errNoPermit, token, s.GetToken(), s.GetPrimary())
		}
	}
	return now, fmt.Errorf("%w: the last permit doesn't name the store %s", errNoPermit, p.store)
}

// arm waits briefly for a permit under the token, and sets the fuse to its end. Call opened when the attempt to open has ended.
// From then on, only the promises of peers count.
func (p *permits) arm(ctx context.Context, token uint64, peers ...fence.Member) error {
	if p.client == nil {
		return fmt.Errorf("%w: the Store has holdsPermit, but the keeper's configuration has neither agent.permits nor relays: add their listen.grpc", errNoPermit)
	}
	giveUp := time.After(permitWait)
	for ask := true; ; {
		err := p.tryArm(token, peers...)
		if !errors.Is(err, errNoPermit) {
			return err
		}
		if ask {
			p.client.Ask()
		}
		select {
		case <-p.arrived:
			ask = false
		case <-time.After(askEvery):
			ask = true
		case <-giveUp:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (p *permits) tryArm(token uint64, peers ...fence.Member) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	end, err := p.end(p.newest, token)
	if err != nil {
		return err
	}

	// The servers take this step as proof that no promise from an earlier list counts any more (STORE-60).
	repeated := p.armed && p.token == token && slices.Equal(p.promises.from, peers) && !p.promises.inherited
	if !repeated {
		p.promises = promises{from: peers, ends: map[fence.Member]time.Time{}, revision: p.newest.Revision}
	}
	p.promises.noteGrant(end)

	if repeated && p.deadline.After(end) { // a repeated step must not shorten what an earlier permit has granted
		p.opening = true
		return nil
	}
	p.armed, p.token, p.deadline, p.opening = true, token, end, true
	return p.timer.Set(end)
}

// resume takes over the deadline that the previous keeper has set under a token.
func (p *permits) resume(token uint64, deadline time.Time, peers ...fence.Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.armed, p.token, p.deadline = true, token, deadline
	p.promises = promises{from: peers, ends: map[fence.Member]time.Time{}, inherited: len(peers) > 0}
}

func (p *permits) opened() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.opening = false
}

// disarm stops the fuse, unless a step is about to open the database. The member must be closed for certain, or need no permit.
func (p *permits) disarm() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.armed || p.opening {
		return nil
	}
	p.armed = false
	return p.timer.Disarm()
}

// left returns the time until the fuse's deadline, and false if the fuse is disarmed.
func (p *permits) left() (time.Duration, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.armed {
		return 0, false
	}
	return max(time.Until(p.deadline), 0), true
}

// signal puts a value into a channel with a buffer of one, unless it has one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
