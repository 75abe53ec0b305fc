package writer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/process/backoff"
)

const (
	// maxRequests limits the requests that are on their way.
	maxRequests = 16
	// turnLength is how many requests a service sends before the next service has its turn.
	turnLength = 32
	// readLasts is how long a read of a service's native instances allows new entries.
	readLasts = 5 * time.Second
	// sweepShare is the part of the budget of reads, as a divisor, with which the core looks for new native instances.
	sweepShare = 10
	// renewalsInARow is how many renewals go before a change that waits. So renewals get at most 4 of 5 writes while there are changes.
	renewalsInARow = 4
	// firstRetry and lastRetry bound the pause after the registry didn't answer, at the pace 1.
	firstRetry, lastRetry = 250 * time.Millisecond, 10 * time.Second
)

// verb is the kind of a request.
type verb int

const (
	list verb = iota
	read
	put
	remove
	renew
	// renewIfThere is the renewal of a paused Writer.
	renewIfThere
)

// request is one call of the client.
type request struct {
	verb    verb
	service *service
	address netip.AddrPort
	entry   registry.Entry
	// stored is what the registry has after a put, and creates is true if it had no entry before.
	stored  registry.Entry
	creates bool
	// sentAt is set for a list and for a renewal.
	sentAt time.Time
}

// answer is the result of a request.
type answer struct {
	own       []registry.Entry
	instances []registry.Instance
	err       error
}

// schedule is the part of the core that orders requests.
type schedule struct {
	writes, reads budget
	// sent counts the requests that are on their way.
	sent int
	// first has the services that changed in the catalog, and rest those whose entries differ for other reasons.
	first, rest queue
	renewals    agenda[entryID]
	// renewed counts the renewals since the last change.
	renewed int
	// sweep has the services that are still to be read in this round, and sweepAt is the time of the next read.
	sweep   []*service
	sweepAt time.Time

	// listed is true if the records come from a list that began at outdatedAt or later.
	listed, listing    bool
	listAt, outdatedAt time.Time
	// retryAt is when requests go on after the registry didn't answer. losses counts such pauses since the last write that it answered.
	retryAt time.Time
	losses  int
	// err is the error of the last list, or of a later request that got no answer. renewalErr is the error of the last renewal.
	err, renewalErr error
	// refusal is the error of the last put or removal.
	refusal error
}

// listAgain stops all changes until a new list has arrived.
func (c *core) listAgain(now time.Time) { c.listed, c.listAt, c.outdatedAt = false, now, now }

// enqueue puts a service into the right queue, or takes it out if it has nothing to write.
func (c *core) enqueue(s *service) {
	switch {
	case len(s.writes) == 0:
		s.queue, s.turn, s.changed = nil, 0, s.changed && s.delayed > 0
	case s.changed:
		c.first.add(s)
	default:
		c.rest.add(s)
	}
}

// next returns a request to send now. The caller reports its answer to done.
func (c *core) next(now time.Time) (r request, ok bool) {
	if c.sent >= maxRequests || now.Before(c.retryAt) {
		return r, false
	}
	if !c.listing && !now.Before(c.listAt) {
		c.listing = true
		r, ok = request{verb: list, sentAt: now}, true
	} else if c.writes.allows(now) || c.cfg.Broken.has(BreakBudget) {
		if c.renewed < renewalsInARow {
			r, ok = c.nextRenewal(now)
		}
		if !ok {
			r, ok = c.nextChange(now)
		}
		if !ok {
			r, ok = c.nextRenewal(now)
		}
	}
	if !ok {
		r, ok = c.nextSweep(now)
	}
	if ok {
		c.sent++
	}
	return r, ok
}

