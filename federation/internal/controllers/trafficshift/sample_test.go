package trafficshift

import (
	"iter"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/unitization/shift"
)

type noClusters struct{ v1alpha1.Lookup }

func (noClusters) Clusters() iter.Seq[*v1alpha1.Cluster] {
	return func(func(*v1alpha1.Cluster) bool) {}
}

func TestOnlyProblemsThatWithholdWeightsHoldAShift(t *testing.T) {
	for _, c := range []struct {
		reason, message string
		holds           bool
	}{
		{v1alpha1.ReasonNotServed, "data planes keep its previous endpoints and routes", true},
		{v1alpha1.ReasonPartlyServed, "TrafficShift sale is ignored, and lanes get no calls", true},
		{v1alpha1.ReasonPartlyServed, "TrafficShift sale-2 is ignored", false},
		{v1alpha1.ReasonPartlyServed, "lanes get no calls", false},
		{v1alpha1.ReasonDataPlaneRejects, "unknown field", false},
	} {
		var got shift.Service
		reports := map[string][]load.Problem{"a/relay": {{Reason: c.reason, Message: c.message}}}
		addProblems(&got, "sale", survey.NewServing(reports, noClusters{}).Problems)
		if (got.Unserved != "") != c.holds || (got.Impaired != "") == c.holds {
			t.Errorf("%+v: got unserved %q and impaired %q", c, got.Unserved, got.Impaired)
		}
	}
}
