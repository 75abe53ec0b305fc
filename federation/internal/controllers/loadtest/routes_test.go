package loadtest

import (
	"iter"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/survey"
)

type noClusters struct{ v1alpha1.Lookup }

func (noClusters) Clusters() iter.Seq[*v1alpha1.Cluster] {
	return func(func(*v1alpha1.Cluster) bool) {}
}

func TestARefusedLoadTestIsFoundWhateverTheMessageSays(t *testing.T) {
	p := load.Problem{Service: "orders", Reason: v1alpha1.ReasonPartlyServed, Message: "x", LoadTestRefused: true}

	serving := survey.NewServing(map[string][]load.Problem{"a/relay": {p}}, noClusters{})
	if unrouted, _ := judgeRoutes([]string{"orders"}, serving); unrouted == "" {
		t.Error("the test continues without its routes")
	}
}

func TestOnlyProblemsWithTheChainsRoutesStopATest(t *testing.T) {
	for _, c := range []struct {
		service, reason, message string
		stops, warns             bool
	}{
		{"orders", v1alpha1.ReasonNotServed, "x", true, false},
		{"orders", v1alpha1.ReasonDataPlaneRejects, "x", true, false},
		{"orders", v1alpha1.ReasonPartlyServed, "lanes get no calls, and the calls of the load test are refused", true, false},
		{"orders", v1alpha1.ReasonPartlyServed, "lanes get no calls", false, true},
		{"", v1alpha1.ReasonDataPlaneRejects, "x", false, true},
		{"mail", v1alpha1.ReasonNotServed, "x", false, false},
	} {
		reports := map[string][]load.Problem{"a/relay": {{Service: c.service, Reason: c.reason, Message: c.message}}}
		serving := survey.NewServing(reports, noClusters{})
		if unrouted, warning := judgeRoutes([]string{"orders"}, serving); (unrouted != "") != c.stops || (warning != "") != c.warns {
			t.Errorf("%+v: got %q and the warning %q", c, unrouted, warning)
		}
	}
}
