package keeper

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
)

const (
	// stableRun is how long a server must have run so that it is started again without a delay.
	stableRun = 10 * time.Second
	// pauseTries is how often the keeper searches the database's log for a Pause. The searches are pauseEvery apart.
	pauseTries = 10
	pauseEvery = 500 * time.Millisecond
)

// schedule says when a job that failed is due again.
type schedule struct {
	pauses backoff.Backoff
	next   time.Time
}

func (s *schedule) failed(now time.Time) { s.next = now.Add(s.pauses.Next()) }

func (s *schedule) reset() {
	s.pauses.Reset()
	s.next = time.Time{}
}

// pauseSearch says for which order the keeper searches the Pause, how often it may still try, and when.
type pauseSearch struct {
	order fence.Order
	tries int
	next  time.Time
}

// work does one job after the other until ctx ends.
func (m *member) work(ctx context.Context) {
	for ctx.Err() == nil {
		m.readResolution()
		m.readStartRequest()
		do, wait := m.next(time.Now())
		if do != nil {
			do(ctx)
			continue
		}
		select {
		case <-ctx.Done():
		case <-m.wake:
		case <-time.After(wait):
		}
	}
}

// next returns the most urgent job that is due, or else the time until it must be called again.
func (m *member) next(now time.Time) (do func(context.Context), wait time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	down := m.core.mark.Claim == claimUnknown || m.down != nil
	if m.server != nil {
		down = m.server.PID() == 0
	}
	wait = lookEvery
	for _, candidate := range []struct {
		needed bool
		due    time.Time
		do     func(context.Context)
	}{
		{down && m.core.mayStart(), m.restart.next, m.start},
		{m.core.task != nil && !m.core.holds && m.mayStep(), m.retry.next, m.attempt},
		{m.mustMend(), m.drift.next, m.mend},
		{m.core.mark != m.stored, m.resave.next, m.save},
		{m.core.holds && m.pause.tries > 0 && m.pause.order == m.core.task.Order, m.pause.next, m.readPause},
	} {
		if !candidate.needed {
			continue
		}
		if !now.Before(candidate.due) {
			return candidate.do, 0
		}
		wait = min(wait, candidate.due.Sub(now))
	}
	return nil, wait
}

// start starts the server. If something else manages the server, start only lets the driver look at it for the first time.
func (m *member) start(ctx context.Context) {
	// The lock shows that no program of an earlier keeper still changes the data folder.
	err := m.locked(ctx, &job{name: "start the server"}, func(ctx context.Context, _ tokenLock) (err error) {
		if m.server == nil {
			_, err = m.prepare(ctx)
			return err
		}
		return m.server.Start(ctx)
	})
	if err == nil || ctx.Err() != nil || errors.Is(err, errMaintenance) {
		return
	}
	m.change(func() {
		if m.down == nil || m.down.Error() != err.Error() {
			m.log.Error("the database is not available, trying again", "error", err)
		}
		m.down, m.core.maintenance.requested = err, false
		m.noteFault(err)
		m.restart.failed(time.Now())
	})
}

// save writes the changes of the mark that no report depends on.
func (m *member) save(ctx context.Context) {
	err := m.locked(ctx, &job{name: "write the token file"}, func(_ context.Context, lock tokenLock) error { return m.keep(lock) })
	if err != nil && ctx.Err() == nil {
		m.log.Error("can't write the token file, trying again", "error", err)
		m.change(func() { m.resave.failed(time.Now()) })
	}
}

// keep returns when the present mark is on disk.
func (m *member) keep(lock tokenLock) error {
	m.mu.Lock()
	now, safe := m.core.mark, m.synced && m.core.mark == m.stored
	m.mu.Unlock()
	if safe {
		return nil
	}
	data, err := now.encode()
	if err == nil {
		err = lock.Keep(now.Order.Token, data)
	}
	m.change(func() {
		if m.synced = err == nil; m.synced {
			m.stored = now
			m.resave.reset()
		}
	})
	return err
}

// readPause searches the database's log for the time in which the store took no writes.
func (m *member) readPause(ctx context.Context) {
	m.mu.Lock()
	order := m.pause.order
	m.mu.Unlock()
	var pause fence.Pause
	found := false
	err := m.locked(ctx, &job{name: "read the log", yields: true}, func(ctx context.Context, _ tokenLock) (err error) {
		pause, found, err = m.db.Pause(ctx, order.Token)
		return err
	})
	if found = found && err == nil; found {
		m.journal.edit(order, func(move *fence.Move) { move.Pause = &pause })
	}
	m.change(func() {
		m.pause.tries, m.pause.next = m.pause.tries-1, time.Now().Add(pauseEvery)
		if found {
			m.pause.tries = 0
		} else if m.pause.tries == 0 && err != nil {
			m.log.Warn("can't read in the database's log how long the store took no writes", "switchover", order.Switchover, "error", err)
		}
	})
}

// readResolution removes the file by which an operator resolves stray writes, and passes the decision on. It also removes a file that comes
// without such writes, so that the file can't decide about later ones.
func (m *member) readResolution() {
	if os.Remove(m.resolved) != nil {
		return
	}
	m.change(func() {
		decision, reason := "accepted", m.core.resolve()
		if reason == "" {
			decision, reason = "refused", "the member has no stray writes"
		}
		m.log.Info("audit", "caller", m.resolved, "request", "resolve", "decision", decision, "reason", reason)
		m.retry.reset()
	})
}

// locked runs a job with the token file locked, and within its limit. It returns when f has returned.
func (m *member) locked(ctx context.Context, j *job, f func(context.Context, tokenLock) error) error {
	ctx, j.cancel = context.WithCancelCause(ctx)
	defer j.cancel(nil)
	limit, late := stepLimit, fmt.Errorf("%w: it took longer than %s", fence.ErrTimeout, stepLimit)
	if j.long() {
		limit, late = quietLimit, fmt.Errorf("%w: it made no progress for %s", fence.ErrTimeout, quietLimit)
	}
	j.timer = time.AfterFunc(limit, func() { j.cancel(late) })
	defer j.timer.Stop()
	m.change(func() {
		j.began = time.Now()
		j.progressed, m.job = j.began, j
		if j.yields && (j.task != nil && j.task != m.core.task || j.task == nil && !m.core.holds) { // a Task has arrived meanwhile
			j.cancel(errReplaced)
		}
		j.enter(partLock, "", j.began)
	})
	defer m.change(func() { m.job = nil })
	lock, err := m.lock(ctx)
	if err != nil {
		return err
	}
	defer lock.Close()
	m.change(func() { j.enter("", "", time.Now()) })
	err = f(ctx, lock)
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		err = fmt.Errorf("%w (%w)", cause, err)
	}
	return err
}
