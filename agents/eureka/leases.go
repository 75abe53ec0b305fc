package eureka

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// overdueAfter is how long a working server may still list an instance after its lease: 60 s until the eviction, and 210 s in its two caches.
const overdueAfter = 5 * time.Minute

// leaseTimes are in milliseconds of the server's clock. Both are 0 if the answer has no lease.
type leaseTimes struct {
	// passed is a time that the server's clock has reached, and ends is when the server may evict the instance.
	passed, ends int64
}

type wireLease struct {
	Seconds    scalar `json:"durationInSecs"`
	Registered scalar `json:"registrationTimestamp"`
	Renewed    scalar `json:"lastRenewalTimestamp"`
}

// times allows for Lease.renew, which dates a renewal one duration ahead.
func (l wireLease) times() leaseTimes {
	duration, renewed := l.Seconds.number()*1000, l.Renewed.number()
	if duration <= 0 || renewed <= 0 {
		return leaseTimes{}
	}
	return leaseTimes{passed: max(l.Registered.number(), renewed-duration), ends: renewed + duration}
}

// leaseClock estimates a server's time from its leases, so the agent's clock needn't agree with it.
type leaseClock struct {
	// newest is the latest time in the last list, and since is when the watch first saw it.
	newest int64
	since  time.Time
}

// overdue returns the instances that are UP although their leases ended more than margin ago.
func (c *leaseClock) overdue(records []record, margin time.Duration) (overdue []record) {
	var newest int64
	for _, r := range records {
		newest = max(newest, r.lease.passed)
	}
	if newest != c.newest {
		*c = leaseClock{newest, time.Now()}
	}
	limit := newest + (time.Since(c.since) - margin).Milliseconds()
	for _, r := range records {
		if r.status == statusUp && r.lease.ends > 0 && r.lease.ends < limit && newest > 0 {
			overdue = append(overdue, r)
		}
	}
	return overdue
}

// checkLeases reports a server that answers with old content. A server in self-preservation keeps dead instances, and a server that is cut
// off from its peers also misses new ones. The watch ends if another server gets the missing renewals.
func (w *watch) checkLeases(ctx context.Context, records []record) error {
	margin := w.conn.Pace.Of(overdueAfter)
	overdue := w.clock.overdue(records, margin)
	if len(overdue) == 0 {
		w.out.Problem(nil)
		return nil
	}
	problem := fmt.Errorf("%s lists %d of %d instances as UP whose leases have ended, such as %.100q of %.100q: "+
		"it is in self-preservation or cut off from its peers, so check its dashboard, and set import.healthChecks",
		w.address, len(overdue), len(records), overdue[0].instance.ID, overdue[0].app)
	w.out.Problem(problem)
	ends := map[key]int64{}
	for _, r := range overdue {
		ends[r.key()] = r.lease.ends
	}
	for _, address := range w.conn.Spec.Addresses {
		if address == w.address {
			continue
		}
		other, err := w.list(ctx, address, pathAll)
		// Two halves of a cluster may each miss the other's renewals. Only a server with fewer overdue leases is better.
		if err == nil && len(new(leaseClock).overdue(other.records, margin)) < len(overdue) && slices.ContainsFunc(other.records, func(r record) bool {
			return ends[r.key()] > 0 && r.lease.ends > ends[r.key()]+margin.Milliseconds()
		}) {
			return problem
		}
	}
	return nil
}
