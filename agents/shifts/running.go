// Package shifts follows the running TrafficShifts for an agent, and reports about each of them to the servers. See DESIGN.md.
package shifts

import (
	"errors"
	"log/slog"
	"maps"
	"sync/atomic"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// ErrUnknown means that the agent has not received the intent since its start.
var ErrUnknown = errors.New("the agent doesn't know yet which TrafficShifts run, because no server has answered it: see `pentad status`")

// Running has the shifts that ran when a server last answered.
type Running struct {
	log    *slog.Logger
	byName atomic.Pointer[map[string]*modelpb.Shift]
	// changed gets a value after each batch, for the Reporter.
	changed chan struct{}
}

// NewRunning returns a Running whose shifts are unknown until the first call of Apply.
func NewRunning(log *slog.Logger) *Running {
	return &Running{log: log, changed: make(chan struct{}, 1)}
}

// All returns the shifts by name, or ErrUnknown. The result is shared: don't change it. Any goroutine may call All.
func (r *Running) All() (map[string]*modelpb.Shift, error) {
	if all := r.byName.Load(); all != nil {
		return *all, nil
	}
	return nil, ErrUnknown
}

// Apply applies a batch of the intent. Only one goroutine may call it.
func (r *Running) Apply(b feed.Batch) {
	if b.To.IsZero() {
		return // the copy of the intent was removed, which says nothing about the shifts
	}
	before, _ := r.All()
	after := map[string]*modelpb.Shift{}
	if !b.Reset {
		maps.Copy(after, before)
	}
	for _, record := range b.Records {
		if record.Kind != model.KindShift {
			continue
		}
		if record.Value == nil {
			delete(after, record.Key)
			continue
		}
		shift, err := model.DecodeShift(record.Key, record.Value)
		if err != nil {
			r.log.Error("can't use a record of the intent; the last good one stays in force", "kind", record.Kind, "key", record.Key, "error", err)
			shift = before[record.Key]
		}
		if shift != nil {
			after[record.Key] = shift
		}
	}
	r.byName.Store(&after)
	select {
	case r.changed <- struct{}{}:
	default:
	}
}
