package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence"
)

const (
	// longReplay is the WAL since the last checkpoint above which Fence asks for a checkpoint first. flushLimit is how long it waits for that.
	longReplay = 64 << 20
	flushLimit = 2 * time.Second
	// checkpointWait is how long Open waits for its checkpoint. The server finishes it in any case.
	checkpointWait = 50 * time.Millisecond
)

// toReplay is the WAL that a restart would replay, as an SQL expression.
const toReplay = `greatest(` + endOfLog + ` - (SELECT redo_lsn FROM pg_control_checkpoint()), 0)::bigint`

// writtenTimeline is the timeline of an open server, as an SQL expression.
const writtenTimeline = `('x' || left(pg_walfile_name(pg_current_wal_insert_lsn()), 8))::bit(32)::bigint`

// Fence implements fence.Database.
func (d *Driver) Fence(ctx context.Context, step fence.Step) error {
	d.data.releaseReserve()
	if d.mayOpen() {
		d.shortenRestart(ctx, step)
		if step.Planned {
			d.restArchiver(ctx, step)
		}
		d.fencing.Store(true)
		defer d.fencing.Store(false)
		if err := d.drain(ctx, step); err != nil {
			return err
		}
	} else if step.Planned && step.Order.Action == fence.Fence {
		d.awaitLastWrites(ctx, step)
	}

	if err := d.shut(ctx, step); err != nil {
		return err
	}
	step.Doing("replay", "")
	return d.detach(ctx, step)
}

// shortenRestart asks for a checkpoint if the restart would replay much WAL (rule 6 of stores). The fence goes on whatever happens here.
func (d *Driver) shortenRestart(ctx context.Context, step fence.Step) {
	quick, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	var bytes uint64
	if d.ask(quick, `SELECT `+toReplay, &bytes) != nil || bytes < longReplay {
		return
	}
	step.Doing("checkpoint", size(bytes)+" of WAL since the last one")
	ctx, cancel = context.WithTimeout(ctx, flushLimit)
	defer cancel()
	if err := d.exec(ctx, self, "CHECKPOINT"); err != nil {
		d.site.Log.Info("the checkpoint before the fence has not ended, so the restart takes longer", "error", err)
	}
}

// CatchUp implements fence.Database.
func (d *Driver) CatchUp(ctx context.Context, step fence.Step) error {
	d.prepareHandover(ctx, step)

	want := step.Order.Position
	if d.needsCopy() == nil {
		if err := d.shut(ctx, step); err != nil {
			return err
		}
		if _, at, err := d.Status(ctx); err != nil || at.Compare(want) >= 0 {
			return err
		}
	}
	step.Doing("find source", "")
	source, err := d.findSource(ctx, step.Others(), want)
	if err != nil {
		return err
	}
	// A higher token has replaced the member's own writes. Under the same token, nothing says which side is right.
	err = d.replicate(ctx, step, source, func(own, other *survey) error {
		if own != nil && own.token() >= other.token() && own.diverged {
			return errors.New("both wrote under the same token, so one was promoted by hand: abort the switchover, and compare their data")
		}
		return nil
	})
	if err != nil {
		return err
	}
	return d.awaitPosition(ctx, step, source)
}

// findSource returns a closed member that has a position. It prefers a member that has exactly this position, because another one may have been
// promoted by hand.
func (d *Driver) findSource(ctx context.Context, members []fence.Member, want fence.Position) (fence.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, peerLimit)
	defer cancel()
	type answer struct {
		member fence.Member
		open   bool
		at     fence.Position
		err    error
	}
	answers := make(chan answer)
	for _, member := range members {
		go func() {
			open, at, err := d.status(ctx, member)
			answers <- answer{member, open, at, err}
		}()
	}
	var source fence.Member
	errs := []error{fmt.Errorf("no closed member has the position %s: bring back the member that reported it, or abort the switchover", want)}
	for range members {
		switch a := <-answers; {
		case a.err != nil:
			errs = append(errs, fmt.Errorf("%s: %w", a.member.Name, a.err))
		case a.open:
			errs = append(errs, fmt.Errorf("%s is open", a.member.Name))
		case a.at == want:
			source = a.member
			cancel()
		case a.at.Epoch != want.Epoch || a.at.Index < want.Index:
			errs = append(errs, fmt.Errorf("%s has the position %s", a.member.Name, a.at))
		case source == self:
			source = a.member
		}
	}
	if source == self {
		return source, errors.Join(errs...)
	}
	return source, nil
}

