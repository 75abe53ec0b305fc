package postgres

import (
	"slices"
	"time"
)

// maxSightings limits the memory of a lagMeter.
const maxSightings = 1024

// lag says how far a standby is behind. If err is set, the numbers come from an earlier measurement.
type lag struct {
	age   time.Duration
	bytes uint64
	err   error
}

// sighting is the end of the primary's WAL at a time.
type sighting struct {
	time time.Time
	end  lsn
}

// lagMeter estimates the age of the oldest write that a standby lacks.
//
// The time since the last replayed commit is an upper bound, but far too high after an idle hour. So the meter remembers where the primary
// was. The oldest missing write is younger than the last sighting that the standby has reached, and older than the first one that it has not.
type lagMeter struct {
	// reached is the time of the last sighting that the standby has reached. pending are the later ones.
	reached time.Time
	pending []sighting
	last    lag
}

// measure takes the ends of the WAL at the primary and the standby, and the time since the last commit that the standby has replayed, or 0.
func (m *lagMeter) measure(now time.Time, primary, standby lsn, sinceCommit time.Duration, streams bool) lag {
	// After a switchover, the new primary may have less WAL than the old one had.
	m.pending = slices.DeleteFunc(m.pending, func(s sighting) bool { return s.end > primary })
	m.pending = append(m.pending[:min(len(m.pending), maxSightings-1)], sighting{now, primary})
	for len(m.pending) > 0 && m.pending[0].end <= standby {
		m.reached, m.pending = m.pending[0].time, m.pending[1:]
	}
	if m.last = (lag{}); len(m.pending) == 0 {
		return m.last
	}
	var most time.Duration
	switch {
	case m.reached.IsZero() && !streams:
		most = sinceCommit
	case m.reached.IsZero(): // the next measurement shows whether the standby is slow, or the store was idle
	case sinceCommit > 0:
		most = min(sinceCommit, now.Sub(m.reached))
	default:
		most = now.Sub(m.reached)
	}
	m.last = lag{age: max(most, now.Sub(m.pending[0].time)), bytes: uint64(primary - standby)}
	return m.last
}
