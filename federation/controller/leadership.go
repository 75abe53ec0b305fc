package controller

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/switchover"
)

// leadership is one leadership term of this server.
type leadership struct {
	// hearings is where the term stores the last answers of the servers.
	hearings *atomic.Pointer[Hearings]

	cfg    Config
	term   uint64
	memory *memory
	log    *slog.Logger
	woken  chan struct{}
	// awaits tells pollSessions that a switchover has begun to wait for relays.
	awaits chan struct{}
	held   *atomic.Pointer[intentpb.Held]

	mu       sync.Mutex
	sessions map[string]progress
	asked    time.Time // when the leader asked for sessions
	reports  map[feed.ID]map[string]report
	// sourceErrors holds the errors of sources that agents can't read, by cluster and source.
	sourceErrors  map[string]map[string]string
	relaysAwaited bool // whether a switchover waits for relays
}

// work proposes what is due, and then waits until something changes, until ctx is done.
func (l *leadership) work(ctx context.Context) {
	for ctx.Err() == nil {
		state, revision, changed := l.cfg.Machine.Ownership()
		now := l.cfg.now()
		l.memory.see(state, revision, now)
		proposals, again := next(state, l.memory, l.heard(state), now)
		if len(proposals) > 0 {
			if !l.propose(ctx, proposals) {
				wait(ctx, nil, l.woken, retryDelay)
			}
			continue
		}
		pause := time.Minute
		if !again.IsZero() {
			pause = max(again.Sub(now), time.Millisecond)
		}
		wait(ctx, changed, l.woken, pause)
	}
}

// wait returns when a channel delivers, when ctx is done, or after a pause.
func wait(ctx context.Context, changed, woken <-chan struct{}, pause time.Duration) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-changed:
	case <-woken:
	case <-timer.C:
	}
}

// propose reports whether all proposals were accepted. Running switchovers share nothing, so their steps go at once, and Raft commits them
// together. The other proposals follow.
func (l *leadership) propose(ctx context.Context, proposals []proposal) bool {
	bySwitchover := map[string][]proposal{}
	for _, p := range proposals {
		bySwitchover[p.switchover] = append(bySwitchover[p.switchover], p)
	}
	others := bySwitchover[""]
	if delete(bySwitchover, ""); len(bySwitchover) < 2 {
		return l.proposeInOrder(ctx, proposals)
	}
	var group sync.WaitGroup
	var failed atomic.Bool
	for _, steps := range bySwitchover {
		group.Go(func() {
			if !l.proposeInOrder(ctx, steps) {
				failed.Store(true)
			}
		})
	}
	group.Wait()
	return l.proposeInOrder(ctx, others) && !failed.Load()
}

// proposeInOrder makes the proposals one after the other. It reports whether all were accepted.
func (l *leadership) proposeInOrder(ctx context.Context, proposals []proposal) bool {
	all := true
	for _, p := range proposals {
		p.command.Id, p.command.ProposedAtUnixMs = make([]byte, intent.IDSize), time.Now().UnixMilli()
		_, _ = rand.Read(p.command.Id) // Read never returns an error
		attempt, cancel := context.WithTimeout(ctx, proposeTimeout)
		result, err := l.cfg.Propose(attempt, p.command)
		cancel()
		switch {
		case err != nil:
			l.log.Warn("proposal failed", "switchover", p.switchover, "why", p.why, "error", err)
			return false
		case !result.OK:
			l.log.Warn("proposal refused", "switchover", p.switchover, "why", p.why, "refused", result.Errors().ToAggregate())
			all = false
		default:
			l.log.Info("proposed", "switchover", p.switchover, "why", p.why, "revision", result.Revision)
		}
	}
	return all
}

// heard collects what the leader knows in addition to the replicated state.
func (l *leadership) heard(state switchover.State) heard {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := heard{sessions: l.sessions, asked: l.asked, term: l.term, wall: l.cfg.now().Add(-permit.Slewed()), deadlines: map[string]time.Time{}}
	view := l.cfg.Machine.View()
	h.unserved, h.level = l.cfg.Unserved, v1alpha1.EstateLevel(view.Lookup())
	h.awaitingStore = l.cfg.AwaitingStore
	h.drainLimits = map[string]time.Duration{}
	h.reconnect = l.cfg.Reconnect
	h.healthCheckWait = l.cfg.HealthCheckWait
	h.unready, h.redStores = l.cfg.Unready, l.cfg.RedStores
	for _, feed := range l.reports {
		for _, r := range feed {
			if Drives(view.Lookup(), r.cluster, r.store, r.member) {
				h.reports = append(h.reports, r)
			}
		}
	}
	awaited := l.relaysAwaited
	l.relaysAwaited = false
	for name, o := range state.Switchovers {
		if o.Phase >= switchover.PhaseDone {
			continue
		}
		switch o.Phase {
		case switchover.PhaseApproved, switchover.PhaseFrozen, switchover.PhaseCaughtUp, switchover.PhaseOpened:
			l.relaysAwaited = true
		}
		if deadline, ok := deadline(view, name); ok {
			h.deadlines[name] = deadline
		}
		if o.Phase == switchover.PhaseFrozen {
			h.drainLimits[name] = drainLimit(view.Lookup(), o.Plan)
		}
	}
	if l.relaysAwaited && !awaited {
		signal(l.awaits)
	}
	return h
}

// Drives reports whether a cluster's agent drives a member of a store. The leader ignores all other agents' reports
// about that member.
func Drives(declared v1alpha1.Lookup, cluster, store, member string) bool {
	s, ok := declared.Store(store)
	return ok && slices.ContainsFunc(s.InForce().Spec.Members, func(m v1alpha1.StoreMember) bool {
		return m.Center == member && m.Cluster == cluster
	})
}

// deadline returns when a switchover rolls back by itself.
func deadline(view intent.View, name string) (time.Time, bool) {
	object, ok := view.Get(v1alpha1.KindSwitchover, name)
	if !ok {
		return time.Time{}, false
	}
	declared, ok := object.Declared().(*v1alpha1.Switchover)
	if !ok {
		return time.Time{}, false
	}
	return intent.Deadline(declared), true
}

func (l *leadership) wake() { signal(l.woken) }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