// settle ends a Follow. The member streams from the primary, and has nothing that the store has lost.
func (d *Driver) settle(ctx context.Context, step fence.Step, primary fence.Member) error {
	// A new member has started with the primary's settings.
	if err := errors.Join(d.forgetUnlogged(), d.useSlot(ctx, step, primary)); err != nil {
		return err
	}
	if opens(step.Order) {
		if err := d.awaitToken(ctx, step); err != nil {
			return err
		}
		// With the token, the member is past the fork, and its own history is the primary's.
		own, err := d.survey(ctx, self)
		if err == nil && own.token() >= step.Order.Token {
			err = d.admitArchive(&own.wal, true)
		}
		if err != nil {
			return err
		}
	}
	if err := d.dropOverrides(ctx); err != nil {
		return err
	}
	return d.awaitStream(ctx, step, primary)
}

// Promote implements fence.Database. For an Unfence, it leaves a primary open that the Fence has never reached.
func (d *Driver) Promote(ctx context.Context, step fence.Step) (err error) {
	if step.Action() == fence.Promote {
		err = d.shut(ctx, step)
		d.chosen.Store(step.Order.Token)
	} else {
		_, err = d.start(ctx, step)
	}
	if err != nil {
		return err
	}
	step.Doing("configure", "")
	return d.configurePrimary(ctx, step.Task)
}

// configurePrimary gives the member the settings of a primary. Under the token 0, it keeps the operator's names of standbys, because some
// standbys may have no keeper yet.
func (d *Driver) configurePrimary(ctx context.Context, task fence.Task) error {
	if err := errors.Join(d.blockArchive(), d.set(ctx, primaryConninfo, "")); err != nil || task.Order.Token == 0 {
		return err
	}
	if err := d.configureSlots(ctx, task); err != nil {
		return err
	}
	names := d.standbyNames(task)
	if task.Acknowledgements > 0 && !d.faults.acknowledgesEarly.Active() {
		// Until a quorum has the token, its members would report the old one, and could lose the next switchover to a longer log.
		var confirmed bool
		if err := d.ask(ctx, fmt.Sprintf(`SELECT count(opened) > 0 FROM pentad.token WHERE token = %d`, task.Order.Token), &confirmed); err != nil {
			return err
		} else if !confirmed {
			names = fmt.Sprintf(`ANY %d ("nobody until token %d is copied")`, task.Acknowledgements, task.Order.Token)
		}
	}
	return d.set(ctx, syncNames, names)
}

// Open implements fence.Database. It never starts the server, because the keeper has set the permit's deadline for the one that runs.
func (d *Driver) Open(ctx context.Context, step fence.Step) error {
	pid := d.site.Server.PID()
	if pid == 0 {
		return errors.Join(errNotRunning, d.lastRefusal())
	}
	open, err := d.await(ctx, step)
	if errors.Is(err, errNoSnapshot) {
		return errors.Join(err, d.recoverAlone(ctx, step), d.site.Server.Start(ctx))
	} else if err != nil {
		return err
	}
	if err := d.configurePrimary(ctx, step.Task); err != nil {
		return err
	}
	if !open {
		if err := d.refuseStale(ctx, step); err != nil {
			return err
		}
		if err := d.takeOverArchive(ctx, step); err != nil {
			return err
		}
		step.Doing("promote", "")
	}
	if err := d.dropOverrides(ctx); err != nil {
		return err
	}
	lock, _ := d.data.lockFile()
	err = d.notes.change(func(n *notes) {
		n.Wrote, n.Replaced, n.Ending = true, false, ""
		n.Had, n.Refilled = fence.Position{}, false
		n.Opened, n.Primary = promotion{step.Order.Token, pid, lock.started, process.BootID()}, tenure{step.Self, step.Order.Token}
	})
	if err != nil {
		return err
	}
	if d.site.Server.PID() != pid {
		return errors.New("the server was restarted while the step ran")
	}
	if !open {
		if err := d.restoreUnlogged(ctx); err != nil {
			return fmt.Errorf("restore the unlogged tables: %w", err)
		}
		if err := d.promote(ctx); err != nil {
			return fmt.Errorf("promote the server: %w", err)
		}
	}
	if !d.faults.unarmed.Active() {
		if err := d.data.arm(); err != nil {
			return err
		}
	}
	if err := d.forgetUnlogged(); err != nil {
		return err
	}
	if !open {
		d.endFirstSegment(ctx, step)
	}
	if err := d.keepPartialSegments(ctx); err != nil && ctx.Err() == nil {
		d.site.Log.Warn("can't keep the last segment of a timeline, so a standby that is behind may not follow", "error", err)
	}
	if err := d.writeToken(ctx, step); err != nil {
		return fmt.Errorf("the server is open, but its token is not confirmed: %w", err)
	}
	d.keepReserve()
	return nil
}

