package shift

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestWeightsThatCannotApplyAreNamedFirstAndNeverInForce(t *testing.T) {
	for name, c := range map[string]struct {
		cells    []string
		steps    int
		phase    v1alpha1.ShiftPhase
		warnings []string
	}{
		"one active cell": {[]string{"b"}, 0, v1alpha1.ShiftPreparing, []string{"has one active cell", "the peak doesn't fit: catalog in b would get 1000"}},
		"no cell in c":    {[]string{"a", "b"}, 1, v1alpha1.ShiftRamping, []string{"Its owners get a 50 %, b 50 %"}},
		"cells in all":    {[]string{"a", "b", "c"}, 2, v1alpha1.ShiftInForce, nil},
	} {
		s := newScene()
		s.change = func(sample *Sample) {
			owners := []Owner{{Part: 1, Centers: c.cells}}
			sample.Services["catalog"].Owners, sample.Services["catalog"].Moved = owners, owners
		}
		s.pass(1)
		plan := Explain(s.shift, s.seen)
		if len(plan.Warnings) != len(c.warnings) || len(plan.Services[0].Steps) != c.steps {
			t.Fatalf("%s: got %q and %d steps, want %q and %d", name, plan.Warnings, len(plan.Services[0].Steps), c.warnings, c.steps)
		}
		for i, want := range c.warnings {
			if !strings.Contains(plan.Warnings[i], want) {
				t.Errorf("%s: got %q, want %q", name, plan.Warnings[i], want)
			}
		}
		if waits := s.pass(300); s.shift.Status.Phase != c.phase || strings.Contains(waits, "can't apply") != (c.warnings != nil) {
			t.Errorf("%s: got %s, %q, want %s", name, s.shift.Status.Phase, waits, c.phase)
		}
	}
}

func TestAShiftIsInForceOnlyWhileTheCallsArriveByItsWeights(t *testing.T) {
	s := newScene()
	for _, follow := range []bool{false, true, false} {
		arriving := Amounts{"a": 200, "b": 200, "c": 0}
		if follow {
			arriving = Amounts{"a": 120, "b": 120, "c": 160}
		}
		for name, c := range s.centers {
			c.Arriving = arriving[name]
			s.centers[name] = c
		}
		if waits := s.pass(100); (s.shift.Status.Phase == v1alpha1.ShiftInForce) != follow || strings.Contains(waits, "arrive as a 50 %, b 50 %") == follow {
			t.Errorf("with %v: got %s, %q", arriving, s.shift.Status.Phase, waits)
		}
	}
}

func TestMessagesSayWhatWasNotConfirmed(t *testing.T) {
	s := newScene()
	s.shift.Spec.Weights, s.shift.Spec.Services[0].Peak = nil, 9000
	if s.pass(100); !strings.Contains(s.shift.Status.Message, "no check judges it, but the peak doesn't fit") {
		t.Errorf("in force: got %q", s.shift.Status.Message)
	}
	s.now, s.change = s.shift.Ends(), func(sample *Sample) { sample.InForce = func(uint64) bool { return false } }
	if s.pass(20); s.shift.Status.Phase != v1alpha1.ShiftDone || !strings.Contains(s.shift.Status.Message, "not all relays have confirmed") {
		t.Errorf("at the end: got %s, %q", s.shift.Status.Phase, s.shift.Status.Message)
	}
}

func TestTheStatusNamesProblemsOfRelaysAndStalledCentersWhileTheyLast(t *testing.T) {
	fast := taking(0.01)
	stall := func(s *Service) { s.Centers["c"] = Center{Ready: 5, Arriving: 4, Unfinished: 4} }
	for want, c := range map[string]struct {
		spoil func(*Service)
		calls Calls
		phase v1alpha1.ShiftPhase
	}{
		"routes for catalog: too large":                {func(s *Service) { s.Unserved = "too large" }, fast, v1alpha1.ShiftRamping},
		"of catalog: no lanes":                         {func(s *Service) { s.Impaired = "no lanes" }, fast, v1alpha1.ShiftInForce},
		"100 % of the calls to catalog in c don't end": {stall, Calls{Issued: 4}, v1alpha1.ShiftRamping},
		"the checks are good":                          {stall, fast, v1alpha1.ShiftInForce},
	} {
		each := map[string]Calls{"a": fast, "c": fast}
		s := checked(fewErrors, each)
		s.pass(300)
		report, before := s.change, s.shift.Status.Message
		each["c"], s.change = c.calls, func(sample *Sample) {
			report(sample)
			c.spoil(sample.Services["catalog"])
		}
		if s.pass(30); s.shift.Status.Phase != c.phase || !strings.Contains(s.shift.Status.Message, want) || Next(s.shift, s.seen).State != nil {
			t.Errorf("got %s, %q, want it to rest in %s, %q", s.shift.Status.Phase, s.shift.Status.Message, c.phase, want)
		}
		each["c"], s.change = fast, report
		if s.pass(60); s.shift.Status.Phase != v1alpha1.ShiftInForce || s.shift.Status.Message != before {
			t.Errorf("%s: got %s, %q after the repair, want %q", want, s.shift.Status.Phase, s.shift.Status.Message, before)
		}
	}
}

func TestAShiftThatRelaysCannotServeMakesNoStepButEnds(t *testing.T) {
	s := newScene()
	s.change = func(sample *Sample) { sample.Services["catalog"].Unserved = "too large" }
	if waits := s.pass(100); s.shift.Status.Step != 0 || !strings.Contains(waits, "too large") {
		t.Errorf("got step %d, %q, want no step", s.shift.Status.Step, waits)
	}
	s.now = s.shift.Ends()
	if s.pass(20); s.shift.Status.Phase != v1alpha1.ShiftDone || !strings.Contains(s.shift.Status.Message, "too large") {
		t.Errorf("at the end: got %s, %q", s.shift.Status.Phase, s.shift.Status.Message)
	}
}
