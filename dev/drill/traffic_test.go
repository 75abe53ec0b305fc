package drill

import (
	"runtime"
	"testing"
	"time"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/internal/foundation/system"
)

func TestTrafficFollowsTheIdleCoresWithinBounds(t *testing.T) {
	for idle, want := range map[float64]dev.Traffic{
		0:   {Rate: 4, Writes: 2},
		2:   {Rate: 4, Writes: 2},
		3.5: {Rate: 7, Writes: 3.5},
		64:  {Rate: 10, Writes: 5},
	} {
		if got := trafficFor(idle); got != want {
			t.Errorf("with %g idle cores: got %+v, want %+v", idle, got, want)
		}
	}
}

func TestWritesOfIntentFollowTheIdleCoresWithinBounds(t *testing.T) {
	for idle, want := range map[float64]time.Duration{0: time.Second, 2: time.Second, 4: time.Second / 2, 64: time.Second / 4} {
		if got := writePauseFor(idle); got != want {
			t.Errorf("with %g idle cores: got %v, want %v", idle, got, want)
		}
	}
}

func TestIdleCoresAreNoMoreThanThereAre(t *testing.T) {
	if got := idleCores(); got < 0 || got > float64(runtime.NumCPU()) {
		t.Errorf("%g of %d cores are idle", got, runtime.NumCPU())
	}
	if _, all, err := processorTime(); system.Linux && (err != nil || all == 0) {
		t.Errorf("processor time: %d ticks, %v", all, err)
	}
}
