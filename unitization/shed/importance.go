package shed

import (
	"context"
	"strconv"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/unitization/loadtest"
	"pentad.dev/pentad/unitization/route"
)

// HeaderImportance carries the importance of a request between processes.
const HeaderImportance = route.HeaderImportance

// Importance says which requests a service answers first when it is overloaded: 1 is most important, and 4 least.
type Importance int

const (
	// MostImportant is also the importance of a request that states none.
	MostImportant Importance = 1
	// LeastImportant is the last importance that a header can state.
	LeastImportant Importance = 4
	// Stress is the importance of a request with the mark of a load test. It never waits. Outgoing calls carry it as LeastImportant.
	Stress Importance = 5
)

// ParseImportance returns the importance that the values of HeaderImportance state. It returns MostImportant unless there is exactly one
// value, and that value is 1, 2, 3 or 4.
func ParseImportance(values []string) Importance {
	if len(values) != 1 || len(values[0]) != 1 || values[0][0] < '1' || values[0][0] > '4' {
		return MostImportant
	}
	return Importance(values[0][0] - '0')
}

// String returns "1" to "4", or "stress".
func (i Importance) String() string {
	if i == Stress {
		return "stress"
	}
	return strconv.Itoa(int(i))
}

// clamped returns the nearest valid importance.
func (i Importance) clamped() Importance { return min(max(i, MostImportant), Stress) }

// MaxWait is the longest time that a request waits for the limit.
const MaxWait = 500 * time.Millisecond

// patience returns how long a request of this importance may wait.
func (i Importance) patience() time.Duration {
	return [...]time.Duration{MaxWait, 200 * time.Millisecond, 100 * time.Millisecond, 50 * time.Millisecond, 0}[i-1]
}

type importanceKey struct{}

// WithImportance returns a context whose outgoing calls have importance i. It replaces the importance that ctx has. A value outside
// of the range counts as the nearest valid one.
func WithImportance(ctx context.Context, i Importance) context.Context {
	return context.WithValue(ctx, importanceKey{}, i.clamped())
}

// ImportanceOf returns the importance in ctx. If ctx has none, it returns MostImportant and false.
func ImportanceOf(ctx context.Context) (Importance, bool) {
	if i, ok := ctx.Value(importanceKey{}).(Importance); ok {
		return i, true
	}
	return MostImportant, false
}

// outgoing returns the value of HeaderImportance for calls that are made with ctx, or false if ctx has neither importance nor mark.
func outgoing(ctx context.Context) (string, bool) {
	if loadtest.Marked(ctx) {
		return LeastImportant.String(), true
	}
	i, ok := ImportanceOf(ctx)
	return min(i, LeastImportant).String(), ok
}

// admittedContext is the context of the handler of an admitted request. One type for both values saves allocations.
type admittedContext struct {
	context.Context
	importance Importance
	ticket     *Ticket
	ignored    atomic.Bool
}

type admittedKey struct{}

func (c *admittedContext) Value(key any) any {
	switch key.(type) {
	case importanceKey:
		return c.importance
	case admittedKey:
		return c
	}
	return c.Context.Value(key)
}

// IgnoreLatency tells the Limiter that the latency of the request in ctx says nothing about load, for example because the handler
// refuses the request at once. The request is still in flight until its handler returns.
func IgnoreLatency(ctx context.Context) {
	if c, ok := ctx.Value(admittedKey{}).(*admittedContext); ok {
		c.ignored.Store(true)
	}
}

// Release frees the place of the request in ctx without measuring it. Call it before a long wait that costs the server nothing.
func Release(ctx context.Context) {
	if c, ok := ctx.Value(admittedKey{}).(*admittedContext); ok {
		c.ticket.Release()
	}
}
