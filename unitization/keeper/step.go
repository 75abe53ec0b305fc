package keeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

// attempt makes one attempt at the step of the Task in force.
func (m *member) attempt(ctx context.Context) {
	m.mu.Lock()
	task := m.core.task
	before := m.core.mark
	m.mu.Unlock()
	j := &job{name: task.Action().String(), task: task, yields: true}
	var open bool
	var at fence.Position
	err := m.locked(ctx, j, func(ctx context.Context, lock tokenLock) (err error) {
		open, at, err = m.step(ctx, j, lock)
		return err
	})
	// Only the first success of an order is a part of its switchover. Later ones repair something.
	first := !before.Done || before.Order != marked(task.Order)
	m.change(func() {
		now := time.Now()
		j.enter("", "", now)
		j.timer.Stop()
		m.era++
		if err == nil {
			err = m.core.finish(task, open, at)
		}
		if first {
			m.record(j, before, err == nil, now)
		}
		m.count(j, err, now)
		if m.core.task != task || ctx.Err() != nil {
			return
		}
		if err != nil {
			m.failed(task, err, now)
		} else {
			m.log.Info("carried out the order", "action", j.name, "token", task.Order.Token, "switchover", task.Order.Switchover,
				"position", at.String(), "took", now.Sub(j.began))
			m.failure, m.state, m.silence = nil, m.core.state(open, at), 0
			m.retry.reset()
			signal(m.inspectNow)
		}
		m.ends++
		m.announce()
	})
}

// failed records the error of an attempt, and when the next one is due. The caller holds the lock.
func (m *member) failed(task *fence.Task, err error, now time.Time) {
	switch {
	case errors.Is(err, errUnseen) && m.down != nil:
		err = fmt.Errorf("%w: %w", err, m.down)
	case errors.Is(err, errStray):
		err = fmt.Errorf("%w: %s", err, m.strayRemedy())
	case errors.Is(err, errUnvouched):
		err = fmt.Errorf("%w: if it has the primary's data, create the file %s on its machine; otherwise move the store by a switchover",
			err, m.resolved)
	}
	if m.failure == nil || m.failure.Error() != err.Error() {
		m.log.Warn("can't carry out the order, trying again", "action", task.Action().String(), "token", task.Order.Token,
			"switchover", task.Order.Switchover, "error", err)
	}
	m.failure = err
	if m.health.answered && !m.state.Open && !errors.Is(err, errNoPermit) && !errors.Is(err, fuse.ErrExpired) {
		m.noteFault(err) // the server runs, but can't be opened
	}
	if errors.Is(err, errNoPermit) && m.permits.client != nil { // the attempt has waited already
		m.retry.reset()
	}
	m.retry.failed(now)
}

// record writes an attempt to the journal. before is the mark before the attempt. The caller holds the lock.
func (m *member) record(j *job, before mark, succeeded bool, now time.Time) {
	order := j.task.Order
	m.journal.attempted(order, j.parts, now)
	switch action := j.task.Action(); {
	case !succeeded || order.UID == "":
	case action == fence.Follow && before.Wrote && m.core.rejoins(order):
		m.journal.concluded(order, fence.Loss{Token: before.WroteUnder, Uncounted: "the driver did not compare the logs of the old and the new primary"})
	case opens(action):
		m.pause = pauseSearch{order: order, tries: pauseTries}
	}
}

// step stores the token, and makes the calls that the core plans. It returns the member's state after the last one.
func (m *member) step(ctx context.Context, j *job, lock tokenLock) (open bool, at fence.Position, err error) {
	task := *j.task
	p, err := m.plan(ctx, j)
	if err != nil {
		return false, at, err
	}
	doing := func(part, detail string) { m.change(func() { j.enter(part, detail, time.Now()) }) }
	step := fence.Step{
		Task: task, MayDiscard: p.mayDiscard, Lock: lock.File(), Doing: doing,
		Lost: func(loss fence.Loss) error { return m.lose(task.Order, p, loss) },
	}
	if doing(partToken, ""); !m.core.broken.actsFirst.Active() {
		if err := m.keep(lock); err != nil {
			return false, at, err
		}
	}
	if m.core.broken.unlocksEarly.Active() {
		lock.Close()
		step.Lock = nil
	}
	for _, call := range p.calls {
		doing("", "")
		if err := m.call(ctx, call, step); err != nil {
			return false, at, err
		}
		if open, at, err = m.db.Status(ctx); err != nil {
			return false, at, fmt.Errorf("the database doesn't answer after %s: %w", call, err)
		}
		m.change(func() {
			m.era++
			m.state.Open = open
			m.core.called(task, call, open)
		})
		if !open && call != fence.Open { // each of these calls also ends a promotion that is pending
			if err := m.permits.disarm(); err != nil {
				return false, at, err
			}
		}
	}
	if p.refusal == nil && task.Action() == fence.Promote { // the servers order Open as soon as they know of the claim
		doing(partToken, "")
		return open, at, errors.Join(m.keep(lock), context.Cause(ctx)) // the server may have ended meanwhile
	}
	if p.refusal != nil {
		return open, at, p.refusal
	}
	return open, at, cmp.Or(m.outlastPromises(ctx, step), m.standsAside(step))
}

