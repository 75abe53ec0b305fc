package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/unitization/fence"
)

// maxHistory limits a history file, in bytes. Each promotion adds about 45.
const maxHistory = 4 << 20

// survey is what the driver knows about a member before it copies from it, or gives up its own data.
type survey struct {
	wal
	member fence.Member
	open   bool
	system uint64
	// version is the major version.
	version string
	// checkpointed is the timeline of the last checkpoint.
	checkpointed uint32
	// history is the content of the newest history file.
	history []byte
	// diverged says that the member has WAL that its source lacks. It is set only for the driver's own member.
	diverged bool
}

// survey reads the state of a member. It takes the timeline from the newest segment, because SQL doesn't show the timeline that a standby replays.
// Rule 30 of stores keeps the segments of other timelines away.
func (d *Driver) survey(ctx context.Context, member fence.Member) (*survey, error) {
	ctx, cancel := withGrace(ctx, 2*peerLimit)
	defer cancel()

	var s *survey
	err := d.with(ctx, member, func(conn *pgx.Conn) error {
		s = &survey{member: member}

		// The rows are read before the end, and the end before the segments. So each covers the one before it, although the member moves on.
		// A batch takes one round trip.
		var batch pgx.Batch
		batch.Queue(`SELECT token, timeline FROM pentad.token ORDER BY 1, 2`).Query(s.readOpenings)
		batch.Queue(controlSQL).QueryRow(s.readControl)
		batch.Queue(segmentsSQL, maxHistory).QueryRow(s.readSegments)
		return conn.SendBatch(ctx, &batch).Close()
	})
	if err != nil && member != self {
		err = fmt.Errorf("ask %s at %s: %w", member.Name, member.Address, err)
	}
	return s, err
}

func (s *survey) readOpenings(rows pgx.Rows) error {
	var row opening
	_, err := pgx.ForEachRow(rows, []any{&row.token, &row.timeline}, func() error {
		s.openings = append(s.openings, row)
		return nil
	})
	return err
}

const controlSQL = `SELECT NOT pg_is_in_recovery(), ` + endOfLog + `, system_identifier, bytes_per_wal_segment, timeline_id,
	(current_setting('server_version_num')::int / 10000)::text FROM pg_control_system(), pg_control_init(), pg_control_checkpoint()`

func (s *survey) readControl(row pgx.Row) error {
	var system, segmentSize int64
	if err := row.Scan(&s.open, &s.end, &system, &segmentSize, &s.checkpointed, &s.version); err != nil {
		return err
	}
	if segmentSize <= 0 {
		return errors.New("the size of its WAL segments is wrong")
	}

	s.system, s.segmentSize = uint64(system), lsn(segmentSize)
	return nil
}

// segmentsSQL returns the newest timeline with its history file, and the oldest segment.
const segmentsSQL = `SELECT newest, oldest, pg_read_binary_file('` + walFolder + `/' || newest || '.history', 0, $1::bigint, true)
	FROM (SELECT max(left(name, 8) COLLATE "C") newest, min(right(name, 16) COLLATE "C") oldest
		FROM pg_ls_dir('` + walFolder + `', true, false) name WHERE name ~ '^[0-9A-F]{24}$') segments`

func (s *survey) readSegments(row pgx.Row) (err error) {
	var newest, oldest string
	if err := row.Scan(&newest, &oldest, &s.history); err != nil {
		return err
	}

	timeline, errTimeline := strconv.ParseUint(newest, 16, 32)
	segment, errSegment := strconv.ParseUint(oldest, 16, 64)
	if errTimeline != nil || errSegment != nil {
		return errors.New("the names of its WAL segments are wrong")
	}

	s.oldest = lsn(segment>>32<<32) + lsn(uint32(segment))*s.segmentSize
	s.spans, err = parseHistory(uint32(timeline), string(s.history))
	return err
}

// readWALFile returns a part of a file in pg_wal, or nothing if the file is missing.
func readWALFile(ctx context.Context, conn *pgx.Conn, name string, offset, length lsn) (content []byte, err error) {
	err = conn.QueryRow(ctx, `SELECT pg_read_binary_file($1::text, $2::bigint, $3::bigint, true)`, walFolder+"/"+name, int64(offset), int64(length)).Scan(&content)
	return content, err
}

// compare compares the WAL of two members between two places in one segment.
func (d *Driver) compare(ctx context.Context, a, b *survey, from, to lsn) (comparison, error) {
	ctx, cancel := withGrace(ctx, peerLimit)
	defer cancel()
	var read [2][]byte
	for i, s := range []*survey{a, b} {
		err := d.with(ctx, s.member, func(conn *pgx.Conn) (err error) {
			read[i], err = readWALFile(ctx, conn, s.fileOf(from), from%s.segmentSize, to-from)
			return err
		})
		if err != nil || len(read[i]) != int(to-from) {
			return unreadable, err
		}
	}
	if bytes.Equal(read[0], read[1]) {
		return equal, nil
	}
	return different, nil
}

// relate compares the member's WAL with the WAL of a source.
func (d *Driver) relate(ctx context.Context, own, source *survey) (relation, error) {
	if own.system != source.system {
		return relation{}, fmt.Errorf("%s has the database with the system identifier %d, but this member has %d: correct the addresses in the Store, "+
			"or stop this keeper and empty %s for a new copy", source.member.Name, source.system, own.system, d.data)
	}
	var errs []error
	compare := func(from, to lsn) comparison {
		if d.faults.trustsTimelines.Active() {
			return equal
		}
		result, err := d.compare(ctx, own, source, from, to)
		errs = append(errs, err)
		return result
	}
	r := relate(&own.wal, &source.wal, compare)
	// A standby that is started without standby.signal writes on its primary's timeline. No history file shows that.
	if r.fork > sample && d.notes.read().Wrote && compare(max(r.fork-sample, own.segmentStart(r.fork-1)), r.fork) == different {
		errs = append(errs, fmt.Errorf("this member and %s have both written on one timeline, so the lost transactions can't be told apart: "+
			"save what you need, stop this keeper, and empty %s for a new copy", source.member.Name, d.data))
	}
	// A former primary that was started by hand may have replayed its successor's WAL over its own writes. Only a copy repairs that.
	if d.notes.read().overtaken(&own.wal) {
		r.follows, r.twins = false, true
	}
	return r, errors.Join(errs...)
}
