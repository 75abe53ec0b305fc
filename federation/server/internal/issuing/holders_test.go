package issuing

import (
	"testing"
	"time"
)

func TestProcessesThatFollowEachOtherAreNoClones(t *testing.T) {
	h, now := newHolders(), time.Now()
	for _, process := range []uint64{0, 1, 1, 2, 0, 2, 0, 3} {
		h.confirm("agent/k1", process, "10.1.0.1", now)
	}
	if got := h.problems(now); len(got) > 0 {
		t.Errorf("got %q", got)
	}
}
