package intent

import (
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/switchover"
)

// LongestPermit is the longest time that a permit can be valid, whatever duration was declared when it was granted.
const LongestPermit = permit.Longest

// restoredLevel is the lowest level of the estate at which a restored state can be reconciled.
const restoredLevel = 2

// ErrReincarnate means that a state can't start a new incarnation.
var ErrReincarnate = errors.New("cannot start a new incarnation of the estate from this state")

// These rules of a new incarnation can be broken on purpose by a test.
const (
	// brokenIncarnationReused reuses the last incarnation (rule 8).
	brokenIncarnationReused breakage = 1 << (50 + iota)
	// brokenRevisionKept continues the revisions of the last incarnation (rule 8).
	brokenRevisionKept
	// brokenSessionsKept keeps the sessions, tokens and servers of the last incarnation (rule 8).
	brokenSessionsKept
)

// Reincarnate starts a new incarnation of an estate from this state, whose age is unknown (rule 8). The new incarnation
// is now in Unix seconds, or the last incarnation plus one if that is higher. self becomes the only server. The former
// servers and their tokens are forgotten, and the servers can join again with new tokens. All sessions and running
// switchovers end.
//
// Everything that accepts writes is closed until the estate has been reconciled. The reconciliation starts when no
// earlier permit can be valid any more, which is after longest. LongestPermit is always long enough.
//
// The declared objects stay. The answers to earlier commands stay too, so that a repeated command isn't applied again
// if the state already contains it.
//
// Use Reincarnate only for a state machine without a Raft log. Its snapshot is then the first one of a new log. If
// Reincarnate returns an error, nothing has changed.
func (f *FSM) Reincarnate(now time.Time, self *intentpb.Server, longest time.Duration) error {
	if err := checkServer("server", self); err != nil {
		return fmt.Errorf("%w: %w", ErrReincarnate, err)
	}
	if longest <= 0 || longest > LongestPermit {
		return fmt.Errorf("%w: longest permit %s: must be above zero and at most %s", ErrReincarnate, longest, LongestPermit)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	incarnation, err := f.nextIncarnation(now)
	if err != nil {
		return err
	}
	if level := f.state.members.level; self.GetLevel() < level {
		return fmt.Errorf("%w: %w", ErrReincarnate, &ErrLevel{Has: level, Knows: self.GetLevel()})
	}
	e := &entry{f: f, state: f.state, at: now.UTC().Truncate(time.Millisecond), before: f.state.ownership}
	e.state.applied = 0
	first := incarnation << revisionBits
	e.state.incarnation = incarnation
	if !f.config.broken.has(brokenRevisionKept) {
		e.state.revision = first
	}
	if errs := e.startIncarnation(first, longest, self); len(errs) > 0 {
		return fmt.Errorf("%w: %w", ErrReincarnate, errs.ToAggregate())
	}
	e.auditRestore(self.GetName())
	f.replace(e.state, f.answers)
	return nil
}

// nextIncarnation returns the next incarnation.
func (f *FSM) nextIncarnation(now time.Time) (uint64, error) {
	s := f.state
	last := max(s.incarnation, s.revision>>revisionBits, s.ownership.Epoch>>revisionBits) // a counter may have overflowed
	next := last + 1
	if unix := now.Unix(); unix > 0 {
		next = max(next, uint64(unix))
	}
	if f.config.broken.has(brokenIncarnationReused) {
		return s.incarnation, nil
	}
	if next > maxIncarnation {
		return 0, fmt.Errorf("%w: incarnation %d: must be at most %d: correct this machine's clock, which says %s",
			ErrReincarnate, next,
			uint64(maxIncarnation), now.UTC().Format(timeFormat))
	}
	return next, nil
}

func (e *entry) startIncarnation(epoch uint64, longest time.Duration, self *intentpb.Server) field.ErrorList {
	broken := e.f.config.broken
	sessions := e.state.ownership.Sessions
	if broken.has(brokenIncarnationReused) {
		epoch = e.state.ownership.Epoch + 1
	}
	if errs := e.advance(switchover.Reincarnate{Epoch: epoch, Wait: longest}); len(errs) > 0 {
		return errs
	}
	if broken.has(brokenSessionsKept) {
		e.state.ownership.Sessions = sessions
	} else {
		e.state.members = e.state.members.alone(self)
		e.state.identities.invitations = nil // revocations stay
	}
	e.state.members.level = max(e.state.members.level, min(restoredLevel, self.GetLevel()))
	return e.finish(nil, nil, nil).Errors()
}

// reconcile carries out the leader's command after its wait, and again each time that the leader has found more
// primaries.
func (e *entry) reconcile(r *intentpb.Reconcile) field.ErrorList {
	return e.advance(switchover.Reconcile{World: world(e.state.objects, e.state.members.level), Stores: r.GetStores()})
}

// checkReconcile does the work of checkOperation for Reconcile.
func checkReconcile(r *intentpb.Reconcile) error {
	if n := len(r.GetStores()); n > MaxBatch {
		return fmt.Errorf("stores: %d entries: must be at most %d", n, MaxBatch)
	}
	for i, name := range r.GetStores() {
		if err := named(fmt.Sprintf("stores[%d]", i), name); err != nil {
			return err
		}
	}
	return positive("term", r.GetTerm(), "the proposer's term")
}
