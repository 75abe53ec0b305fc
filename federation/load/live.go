package load

import "time"

// Live is a summary of the latest reports.
type Live struct {
	// Why says why reports are missing, as in Load.
	Why string
	// Relays has, for each center with relays, the time since one of them was last heard.
	Relays map[string]time.Duration
	// Troubled has all rates of the services with calls that failed, were shed or were dropped. It leaves out relays that are stale.
	// Dropped counts only planned drops.
	Troubled map[Key]Rate
	Guarded  Guarded
}

// Live returns the summary. Unlike All, it copies nothing of services whose calls succeed.
func (r *Reader) Live() Live {
	r.mu.RLock()
	defer r.mu.RUnlock()
	live := Live{Why: r.unknown(), Guarded: r.guarded(), Relays: map[string]time.Duration{}, Troubled: map[Key]Rate{}}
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
		for relay, latest := range service.latest {
			for to, row := range latest.rows {
				if to.Center == "" { // a drop that no shift planned is also counted as failed
					row.rate.Dropped = above(row.rate.Dropped, row.rate.Failed)
				}
				if key := (Key{name, relay.status.Center, to.Center, to.Unit}); !stale[relay] {
					live.Troubled[key] = live.Troubled[key].Add(row.rate)
				}
			}
		}
	}
	return live
}

func (s *serviceSums) troubled() bool {
	for _, latest := range s.latest {
		for _, row := range latest.rows {
			if row.rate.Failed+row.rate.Shed+row.rate.Dropped > 0 {
				return true
			}
		}
	}
	return false
}
