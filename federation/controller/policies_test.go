package controller

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/conditions"
	"pentad.dev/pentad/federation/survey"
)

type policyAndUnits struct {
	declaredPolicy
	units []*v1alpha1.Unitization
}

func (d policyAndUnits) Unitizations() iter.Seq[*v1alpha1.Unitization] { return slices.Values(d.units) }

func TestRememberedObservationsGiveTheSameConditionsAtTheSameTimes(t *testing.T) {
	reviewed, written := 0, 0
	planes := v1alpha1.DataPlanes{Gaps: func(_ *v1alpha1.ServicePolicySpec, units bool) []string {
		if reviewed++; units {
			return []string{"a gap"}
		}
		return nil
	}}
	declared := policyAndUnits{declaredPolicy: declaredPolicy{policy: &v1alpha1.ServicePolicy{}}}
	observer, plain := policyObserver{planes: planes, reporter: &reporter{}}, reporter{}
	random, now := rand.New(rand.NewPCG(1, 2)), time.Unix(1e9, 0)
	var unreachable map[string]Unreachable
	serving := &survey.Serving{}
	const rounds = 5000
	for round := range rounds {
		now = now.Add(hearingsInterval)
		switch n := random.IntN(2); random.IntN(50) {
		case 0:
			unreachable = []map[string]Unreachable{nil, {"": {v1alpha1.ReasonNotExported, fmt.Sprint(round)}}}[n]
		case 1:
			declared.units = []*v1alpha1.Unitization{{Spec: v1alpha1.UnitizationSpec{Services: make([]v1alpha1.ServiceBinding, n)}}}
		case 2:
			problem := survey.Problem{Reason: survey.ProblemReasons()[random.IntN(3)], Message: fmt.Sprint(round)}
			serving = &survey.Serving{Relays: random.IntN(4), Problems: []survey.Problem{problem}[:n]}
		}
		got := conditions.Of(observer.reporter.Report(now, observer.observe(now, declared, unreachable, serving)))
		all := slices.Concat(reachability(declared, unreachable), reviews(declared, planes), servedPolicies(declared, *serving))
		if want := conditions.Of(plain.Report(now, all)); !slices.Equal(got, want) {
			t.Fatalf("round %d: got %v, want %v", round, got, want)
		}
		for _, c := range got {
			if random.IntN(5) > 0 { // other proposals fail
				declared.policy = declared.policy.DeepCopy()
				v1alpha1.SetReported(declared.policy, c, now)
				written++
			}
		}
	}
	if reviewed -= rounds; reviewed > rounds/5 || written < 50 {
		t.Errorf("got %d reviews and %d writes in %d rounds, want few reviews and some writes", reviewed, written, rounds)
	}
}