// plan lets the core begin the job's Task.
func (m *member) plan(ctx context.Context, j *job) (p plan, err error) {
	m.mu.Lock()
	closed := m.core.mark.Closed
	m.mu.Unlock()
	var at *fence.Position
	if closed { // the member may have been promoted by hand since the last look
		if _, position, err := m.look(ctx); err == nil {
			at = &position
		}
	}
	m.change(func() {
		// A newer Task cancels the job under this lock. So the job's Task is in force unless ctx has ended.
		if err = context.Cause(ctx); err == nil {
			p = m.core.restrict(m.core.begin(at))
		}
	})
	return p, err
}

func (m *member) call(ctx context.Context, call fence.Action, step fence.Step) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	switch call {
	case fence.Fence:
		if m.core.broken.disarmsEarly.Active() {
			_ = m.permits.disarm()
		}
		return m.db.Fence(ctx, step)
	case fence.CatchUp:
		return m.catchUp(ctx, step)
	case fence.Promote:
		return m.db.Promote(ctx, step)
	case fence.Follow:
		return m.db.Follow(ctx, step)
	}
	return m.open(ctx, step)
}

// open sets the fuse if the Store needs a permit, and then opens the database.
func (m *member) open(ctx context.Context, step fence.Step) error {
	if m.server == nil {
		if step.HoldsPermit {
			return errors.New("the Store has holdsPermit, but this keeper doesn't run the server, so it can't end it: remove holdsPermit")
		}
		return m.db.Open(ctx, step)
	}
	if err := m.server.Start(ctx); err != nil {
		return err
	}
	if err := m.server.fuse.Verify(ctx); err != nil {
		return err
	}
	if !step.HoldsPermit {
		if err := m.permits.disarm(); err != nil {
			return err
		}
		return m.db.Open(ctx, step)
	}
	defer m.permits.opened()
	if m.core.broken.armsLate.Active() {
		return errors.Join(m.db.Open(ctx, step), m.permits.arm(ctx, step.Order.Token))
	}
	step.Doing(partPermit, "")
	if err := m.permits.arm(ctx, step.Order.Token, peersOf(&step.Task)...); err != nil {
		m.closeUnfused(ctx)
		return err
	}
	step.Doing("", "")
	return m.db.Open(ctx, step)
}

// closeUnfused halts a server that may be open although the fuse is not set. That happens when an operator adds holdsPermit to an open Store.
func (m *member) closeUnfused(ctx context.Context) {
	if _, armed := m.permits.left(); armed || ctx.Err() != nil {
		return
	}
	if open, _, err := m.look(ctx); open && err == nil {
		m.log.Error("the database is open without a permit, so the keeper closes it")
		m.halt(ctx)
	}
}

// lose is Step.Lost.
func (m *member) lose(order fence.Order, p plan, loss fence.Loss) (err error) {
	if loss.Transactions == 0 && loss.Uncounted == "" {
		m.change(func() {
			if loss, wrote := m.core.nothingLost(loss); wrote {
				m.journal.concluded(order, loss)
			}
		})
		return nil
	}
	m.change(func() { err = m.core.mayLose(p) })
	if err != nil {
		return err
	}
	m.log.Warn("the member has writes that the primary lacks, and removes them", "switchover", order.Switchover, "token", loss.Token,
		"transactions", loss.Transactions, "bytes", loss.Bytes, "uncounted", loss.Uncounted, "saved", loss.Saved)
	return m.journal.lost(order, loss)
}
