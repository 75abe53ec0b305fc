package postgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
)

// A standby always streams from the start of a segment, and starts there again on a new timeline. So after a promotion it fetches up
// to 32 MB that it already has, over a new connection, while the commits of a synchronous store wait.
//
// To avoid that, the new primary ends its first segment at once. Each follower makes its copy of that segment from its own one and the
// few new bytes, and then streams from the next segment. Either half works without the other, only more slowly.
const (
	// seedFrom is the part of a segment that is cheaper to stream.
	seedFrom = 512 << 10
	// maxSeed limits the bytes that a follower reads by SQL.
	maxSeed = 256 << 10
	// largestPage is the largest wal_block_size that PostgreSQL can be built with.
	largestPage = 64 << 10
	// promotionLimit is how long a follower waits for the promotion, and seedLimit how long for its own replay.
	promotionLimit = 2 * time.Second
	seedLimit      = time.Second
	// promotionPoll is the pause between two questions to the source.
	promotionPoll = 5 * time.Millisecond
)

// seeds reports whether the members avoid streaming the segment in which this one's WAL ends.
func (d *Driver) seeds(ctx context.Context, step fence.Step) (seeds bool) {
	if action := step.Order.Action; action != fence.Promote && action != fence.Open || step.Order.Token == 0 || step.Acknowledgements == 0 {
		return false
	}

	err := d.ask(ctx, fmt.Sprintf(`SELECT has_function_privilege('pg_switch_wal()', 'EXECUTE') AND current_setting('archive_mode') <> 'always'
		AND (`+endOfLog+` - '0/0') %% bytes_per_wal_segment > %d FROM pg_control_init()`, seedFrom), &seeds)
	return err == nil && seeds
}

// endFirstSegment is the half of a member that has just been promoted.
func (d *Driver) endFirstSegment(ctx context.Context, step fence.Step) {
	if d.chosen.Load() == 0 || !d.seeds(ctx, step) { // after a crash or an abort, the standbys connect by themselves
		return
	}

	step.Doing("end segment", "")
	if err := d.exec(ctx, self, "SELECT pg_switch_wal()"); err != nil && ctx.Err() == nil {
		d.site.Log.Warn("can't end the first segment, so the standbys stream it", "error", err)
	}
}

// seed is the half of a detached follower, which has nothing that its source lacks. It fails only if ctx has ended.
func (d *Driver) seed(ctx context.Context, step fence.Step, own, source *survey) error {
	if !d.seeds(ctx, step) {
		return ctx.Err()
	}

	var err error
	for began := time.Now(); !source.hasOpened(own, step.Order.Token) && time.Since(began) < promotionLimit; {
		step.Doing("wait for promotion", "")
		if !backoff.Sleep(ctx, promotionPoll) {
			return ctx.Err()
		}
		if source, err = d.survey(ctx, source.member); err != nil {
			return ctx.Err() // the standby keeps trying
		}
	}

	if source.continuesInSegment(&own.wal) {
		step.Doing("seed segment", "")
		if err := d.placeSegment(ctx, own, source); err != nil && ctx.Err() == nil {
			d.site.Log.Warn("can't make the first segment of the new timeline, so the standby streams it", "error", err)
		}
	}
	return ctx.Err()
}

// hasOpened reports whether an open source has ended the segment of a follower, or has written the token without that.
func (s *survey) hasOpened(follower *survey, token uint64) bool {
	return s.open && (s.token() >= token || s.timeline() == follower.timeline() || s.end >= s.segmentStart(follower.end)+s.segmentSize)
}

// continuesInSegment reports whether the next timeline begins in the segment where a follower's WAL ends, and has completed it.
func (w *wal) continuesInSegment(follower *wal) bool {
	n, next := len(follower.spans), w.segmentStart(follower.end)+w.segmentSize
	if len(w.spans) != n+1 || !slices.Equal(w.spans[:n], follower.spans) || w.timeline() != follower.timeline()+1 {
		return false
	}

	fork := w.spans[n].begin
	return follower.end <= fork && fork < next && next <= w.end && follower.spans[n-1].begin <= follower.end
}

// placeSegment writes the source's first segment and its history into pg_wal, and waits until the standby has replayed them.
func (d *Driver) placeSegment(ctx context.Context, own, source *survey) error {
	name, offset := source.segmentName(source.timeline(), own.end), own.end%own.segmentSize

	ctx, cancel := withGrace(ctx, peerLimit)
	defer cancel()

	// After pg_switch_wal, the rest of a segment is zeros. All other pages have a header, so one page of zeros shows the end.
	var news []byte
	err := d.with(ctx, source.member, func(conn *pgx.Conn) error {
		return conn.QueryRow(ctx, `SELECT rtrim(pg_read_binary_file($1::text, $2::bigint, $3::bigint, false), '\x00'::bytea)`,
			walFolder+"/"+name, int64(offset), maxSeed+2*largestPage).Scan(&news)
	})
	if err != nil || len(news) > maxSeed {
		return err
	}

	segment, err := os.ReadFile(d.data.path(walFolder, own.fileOf(own.end)))
	if err != nil {
		return err
	} else if lsn(len(segment)) != own.segmentSize || len(news) == 0 {
		return errors.New("a segment is incomplete")
	}
	clear(segment[offset:])
	copy(segment[offset:], news)

	// The history comes first, because a survey takes the timeline from the newest segment.
	if err := d.data.receive(historyName(source.timeline()), source.history); err != nil {
		return err
	}
	if err := d.data.receive(name, segment); err != nil {
		return err
	}
	return d.awaitReplay(ctx, own.segmentStart(own.end)+own.segmentSize)
}

// receive stores a file in pg_wal as a WAL receiver does: its writer archives it.
func (f dataFolder) receive(name string, content []byte) error {
	if err := f.mark(name, ready, done); err != nil {
		return err
	}
	return errors.Join(process.ReplaceFile(f.path(walFolder, name), content, 0o600), syncFolder(f.path(statusFolder)))
}

// awaitReplay wakes the standby, and waits until it has replayed up to a place. It goes on when ctx ends, because the next step may be
// a Fence, after which the position must stand.
func (d *Driver) awaitReplay(ctx context.Context, end lsn) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), seedLimit)
	defer cancel()

	if err := d.exec(ctx, self, "SELECT pg_reload_conf()"); err != nil {
		return err
	}
	return poll(ctx, func() (replayed bool, err error) {
		err = d.ask(ctx, fmt.Sprintf(`SELECT pg_last_wal_replay_lsn() >= '%s'`, end), &replayed)
		return replayed, err
	})
}
