package mysql

import (
	"slices"
	"strconv"
	"sync"
	"time"
)

// maxSightings limits the memory of a lagMeter.
const maxSightings = 256

// lagMeter remembers since when a member has lacked positions of the primary. The server's Seconds_Behind_Master covers only the relay log,
// so it stays 0 while nothing arrives.
type lagMeter struct {
	mu     sync.Mutex
	lacked []sighting
}

type sighting struct {
	time time.Time
	at   position
}

// observe returns for how long the member has at least lacked a write. primary is nil if it is unknown now.
func (m *lagMeter) observe(now time.Time, own, primary position) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if primary != nil {
		if len(m.lacked) == maxSightings {
			m.lacked = m.lacked[:maxSightings-1]
		}
		// A position that the primary doesn't reach belonged to an earlier primary.
		m.lacked = append(slices.DeleteFunc(m.lacked, func(s sighting) bool { return !primary.covers(s.at) }), sighting{now, primary})
	}
	if m.lacked = slices.DeleteFunc(m.lacked, func(s sighting) bool { return own.covers(s.at) }); len(m.lacked) == 0 {
		return 0
	}
	return now.Sub(m.lacked[0].time)
}

// measureLag compares the member with its primary. logs are the primary's binlogs.
func (d *Driver) measureLag(f *facts, logs []row) {
	if f.primary == nil {
		return
	}
	own, l := f.own.at(), f.own.link
	var primary position
	if f.primary.err == nil {
		primary = f.primary.at()
	}
	f.lag = d.lag.observe(time.Now(), own, primary)
	if primary != nil && own.covers(primary) {
		return
	}
	if seconds, err := strconv.ParseInt(l["Seconds_Behind_Master"], 10, 32); err == nil {
		f.lag = max(f.lag, time.Duration(seconds)*time.Second)
	}
	for domain, g := range primary {
		f.behind += g.sequence - min(g.sequence, own[domain].sequence)
	}
	if i := slices.IndexFunc(logs, func(r row) bool { return r["Log_name"] == l["Relay_Master_Log_File"] }); i >= 0 && l.follows(f.primary.Member) {
		for _, r := range logs[i:] {
			size, _ := strconv.ParseUint(r["File_size"], 10, 64)
			f.lagBytes += size
		}
		applied, _ := strconv.ParseUint(l["Exec_Master_Log_Pos"], 10, 64)
		f.lagBytes -= min(applied, f.lagBytes)
	}
}
