package family

import (
	"slices"
	"strconv"
	"sync"
	"time"
)

// maxSightings limits the memory of a LagMeter.
const maxSightings = 256

// LagMeter remembers since when a member has lacked positions of the primary. The server's Seconds_Behind_Master covers only the relay log,
// so it stays 0 while nothing arrives.
type LagMeter[P any] struct {
	mu     sync.Mutex
	lacked []sighting[P]
}

type sighting[P any] struct {
	time time.Time
	at   P
}

// Observe returns for how long the member has at least lacked a write. known says that the primary has answered.
func (m *LagMeter[P]) Observe(now time.Time, own, primary P, known bool, covers func(P, P) bool) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if known {
		if len(m.lacked) == maxSightings {
			m.lacked = m.lacked[:maxSightings-1]
		}
		// A position that the primary doesn't reach belonged to an earlier primary.
		m.lacked = append(slices.DeleteFunc(m.lacked, func(s sighting[P]) bool { return !covers(primary, s.at) }), sighting[P]{now, primary})
	}
	if m.lacked = slices.DeleteFunc(m.lacked, func(s sighting[P]) bool { return covers(own, s.at) }); len(m.lacked) == 0 {
		return 0
	}
	return now.Sub(m.lacked[0].time)
}

// BytesAfter returns how much of the result of SHOW BINARY LOGS lies after an offset in a file, or 0 if the file is not listed.
func BytesAfter(logs []Row, file, offset string) (sum uint64) {
	if i := slices.IndexFunc(logs, func(r Row) bool { return r["Log_name"] == file }); i >= 0 {
		for _, r := range logs[i:] {
			size, _ := strconv.ParseUint(r["File_size"], 10, 64)
			sum += size
		}
	}
	applied, _ := strconv.ParseUint(offset, 10, 64)
	return sum - min(applied, sum)
}
