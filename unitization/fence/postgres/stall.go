package postgres

import (
	"fmt"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// stalledAfter is how long the standbys may leave WAL unacknowledged without any progress.
const stalledAfter = 5 * time.Second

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
