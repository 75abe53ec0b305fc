package postgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/unitization/fence"
)

// The parameters that the driver changes.
const (
	primaryConninfo = "primary_conninfo"
	syncNames       = "synchronous_standby_names"
)

const (
	// reloadLimit is how long the server may take to apply a setting.
	reloadLimit = 10 * time.Second
	// receiverLimit is how long a WAL receiver may take to end.
	receiverLimit = 5 * time.Second
	// snapshotLimit is how long an old primary may refuse connections after it has replayed its WAL.
	snapshotLimit = 2 * time.Second
)

var (
	errEnded = errors.New("the server has ended while it started: its log says why")
	// errNoSnapshot means that the server has replayed its own WAL, but can't accept connections. See recoverAlone.
	errNoSnapshot = errors.New("the server has no snapshot for queries")
)

// mayOpen reports whether the running server may accept writes, now or without a further order. It reads only files, because a server
// that doesn't answer the driver may still serve other sessions.
func (d *Driver) mayOpen() bool {
	pid := d.site.Server.PID()
	if pid == 0 {
		return false
	}
	lock, locked := d.data.lockFile()
	// pg_promote outlives its caller (rule 24 of stores).
	noted := d.notes.read().Opened
	promoting := noted.PID == pid && (!locked || noted.Started == lock.started) || d.data.has(promoteSignal)
	if promoting && !d.faults.forgetsOpen.Active() || !d.data.has(standbySignal) {
		return true
	}
	found, err := d.data.control()
	return (lock.ready || lock.stopping) && (err != nil || !found.standby())
}

// shut makes sure that the server runs as a standby, and answers.
func (d *Driver) shut(ctx context.Context, step fence.Step) error {
	for mustHalt := d.mayOpen(); ; mustHalt = true {
		if mustHalt {
			// A clean stop would wait for the standbys (rule 6 of stores).
			step.Doing("stop", "")
			if err := d.stop(ctx, syscall.SIGQUIT); err != nil {
				return err
			}
		}
		if open, err := d.start(ctx, step); err != nil || !open {
			return err
		} else if mustHalt {
			return errors.Join(errors.New("the server has opened by itself: remove promote_trigger_file from its configuration"),
				d.stop(ctx, syscall.SIGQUIT))
		}
	}
}

func (d *Driver) stop(ctx context.Context, signal syscall.Signal) error {
	defer d.repairs.stop()
	if err := d.site.Server.Stop(ctx, signal); err != nil {
		return fmt.Errorf("stop the server: %w", err)
	}
	return nil
}

// start starts the server unless it runs, and waits until it answers.
func (d *Driver) start(ctx context.Context, step fence.Step) (open bool, err error) {
	if lock, _ := d.data.lockFile(); lock.stopping && lock.pid == d.site.Server.PID() { // an interrupted drain would wait for the last session
		if err := d.stop(ctx, syscall.SIGQUIT); err != nil {
			return false, err
		}
	}
	for range 2 {
		if d.site.Server.PID() == 0 {
			step.Doing("restart", "")
			if err := d.site.Server.Start(ctx); err != nil {
				return false, err
			}
		}
		if open, err = d.await(ctx, step); !errors.Is(err, errNoSnapshot) {
			break
		}
		if err := d.recoverAlone(ctx, step); err != nil {
			return false, err
		}
	}
	return open, err
}

// await waits until the running server answers. It watches postmaster.pid, because each refused connection costs a process and a line of log.
func (d *Driver) await(ctx context.Context, step fence.Step) (open bool, err error) {
	last := errors.New("it is still recovering")
	var replayed time.Time
	err = poll(ctx, func() (bool, error) {
		if d.site.Server.PID() == 0 {
			return false, errEnded
		}
		if lock, _ := d.data.lockFile(); lock.ready {
			if last = d.ask(ctx, `SELECT NOT pg_is_in_recovery()`, &open); denied(last) {
				return false, last
			}
			return last == nil, nil
		}
		step.Doing("restart", "")
		if found, err := d.data.control(); err != nil || found.state != inArchiveRecovery || !d.notes.read().Wrote || d.notes.read().Unlogged.Checkpoint != 0 {
			replayed = time.Time{}
		} else if replayed.IsZero() {
			replayed = time.Now()
		} else if time.Since(replayed) > snapshotLimit {
			return false, errNoSnapshot
		}
		return false, nil
	})
	if err != nil && ctx.Err() != nil {
		return false, fmt.Errorf("the server doesn't answer: %v: %w", last, err)
	} else if err != nil {
		return false, err
	}
	return open, d.notes.change(func(n *notes) { n.Rewound, n.Rebuilt, n.FromBackup = "", false, false })
}

