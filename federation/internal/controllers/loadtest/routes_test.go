package loadtest

import (
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/survey"
)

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
		serving := survey.Serving{Problems: []survey.Problem{{Service: c.service, Reason: c.reason, Message: c.message}}}
		if unrouted, warning := judgeRoutes([]string{"orders"}, serving); (unrouted != "") != c.stops || (warning != "") != c.warns {
			t.Errorf("%+v: got %q and the warning %q", c, unrouted, warning)
		}
	}
}
