package observer

import (
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/stores"
)

// RedChecks describes the red checks that matter for a switchover.
func (s *Observer) RedChecks(o *v1alpha1.Switchover) (red []string) {
	for _, precheck := range stores.Prechecks(o, s.Evidence(s.Machine.View().Lookup())) {
		for _, line := range stores.Red(precheck.Checks) {
			red = append(red, "store "+precheck.Store+", "+line)
		}
	}
	return red
}

// precheck describes everything that would stop the approval of a switchover, or returns an empty string.
func (s *Observer) precheck(o *v1alpha1.Switchover) string {
	return strings.Join(append(s.RedChecks(o), s.RedTargets(o)...), "; ")
}
