package stream

import (
	"context"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"time"

	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
)

const (
	// patienceLeast and patienceMost limit how long the client stays with a peer that has no valid permit. The time doubles each
	// time.
	patienceLeast = 500 * time.Millisecond
	patienceMost  = 5 * time.Second
	// soonest is the shortest time between requests for a permit that is about to end. The peer has no longer one to give.
	soonest = 100 * time.Millisecond
)

// reached is a stream with its first answer.
type reached struct {
	link   *link
	permit *permit.Permit
}

// service is the link that the client uses now. Its timers start at each request.
type service struct {
	c    *Client
	link *link
	// due fires when the next request is due, late when an answer is overdue, and empty when the client should leave a peer without
	// a valid permit.
	due, late, empty *time.Timer
	// wanted says that there is a reason for another request since the present one was sent.
	wanted bool
	// without says that the last answer gave no right.
	without bool
}

// serve sends requests over a link. It returns an error if the link breaks, a more preferred peer if one has given a permit, and
// neither if ctx ends. It leaves the link open.
func (c *Client) serve(ctx context.Context, l *link, p *permit.Permit) (*reached, error) {
	s := &service{c: c, link: l, due: idle(), late: idle(), empty: idle()}
	defer func() { s.due.Stop(); s.late.Stop(); s.empty.Stop() }()
	trial := c.tryNearer(ctx, l.index)
	defer trial.stop()
	s.took(p)
	for {
		if err := s.askIfWanted(); err != nil {
			return nil, err
		}
		select {
		case <-ctx.Done():
			c.leave(l)
			return nil, nil
		case r := <-trial.found:
			return r, nil
		case <-l.ended:
			return nil, l.err
		case m := <-l.in:
			if err := s.received(m); err != nil {
				return nil, err
			}
		case <-c.kick:
			s.wanted = true
		case <-c.wakes:
			s.wanted = true
		case <-s.due.C:
			s.wanted = true
		case <-s.late.C:
			return nil, fmt.Errorf("%w: from %s", errSilent, c.cfg.Peers[l.index].Name)
		case <-s.empty.C:
			if len(c.cfg.Peers) > 1 {
				return nil, errEmpty
			}
		}
	}
}

// askIfWanted sends a request, unless one is in progress. Then the next request follows after the answer.
func (s *service) askIfWanted() error {
	if _, waiting := s.link.asker.Waiting(); waiting || !s.wanted {
		return nil
	}
	s.wanted = false
	s.late.Reset(s.timeout())
	return s.c.ask(s.link, false)
}

func (s *service) received(m *permitpb.HoldResponse) error {
	switch {
	case m.GetHint() != nil:
		s.wanted = true
	case m.GetAnswer() != nil:
		p, err := s.link.asker.Take(m.GetAnswer(), s.link.clock.Now())
		if err != nil {
			return err
		}
		s.late.Stop()
		s.took(p)
	default:
		return fmt.Errorf("%w: the message is neither an answer nor a hint", permit.ErrMalformed)
	}
	return nil
}

// took passes an answer on and schedules the next request. That is sent at once if the holder can acknowledge a freeze that the
// peer does not know about.
func (s *service) took(p *permit.Permit) {
	s.c.take(s.link, p)
	if p.Holds > 0 {
		s.without = false
		s.empty.Stop()
	} else if !s.without {
		s.without = true
		s.c.patient = min(max(2*s.c.patient, patienceLeast), patienceMost)
		s.empty.Reset(s.c.patient)
	}
	every := s.c.cfg.Every
	if p.Holds > 0 {
		every = min(every, max(p.Holds/4, soonest))
	}
	asked, _ := s.link.asker.Waiting()
	s.due.Reset(together(max(0, every-s.link.clock.Now().Sub(asked)), every, s.c.wall()))
	s.wanted = s.wanted || s.link.unreported(s.c.cfg.Holder.Closed())
}

// wall returns the time of day, moved by an offset that all clients of a center share. So they send
// requests at the same moments, and one read of the intent answers all of them. Different centers use different moments.
func (c *Client) wall() time.Duration {
	h := fnv.New32a()
	_, _ = h.Write([]byte(c.cfg.Open.GetCenter())) // never fails
	return time.Duration(time.Now().UnixNano()) + time.Duration(h.Sum32())*time.Microsecond
}

// together moves the next request to a moment that clients share. A request that is due after d, at the time now, comes up to a
// quarter of its period sooner, until it is at a multiple of the period.
func together(d, every, now time.Duration) time.Duration {
	return max(0, d-min((now+d)%every, every/4))
}

// timeout returns how long the present answer may take. Two tries at other peers must fit into the time of a permit.
func (s *service) timeout() time.Duration {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	if s.c.last == nil || s.c.last.Holds <= 0 {
		return s.c.cfg.Timeout
	}
	return min(s.c.cfg.Timeout, max(s.c.last.Holds/3, 50*time.Millisecond))
}

// trial tries more preferred peers while the client uses another one.
type trial struct {
	found  chan *reached
	cancel context.CancelFunc
	done   chan struct{}
}

// tryNearer tries the peers before i, in order, about every Return, until one gives a permit.
func (c *Client) tryNearer(ctx context.Context, i int) *trial {
	ctx, cancel := context.WithCancel(ctx)
	t := &trial{found: make(chan *reached), cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(t.done)
		for i > 0 {
			pause := time.NewTimer(c.cfg.Return/2 + rand.N(c.cfg.Return))
			select {
			case <-ctx.Done():
				pause.Stop()
				return
			case <-pause.C:
			}
			if c.tryOnce(ctx, t, i) {
				return
			}
		}
	}()
	return t
}

func (c *Client) tryOnce(ctx context.Context, t *trial, i int) (found bool) {
	for j := range i {
		l, p, err := c.connect(ctx, j, c.session())
		if err != nil {
			continue
		}
		if p.Holds > 0 {
			select {
			case t.found <- &reached{l, p}:
				return true
			case <-ctx.Done():
			}
		}
		l.close()
	}
	return false
}

// stop ends the trial, and returns when it has ended.
func (t *trial) stop() {
	t.cancel()
	<-t.done
}

// idle returns a timer that is not running.
func idle() *time.Timer {
	t := time.NewTimer(time.Hour)
	t.Stop()
	return t
}
