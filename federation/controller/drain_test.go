package controller

import (
	"testing"
	"time"

	"pentad.dev/pentad/unitization/switchover"
)

// draining returns a fixture whose guards hold requests, so that its freeze may wait 3 s.
func draining(phase switchover.Phase) *fixture {
	f := newFixture(phase)
	f.heard.drainLimits = map[string]time.Duration{"s": 3 * time.Second}
	return f
}

func TestAPlannedMoveWithHeldRequestsAbortsIfItsFreezeIsNotAcknowledgedInTime(t *testing.T) {
	f := draining(switchover.PhaseFrozen)
	f.expect(t, 8, "")

	f.pass(3*time.Second - time.Millisecond)
	if got, again := f.round(8); got != "" || again != time.Millisecond {
		t.Errorf("just before the limit: proposes %q and looks again after %s", got, again)
	}

	f.pass(time.Millisecond)
	f.expect(t, 8, "Abort")

	f.memory = newMemory() // a new leader counts from its own first sighting
	f.expect(t, 8, "")
}

func TestTheLimitOfADrainAbortsNothingElse(t *testing.T) {
	irreversible := draining(switchover.PhaseFrozen)
	irreversible.state.Switchovers["s"].NoReturn = true

	for name, f := range map[string]*fixture{
		"without hold":           newFixture(switchover.PhaseFrozen),
		"an acknowledged freeze": draining(switchover.PhaseFencing),
		"a disaster":             draining(switchover.PhaseFrozen).disaster(),
		"no way back":            irreversible,
	} {
		t.Run(name, func(t *testing.T) {
			f.expect(t, 8, "")
			f.pass(4 * time.Second)
			f.expect(t, 8, "")
		})
	}
}
