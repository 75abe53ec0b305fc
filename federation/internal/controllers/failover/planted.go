//go:build planted

package failover

import (
	"fmt"

	"pentad.dev/pentad/process/planted"
)

// Plant breaks a rule on purpose in every server of the process, until undo is called. Only builds with the
// tag "planted" contain it, and no released program has that tag.
func Plant(rule string) (undo func()) {
	fault, ok := map[string]*planted.Fault{
		"staysArmed":      &staysArmed,
		"movesDegraded":   &movesDegraded,
		"ignoresRegions":  &ignoresRegions,
		"ignoresAbsent":   &ignoresAbsent,
		"ignoresLimit":    &ignoresLimit,
		"ignoresSiblings": &ignoresSiblings,
	}[rule]
	if !ok {
		panic(fmt.Sprintf("failover: no rule %q", rule))
	}

	*fault = true
	return func() { *fault = false }
}
