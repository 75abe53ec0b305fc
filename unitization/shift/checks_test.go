package shift

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// taking returns 100 good calls with a latency.
func taking(seconds float64) Calls {
	return Calls{Issued: 100, Ended: 100, Timed: 100, Seconds: 100 * seconds}
}

// checked returns a scene with a check, in which the centers report the calls in each every second.
func checked(check v1alpha1.ShiftCheck, each map[string]Calls) *scene {
	s, totals := newScene(), map[string]Calls{}
	s.shift.Spec.Checks = []v1alpha1.ShiftCheck{check}
	s.change = func(sample *Sample) {
		next := map[string]Calls{}
		for center, calls := range each {
			next[center] = totals[center].add(calls)
		}
		totals, sample.Calls = next, map[string]map[string]Calls{"catalog": next}
	}
	return s
}

var (
	fewErrors  = v1alpha1.ShiftCheck{MaxErrorPercent: &v1alpha1.Decimal{Text: "1"}}
	lowLatency = v1alpha1.ShiftCheck{MaxMeanLatency: &metav1.Duration{Duration: 100 * time.Millisecond}}
)

func TestACheckStaysGoodOnlyOnRecentEvidence(t *testing.T) {
	fast, timeouts := taking(0.01), Calls{Issued: 100, Ended: 100, Failed: 68, Timed: 32, Seconds: 0.32}
	for name, c := range map[string]struct {
		check                   v1alpha1.ShiftCheck
		old, gaining, unreached Calls
		want                    string
	}{
		"timeouts":             {fewErrors, fast, timeouts, Calls{}, "is bad: catalog in c"},
		"calls hang":           {fewErrors, fast, Calls{Issued: 100, Ended: 32}, Calls{}, "were shed or have no outcome"},
		"reports stop":         {fewErrors, fast, Calls{}, Calls{}, "but lately no call was reported"},
		"no endpoint":          {fewErrors, fast, fast, Calls{Ended: 50, Failed: 50}, "calls found no endpoint"},
		"slow":                 {lowLatency, fast, taking(0.5), Calls{}, "the limit is 100ms (10.0 ms elsewhere)"},
		"slow everywhere":      {lowLatency, taking(0.5), taking(0.5), Calls{}, "going back would not help"},
		"the survivors' speed": {lowLatency, fast, timeouts, Calls{}, "neither succeeded nor a latency"},
		"the Envoys leave":     {lowLatency, fast, Calls{Issued: 100, Ended: 100}, Calls{}, "only Envoys measure it"},
	} {
		each := map[string]Calls{"a": fast, "c": fast}
		s := checked(c.check, each)
		if waits := s.pass(300); s.shift.Status.Phase != v1alpha1.ShiftInForce || waits != "" {
			t.Fatalf("%s: got %s, %q, want it in force", name, s.shift.Status.Phase, waits)
		}
		each["a"], each["c"], each[noCenter] = c.old, c.gaining, c.unreached
		if got := s.pass(25) + s.shift.Status.Message; !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestACheckIsUnknownWithoutReportsOrInstances(t *testing.T) {
	for want, spoil := range map[string]func(*Service){
		"a relay is silent":          func(s *Service) { s.Unknown = "a relay is silent" },
		"in c has no ready instance": func(s *Service) { s.Centers["c"] = Center{} },
	} {
		s := checked(fewErrors, map[string]Calls{"c": taking(0)})
		s.pass(100)
		report := s.change
		s.change = func(sample *Sample) {
			report(sample)
			spoil(sample.Services["catalog"])
		}
		if s.pass(1); s.seen.Checks[0].Is != Unknown || !strings.Contains(s.seen.Checks[0].Why, want) {
			t.Errorf("got %+v, want unknown: %s", s.seen.Checks[0], want)
		}
		s.change, s.shift.Status.Message = report, Waiting+want
		if s.pass(100); !strings.Contains(s.shift.Status.Message, "the checks are good") {
			t.Errorf("got %q after the repair, want good checks", s.shift.Status.Message)
		}
	}
}

func TestALatencyCheckMovesNothingUntilLatencyIsReported(t *testing.T) {
	s := checked(lowLatency, map[string]Calls{"a": {Issued: 100, Ended: 100}})
	if waits := s.pass(100); s.shift.Status.Step != 0 || !strings.Contains(waits, noLatency) {
		t.Errorf("got step %d, %q, want no step", s.shift.Status.Step, waits)
	}
}

func TestAVerdictCountsAllCallsSinceTheStep(t *testing.T) {
	each := map[string]Calls{"c": {}}
	s := checked(fewErrors, each)
	if s.pass(5); Explain(s.shift, s.seen).Checks[0].Answer != string(Unknown) {
		t.Errorf("got %+v before any step, want unknown", Explain(s.shift, s.seen).Checks)
	}
	s.pass(40)
	each["c"] = Calls{Issued: 1, Ended: 1}
	s.pass(29)
	each["c"] = Calls{}
	if got, want := s.pass(60), "since the last step, 0 % of 29 calls"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	each["c"] = taking(0)
	for range 100 {
		if s.pass(1); s.shift.Status.Phase == v1alpha1.ShiftInForce && s.seen.Checks[0].Is != Good {
			t.Fatalf("got %+v, want the window to go on in force", s.seen.Checks[0])
		}
	}
}
