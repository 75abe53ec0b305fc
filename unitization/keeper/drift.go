package keeper

import (
	"context"
	"fmt"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// drift is what the keeper remembers about changed settings of its primary (STORE-64, STORE-65).
type drift struct {
	// found is the Task whose settings the worker must put back, or nil. next delays that after a failure.
	found *fence.Task
	next  time.Time
	// alone names the setting with which commits did not wait under the token aloneUnder. It is empty if they always did.
	alone      string
	aloneUnder uint64
}

// openUnder returns the Task under which the member is the open primary, or nil. The caller holds the lock.
func (m *member) openUnder() *fence.Task {
	if !m.core.holds || !m.state.Open || !opens(m.core.task.Action()) {
		return nil
	}
	return m.core.task
}

// lookForDrift asks the driver whether somebody has changed the settings of the open primary.
func (m *member) lookForDrift(ctx context.Context) {
	db, able := m.db.(fence.Mender)
	m.mu.Lock()
	task, era := m.openUnder(), m.era
	m.mu.Unlock()
	if !able || task == nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	found, err := db.Drift(ctx, *task)
	if err != nil || found == (fence.Drift{}) { // the check "server" shows why a database doesn't answer
		return
	}

	m.change(func() {
		if m.era != era || m.openUnder() != task { // a step may have changed them
			return
		}
		if found.Alone != "" {
			m.drift.alone, m.drift.aloneUnder = found.Alone, task.Order.Token
		}
		m.drift.found = task
	})
	signal(m.wake)
}

// mustMend reports whether the worker must put settings back. The caller holds the lock.
func (m *member) mustMend() bool {
	return m.drift.found != nil && m.drift.found == m.openUnder() && m.core.inCharge()
}

// mend puts the settings back. Unlike a repeated step it needs no permit, so it also works while the servers are down.
func (m *member) mend(ctx context.Context) {
	m.mu.Lock()
	task := m.drift.found
	m.mu.Unlock()

	err := m.locked(ctx, &job{name: "put settings back", yields: true}, func(ctx context.Context, _ tokenLock) error {
		return m.db.(fence.Mender).Mend(ctx, *task)
	})

	m.change(func() {
		m.drift.found = nil
		if err != nil {
			m.drift.next = time.Now().Add(m.retry.pauses.Longest)
			m.log.Error("can't put back the settings that somebody has changed at the primary", "error", err)
			return
		}
		m.log.Warn("somebody has changed settings that the primary's order needs, and the keeper has put them back")
		signal(m.inspectNow)
	})
}

// driftChecks returns the check alone. It stays until the next token, which proves that the standbys have the writes of
// that time (STORE-47). Under the token 0, no such proof is due. The caller holds the lock.
func (m *member) driftChecks() []fence.Check {
	t := m.core.task
	if m.drift.alone == "" || t == nil || t.Order.Token == 0 || t.Order.Token != m.drift.aloneUnder {
		return nil
	}

	return []fence.Check{{
		Name:    fence.CheckAlone,
		Light:   fence.Red,
		Finding: fmt.Sprintf("somebody has changed %s, so the standbys may lack acknowledged writes", m.drift.alone),
		Remedy:  "wait until they have caught up: the keeper puts the setting back, except during a maintenance",
	}}
}
