//go:build planted

package keeper

import (
	"fmt"

	"pentad.dev/pentad/process/planted"
)

// Plant breaks a rule on purpose in every keeper that RunOn starts, until undo is called. Only builds with the
// tag "planted" contain it, and no released program has that tag.
func Plant(rule string) (undo func()) {
	fault, ok := map[string]*planted.Fault{
		"ignoresPromises": &hostedBreakage.ignoresPromises,
		"onePromise":      &hostedBreakage.onePromise,
		"promisesAlways":  &hostedBreakage.promisesAlways,
		"fencesEarly":     &hostedBreakage.fencesEarly,
		"staysInFence":    &hostedBreakage.staysInFence,
	}[rule]
	if !ok {
		panic(fmt.Sprintf("keeper: no rule %q", rule))
	}

	*fault = true
	return func() { *fault = false }
}
