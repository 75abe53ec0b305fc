package loadtest

import (
	"cmp"
	"fmt"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/unitization/shift"
)

const (
	// abandonedAfter is how long a test that doesn't run yet may lack heartbeats. It outlasts an election.
	abandonedAfter = 10 * time.Second
	// prepareWithin limits the phase Preparing, and stoppingFor is the length of the phase Stopping.
	prepareWithin = 3 * time.Minute
	stoppingFor   = 5 * time.Second
	// unknownFor is how long the checks of a running test may be unknown.
	unknownFor = 10 * time.Second
	// unconfirmedFor is how long a guard may be missing. A new instance can be ready three seconds before a relay reports its guard.
	unconfirmedFor = 5 * time.Second
)

// seen is what a server knows about a test at one time. Its texts are empty if all is well.
type seen struct {
	at time.Time
	// heartbeat is the time of the last one, or zero.
	heartbeat time.Time
	// inForce says that all relays have the record of the present phase.
	inForce     bool
	planChanged bool
	// moving names a switchover, and freeze a change freeze.
	moving, freeze string
	// unable names a guard that ignores the mark, and unconfirmed an instance whose guard hasn't reported the test.
	unable, unconfirmed string
	// unserved names a service that can't take calls.
	unserved string
	// unrouted names a service whose routes a data plane may lack.
	unrouted string
	checks   []shift.Verdict
	services []answers.TestedService
	warnings []string
}

// verdict returns the worst verdict of the checks.
func (s seen) verdict() shift.Verdict {
	worst := shift.Verdict{Is: shift.Good}
	for i, v := range s.checks {
		worst = shift.Worst(worst, shift.Verdict{Is: v.Is, Why: fmt.Sprintf("checks[%d] of real traffic is %s: %s", i, v.Is, v.Why)})
	}
	return worst
}

// waits returns why the test can't start, or an empty string.
func (s seen) waits() string {
	if !s.inForce {
		return "relays are giving the test to their data planes: if that takes over a minute, see `pentad status`"
	}
	return cmp.Or(s.unable, s.unserved, s.unrouted, s.unconfirmed, s.verdict().Why)
}

// decider decides the steps of one test during one term of a leader. It uses no clock and no I/O.
type decider struct {
	// phase was first seen at since.
	phase v1alpha1.LoadTestPhase
	since time.Time
	// freeze was active at the approval, so a responder has let the test through it.
	freeze string
	// good is the last time at which all checks were good, and confirmed the last time at which all guards had the test.
	good, confirmed time.Time
	// stop is a decision to stop. It holds even if its first proposal is lost.
	stop *v1alpha1.LoadTestStatus
}

// next returns the status to propose, or nil.
func (d *decider) next(o *v1alpha1.LoadTest, s seen, now time.Time) *v1alpha1.LoadTestStatus {
	d.note(o.Status.Phase, s, now)
	if d.phase.Ended() {
		if now.Sub(d.since) < stoppingFor {
			return nil
		}
		return &v1alpha1.LoadTestStatus{Phase: v1alpha1.LoadTestStopped}
	}
	d.stop = cmp.Or(d.stop, d.stopInAnyPhase(s, now))
	switch {
	case d.stop != nil, d.phase == v1alpha1.LoadTestPlanned:
	case d.phase == v1alpha1.LoadTestRunning:
		d.stop = d.stopRunning(o, s, now)
	case s.waits() == "" && now.Sub(s.heartbeat) < mark.HeartbeatTimeout:
		return &v1alpha1.LoadTestStatus{Phase: v1alpha1.LoadTestRunning}
	case now.Sub(d.since) >= prepareWithin:
		d.stop = stopping(v1alpha1.StopUnsafe, fmt.Sprintf("the test couldn't start within %s: %s", prepareWithin, s.waits()))
	}
	return d.stop
}

func (d *decider) note(phase v1alpha1.LoadTestPhase, s seen, now time.Time) {
	if d.phase == "" && phase == v1alpha1.LoadTestRunning {
		d.stop = stopping(v1alpha1.StopLeaderChanged, "the servers have elected a leader, so the test was unwatched for a moment: run it again")
	}
	if !d.phase.Active() {
		d.freeze = s.freeze
	}
	if phase != d.phase {
		d.phase, d.since = phase, now
	}
	if s.verdict().Is == shift.Good {
		d.good = now
	}
	if s.unconfirmed == "" {
		d.confirmed = now
	}
}

func (d *decider) stopInAnyPhase(s seen, now time.Time) *v1alpha1.LoadTestStatus {
	silent := now.Sub(s.heartbeat)
	switch {
	case s.moving != "":
		return stopping(v1alpha1.StopSwitchover, s.moving)
	case s.planChanged:
		return stopping(v1alpha1.StopUnsafe, planChanged)
	case s.freeze != "" && s.freeze != d.freeze:
		return stopping(v1alpha1.StopUnsafe, "change freeze "+s.freeze+" has begun")
	case d.phase == v1alpha1.LoadTestPlanned && s.heartbeat.IsZero(): // it has no effect, and its command may still come
	case d.phase == v1alpha1.LoadTestRunning && silent >= mark.HeartbeatTimeout, min(silent, now.Sub(d.since)) >= abandonedAfter:
		return stopping(v1alpha1.StopNoHeartbeat, "the leader gets no heartbeats: `pentad load-test run` has ended, or can't reach the servers")
	}
	return nil
}

func (d *decider) stopRunning(o *v1alpha1.LoadTest, s seen, now time.Time) *v1alpha1.LoadTestStatus {
	switch verdict := s.verdict(); {
	case verdict.Is == shift.Bad:
		return stopping(v1alpha1.StopCheckBad, verdict.Why)
	case s.unable != "", now.Sub(d.confirmed) >= unconfirmedFor:
		return stopping(v1alpha1.StopUnsafe, "real stores may have test data, so look for reserved keys there: "+cmp.Or(s.unable, s.unconfirmed))
	case s.unrouted != "":
		return stopping(v1alpha1.StopUnsafe, s.unrouted)
	case now.Sub(d.good) >= unknownFor:
		return stopping(v1alpha1.StopCheckUnknown, verdict.Why)
	case now.Sub(d.since) >= o.Spec.MaxDuration.Duration:
		return stopping(v1alpha1.StopTimeUp, fmt.Sprintf("spec.maxDuration, %s, has passed", o.Spec.MaxDuration.Duration))
	}
	return nil
}

func stopping(reason v1alpha1.StopReason, message string) *v1alpha1.LoadTestStatus {
	return &v1alpha1.LoadTestStatus{Phase: v1alpha1.LoadTestStopping, Reason: reason, Message: message}
}
