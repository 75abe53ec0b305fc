package apply

import (
	"testing"
	"time"
)

func TestRequestsToASlowServerKeepTheirWorkers(t *testing.T) {
	var p pace
	p.observe(500 * time.Millisecond)
	p.observe(time.Millisecond)
	if got := p.hangsAfter(); got < 5*time.Second {
		t.Errorf("after a slow probe, a request hangs after %s, want at least 5 s", got)
	}
	for range 30 {
		p.observe(time.Millisecond)
	}
	if got := p.hangsAfter(); got.Round(100*time.Millisecond) != time.Second {
		t.Errorf("after fast probes, a request hangs after %s, want 1 s", got)
	}
}
