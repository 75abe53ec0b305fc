package survey

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/internal/foundation/elide"
	"pentad.dev/pentad/internal/foundation/reason"
)

// Serving says what relays can't give their data planes. It rests on the reports of the relays that a server is in contact with.
type Serving struct {
	// Problems has the worst first.
	Problems []Problem `json:"problems,omitempty"`
	// Relays counts the relays that report.
	Relays int `json:"relays"`
	// Unreported lists the declared clusters in which no relay reports. They have no relays, or these are old, stopped or cut off.
	Unreported []string `json:"unreported,omitempty"`
}

// Problem is a problem that one or more relays report.
type Problem struct {
	// Service is empty if the problem concerns no single service.
	Service string `json:"service,omitempty"`
	// Reason is one of ProblemReasons.
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// Relays has the relays that report it, as CLUSTER/NAME, sorted.
	Relays []string `json:"relays"`
	// LoadTestRefused and IgnoredShift are those of load.Problem, for controllers. They are set at every level.
	LoadTestRefused bool   `json:"-"`
	IgnoredShift    string `json:"-"`
}

// ProblemReasons returns the reasons of problems, the worst first.
func ProblemReasons() []string {
	return []string{v1alpha1.ReasonNotServed, v1alpha1.ReasonPartlyServed, v1alpha1.ReasonDataPlaneRejects}
}

// Detail returns the message with the relays that report it.
func (p Problem) Detail() string {
	return fmt.Sprintf("%s (relay %s)", p.Message, elide.List(p.Relays, 1))
}

// String is like Detail, and begins with the service.
func (p Problem) String() string {
	if p.Service == "" {
		return p.Detail()
	}
	return "service " + p.Service + ": " + p.Detail()
}

// NewServing merges the reports of relays, which are keyed by CLUSTER/NAME.
func NewServing(reports map[string][]load.Problem, declared v1alpha1.Lookup) Serving {
	s, reasons := Serving{Relays: len(reports)}, ProblemReasons()
	by, reporting := map[load.Problem][]string{}, map[string]bool{}
	for _, relay := range slices.Sorted(maps.Keys(reports)) {
		cluster, _, _ := strings.Cut(relay, "/")
		reporting[cluster] = true
		for _, p := range reports[relay] {
			if !slices.Contains(reasons, p.Reason) { // of a later build
				p.Reason = v1alpha1.ReasonPartlyServed
			}
			if !p.LoadTestRefused && p.IgnoredShift == "" { // below load.OmissionsLevel, relays send only the message
				p.LoadTestRefused, p.IgnoredShift = reason.OfRelayProblem(p.Message)
			}
			by[p] = append(by[p], relay)
		}
	}
	for p, relays := range by {
		s.Problems = append(s.Problems, Problem{p.Service, p.Reason, p.Message, slices.Compact(relays), p.LoadTestRefused, p.IgnoredShift})
	}
	slices.SortFunc(s.Problems, func(a, b Problem) int {
		return cmp.Or(slices.Index(reasons, a.Reason)-slices.Index(reasons, b.Reason), cmp.Compare(a.Service, b.Service), cmp.Compare(a.Message, b.Message))
	})
	for c := range declared.Clusters() {
		if !reporting[c.Name] {
			s.Unreported = append(s.Unreported, c.Name)
		}
	}
	return s
}

// ByService returns the problems of each service, the worst first. Those that concern no single service have the empty key.
func (s Serving) ByService() map[string][]Problem {
	all := map[string][]Problem{}
	for _, p := range s.Problems {
		all[p.Service] = append(all[p.Service], p)
	}
	return all
}

// In returns the problems of one cluster's relays, the worst first.
func (s Serving) In(cluster string) (all []Problem) {
	for _, p := range s.Problems {
		p.Relays = slices.DeleteFunc(slices.Clone(p.Relays), func(relay string) bool { return !strings.HasPrefix(relay, cluster+"/") })
		if len(p.Relays) > 0 {
			all = append(all, p)
		}
	}
	return all
}
