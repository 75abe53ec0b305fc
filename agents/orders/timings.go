package orders

import (
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
)

// timings remembers when the agent handled the orders of a member's last switchovers. Servers draw the waterfall of a
// switchover from that. It is only in memory.
type timings struct {
	mu    sync.Mutex
	steps []timing
}

// timing is one step of the member in one switchover. The times are zero until they have come.
type timing struct {
	order                   fence.Order
	action                  fence.Action
	received, signed, ended time.Time
}

// noteReceived records that an order has arrived. action is what it means for the member.
func (t *timings) noteReceived(order fence.Order, action fence.Action, now time.Time) {
	if order.UID == "" {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	i := slices.IndexFunc(t.steps, func(s timing) bool { return s.order.UID == order.UID && s.action == action })
	switch {
	case i < 0:
		t.steps = lastOf(append(t.steps, timing{order: order, action: action, received: now}), model.MaxStoreMoves*model.MaxStoreSteps)
	case action == fence.Follow && t.steps[i].order != order: // it begins with the order Promote, and ends with Open
		t.steps[i].order, t.steps[i].ended = order, time.Time{}
	case t.steps[i].ended.IsZero(): // a Fence goes on during the order CatchUp
		t.steps[i].order = order
	}
}

// noteSigned records that a server has signed the task for an order.
func (t *timings) noteSigned(order fence.Order, now time.Time) {
	t.note(order, func(s *timing) *time.Time { return &s.signed }, now)
}

// noteEnded records that the keeper has carried out an order.
func (t *timings) noteEnded(order fence.Order, now time.Time) {
	t.note(order, func(s *timing) *time.Time { return &s.ended }, now)
}

// note sets a time of an order's step. The agent repeats its orders, so only the first time counts.
func (t *timings) note(order fence.Order, field func(*timing) *time.Time, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for i := range t.steps {
		if at := field(&t.steps[i]); t.steps[i].order == order && at.IsZero() {
			*at = now
		}
	}
}

// addTo adds the steps that have ended to the moves of a record.
func (t *timings) addTo(record *modelpb.StoreFindings) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for _, move := range record.Moves {
		for _, s := range t.steps {
			if s.order.UID != move.SwitchoverUid || s.ended.IsZero() || len(move.Steps) == model.MaxStoreSteps {
				continue
			}

			move.Steps = append(move.Steps, &modelpb.StoreStep{
				Action:         s.action.String(),
				ReceivedUnixUs: s.received.UnixMicro(),
				SigningUs:      uint64(bounded(s.signed.Sub(s.received)).Microseconds()),
				TookUs:         uint64(bounded(s.ended.Sub(s.signed)).Microseconds()),
			})
		}
	}
}