// nextChange returns the next put or removal, or the read that must come before it.
func (c *core) nextChange(now time.Time) (request, bool) {
	if !c.canPlan() || len(c.dirty) > 0 {
		return request{}, false
	}
	for _, q := range []*queue{&c.first, &c.rest} {
		for s := q.peek(); s != nil; s = q.peek() {
			r := s.writes[0]
			old := s.records[r.address]
			switch {
			case old != nil && old.renewing: // done puts the service back
				q.pop()
				continue
			case c.removal.waiting[entryID{s, r.address}] && r.verb == remove && c.tooLarge(now):
				c.held[q.pop()] = true
				continue
			case r.creates && now.Sub(s.readAt) > readLasts:
				if !c.reads.allows(now) && !c.cfg.Broken.has(BreakBudget) {
					return request{}, false
				}
				return c.startRead(now, q.pop()), true
			}
			q.pop()
			s.writes, s.busy, s.writing, c.renewed = s.writes[1:], true, r.address, 0
			c.writes.spend(now)
			return r, true
		}
	}
	return request{}, false
}

func (c *core) startRead(now time.Time, s *service) request {
	s.busy = true
	c.reads.spend(now)
	return request{verb: read, service: s, entry: registry.Entry{Service: s.native}}
}

// nextSweep returns a read that looks for new native instances. Such reads are slow and steady.
func (c *core) nextSweep(now time.Time) (request, bool) {
	for c.canPlan() && len(c.sweep) > 0 && !now.Before(c.sweepAt) && c.reads.allows(now) {
		s := c.sweep[0]
		c.sweep = c.sweep[1:]
		if !s.busy && s.queue == nil && len(s.records)+len(s.natives) > 0 && now.Sub(s.readAt) > c.cfg.Pace.Of(listEvery)/2 {
			c.sweepAt = now.Add(c.cfg.Pace.Of(sweepShare * time.Second / time.Duration(c.reads.limit)))
			return c.startRead(now, s), true
		}
	}
	return request{}, false
}

// renewAt sets the time of an entry's next renewal.
func (c *core) renewAt(id entryID, at time.Time) {
	if c.layout.renewEvery > 0 && !c.export.Purge {
		id.service.records[id.address].renewAt = at
		c.renewals.add(at, id)
	}
}

// nextRenewal returns the renewal that is most overdue.
func (c *core) nextRenewal(now time.Time) (request, bool) {
	for id, ok := c.renewals.pop(now); ok; id, ok = c.renewals.pop(now) {
		switch r := id.service.records[id.address]; {
		case r == nil || r.renewing || r.renewAt.After(now): // a later event has replaced this one
		case id.service.writing == id.address:
			c.renewAt(id, now.Add(c.layout.renewEvery/8+1))
		default:
			r.renewing = true
			c.renewed++
			c.writes.spend(now)
			verb := renew
			if !c.active {
				verb = renewIfThere
			}
			return request{verb: verb, service: id.service, address: id.address, entry: r.entry, sentAt: now}, true
		}
	}
	return request{}, false
}

// capacity returns how many entries the budget can renew in time.
func (c *core) capacity() int {
	if c.layout.renewEvery == 0 {
		return math.MaxInt
	}
	return int(float64(c.writes.limit) * c.layout.renewEvery.Seconds() * renewalsInARow / (renewalsInARow + 1))
}

// hasRoom reports whether the budget can renew another entry.
func (c *core) hasRoom() bool { return c.entries+c.promised < c.capacity() }

// done takes the answer to a request.
func (c *core) done(now time.Time, r request, a answer) {
	c.sent--
	lost := errors.Is(a.err, source.ErrLost)
	if lost {
		c.lose(now, a.err)
	}
	switch r.verb {
	case list:
		c.listDone(now, r, a)
	case read:
		c.reads.finish(now)
		// If the registry refuses the read, the writes go on. ZooKeeper, for one, refuses to read a service that never had an instance.
		if a.err == nil {
			c.takeRead(now, r.service, a.instances)
		}
		if r.service.outdated = true; !lost {
			r.service.readAt = now
		}
		c.resume(r.service)
	case put, remove:
		c.writes.finish(now)
		c.changeDone(now, r, a.err, lost)
		c.resume(r.service)
	case renew, renewIfThere:
		c.writes.finish(now)
		c.renewalDone(now, r, a.err)
	}
}

