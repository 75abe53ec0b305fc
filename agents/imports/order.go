package imports

import (
	"slices"
	"sync"

	"k8s.io/client-go/tools/cache"
)

// order is the order of a workqueue: what has changed comes before what is only compared again.
type order struct {
	mu      sync.Mutex
	changed map[cache.ObjectName]bool
	// first and rest are those that wait.
	first, rest []cache.ObjectName
}

// prefer puts an import first when it is added to the queue next, or moves it there if it waits.
func (o *order) prefer(at cache.ObjectName) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.changed[at] = true
}

// Touch implements workqueue.Queue.
func (o *order) Touch(at cache.ObjectName) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.changed[at] {
		return
	}
	if i := slices.Index(o.rest, at); i >= 0 {
		o.rest, o.first = slices.Delete(o.rest, i, i+1), append(o.first, at)
	}
}

// Push implements workqueue.Queue.
func (o *order) Push(at cache.ObjectName) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.changed[at] {
		o.first = append(o.first, at)
	} else {
		o.rest = append(o.rest, at)
	}
}

// Len implements workqueue.Queue.
func (o *order) Len() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.first) + len(o.rest)
}

// Pop implements workqueue.Queue.
func (o *order) Pop() (at cache.ObjectName) {
	o.mu.Lock()
	defer o.mu.Unlock()
	from := &o.first
	if len(o.first) == 0 {
		from = &o.rest
	}
	at, *from = (*from)[0], (*from)[1:]
	delete(o.changed, at)
	return at
}
