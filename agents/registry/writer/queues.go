package writer

import (
	"container/heap"
	"time"
)

// queue has services that have writes, in the order of their turns. A service waits in one queue at most.
type queue struct {
	// front has the services that are in the middle of their turn.
	front, back []*service
}

// add puts a service at the end, unless it waits here already.
func (q *queue) add(s *service) {
	if s.queue != q {
		s.queue, q.back = q, append(q.back, s)
	}
}

// addFirst puts a service before all that wait for the beginning of their turn.
func (q *queue) addFirst(s *service) { s.queue, q.front = q, append(q.front, s) }

// peek returns the first service, or nil.
func (q *queue) peek() *service {
	for _, part := range []*[]*service{&q.front, &q.back} {
		for ; len(*part) > 0; *part = (*part)[1:] {
			if s := (*part)[0]; s.queue == q {
				return s
			}
		}
	}
	return nil
}

// pop removes the first service. There must be one.
func (q *queue) pop() *service {
	s := q.peek()
	s.queue = nil
	q.peek()
	return s
}

// agenda has values that are due at some time. It is a heap.
type agenda[T any] []due[T]

type due[T any] struct {
	at    time.Time
	value T
}

func (a *agenda[T]) add(at time.Time, value T) { heap.Push(a, due[T]{at, value}) }

// pop removes the earliest value if it is due.
func (a *agenda[T]) pop(now time.Time) (value T, ok bool) {
	if len(*a) == 0 || (*a)[0].at.After(now) {
		return value, false
	}
	return heap.Pop(a).(due[T]).value, true
}

// first returns the time of the earliest value, or zero.
func (a *agenda[T]) first() time.Time {
	if len(*a) == 0 {
		return time.Time{}
	}
	return (*a)[0].at
}

// The methods of heap.Interface.

func (a *agenda[T]) Len() int           { return len(*a) }
func (a *agenda[T]) Less(i, j int) bool { return (*a)[i].at.Before((*a)[j].at) }
func (a *agenda[T]) Swap(i, j int)      { (*a)[i], (*a)[j] = (*a)[j], (*a)[i] }
func (a *agenda[T]) Push(x any)         { *a = append(*a, x.(due[T])) }
func (a *agenda[T]) Pop() any {
	last := (*a)[len(*a)-1]
	*a = (*a)[:len(*a)-1]
	return last
}

// earliest returns the earlier time. A zero time doesn't count.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}
