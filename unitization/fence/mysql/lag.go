package mysql

import (
	"strconv"
	"time"

	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

type lagMeter struct{ family.LagMeter[position] }

// observe takes nil for a primary that has not answered.
func (m *lagMeter) observe(now time.Time, own, primary position) time.Duration {
	return m.Observe(now, own, primary, primary != nil, position.covers)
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
	if l.follows(f.primary.Member) {
		f.lagBytes = family.BytesAfter(logs, l["Relay_Master_Log_File"], l["Exec_Master_Log_Pos"])
	}
}
