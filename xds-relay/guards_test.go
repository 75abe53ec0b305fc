package relay

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestAGuardThatStopsAskingNoLongerCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var guarded guardedCells
		guarded.note([]string{"hangs.a", "runs.a"})
		time.Sleep(guardSilence)
		guarded.note([]string{"runs.a"})
		time.Sleep(time.Second)
		if got := guarded.list(); !slices.Equal(got, []string{"runs.a"}) {
			t.Errorf("got %q", got)
		}
	})
}
