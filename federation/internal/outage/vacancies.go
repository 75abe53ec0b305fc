package outage

import (
	"slices"
	"time"
)

// missedFor is how long a service that has lost its last instance counts as an outage.
const missedFor = time.Hour

// vacancies tells services that have just lost all instances from those that were retired, scaled to zero, or not deployed yet.
type vacancies struct {
	last map[string]Presence
	// lost has the time at which each vacant service lost its last instance. It is zero if the server never saw one.
	lost map[string]time.Time
}

// settled returns the sorted names of the services without units whose lack of instances is no news.
func (v *vacancies) settled(services map[string]Presence, now time.Time) (names []string) {
	lost := map[string]time.Time{}
	for name, p := range services {
		if !p.Vacant || p.Cells != nil {
			continue
		}
		lost[name] = v.lost[name]
		if before, known := v.last[name]; known && !before.Vacant {
			lost[name] = now
		}
		if now.Sub(lost[name]) >= missedFor {
			names = append(names, name)
		}
	}
	v.last, v.lost = services, lost
	slices.Sort(names)
	return names
}