// lose pauses all requests. The registry may have applied the last ones or not, or may have lost its content, so a list comes next.
func (c *core) lose(now time.Time, err error) {
	c.err = err
	c.listAgain(now)
	if !now.Before(c.retryAt) {
		pause := c.cfg.Pace.Of(backoff.After(c.losses, firstRetry, lastRetry))
		c.retryAt = now.Add(backoff.Jitter(pause, 0.5, 1))
		c.losses++
	}
}

func (c *core) listDone(now time.Time, r request, a answer) {
	c.listing = false
	switch {
	case errors.Is(a.err, source.ErrLost), r.sentAt.Before(c.outdatedAt): // listAt is due
	case a.err != nil:
		c.listAgain(now)
		c.err, c.listAt = fmt.Errorf("listing the agent's entries: %w", a.err), now.Add(c.cfg.Pace.Of(refusedPause))
	default:
		c.takeList(now, r.sentAt, a.own)
		c.listed, c.err, c.listAt = true, nil, now.Add(c.cfg.Pace.Of(listEvery))
		if c.cfg.Broken.has(BreakDrift) {
			c.listAt = now.Add(time.Hour)
		}
		if len(c.sweep) == 0 && !c.export.Purge {
			c.sweep = slices.Collect(maps.Values(c.services))
		}
	}
}

func (c *core) changeDone(now time.Time, r request, err error, lost bool) {
	s := r.service
	s.writing, s.wroteAt, s.notBefore[r.address] = netip.AddrPort{}, now, now.Add(c.cfg.Pace.Of(entryEvery))
	if r.creates {
		s.added--
		c.promised--
	}
	if s.outdated = s.outdated || err != nil; lost {
		return
	}
	c.losses, c.refusal = 0, nil
	delete(s.refusals, r.address)
	switch {
	case err != nil:
		c.refusal = fmt.Errorf("writing the entry %s of %q: %w", r.address, s.native, err)
		s.refuse(r.address, c.refusal)
		s.notBefore[r.address] = now.Add(c.cfg.Pace.Of(refusedPause))
	case r.verb == put:
		c.remember(s, r.address, r.stored, now.Add(c.layout.renewEvery))
	default:
		if c.removal.waiting[entryID{s, r.address}] {
			c.removal.deleted = append(c.recentlyDeleted(now), now)
		}
		c.forget(s, r.address)
	}
}

func (c *core) renewalDone(now time.Time, r request, err error) {
	s := r.service
	next := r.sentAt.Add(c.layout.renewEvery)
	if c.renewalErr = nil; err != nil {
		next = now.Add(c.layout.renewEvery/8 + 1)
		c.renewalErr = fmt.Errorf("renewing the entry %s of %q: %w", r.address, s.native, err)
	}
	if record := s.records[r.address]; record != nil {
		record.renewing = false
		c.renewAt(entryID{s, r.address}, next)
	}
	if !s.busy && !c.held[s] {
		c.enqueue(s)
	}
}

// resume lets a service go on after a request. It keeps its place for a turn, so that one read serves many writes.
func (c *core) resume(s *service) {
	s.busy = false
	if s.turn++; len(s.writes) > 0 && s.turn%turnLength != 0 {
		if s.changed {
			c.first.addFirst(s)
		} else {
			c.rest.addFirst(s)
		}
	}
	if s.outdated || len(s.writes) == 0 && (s.waitsForWrites || len(s.records) == 0) {
		c.touch(s)
	}
	c.enqueue(s)
}

// wake returns the next time at which tick or next may have work, unless an answer or a change comes before.
func (c *core) wake(now time.Time) time.Time {
	wake := c.tickAt
	if at := c.later.first(); !at.IsZero() {
		wake = earliest(wake, at)
	}
	for _, at := range []time.Time{c.retryAt, c.listAt, c.sweepAt, c.renewals.first(), c.writes.freeAt(now), c.reads.freeAt(now)} {
		if at.After(now) {
			wake = earliest(wake, at)
		}
	}
	return wake
}

// lastError returns the error to log. The refusals of single entries count as one, so that they don't flood the log.
func (c *core) lastError() error {
	return cmp.Or(c.err, errors.Unwrap(c.refusal), errors.Unwrap(c.renewalErr))
}
