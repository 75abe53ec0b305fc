package rollout

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestAFreezeHoldsARolloutOnlyBetweenSteps(t *testing.T) {
	e := running(t, "ab", step{In: in("a")})
	freeze := func() {
		e.world.Freeze = "change freeze sale"
		for range 1000 { // longer than the deadline
			e.round()
		}
		e.require(strings.Contains(e.app.Status.Message, "the next step waits, because change freeze sale"), "the message names the freeze")
	}
	e.declare("v2")
	freeze()
	e.is(v1alpha1.ApplicationChecking, "v1 v1").world.Freeze = ""
	e.reach(updating)
	freeze()
	e.is(v1alpha1.ApplicationRollingOut, "v2 v1")
	e.clone().must(v1alpha1.ApplicationRollback).settle().is(v1alpha1.ApplicationRolledBack, "v1 v1")
	e.world.Freeze = ""
	e.settle().is(v1alpha1.ApplicationRolledOut, "v2 v2")
}
