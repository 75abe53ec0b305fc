package serve

import (
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// All streams with the same identity share a budget, so that a faulty workload can't take the memory and the processor time that others
// need. Names cost memory, above all those that don't exist: the relay creates and keeps an answer for each. Requests cost processor
// time. Those that answer a response are free, because the relay determines how many there are. But a request that changes names always
// costs time, for all names of the set, and more if no other stream requests the same.

// nameCost is the memory that a requested name takes, in bytes, without its text. If the name doesn't exist, its answer takes absentCost
// more, and the size of the content.
const nameCost, absentCost = 250, 400

const (
	// requestRate and requestBurst limit the requests of an identity that answer no response, and its new sets of names, in units. They
	// suffice for thousands of replicas that connect at once.
	requestRate, requestBurst = 2000, 20_000
	// unitNames is how many names in a request or a new set cost one unit more.
	unitNames = 200
	// unitBytes is the size of a requested response that costs one unit. The first response of each type is free.
	unitBytes = 64 << 10
	// identityStreams limits the streams of an identity.
	identityStreams = 10_000
)

// budgets contains the budget of each identity that ever opened a stream. Only a certificate gives an identity, so there are few.
type budgets struct {
	// bytes limits the memory for the names of an identity.
	bytes   int
	rate    rate.Limit
	burst   int
	streams int
	backlog int64

	mu  sync.Mutex
	all map[string]*budget
}

func (b *budgets) of(identity string) *budget {
	b.mu.Lock()
	defer b.mu.Unlock()
	own := b.all[identity]
	if own == nil {
		own = &budget{limit: b.bytes, maxBacklog: b.backlog, requests: rate.NewLimiter(b.rate, b.burst), sets: make(map[*interest]int)}
		if b.all == nil {
			b.all = make(map[string]*budget)
		}
		b.all[identity] = own
	}
	return own
}

// budget is what the streams of one identity share. With nil, nothing is limited.
type budget struct {
	limit    int
	requests *rate.Limiter
	// streams is guarded by the server's lock.
	streams int
	// backlog is the sum of what the streams have charged (backlog.go).
	backlog    atomic.Int64
	maxBacklog int64

	mu    sync.Mutex
	bytes int
	// sets contains the sets of names that the streams request, with the number of streams. Replicas usually request the same names,
	// which cost nothing more.
	sets map[*interest]int
}

// exchange replaces a stream's set of names by the result of create. If that is too much for the identity, it drops the new set at once,
// and returns an error.
func (b *budget) exchange(old *interest, create func() *interest, drop func(*interest)) (*interest, error) {
	if b == nil {
		return create(), nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	now := create()
	err := b.charge(old, now)
	if err != nil {
		drop(now)
		_ = b.charge(now, nil)
		return nil, err
	}
	return now, nil
}

// release ends a stream's use of a set of names.
func (b *budget) release(old *interest) {
	if b != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		_ = b.charge(old, nil)
	}
}

func (b *budget) charge(old, now *interest) error {
	if old == now {
		return nil
	}
	if now != nil {
		if b.sets[now]++; b.sets[now] == 1 {
			b.bytes += now.cost
		}
	}
	if old != nil {
		if b.sets[old]--; b.sets[old] == 0 {
			delete(b.sets, old)
			b.bytes -= old.cost
		}
	}
	if now != nil && b.bytes > b.limit {
		return status.Errorf(codes.ResourceExhausted,
			"resource_names: all names that this identity requests take %d bytes here, at most %d: request fewer names, above all fewer that don't exist",
			b.bytes, b.limit)
	}
	return nil
}

// pause returns how long a stream must wait before its next request is read.
func (b *budget) pause(units int, now time.Time) time.Duration {
	return b.requests.ReserveN(now, min(units, b.requests.Burst())).DelayFrom(now)
}
