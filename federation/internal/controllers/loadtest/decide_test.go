package loadtest

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/unitization/shift"
)

var began = time.Unix(1e9, 0)

func healthy(now time.Time) seen {
	return seen{heartbeat: now, inForce: true, checks: []shift.Verdict{{Is: shift.Good}}}
}

// firstStep returns the first step in a phase while a fault lasts, and its delay.
func firstStep(phase v1alpha1.LoadTestPhase, fault func(*seen)) (*v1alpha1.LoadTestStatus, time.Duration) {
	var d decider
	o := &v1alpha1.LoadTest{}
	o.Spec.MaxDuration.Duration, o.Status.Phase = time.Minute, v1alpha1.LoadTestPreparing
	d.next(o, healthy(began), began)
	o.Status.Phase = phase
	for after := time.Duration(0); after < time.Hour; after += lookEvery {
		s := healthy(began.Add(after))
		fault(&s)
		if next := d.next(o, s, began.Add(after)); next != nil {
			return next, after
		}
	}
	return &v1alpha1.LoadTestStatus{}, 0
}

func TestEachFaultPreventsTheStartAndStopsInTime(t *testing.T) {
	for name, c := range map[string]struct {
		fault  func(*seen)
		reason v1alpha1.StopReason
		after  time.Duration
	}{
		"bad check":     {func(s *seen) { s.checks[0].Is = shift.Bad }, v1alpha1.StopCheckBad, 0},
		"unknown check": {func(s *seen) { s.checks[0].Is = shift.Unknown }, v1alpha1.StopCheckUnknown, 10 * time.Second},
		"switchover":    {func(s *seen) { s.moving = "x" }, v1alpha1.StopSwitchover, 0},
		"dead command":  {func(s *seen) { s.heartbeat = began.Add(-1500 * time.Millisecond) }, v1alpha1.StopNoHeartbeat, 0},
		"old guard":     {func(s *seen) { s.unable = "x" }, v1alpha1.StopUnsafe, 0},
		"missing guard": {func(s *seen) { s.unconfirmed = "x" }, v1alpha1.StopUnsafe, 5 * time.Second},
		"no routes":     {func(s *seen) { s.unrouted = "x" }, v1alpha1.StopUnsafe, 0},
		"changed plan":  {func(s *seen) { s.planChanged = true }, v1alpha1.StopUnsafe, 0},
		"freeze":        {func(s *seen) { s.freeze = "x" }, v1alpha1.StopUnsafe, 0},
		"slow relay":    {func(s *seen) { s.inForce = false }, v1alpha1.StopTimeUp, time.Minute},
		"no instance":   {func(s *seen) { s.unserved = "x" }, v1alpha1.StopTimeUp, time.Minute},
	} {
		if got, _ := firstStep(v1alpha1.LoadTestPreparing, c.fault); got.Phase != v1alpha1.LoadTestStopping {
			t.Errorf("%s: got the phase %q after Preparing, want a stop", name, got.Phase)
		}
		if got, after := firstStep(v1alpha1.LoadTestRunning, c.fault); got.Reason != c.reason || after != c.after {
			t.Errorf("%s: got %q after %s, want %s after %s", name, got.Reason, after, c.reason, c.after)
		}
	}
	if got, _ := firstStep(v1alpha1.LoadTestPreparing, func(*seen) {}); got.Phase != v1alpha1.LoadTestRunning {
		t.Errorf("got %+v without a fault, want a start", got)
	}
}

func TestALostStopIsProposedAgain(t *testing.T) {
	var d decider
	o := &v1alpha1.LoadTest{Status: v1alpha1.LoadTestStatus{Phase: v1alpha1.LoadTestRunning}}
	for range 2 {
		if got := d.next(o, healthy(began), began); got == nil || got.Reason != v1alpha1.StopLeaderChanged {
			t.Fatalf("got %+v, want a stop by the new leader", got)
		}
	}
}

func TestNeitherEarlierCallsNorOtherCentersHideSufferingUsers(t *testing.T) {
	good := load.Counts{Issued: 100, Succeeded: 100}
	for name, c := range map[string]struct {
		last load.Counts
		want shift.Answer
	}{
		"good":      {good, shift.Good},
		"one error": {load.Counts{Issued: 1, Failed: 1}, shift.Good},
		"errors":    {load.Counts{Issued: 100, Succeeded: 70, Failed: 30}, shift.Bad},
		"shed":      {load.Counts{Issued: 100, Succeeded: 70, Shed: 30}, shift.Bad},
		"hanging":   {load.Counts{Issued: 100}, shift.Unknown},
	} {
		var h callHistory
		var small, large load.Counts
		for i := range 100 {
			if i == 99 {
				small = small.Add(c.last)
			} else {
				small = small.Add(good)
			}
			large = large.Add(load.Counts{Issued: 1e5, Succeeded: 1e5})
			h.note(map[string]load.Load{"orders": {
				Totals:       map[load.Key]load.Counts{{Center: "a"}: small, {Center: "b"}: large},
				MarkedTotals: map[load.Key]load.Counts{{Center: "a"}: {Failed: large.Issued}},
			}}, began.Add(time.Duration(i)*time.Second))
		}
		if got := h.judge(v1alpha1.ShiftCheck{MaxErrorPercent: &v1alpha1.Decimal{Text: "1"}}); got.Is != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestEveryInstanceNeedsAGuardWithTheTest(t *testing.T) {
	u := &v1alpha1.Unitization{Spec: v1alpha1.UnitizationSpec{Units: []v1alpha1.Unit{{Name: "rz"}}}}
	s := answers.TestedService{Name: "orders", Centers: map[string]answers.TestedLoad{"a": {Ready: 2}}}
	one := load.Guards{Cell: "rz.a", MarksFor: "orders", LoadTest: "uid", Count: 1}
	for _, c := range []struct {
		guards []load.Guards
		want   string
	}{
		{[]load.Guards{one, one, {Cell: "other.a", Count: 1}}, ""},
		{[]load.Guards{one, {Cell: "rz.b", MarksFor: "orders", LoadTest: "uid", Count: 1}}, "1 of 2"},
		{[]load.Guards{one, {Cell: "rz.a", MarksFor: "mail", LoadTest: "uid", Count: 1}}, "1 of 2"},
		{[]load.Guards{one, one, {Cell: "rz.b", MarksFor: "mail", LoadTest: "earlier", Count: 1}}, "doesn't confirm"},
		{[]load.Guards{one, one, {Cell: "rz.b", Count: 1}}, "doesn't check marks"},
	} {
		unable, unconfirmed := judgeGuards(s, u, "uid", c.guards)
		if got := unable + unconfirmed; !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %q, want %q", c.guards, got, c.want)
		}
	}
}
