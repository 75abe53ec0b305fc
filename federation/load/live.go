package load

import "time"

// Live is a summary of the latest reports.
type Live struct {
	// Why says why reports are missing, as in Load.
	Why string
	// Relays has, for each center with relays, the time since one of them was last heard.
	Relays map[string]time.Duration
	// Troubled has the calls in the last report of each relay that isn't stale, for the services of which some failed, were shed or were
	// dropped. Rates would show a change one interval later. Dropped counts only planned drops.
	Troubled map[Key]Counts
	Guarded  Guarded
}

// Live returns the summary. Unlike All, it copies nothing of services whose calls succeed.
func (r *Reader) Live() Live {
	r.mu.RLock()
	defer r.mu.RUnlock()
	live := Live{Why: r.unknown(), Guarded: r.guarded(), Relays: map[string]time.Duration{}, Troubled: map[Key]Counts{}}
	stale := map[*relaySums]bool{}
	for id, relay := range r.sums.relays {
		silence := r.silence(id)
		if least, ok := live.Relays[relay.status.Center]; !ok || silence < least {
			live.Relays[relay.status.Center] = silence
		}
		stale[relay] = silence > staleAfter
	}
	for name, service := range r.sums.services {
		if !service.troubled() {
			continue
		}
		for relay, recent := range service.recent {
			for to, c := range recent {
				if to.Center == "" { // a drop that no shift planned is also counted as failed
					c.Dropped = above(c.Dropped, c.Failed)
				}
				if key := (Key{name, relay.status.Center, to.Center, to.Unit}); !stale[relay] {
					live.Troubled[key] = live.Troubled[key].Add(c)
				}
			}
		}
	}
	return live
}

func (s *serviceSums) troubled() bool {
	for _, recent := range s.recent {
		for _, c := range recent {
			if c.Failed+c.Shed+c.Dropped > 0 {
				return true
			}
		}
	}
	return false
}

// noteRecent stores the calls that a relay's new record adds. A report may just miss a record, so the earlier calls stay while there are no
// new ones and the rates still have some. An early record lacks the reports of most data planes, so its calls wait for the step's end.
func (s *serviceSums) noteRecent(r *relaySums, added map[Target]Counts, now calls) {
	for to, c := range s.early[r] {
		added[to] = added[to].Add(c)
	}
	if now.early {
		s.early[r] = added
		return
	}
	delete(s.early, r)
	if len(added) > 0 {
		s.recent[r] = added
		return
	}
	for to, row := range now.rows {
		if row.rate != (Rate{}) && !to.Marked {
			return
		}
	}
	delete(s.recent, r)
}
