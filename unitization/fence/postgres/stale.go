package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/unitization/fence"
)

const (
	// acceptName is the file in the driver's directory with which an operator gives up the writes that a primary lacks.
	acceptName = "accept-older-data"
	// witnessLimit is how long a primary waits for the other members before it opens again.
	witnessLimit = 2 * time.Second
)

// reachedSQL returns the end of a flushed record, and the timeline. A flush up to the end of a page may end inside a record, which a crash then
// drops. The last checkpoint and the standbys' replay count instead. Each possible size of a page is a multiple of 1024.
const reachedSQL = `SELECT CASE WHEN (flushed - '0/0') % 1024 > 0 THEN flushed ELSE greatest(checkpoint_lsn,
	(SELECT max(replay_lsn) FROM pg_stat_replication WHERE usename = current_user AND state = 'streaming' AND replay_lsn <= flushed)) END,
	` + writtenTimeline + ` FROM pg_current_wal_flush_lsn() flushed, pg_control_checkpoint()`

// noteReached records how far an open primary has flushed its WAL.
func (d *Driver) noteReached(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	var at lsn
	var timeline uint32
	if d.ask(ctx, reachedSQL, &at, &timeline) != nil {
		return
	}
	err := d.notes.change(func(n *notes) {
		if n.Wrote && n.Timeline == timeline {
			n.Reached = max(n.Reached, at)
		}
	})
	if err != nil {
		d.site.Log.Warn("can't record how far the primary has written", "error", err)
	}
}

// stale returns why the notes show that a member may lack its own writes, or an empty string.
func (n notes) stale(own *wal) string {
	switch end := own.endOn(n.Timeline); {
	case n.Replaced:
		return "a backup has replaced the data directory"
	case !n.Wrote || n.Timeline == 0:
	case end == 0:
		return fmt.Sprintf("the member has written on timeline %d, which its WAL lacks, so its data directory is an older copy", n.Timeline)
	case end < n.Reached:
		return fmt.Sprintf("the member has written up to %s, but has that WAL only up to %s, so its data directory is an older copy", n.Reached, end)
	}
	return ""
}

// compareWritten compares how much two members have of what the store's primaries wrote. The timeline of a promotion by hand doesn't count,
// because it has no row in pentad.token.
func compareWritten(a, b *wal) int {
	x, y := a.lastOpening(), b.lastOpening()
	return cmp.Or(cmp.Compare(x.token, y.token), cmp.Compare(x.timeline, y.timeline), cmp.Compare(a.endOn(x.timeline), b.endOn(y.timeline)))
}

// refuseStale returns an error if a closed primary lacks writes that it once had (rule 54 of stores). It never refuses the first opening of a
// switchover's target, because the switchover has decided which data counts.
func (d *Driver) refuseStale(ctx context.Context, step fence.Step) error {
	noted, token := d.notes.read(), step.Order.Token
	// A switchover's Open has a higher token than its Promote, so any Promote since the last opening counts.
	wasPrimary, chosen := noted.Wrote || noted.Replaced, d.chosen.Load() > noted.Opened.Token
	if chosen && !wasPrimary {
		return nil
	}
	step.Doing("compare", "")
	own, err := d.survey(ctx, self)
	if err != nil {
		return err
	}
	since := token
	if wasPrimary && step.Action() == fence.Unfence {
		since = noted.Opened.Token
	}
	var best *survey
	var absent []string
	if !chosen {
		best, absent = d.furthest(ctx, step, own.system, since)
	}
	behind := func() bool { return best != nil && compareWritten(&own.wal, &best.wal) < 0 }
	if behind() || noted.stale(&own.wal) != "" { // the server may answer before it has replayed all its WAL
		if err := d.detach(ctx, step); err != nil {
			return err
		}
		if own, err = d.survey(ctx, self); err != nil {
			return err
		}
	}

	remedy := "put its newest data directory back, or switch over with --ignore-precheck to the standby with the most WAL"
	if len(absent) > 0 {
		remedy += " (no answer from " + strings.Join(absent, ", ") + ")"
	}
	accept := d.ownFile(acceptName)
	if behind() {
		return fmt.Errorf("the primary stays closed, because its data is an older copy: its WAL ends at %s, and %s has the most, up to %s: %s; "+
			"to go back in time on purpose, see docs/guides/connect/stores/postgres-backups.md", own.end, best.member.Name, best.end, remedy)
	}
	if why := noted.stale(&own.wal); why != "" {
		if _, err := os.Stat(accept); err != nil && since == noted.Opened.Token {
			return fmt.Errorf("the primary stays closed, because %s: %s; to give up the later writes, empty the standbys and create the file %s", why, remedy, accept)
		}
		d.site.Log.Warn("the member opens although it may lack writes", "reason", why)
		if err := d.notes.change(func(n *notes) { n.Wrote, n.Replaced, n.Timeline, n.Reached = true, false, 0, 0 }); err != nil {
			return err
		}
	}
	return errors.Join(ctx.Err(), os.RemoveAll(accept))
}

// furthest returns the other member with the most WAL, or nil, and the names of those that don't answer. A member counts only if its token lies
// between since and the order's. One with an older token may have writes that a Disaster has given up.
func (d *Driver) furthest(ctx context.Context, step fence.Step, system, since uint64) (best *survey, absent []string) {
	ctx, cancel := deadpeer.WithIdleTimeout(ctx, witnessLimit)
	defer cancel()
	others := step.Others()
	surveys, errs := make([]*survey, len(others)), make([]error, len(others))
	var peers sync.WaitGroup
	for i, member := range others {
		peers.Go(func() { surveys[i], errs[i] = d.survey(ctx, member) })
	}
	peers.Wait()
	for i, s := range surveys {
		switch {
		case errs[i] != nil:
			absent = append(absent, others[i].Name)
		case s.system != system || s.token() < since || s.token() > step.Order.Token:
		case best == nil || compareWritten(&s.wal, &best.wal) > 0:
			best = s
		}
	}
	return best, absent
}

// lacksAcknowledged records the position of a standby, and reports whether it may have acknowledged more. primary is the position of its open
// primary, or zero.
func (d *Driver) lacksAcknowledged(own, primary fence.Position) (lacks bool) {
	err := d.notes.change(func(n *notes) {
		if primary != (fence.Position{}) && (n.Refilled || primary.Compare(n.Had) < 0) {
			n.Refilled, n.Had = false, primary
		}
		if lacks = n.Refilled || own.Compare(n.Had) < 0; !lacks {
			n.Had = own
		}
	})
	if err != nil {
		d.site.Log.Warn("can't record the position of the standby", "error", err)
	}
	return lacks
}

// inspectStandby is lacksAcknowledged for the positions of this moment. It asks the primary only if the notes raise a doubt.
func (d *Driver) inspectStandby(ctx context.Context, primary fence.Member) (lacks bool) {
	_, own, err := d.Status(ctx)
	if err != nil || !d.lacksAcknowledged(own, fence.Position{}) {
		return d.notes.read().Refilled
	}
	open, theirs, err := d.status(ctx, primary)
	return err != nil || !open || d.lacksAcknowledged(own, theirs)
}
