package observer

import (
	"testing"
	"time"
)

func TestTheUptimeBeginsAgainAfterASuspension(t *testing.T) {
	now := time.Unix(1000, 0)
	a := newUptime(now)
	for range 100 {
		now = now.Add(maxUptimeGap)
		a.at(now)
	}
	if got := a.at(now); got != 100*maxUptimeGap {
		t.Errorf("it has listened for %s, want %s", got, 100*maxUptimeGap)
	}
	now = now.Add(maxUptimeGap + 1)
	if got := a.at(now); got != 0 {
		t.Errorf("stopped for longer than %s, it says that it has listened for %s", maxUptimeGap, got)
	}
	if got := a.at(now.Add(uptimeEvery)); got != uptimeEvery {
		t.Errorf("a moment later it has listened for %s", got)
	}
}
