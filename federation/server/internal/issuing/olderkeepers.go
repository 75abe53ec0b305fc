package issuing

import (
	"sync"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
	"pentad.dev/pentad/unitization/permit"
)

// olderKeepers remembers when this server first saw the present start of each keeper that knows no promises. Such a
// keeper may have replaced a newer one, and would not wait for the end of that one's promises (STORE-59).
type olderKeepers struct {
	mu     sync.Mutex
	starts map[[2]string]keeperStart
}

type keeperStart struct {
	nonce string
	seen  permit.Instant
}

// promisesLeft returns how long a promise from before the keeper's start may still last.
func (o *olderKeepers) promisesLeft(r *keeperpb.SignRequest, now permit.Instant) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.starts == nil {
		o.starts = map[[2]string]keeperStart{}
	}

	member := [2]string{r.GetStore(), r.GetMember()}
	if nonce := string(r.GetNonce()); o.starts[member].nonce != nonce {
		o.starts[member] = keeperStart{nonce, now}
	}
	return permit.WithDrift(fence.PromiseLasts) - now.Waited(o.starts[member].seen)
}