// promote ends recovery. It polls by itself, because pg_promote looks only every 100 ms.
func (d *Driver) promote(ctx context.Context) error {
	if err := d.exec(ctx, self, `SELECT CASE WHEN pg_is_in_recovery() THEN pg_promote(false) END`); err != nil {
		return err
	}
	return poll(ctx, func() (open bool, err error) {
		err = d.ask(ctx, `SELECT NOT pg_is_in_recovery()`, &open)
		return open, err
	})
}

// writeToken records this promotion in pentad.token, waits until a quorum has the row, and starts a checkpoint.
//
// The commit itself doesn't wait for the quorum. A commit that waits is invisible, and an old primary must see the token before it may rewind
// and join that quorum.
func (d *Driver) writeToken(ctx context.Context, step fence.Step) error {
	token := step.Order.Token
	var timeline uint32
	if err := d.ask(ctx, `SELECT `+writtenTimeline, &timeline); err != nil {
		return err
	}
	if d.notes.read().Timeline != timeline {
		if err := d.notes.change(func(n *notes) { n.Timeline, n.Reached = timeline, 0 }); err != nil {
			return err
		}
	}
	var confirmed bool
	err := d.ask(ctx, fmt.Sprintf(`SELECT count(opened) > 0 FROM pentad.token WHERE token = %d AND timeline = %d`, token, timeline), &confirmed)
	if err != nil {
		return err
	}
	write := func(opened string) error {
		return d.exec(ctx, self, fmt.Sprintf(`SET LOCAL synchronous_commit = local; INSERT INTO pentad.token VALUES (%d, %d, %s)
			ON CONFLICT (token, timeline) DO UPDATE SET opened = excluded.opened`, token, timeline, opened))
	}
	if !confirmed {
		step.Doing("write token", "")
		if token > 0 && step.Acknowledgements > 0 {
			if err := write("NULL"); err != nil {
				return err
			}
			if err := d.awaitQuorum(ctx, step); err != nil {
				return err
			}
		}
		if err := write("pg_current_wal_insert_lsn()"); err != nil {
			return err
		}
	}
	if found, err := d.data.control(); err != nil || found.timeline == timeline || d.faults.noCheckpoint.Active() {
		return err
	}
	// pg_rewind reads the timeline from the last checkpoint (rule 7 of stores).
	step.Doing("checkpoint", "")
	const canceled = "57014"
	if err := d.exec(ctx, self, fmt.Sprintf("SET LOCAL statement_timeout = %d; CHECKPOINT", checkpointWait.Milliseconds())); sqlState(err) != canceled {
		return err
	}
	return nil
}

// awaitQuorum waits until enough standbys with the token in their names have flushed all WAL so far. Then it lets them acknowledge commits.
func (d *Driver) awaitQuorum(ctx context.Context, step fence.Step) error {
	var end lsn
	if err := d.ask(ctx, `SELECT pg_current_wal_flush_lsn()`, &end); err != nil {
		return err
	}
	var names []string
	for _, member := range step.Others() {
		names = append(names, quoted(d.standbyName(member.Name, step.Order.Token)))
	}
	await := func(condition string) error {
		have := 0
		err := poll(ctx, func() (bool, error) {
			step.Doing("wait for standbys", fmt.Sprintf("%d of %d", have, step.Acknowledgements))
			err := d.ask(ctx, `SELECT count(DISTINCT application_name) FROM pg_stat_replication
				WHERE state = 'streaming' AND application_name IN (`+strings.Join(names, ", ")+`) AND `+condition, &have)
			return have >= step.Acknowledgements, err
		})
		if err != nil {
			return fmt.Errorf("commits wait for %d standbys, and %d follow: look at the keepers of the other members: %w", step.Acknowledgements, have, err)
		}
		return nil
	}
	if err := await("flush_lsn >= '" + end.String() + "'"); err != nil {
		return err
	}
	if err := d.set(ctx, syncNames, d.standbyNames(step.Task)); err != nil {
		return err
	}
	// Commits that wait are released by the next reply after the reload. The caller's next commit causes that reply.
	return await("sync_state = 'quorum'")
}

func (d *Driver) keepReserve() {
	if err := d.data.keepReserve(); err != nil {
		d.site.Log.Warn("can't create the reserve, so a fence may fail on a full disk", "error", err)
	}
}

func (d *Driver) lastRefusal() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.refusal
}