// recoverAlone lets an old primary write a shutdown checkpoint, in a server for a single user that accepts no connections.
//
// A standby accepts queries only when the WAL has told it which transactions run. That record is incomplete if a transaction has more than 64
// subtransactions. If such a transaction was open from the last checkpoint until the fence, the standby would wait for ever. A shutdown
// checkpoint says that nothing runs. Only the member that wrote the end of the WAL may add one.
func (d *Driver) recoverAlone(ctx context.Context, step fence.Step) error {
	step.Doing("recover", "")
	d.noteEnding(crashed) // afterwards, the data directory looks as after a clean shutdown
	if err := d.stop(ctx, syscall.SIGQUIT); err != nil {
		return err
	}
	// The position must not get a change of limits that the operator has only planned.
	required, _ := d.requiredLimits(ctx, false) // Prepare has logged the error
	return d.runAlone(ctx, step.Lock, required)
}

// runAlone starts and stops the server for a single user, with further settings such as "max_connections=10". lock may be nil.
func (d *Driver) runAlone(ctx context.Context, lock *os.File, settings []string) error {
	if err := errors.Join(d.data.removeStaleLock(), os.Remove(d.data.path(standbySignal))); err != nil {
		return errors.Join(err, d.data.arm())
	}
	args := slices.Concat([]string{"--single"}, d.site.Command[1:], d.arguments())
	for _, setting := range settings {
		args = append(args, "-c", setting)
	}
	args = append(args, "--", d.config.database())
	return errors.Join(run(exec.CommandContext(ctx, d.site.Command[0], args...), lock, nil, nil), d.data.arm())
}

// setting returns the value of a parameter in the running server.
func (d *Driver) setting(ctx context.Context, name string) (value string, err error) {
	err = d.ask(ctx, `SELECT current_setting('`+name+`')`, &value)
	return value, err
}

// isSet reports whether a parameter has a value both in the server and in its file. They differ after a crash before the reload.
func (d *Driver) isSet(ctx context.Context, name, want string) (bool, error) {
	value, err := d.setting(ctx, name)
	return err == nil && value == want && d.data.sets(name, want), err
}

// set changes a parameter, and waits until the server has reloaded it.
func (d *Driver) set(ctx context.Context, name, want string) error {
	if done, err := d.isSet(ctx, name, want); done || err != nil {
		return err
	}
	d.editing.Lock()
	err := d.exec(ctx, self, "ALTER SYSTEM SET "+name+" = E"+quoted(want))
	d.editing.Unlock()
	if err == nil {
		err = d.reload(ctx, name, hasValue(name, want))
	}
	if err != nil {
		return fmt.Errorf("set %s: %w", name, err)
	}
	return nil
}

// detach stops replication, and waits until the standby has replayed all that it has received. Its position then stands.
func (d *Driver) detach(ctx context.Context, step fence.Step) error {
	if err := errors.Join(d.blockArchive(), d.set(ctx, primaryConninfo, "")); err != nil {
		return err
	}
	// restoring is true while a call of restore_command may run that began before the block.
	began, restoring := time.Now(), true
	var (
		event              string
		receiver           int
		received, replayed lsn
		restsAt            lsn
		restsSince         time.Time
	)
	err := poll(ctx, func() (bool, error) {
		var open, paused bool
		err := d.ask(ctx, `SELECT NOT pg_is_in_recovery(), CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() ELSE false END,
			coalesce(max(wait_event) FILTER (WHERE backend_type = 'startup'), ''),
			coalesce(max(pid) FILTER (WHERE backend_type = 'walreceiver'), 0), pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn() FROM pg_stat_activity`,
			&open, &paused, &event, &receiver, &received, &replayed)
		restoring = restoring && event == "RestoreCommand"
		switch {
		case err != nil:
			return false, err
		case open:
			return false, errors.New("the server was promoted while the step ran")
		case restoring && time.Since(began) > probeLimit, receiver != 0 && time.Since(began) > receiverLimit:
			d.site.Log.Warn("restore_command or the WAL receiver hangs, so the driver restarts the standby", "wait", event)
			if err := d.stop(ctx, syscall.SIGQUIT); err != nil {
				return false, err
			}
			restoring = false
			return false, d.shut(ctx, step)
		// The startup process ends the receiver only when it next waits for streamed WAL. It may never end one that idles at the end of a timeline.
		case receiver != 0 && time.Since(began) > 3*retryInterval && d.data.usedBy(receiver):
			_ = system.Kill(receiver, syscall.SIGTERM) // it may have ended
			return false, d.unblock(ctx, step)
		// Without a source, the startup process rests in this event. Version 17 changed the case of some names.
		case receiver != 0 || paused || !strings.EqualFold(event, "RecoveryRetrieveRetryInterval"):
			return false, d.unblock(ctx, step)
		case restsSince.IsZero() || replayed != restsAt:
			restsAt, restsSince = replayed, time.Now()
			return false, nil
		}
		// The startup process may rest once before it reads the remaining WAL from disk. If that ends in half a record, it is never replayed.
		return replayed >= received || time.Since(restsSince) > 3*retryInterval, nil
	})
	if err != nil {
		return fmt.Errorf("wait until the standby has replayed its WAL (it is at %s of %s, and waits for %q): %w", replayed, received, event, err)
	}
	return nil
}
