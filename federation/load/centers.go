package load

import (
	"time"

	"pentad.dev/pentad/federation/feed"
)

// Centers is the load of all services together. It leaves out stale relays, whose last rates would show calls in a dead center.
type Centers struct {
	// Why says why reports are missing, as in Load.
	Why string
	// Reporting has the centers in which a relay reports.
	Reporting map[string]bool
	// Rates has keys with only From and Center.
	Rates map[Key]Rate
}

// Centers returns the load by center.
func (r *Reader) Centers() Centers {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.sums.centers(r.unknown(), r.silence)
}

func (s *sums) centers(why string, silence func(feed.ID) time.Duration) Centers {
	all := Centers{Why: why, Reporting: map[string]bool{}, Rates: map[Key]Rate{}}
	for id, relay := range s.relays {
		if silence(id) > staleAfter || relay.status.Center == "" {
			continue
		}
		all.Reporting[relay.status.Center] = true
		for name := range relay.services {
			for to, row := range s.services[name].latest[relay].rows {
				if key := (Key{From: relay.status.Center, Center: to.Center}); row.rate != (Rate{}) && !to.Marked {
					all.Rates[key] = all.Rates[key].Add(row.rate)
				}
			}
		}
	}
	return all
}
