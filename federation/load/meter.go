package load

import (
	"time"
)

// idleFor is how long a meter keeps the totals of a target without calls.
const idleFor = 10 * time.Minute

// Period says which time a report covers.
type Period struct {
	// Covers is the time in which the data plane counted. If it isn't above 0, Every takes its place.
	Covers time.Duration
	// Every is the time between two reports of this data plane. It must be above 0.
	Every time.Duration
	// Next is the time until the next report if the interval changes now, and otherwise 0.
	Next time.Duration
}

// meter counts the reports of one relay's data planes. Its memory grows with the number of targets, but not with the number
// of data planes. It is pure, and not safe for concurrent use. All times count from the relay's start.
//
// Rates are kept in steps of equal length. A report's rate holds from its arrival for as long as the report covers. If a report
// counted only in the step of its arrival, a step could get none or two of a data plane's reports.
type meter struct {
	step     time.Duration
	services map[string]map[Target]*tally
	// changed has the services that got reports since the last call of changes.
	changed map[string]bool
}

type tally struct {
	row
	// ahead has the rates of the steps from number first on.
	ahead []Rate
	first int64
	// used is the time of the last report.
	used time.Duration
}

// newMeter returns an empty meter. step must be above 0.
func newMeter(step time.Duration) *meter {
	return &meter{step: step, services: map[string]map[Target]*tally{}, changed: map[string]bool{}}
}

// add counts calls that were reported at now, which must not be before the time of an earlier call.
func (m *meter) add(service string, to Target, c Counts, now time.Duration, p Period) {
	if c == (Counts{}) {
		return
	}
	rows := m.services[service]
	if rows == nil {
		rows = map[Target]*tally{}
		m.services[service] = rows
	}
	t := rows[to]
	if t == nil {
		if len(rows) >= maxRows {
			return
		}
		t = &tally{row: row{since: now}}
		rows[to] = t
	}
	if len(t.ahead) == 0 {
		t.first = int64(now / m.step)
	}
	t.totals, t.used, m.changed[service] = t.totals.Add(c), now, true

	if p.Covers <= 0 {
		p.Covers = p.Every
	}
	end := now + p.Covers
	switch {
	case p.Next > 0:
		end = now + p.Next
	case p.Covers > 2*p.Every: // the report follows an outage, and the next one will come at the usual time
		end = now + p.Every
	}
	for from := now; from < end; {
		step := int64(from / m.step)
		until := min(end, time.Duration(step+1)*m.step)
		for int64(len(t.ahead)) <= step-t.first {
			t.ahead = append(t.ahead, Rate{})
		}
		part := float64(until-from) / float64(m.step)
		t.ahead[step-t.first] = t.ahead[step-t.first].Add(c.times(part / p.Covers.Seconds()))
		from = until
	}
}

// changes returns the services whose figures have changed since the last call. The rates are those of the last complete
// step. A service without rows is gone.
func (m *meter) changes(now time.Duration) map[string]calls {
	out, last := map[string]calls{}, int64(now/m.step)-1
	for service, rows := range m.services {
		changed := m.changed[service]
		for to, t := range rows {
			if t.advance(last) {
				changed = true
			}
			if len(t.ahead) == 0 && now-t.used > idleFor {
				delete(rows, to)
				changed = true
			}
		}
		if !changed {
			continue
		}
		if out[service] = (calls{until: now, rows: m.rows(service)}); len(rows) == 0 {
			delete(m.services, service)
		}
	}
	clear(m.changed)
	return out
}

// early returns the present totals of those services that got reports in this step. Their rates stay as they are.
func (m *meter) early(services []string, now time.Duration) map[string]calls {
	out := map[string]calls{}
	for _, service := range services {
		if m.changed[service] {
			out[service] = calls{until: now, rows: m.rows(service), early: true}
		}
	}
	return out
}

func (m *meter) rows(service string) map[Target]row {
	rows := make(map[Target]row, len(m.services[service]))
	for to, t := range m.services[service] {
		rows[to] = t.row
	}
	return rows
}

// advance takes the rate of a step, and drops earlier steps. It reports whether the rate has changed.
func (t *tally) advance(step int64) bool {
	before := t.rate
	t.rate = Rate{}
	switch at := step - t.first; {
	case at >= int64(len(t.ahead)):
		t.ahead = nil
	case at >= 0:
		t.ahead, t.first = t.ahead[:copy(t.ahead, t.ahead[at:])], step
		t.rate = t.ahead[0]
	}
	return t.rate != before
}
