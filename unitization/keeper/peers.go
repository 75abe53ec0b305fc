package keeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/link"
)

// peerEvery is the time between two calls of another member, and peerLimit how long its database may take to answer.
const (
	peerEvery = 500 * time.Millisecond
	peerLimit = 2 * time.Second
)

var (
	errNoAnswer = errors.New("it has not answered")
	errClosed   = errors.New("it is closed, and has no keeper")
)

// peerClient is the part of a link.Client that one keeper uses to call another.
type peerClient interface {
	Promise(ctx context.Context, token uint64, ping bool) error
	Close()
}

// peer is another member of the store. The member's lock guards its silences.
type peer struct {
	fence.Member
	keeper, database silence
	// answered is the time of its keeper's last answer, and roundTrip how long that call took.
	answered  time.Time
	roundTrip time.Duration
	// promises says that its keeper has accepted a recent call. Otherwise problem says why not.
	promises bool
	problem  error
}

// silence measures how long calls have gone unanswered. Only failed calls add to it, and each adds a limited time. So a
// keeper that was paused itself doesn't take the others for dead.
type silence struct {
	lasted time.Duration
	last   time.Time
}

func (s *silence) note(answered bool, began, now time.Time) {
	if answered {
		*s = silence{}
		return
	}

	if !s.last.IsZero() {
		began = s.last
	}
	s.lasted += min(now.Sub(began), peerEvery+peerLimit)
	s.last = now
}

// watchPeers keeps in contact with the other members of the Task in force, until ctx ends.
func (m *member) watchPeers(ctx context.Context) {
	for ctx.Err() == nil {
		list, changed := m.peerList()
		calling, stop := context.WithCancel(ctx)

		var callers sync.WaitGroup
		var peers []*peer
		for _, other := range list {
			p := &peer{Member: other, problem: errNoAnswer}
			peers = append(peers, p)
			callers.Go(func() { m.callKeeper(calling, p) })
			callers.Go(func() { m.callDatabase(calling, p) })
		}
		m.change(func() { m.peers = peers })

		for now := list; ctx.Err() == nil && slices.Equal(now, list); now, changed = m.peerList() {
			select {
			case <-ctx.Done():
			case <-changed:
			}
		}
		stop()
		callers.Wait()
	}
}

func (m *member) peerList() ([]fence.Member, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return peersOf(m.core.task), m.changed
}

// callKeeper pings another keeper. While the permits of an open primary are late, it asks for promises instead.
//
// Calls overlap, and each waits for as long as its promise would last. So promises renew each other over a slow link too.
func (m *member) callKeeper(ctx context.Context, p *peer) {
	client, err := m.dialPeer(p.Member)
	if err != nil {
		m.change(func() { p.problem = err })
		return
	}
	defer client.Close()

	var calls sync.WaitGroup
	defer calls.Wait()

	for ctx.Err() == nil {
		// The answer must arrive before the permit ends, so a slow member is asked earlier.
		token, in, wanted := m.permits.promiseDue(p.Member)
		m.change(func() { in -= max(p.roundTrip, p.keeper.lasted) })
		asks := wanted && in <= 0

		began := time.Now()
		calls.Go(func() { m.callOnce(ctx, client, p, token, asks) })

		pause := peerEvery
		if wanted && !asks {
			pause = min(pause, in)
		}
		backoff.Sleep(ctx, pause)

		m.change(func() {
			p.keeper.note(!p.answered.Before(began), began, time.Now())
			if p.keeper.lasted >= fence.PromiseLasts {
				p.promises, p.problem = false, cmp.Or(p.problem, errNoAnswer)
			}
		})
	}
}

// callOnce pings another keeper, or asks it for a promise under a token.
func (m *member) callOnce(ctx context.Context, client peerClient, p *peer, token uint64, asks bool) {
	ctx, cancel := context.WithTimeout(ctx, fence.PromiseLasts)
	defer cancel()

	began, asked := time.Now(), m.permits.clock.Now()
	err := client.Promise(ctx, token, !asks)
	if asks && err == nil {
		m.permits.promised(p.Member, token, asked)
	}

	m.change(func() {
		p.problem = err
		if err == nil || errors.Is(err, link.ErrRefused) {
			p.answered, p.roundTrip = time.Now(), time.Since(began)
			p.keeper, p.promises = silence{}, err == nil
		}
	})
}

