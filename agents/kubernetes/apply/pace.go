package apply

import (
	"sync/atomic"
	"time"
)

// pace tells a hanging request from a slow API server, by the time that the probe takes. The probe passes no webhook.
// If every slow request freed its worker, an overloaded API server would get more and more requests at once.
type pace struct{ probe atomic.Int64 }

// observe takes the time of a probe. A slow one counts at once, and fades over the next ones.
func (p *pace) observe(took time.Duration) { p.probe.Store(max(int64(took), p.probe.Load()*4/5)) }

// hangsAfter returns the time after which a request counts as hanging.
func (p *pace) hangsAfter() time.Duration {
	return min(time.Second+20*time.Duration(p.probe.Load()), 30*time.Second)
}
