package keeper

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
)

// drifting is the model's driver with a setting that a test can turn off.
type drifting struct {
	*life
	off *atomic.Bool
}

func (d drifting) Drift(context.Context, fence.Task) (drift fence.Drift, _ error) {
	if d.off.Load() {
		drift.Alone = "a setting"
	}
	return drift, nil
}

func (d drifting) Mend(context.Context, fence.Task) error {
	d.off.Store(false)
	return nil
}

func TestAChangedSettingIsReportedAndPutBackExceptInMaintenance(t *testing.T) {
	for _, maintained := range []bool{false, true} {
		var off atomic.Bool
		setUp := func(w *machine) { w.wrap = func(l *life) fence.Database { return drifting{l, &off} } }

		onMachine(t, "b", setUp, func(s scene) {
			s.obeys(standing, fence2, catchUp2, promote2, open2)
			s.maintained = maintained
			s.obeys(open2)

			reported := func() bool {
				backoff.Sleep(s.t.Context(), lookEvery+100*time.Millisecond)
				found, _ := s.keeper.member.Findings(s.t.Context())
				return slices.ContainsFunc(found.Checks, func(c fence.Check) bool { return c.Name == fence.CheckAlone })
			}
			if reported() {
				s.t.Fatal("got the check alone without a change")
			}

			off.Store(true)
			if got := reported(); !got || off.Load() != maintained {
				s.t.Errorf("maintenance is %t: after one look, reported is %t, and the setting is off: %t", maintained, got, off.Load())
			}
			if !reported() {
				s.t.Error("the check must stay until the next token")
			}
		})
	}
}
