package keeper

import (
	"context"
	"encoding/json"
	"fmt"
	"syscall"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

// restLimit is how long a keeper that is being replaced waits for the end of its step.
const restLimit = fuse.LeaveLimit - 5*time.Second

// handover is what a keeper leaves in the fuse's memory for the next keeper (STORE-50). It never reaches a disk, so it ends with the database.
// Keepers of other releases read it: add fields, but change none, and let safety depend on no new one.
type handover struct {
	// Task is the Task in force, or nil.
	Task *fence.Task `json:"task,omitempty"`
	// Open is the member's role. Answers says that the database answered the last look.
	Open    bool `json:"open,omitempty"`
	Answers bool `json:"answers,omitempty"`
	// Halt, Shutdown and WasPrimary come from the last Prepare.
	Halt       syscall.Signal `json:"halt,omitempty"`
	Shutdown   syscall.Signal `json:"shutdown,omitempty"`
	WasPrimary bool           `json:"wasPrimary,omitempty"`
	// The other fields are those of the core.
	Unfenced  markedOrder `json:"unfenced,omitzero"`
	Stray     bool        `json:"stray,omitempty"`
	StrayIn   string      `json:"strayIn,omitempty"`
	Disaster  string      `json:"disaster,omitempty"`
	Requested bool        `json:"requested,omitempty"`
}

// decodeHandover reads a note. The first keeper of a fuse finds an empty one.
func decodeHandover(note fuse.Note) (h handover, err error) {
	if len(note.Data) == 0 {
		return h, nil
	}
	if err := json.Unmarshal(note.Data, &h); err != nil {
		return handover{}, fmt.Errorf("this build can't read the state of the running keeper, so it needs a restart instead of a reload: %w", err)
	}
	return h, nil
}

// handOver sends the handover to the fuse if it has changed. The caller holds the lock, so no step or report is ahead of the fuse's copy.
func (m *member) handOver() {
	h := handover{
		Task: m.core.task, Open: m.role.Open, Answers: m.answered && m.silence == 0,
		Halt: m.launch.Halt, Shutdown: m.launch.Shutdown, WasPrimary: m.launch.WasPrimary,
		Stray: m.core.mark.Stray, StrayIn: m.core.mark.StrayIn,
		Unfenced: m.core.unfenced, Disaster: m.core.maintenance.disaster, Requested: m.core.maintenance.requested,
	}
	if m.remember == nil || h == m.handed {
		return
	}
	data, err := json.Marshal(h)
	if err != nil {
		m.log.Error("can't pass the order in force to the fuse, so the next keeper will close the database", "error", err)
	}
	m.handed = h
	m.remember(fuse.Note{Data: data, Shutdown: h.Shutdown})
}

// resume continues where the previous keeper under the same fuse has ended. The worker repeats the step of its Task, because that step may have
// been cut off anywhere. An open primary keeps its role and its deadline meanwhile.
func (m *member) resume(left fuse.State) error {
	h, err := decodeHandover(left.Note)
	if err != nil {
		return err
	}
	if !left.Deadline.IsZero() { // the mark has this token before the fuse is set for it
		m.permits.resume(m.core.mark.WroteUnder, left.Deadline, peersOf(h.Task)...)
	}
	runs := left.Exit != nil
	m.change(func() {
		m.launch = fence.Launch{Halt: h.Halt, Shutdown: h.Shutdown, WasPrimary: h.WasPrimary}
		if runs { // the previous keeper may have died before it stored the claim
			m.core.adopt(h.WasPrimary)
		}
		if mark := &m.core.mark; h.Stray && (!mark.Stray || mark.StrayIn != h.StrayIn) { // it halts the server before it stores this
			mark.setStray(h.StrayIn)
			mark.Closed = false
		}
		if h.Task == nil {
			return
		}
		m.core.unfenced, m.core.maintenance.disaster = h.Unfenced, h.Disaster
		// In maintenance, a server that has ended stays stopped, unless it was halted for lack of a permit.
		m.core.maintenance.requested = runs && h.Requested || left.Expired && (h.Open || h.Requested)
		if _, err := m.core.accept(*h.Task); err != nil {
			m.log.Error("the previous keeper's order doesn't fit the token file, so the member waits for a new one, closed", "error", err)
			return
		}
		m.log.Info("took over the order in force", "order", marked(h.Task.Order).String(), "switchover", h.Task.Order.Switchover)
		m.state.Open = h.Open && (runs || m.server == nil)
		m.role.Open = m.state.Open
	})
	if runs {
		m.server.resume(m.launch, left.Exit)
	}
	return nil
}

// rest waits until the end of this keeper would interrupt nothing, for at most restLimit. Safety doesn't depend on it.
func (m *member) rest(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, restLimit)
	defer cancel()
	busy := func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.job != nil || m.core.mark != m.stored
	}
	for busy() {
		if !backoff.Sleep(ctx, 10*time.Millisecond) {
			m.log.Warn("the reload interrupts a step, and the next keeper repeats it", "doing", m.Doing())
			break
		}
	}
	if err := m.journal.save(); err != nil {
		m.log.Warn("the times of the last switchover are lost", "error", err)
	}
}
