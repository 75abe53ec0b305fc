package postgres

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// stalledAfter is how long WAL may stay unacknowledged or unflushed without any progress.
const stalledAfter = fence.HangsAfter

// stuckSQL is an SQL expression for the end of a primary's flushed WAL while sessions wait to write more, and otherwise 0.
// Version 17 changed the case of some names.
const stuckSQL = `CASE WHEN NOT pg_is_in_recovery() AND EXISTS (SELECT FROM pg_stat_activity
	WHERE lower(wait_event) IN ('walwrite', 'walsync', 'walinsert', 'walbufmapping')) THEN pg_current_wal_flush_lsn() - '0/0' ELSE 0 END`

var errWALHangs = errors.New("its sessions wait for WAL that is never flushed")

// acknowledgedSQL is an SQL expression for facts.Acknowledged.
const acknowledgedSQL = `ARRAY(SELECT flush_lsn - '0/0' FROM pg_stat_replication
	WHERE sync_state IN ('sync', 'quorum') AND flush_lsn IS NOT NULL ORDER BY 1 DESC)`

// stallMeter notices that standbys no longer acknowledge WAL. One that hangs or is cut off stays "streaming" until wal_sender_timeout.
type stallMeter struct {
	mu sync.Mutex
	// since is when the acknowledgements were first found behind at position. It is zero while they are not behind.
	since    time.Time
	position uint64
}

// observe returns the check commits while commits hang, and otherwise nothing. Empty facts reset the meter.
func (m *stallMeter) observe(now time.Time, f facts) []fence.Check {
	m.mu.Lock()
	defer m.mu.Unlock()
	needed, level := acknowledgements(f.Settings[syncNames]), f.Settings["synchronous_commit"]
	var position uint64
	if 0 < needed && needed <= len(f.Acknowledged) {
		position = f.Acknowledged[needed-1]
	}
	waits := f.Open && needed > 0 && (level == "on" || level == "remote_apply")
	switch {
	case !waits || position >= f.Flushed || len(f.Grants) > 0: // without pg_monitor, the positions are hidden
		m.since = time.Time{}
	case m.since.IsZero() || position != m.position:
		m.since, m.position = now, position
	case now.Sub(m.since) >= stalledAfter:
		return []fence.Check{{
			Name: fence.CheckCommits, Light: fence.Yellow,
			Finding: fmt.Sprintf("commits hang: they wait for %d standbys, and too few acknowledge new WAL", needed),
			Remedy:  "check the standbys' disks and WAL receivers, and the network between the members",
		}}
	}
	return nil
}

// flushMeter notices a primary that flushes no WAL, for example because a process hangs while it holds a lock on the WAL.
type flushMeter struct {
	mu sync.Mutex
	// since is when sessions were first found waiting at position.
	since    time.Time
	position uint64
}

// observe takes a result of stuckSQL, and returns for how long sessions have waited at that position.
func (m *flushMeter) observe(now time.Time, position uint64) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()

	if position == 0 || position != m.position {
		m.since, m.position = now, position
	}
	return now.Sub(m.since)
}

// check returns the check stall while commits hang, and otherwise nothing.
func (m *flushMeter) check(now time.Time, position uint64) []fence.Check {
	if m.observe(now, position) < stalledAfter {
		return nil
	}

	return []fence.Check{{
		Name:    fence.CheckStall,
		Light:   fence.Yellow,
		Finding: errWALHangs.Error(),
		Remedy:  "check the disk of pg_wal and the server's processes, and restart the keeper if one of them hangs",
	}}
}
