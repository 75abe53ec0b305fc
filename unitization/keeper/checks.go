package keeper

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

const (
	// inspectEvery is the time between two calls of the driver's Inspect, and inspectLimit the limit of one.
	inspectEvery = 3 * time.Second
	inspectLimit = 10 * time.Second
	// settle is the time between the end of a step and the next Inspect. The switchover's next step should not have to share the database.
	settle = 300 * time.Millisecond
)

// The names of the checks that only the keeper knows.
const (
	checkJournal = "journal" // the keeper can write its journal
	checkReload  = "reload"  // the last reload has succeeded
	checkDriver  = "driver"  // the driver's checks are up to date
)

// inspect gathers the driver's Evidence until ctx ends.
func (m *member) inspect(ctx context.Context) {
	for wait := settle; ; {
		select {
		case <-ctx.Done():
			return
		case <-m.inspectNow:
			wait = settle
		case <-time.After(wait):
			m.inspectOnce(ctx)
			wait = inspectEvery
		}
	}
}

func (m *member) inspectOnce(ctx context.Context) {
	var task fence.Task
	m.mu.Lock()
	era, inForce := m.era, m.core.task
	m.mu.Unlock()
	if inForce != nil {
		task = *inForce
	}
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	began := time.Now()
	evidence := m.db.Inspect(ctx, task)
	reached := slices.ContainsFunc(evidence.Checks, func(c fence.Check) bool { return c.Name == fence.CheckPrimary })
	astray := slices.ContainsFunc(evidence.Checks, func(c fence.Check) bool { return c.Name == fence.CheckRole && c.Light == fence.Red })
	pauses := slices.ContainsFunc(evidence.Checks, func(c fence.Check) bool { return c.Name == fence.CheckCopy })
	m.change(func() {
		m.evidence, m.inspected, m.inspectedEra = evidence, time.Now(), era
		if reached {
			m.rivals.inspection = m.inspected.Sub(began)
		}
		if m.era == era && m.core.holds && (pauses || astray && m.core.task.Action() == fence.Follow) {
			// The delay keeps a check that Follow can't repair from causing a loop.
			m.core.holds, m.retry.next = false, time.Now().Add(m.retry.pauses.Longest)
		}
	})
	m.watchWriters(ctx, task)
}

// Findings implements link.Keeper.
func (m *member) Findings(context.Context) (fence.Findings, error) {
	moves, journalErr := m.journal.read()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.inspected.IsZero() {
		return fence.Findings{}, errors.New("the keeper has just started, and has not checked the database yet")
	}
	now := time.Now()
	f := fence.Findings{Evidence: m.evidence, Time: m.inspected, Moves: moves}
	f.Checks = append(slices.Clone(f.Checks), m.orderCheck(now))
	f.Checks = append(f.Checks, m.maintenanceChecks()...)
	f.Checks = slices.Concat(f.Checks, m.healthChecks(), m.driftChecks(), peerChecks(m.core.task, m.peers))
	add := func(name string, light fence.Light, finding, remedy string) {
		f.Checks = append(f.Checks, fence.Check{Name: name, Light: light, Finding: finding, Remedy: remedy})
	}
	if m.core.mark.Stray {
		add(fence.CheckStray, fence.Red, errStray.Error()+"; the keeper has closed it, and keeps those writes", m.strayRemedy())
	}
	if m.down != nil {
		add(fence.CheckProcess, fence.Red, "the database is not available: "+m.down.Error(), "see the keeper's log, which includes the server's output")
	}
	if why := m.refusesWrites(); m.role.Open && why != "" { // yellow, because a switchover may be the way out
		add(fence.CheckWrites, fence.Yellow, why, "change that setting: the member is open, but applications can't write")
	}
	if m.core.task != nil && m.core.task.HoldsPermit {
		f.Checks = append(f.Checks, m.permitCheck())
	}
	if m.reloadFailure != "" {
		add(checkReload, fence.Yellow, "the keeper runs its previous program and configuration, because a reload has failed: "+m.reloadFailure,
			"correct what the error names, and reload again: a restart would use the files that have failed")
	}
	if journalErr != nil {
		add(checkJournal, fence.Yellow, journalErr.Error()+"; the member can be fenced, but can't rejoin after a loss", "free space in the keeper's dataDir")
	}
	if now.Sub(m.inspected) > stepLimit {
		add(checkDriver, fence.Red, "the driver's checks hang, so their results are old", "check the database's disk, then reload the keeper")
	}
	return f, nil
}

func (m *member) strayRemedy() string {
	return "save the writes that you need, then create the file " + m.resolved + " on its machine: " +
		"as a follower the member then removes them, and as the target of a switchover it keeps them"
}

// orderCheck says whether the member has carried out the order in force. The caller holds the lock.
func (m *member) orderCheck(now time.Time) fence.Check {
	check := func(light fence.Light, finding, remedy string) fence.Check {
		return fence.Check{Name: fence.CheckOrder, Light: light, Finding: finding, Remedy: remedy}
	}
	const readLog = "correct what the error names; the keeper tries again by itself"
	switch task := m.core.task; {
	case m.refused != "":
		return check(fence.Red, m.refused, "compare the Store with the keeper's configuration; a switchover gives the store a token above all earlier ones")
	case task == nil:
		return check(fence.Yellow, "the keeper has had no order since its start", "check that the agent reaches the keeper and a quorum of servers")
	case m.core.holds:
		return check(fence.Green, "the member has carried out "+task.Action().String(), "")
	case m.heldOff() != nil:
		return check(fence.Yellow, m.heldOff().Error(), "end the maintenance when the work is done")
	case m.failure != nil:
		return check(fence.Red, fmt.Sprintf("%s fails: %v", task.Action(), m.failure), readLog)
	case m.job != nil && now.Sub(m.job.progressed) >= stepLimit:
		return check(fence.Red, "the driver may hang: "+m.doing(),
			"check the database's disk and the keeper's log; a reload of the keeper repeats the step, and a restart closes the member")
	default:
		return check(fence.Yellow, task.Action().String()+" is under way", "wait until it has ended")
	}
}

// permitCheck says whether the member would get a permit if it were the primary.
func (m *member) permitCheck() fence.Check {
	if m.permits.client == nil {
		return permitCheck(nil, nil)
	}
	return m.permits.check(m.permits.client)
}
