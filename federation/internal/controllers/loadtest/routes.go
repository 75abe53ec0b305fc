package loadtest

import (
	"cmp"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/survey"
)

// judgeRoutes returns the worst problem that may keep the test's routes from a data plane, and the worst other problem that may concern
// the chain. With older routes, marked calls may share the circuit breakers of real calls, and a gateway may miss the stop.
func judgeRoutes(chain []string, serving survey.Serving) (unrouted, warning string) {
	for _, p := range serving.Problems {
		inChain := slices.Contains(chain, p.Service)
		switch {
		case inChain && (p.Reason != v1alpha1.ReasonPartlyServed || p.LoadTestRefused):
			unrouted = cmp.Or(unrouted, "data planes may lack the test's routes for "+p.String())
		case inChain, p.Service == "":
			warning = cmp.Or(warning, "relays report a problem that may distort the result: "+p.String())
		}
	}
	return unrouted, warning
}