// callDatabase pings the database of another member while a failover depends on it.
func (m *member) callDatabase(ctx context.Context, p *peer) {
	prober, able := m.db.(fence.Prober)

	for pause := peerEvery; able && backoff.Sleep(ctx, pause); {
		var watches, unkept bool
		patience := peerLimit
		m.change(func() {
			if watches = watchesPeer(m.core.task, p.Name); watches {
				patience = p.database.patience(m.core.task.FailoverAfter)
				unkept = m.core.task.Order.Member == p.Name && p.keeper.lasted > 0
			}
		})

		var err error
		began := time.Now()
		if watches {
			ping, cancel := deadpeer.WithIdleTimeout(ctx, patience)
			err = prober.Ping(ping, p.Member)
			cancel()
		}
		if err == nil && unkept && m.seesClosed(ctx, p.Member) {
			err = errClosed
		}

		m.change(func() { p.database.note(err == nil || errors.Is(err, fence.ErrInconclusive), began, time.Now()) })
		pause = max(peerEvery-time.Since(began), 0)
	}
}

// seesClosed reports whether a member's database refuses writes. A primary that was started without its keeper answers, but
// stays closed for good (STORE-64). So it counts as silent.
func (m *member) seesClosed(ctx context.Context, other fence.Member) bool {
	witness, able := m.db.(fence.Witness)
	if !able {
		return false
	}

	seen, _ := witness.Observe(ctx, []fence.Member{other}, peerLimit) // an error leaves the member's state unknown
	open, known := seen[other.Name]
	return known && !open
}

// patience returns how long the next ping waits for an answer. The ping that completes a silence of the length after
// ends with it, so that a failover starts no later than the Store says.
func (s *silence) patience(after time.Duration) time.Duration {
	if left := after - s.lasted; left > 0 {
		return min(max(left, peerLimit/2), peerLimit)
	}
	return peerLimit
}

// watchesPeer reports whether the death of another member matters: the primary's, or the only standby's in a pair.
func watchesPeer(t *fence.Task, name string) bool {
	if t == nil || t.FailoverAfter == 0 || !opens(t.Order.Action) {
		return false
	}
	return t.Order.Member == name || len(t.Members) == 2 && t.Acknowledgements > 0
}

// peerChecks returns the checks promises and unreachable.
func peerChecks(t *fence.Task, peers []*peer) (checks []fence.Check) {
	var problems []string
	for _, p := range peers {
		if !p.promises {
			problems = append(problems, fmt.Sprintf("%s: %v", p.Name, p.problem))
		}

		// A primary whose keeper answers may be restarting. That keeper decides whether it has failed.
		silent := p.database.lasted
		if t.Order.Member == p.Name {
			silent = min(silent, p.keeper.lasted)
		}
		if watchesPeer(t, p.Name) && silent >= t.FailoverAfter {
			checks = append(checks, fence.Check{
				Name:    fence.CheckUnreachable,
				Light:   fence.Yellow,
				Finding: fmt.Sprintf("the member in %s has been silent, or closed without its keeper, for %s", p.Name, silent.Round(time.Second)),
				Remedy:  "check its machine, and the network between the two members",
			})
		}
	}

	switch {
	case len(problems) > 0:
		return append(checks, fence.Check{
			Name:    fence.CheckPromises,
			Light:   fence.Yellow,
			Finding: "as the primary, it would close while Pentad's servers are down: " + strings.Join(problems, "; "),
			Remedy:  "run this release in all keepers, and let them reach each other at the addresses in the Store",
		})
	case len(peers) > 0:
		return append(checks, fence.Check{
			Name:    fence.CheckPromises,
			Light:   fence.Green,
			Finding: "it reaches all other keepers, so as the primary it would stay open while Pentad's servers are down",
		})
	}
	return nil
}
