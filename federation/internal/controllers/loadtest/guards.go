package loadtest

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/model/modelpb"
)

// judgeGuards compares the guards in the cells of a service's Unitization with its ready instances. Guards of other services count
// too, because a queue can bring them a test's key.
func judgeGuards(s answers.TestedService, u *v1alpha1.Unitization, uid string, guards []load.Guards) (unable, unconfirmed string) {
	units, confirmed := map[string]bool{}, map[string]int{}
	for _, unit := range u.Spec.Units {
		units[unit.Name] = true
	}
	for _, g := range guards {
		switch unit, center, _ := strings.Cut(g.Cell, "."); {
		case !units[unit]:
		case g.MarksFor == "":
			unable = cmp.Or(unable, fmt.Sprintf("guard %q in cell %s doesn't check marks: upgrade its SDK, or its sidecar and Envoy's bootstrap", g.First, g.Cell))
		case g.LoadTest != uid:
			unconfirmed = cmp.Or(unconfirmed, fmt.Sprintf("guard %q of %q in cell %s doesn't confirm the test: "+
				"if that lasts, it has writers that show no key, and its log names them", g.First, g.MarksFor, g.Cell))
		case g.MarksFor == s.Name:
			confirmed[center] += g.Count
		}
	}
	for _, center := range slices.Sorted(maps.Keys(s.Centers)) {
		if ready := s.Centers[center].Ready; confirmed[center] < ready && unconfirmed == "" {
			return unable, fmt.Sprintf("%s in %s: guards report the test for %d of %d ready instances: each needs a guard that reaches a relay",
				s.Name, center, confirmed[center], ready)
		}
	}
	return unable, unconfirmed
}

// readyIn counts the ready instances of a service by center. It includes silent and drained clusters, because calls can fail over to them.
func readyIn(s *catalog.Service) map[string]int {
	ready := map[string]int{}
	for _, cluster := range s.Clusters {
		most := 0
		for _, port := range s.Ports {
			distinct := map[netip.AddrPort]bool{}
			for e := range cluster.Endpoints(port.GetName()) {
				if e.State == modelpb.EndpointState_ENDPOINT_STATE_READY {
					distinct[netip.AddrPortFrom(e.Address, e.Port)] = true
				}
			}
			most = max(most, len(distinct))
		}
		ready[cluster.Center] += most
	}
	return ready
}
