package shift

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// inFirstCenter returns a shift to two centers, and its service, whose calls all stay in the first one.
func inFirstCenter() (*v1alpha1.TrafficShift, map[string]*Service) {
	o := approved(1000, map[string]int32{"c0": 50, "c1": 50}, 5, time.Minute, time.Hour)
	return o, map[string]*Service{o.Spec.Services[0].Name: {
		PerInstance: 100, Demand: Amounts{"c0": 100}, Usual: Table{"c0": {"c0": 1}},
		Centers: map[string]Center{"c0": {Ready: 10, Warm: 10}, "c1": {Ready: 10, Warm: 10}},
	}}
}

func TestAnApprovedExtensionMovesTheEndAndRaisesThePlannedLoad(t *testing.T) {
	o, services := inFirstCenter()
	o.Status.ShiftState = *Next(o, Seen{Now: o.Starts(), Services: services}).State
	seen := Seen{Now: o.Ends(), Services: services}
	o.Status.Proposal = &v1alpha1.ShiftExtension{
		End: o.Ends().Add(time.Hour).Format(time.RFC3339), Peaks: map[string]int64{o.Spec.Services[0].Name: 3000},
	}
	if got := Next(o, seen).State; got.Phase != v1alpha1.ShiftReturning {
		t.Errorf("with a proposal: got %s at the end", got.Phase)
	}
	if got := Explain(o, seen); !strings.Contains(got.Warnings[0], "rises from 1000 to 3000") || !strings.Contains(got.Proposal.Warnings[0], "doesn't fit") {
		t.Errorf("got the warnings %q, and %q for the proposal", got.Warnings, got.Proposal.Warnings)
	}
	if got := Next(o.AsProposed(), seen).State; got.Phase != v1alpha1.ShiftPreparing || got.Services[0].Planned[1].CallsPerSecond < 1500 {
		t.Errorf("after the approval: %+v", got)
	}
}

func TestThePlanWarnsOfAQueryThatWouldStopTheRamp(t *testing.T) {
	for warning, results := range map[string][]Result{
		"":                        {{Center: "c1", Value: 1}},
		NotTried:                  nil,
		"in c1, which gains load": {{Center: "c0", Value: 1}},
		"in c1: parse error":      {{Center: "c1", Error: "parse error"}},
		"gives 0.5 already":       {{Center: "c1", Value: 0.5}},
	} {
		o, services := inFirstCenter()
		o.CreationTimestamp, o.Status.Phase, o.Status.TriesQueries = metav1.NewTime(o.Starts()), v1alpha1.ShiftPlanned, true
		o.Spec.Checks = []v1alpha1.ShiftCheck{{Query: "paid", Min: &v1alpha1.Decimal{Text: "0.98"}}}
		sample := Sample{Now: o.Starts(), Services: services, Results: results, InForce: func(uint64) bool { return true }}
		got := Explain(o, new(Watch).Observe(o, sample))
		if !strings.Contains(strings.Join(got.Warnings, "\n"), warning) || (got.Checks[0].Answer == string(Good)) != (warning == "") {
			t.Errorf("%+v: got %+v and %q, want the warning %q", results, got.Checks, got.Warnings, warning)
		}
	}
}

func TestASecondProposalKeepsTheRestOfTheFirst(t *testing.T) {
	waiting := &v1alpha1.ShiftExtension{End: "late", Peaks: map[string]int64{"a": 5, "b": 6}}
	if got := Amend(waiting, v1alpha1.ShiftProposal{Peaks: map[string]int64{"b": 4}}); got.End != "late" || got.Peaks["a"] != 5 || got.Peaks["b"] != 4 {
		t.Errorf("got %+v after a new peak", got)
	}
	if got := Amend(waiting, v1alpha1.ShiftProposal{End: "later"}); got.End != "later" || got.Peaks["b"] != 6 {
		t.Errorf("got %+v after a new end", got)
	}
}
