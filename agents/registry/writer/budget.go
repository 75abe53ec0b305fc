package writer

import "time"

// burst is how far a budget lets requests run ahead of an even pace.
const burst = 100 * time.Millisecond

// budget limits the requests that arrive at the registry in any second. A request counts from its start until a second after its answer,
// so the limit also holds if the network or the registry delays some requests more than others. A token bucket would limit only the starts.
type budget struct {
	limit int
	// open counts the requests without an answer, and answered has the times of the answers in the last second.
	open     int
	answered []time.Time
	// evenAt is the time of the next request at an even pace.
	evenAt time.Time
}

// allows reports whether a request may start.
func (b *budget) allows(now time.Time) bool { return b.open < b.limit && !b.freeAt(now).After(now) }

// freeAt returns the earliest time of the next request. The result means nothing while all requests of the budget are open.
func (b *budget) freeAt(now time.Time) time.Time {
	for len(b.answered) > 0 && now.Sub(b.answered[0]) >= time.Second {
		b.answered = b.answered[1:]
	}
	at := b.evenAt.Add(-burst)
	if len(b.answered) > 0 && b.open+len(b.answered) >= b.limit {
		if free := b.answered[0].Add(time.Second); free.After(at) {
			return free
		}
	}
	return at
}

// spend notes the start of a request.
func (b *budget) spend(now time.Time) {
	if b.evenAt.Before(now) {
		b.evenAt = now
	}
	b.open, b.evenAt = b.open+1, b.evenAt.Add(time.Second/time.Duration(b.limit))
}

// finish notes the answer to a request.
func (b *budget) finish(now time.Time) { b.open, b.answered = b.open-1, append(b.answered, now) }
