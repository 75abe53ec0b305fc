package keeper

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
)

const (
	// probeEvery is the pause between two probes of the server, and between two of its disk.
	probeEvery = time.Second
	// probeBytes is the size of the write that probes a disk.
	probeBytes = 8 << 10
	// standAside is how long a failed primary withholds its report of a Disaster's fence.
	standAside = 20 * time.Second
)

var (
	errHangs     = errors.New("it answered no new connection, or wrote no log")
	errDiskHangs = errors.New("a write doesn't return")
)

// probed reports whether the keeper watches for a failure under a Task, which may be nil.
func probed(t *fence.Task) bool {
	return t != nil && t.FailoverAfter > 0 && t.Maintenance.IsZero() && opens(t.Order.Action)
}

// noteFault records a fault of the primary's server. The caller holds the lock.
func (m *member) noteFault(err error) {
	if t := m.core.task; probed(t) && opens(t.Action()) && !m.stopping {
		m.health.noteFault(err, time.Now())
	}
}

// probeServer asks the primary's server on new connections until ctx ends, and restarts it if it hangs.
func (m *member) probeServer(ctx context.Context, db fence.Prober) {
	for backoff.Sleep(ctx, probeEvery) {
		var task *fence.Task
		m.change(func() { task = m.core.task })
		if !probed(task) || !opens(task.Action()) || m.server.PID() == 0 {
			continue
		}

		run := m.server.starts()
		hangs := false
		note := func(err error, began time.Time) {
			m.change(func() {
				current := m.core.task == task && m.server.starts() == run && m.server.PID() != 0
				hangs = current && m.noteProbe(err, began)
			})
		}

		call, cancel := context.WithTimeout(ctx, max(task.FailoverAfter, leastHang))
		awaitProbe(ctx, func() error { return db.Ping(call, fence.Member{}) }, errHangs, note)
		cancel()

		if hangs && ctx.Err() == nil {
			m.restartHung(ctx)
		}
	}
}

// noteProbe records a probe of the server, and reports whether the server hangs. The caller holds the lock.
func (m *member) noteProbe(err error, began time.Time) bool {
	h, now := &m.health, time.Now()
	if errors.Is(err, fence.ErrInconclusive) { // PostgreSQL may have begun another recovery in the same process
		h.noteEnd()
		return false
	}

	h.answered = h.answered || err == nil || m.state.Open
	h.silent.note(err == nil || !h.answered, began, now)

	if h.silent.lasted == 0 && m.state.Open {
		h.noteWorking(now)
	}
	return h.hangs(m.core.task.FailoverAfter)
}

// restartHung ends a hung server, and the worker then starts it again. The fuse kills it if it ignores its signal.
func (m *member) restartHung(ctx context.Context) {
	m.log.Error("the server answers no new connection or writes no log, so the keeper restarts it")
	m.change(func() {
		m.noteFault(errHangs)
		if m.job != nil && m.job.yields {
			m.job.cancel(errHangs)
		}
	})

	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := m.server.halt(ctx); err != nil {
		m.log.Warn("the hung server ignored its signal", "error", err)
	}
}

// probeDisks writes to the directories of the database until ctx ends.
func (m *member) probeDisks(ctx context.Context, db fence.Prober) {
	note := func(err error, began time.Time) {
		m.change(func() {
			m.health.diskError = err
			m.health.diskFails.note(err == nil, began, time.Now())
		})
	}

	for backoff.Sleep(ctx, probeEvery) {
		var wanted bool
		m.change(func() { wanted = probed(m.core.task) && (m.core.holds || opens(m.core.task.Action())) })
		if !wanted { // a standby's step may be replacing the directories
			note(nil, time.Now())
			continue
		}

		awaitProbe(ctx, func() error { return tryDirectories(db.Directories()) }, errDiskHangs, note)
	}
}

// awaitProbe passes the result of a probe to note. While the probe runs, it passes pending each second. If ctx ends, it
// leaves the probe behind, because nothing interrupts a write to a hung disk.
func awaitProbe(ctx context.Context, probe func() error, pending error, note func(err error, began time.Time)) {
	began, result := time.Now(), make(chan error, 1)
	go func() { result <- probe() }()

	for {
		select {
		case <-ctx.Done():
			return
		case err := <-result:
			note(err, began)
			return
		case <-time.After(probeEvery):
			note(pending, began)
		}
	}
}

// tryDirectories returns an error if the disk of a directory is full, broken or read-only.
func tryDirectories(all []string) error {
	for _, dir := range all {
		// pg_basebackup and pg_rewind skip names with this prefix.
		file, err := os.CreateTemp(dir, "pgsql_tmp.pentad-probe-")
		if err == nil {
			removed := os.Remove(file.Name())
			_, err = file.Write(make([]byte, probeBytes))
			err = errors.Join(err, removed, file.Sync(), file.Close())
		}

		if errno, _ := errors.AsType[syscall.Errno](err); isDiskFault(errno) {
			return fmt.Errorf("%s: %w", dir, errno)
		}
	}
	return nil
}

func isDiskFault(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) ||
		errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EROFS)
}

// failureUnder says why the member has failed under a Task, or returns nil. The caller holds the lock.
func (m *member) failureUnder(t *fence.Task) error {
	if !probed(t) {
		return nil
	}
	return m.health.failure(t.FailoverAfter, time.Now())
}

// renewProbes forgets what was seen under an earlier order, or before a maintenance. The caller holds the lock.
func (m *member) renewProbes(before *fence.Task) {
	if probed(before) && before.Order == m.core.task.Order {
		return
	}

	if m.failureUnder(before) != nil && opens(before.Action()) && before.Acknowledgements > 0 {
		m.asideUntil = time.Now().Add(standAside)
	}
	m.health = health{}
	for _, p := range m.peers {
		p.database = silence{}
	}
}

// standsAside returns an error while a failed primary withholds its report of a fence. Its position would become the
// goal of the catch-up, and it may crash before the target has copied that. The standbys have all acknowledged writes.
func (m *member) standsAside(step fence.Step) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	if step.ReliesOnPermit() && time.Now().Before(m.asideUntil) && !m.core.broken.staysInFence.Active() {
		return errors.New("the member is closed, but it has failed, so the switchover goes on with the other members")
	}
	return nil
}

// healthChecks returns the checks probes and failed. The caller holds the lock.
func (m *member) healthChecks() []fence.Check {
	if _, able := m.db.(fence.Prober); !able || !probed(m.core.task) {
		return nil
	}

	if err := m.failureUnder(m.core.task); err != nil {
		return []fence.Check{{
			Name:    fence.CheckFailed,
			Light:   fence.Red,
			Finding: err.Error(),
			Remedy:  "repair the member: the keeper's log includes the server's output",
		}}
	}
	return []fence.Check{{Name: fence.CheckProbes, Light: fence.Green, Finding: "the keeper watches for failures"}}
}
