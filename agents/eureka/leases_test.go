package eureka

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// renewed lets a server list instances whose leases of 90 s were last renewed at these times of its own clock.
func (r *rig) renewed(times ...time.Duration) {
	var instances []string
	for i, at := range times {
		instances = append(instances, fmt.Sprintf(`{"instanceId":"vm%d","status":"UP",%s,"leaseInfo":{"durationInSecs":90,"lastRenewalTimestamp":%d}}`,
			i, bothPorts, at.Milliseconds()))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answers = map[string][]byte{pathAll: listOf("[" + strings.Join(instances, ",") + "]")}
}

func TestAServerThatKeepsEndedLeasesIsReported(t *testing.T) {
	r := newRig(t, faults{})
	for _, c := range []struct {
		second, passed time.Duration
		want           string
	}{
		{time.Hour, 0, "1 of 2 instances"},
		{2*time.Hour - overdueAfter, 0, "<nil>"},
		{2 * time.Hour, 2 * readAllEvery, "2 of 2 instances"},
	} {
		r.renewed(2*time.Hour, c.second)
		r.watch.clock.since = time.Now().Add(-c.passed)
		if err := r.poll(readAllEvery); err != nil || !strings.Contains(fmt.Sprint(r.seen.problem), c.want) || len(r.seen.of) != 2 {
			t.Errorf("got %v, %v and the problem %v, want both instances and %s", err, r.seen.of, r.seen.problem, c.want)
		}
	}
}

func TestAWatchLeavesAServerThatMissesRenewals(t *testing.T) {
	r, peer := newRig(t, faults{}), newRig(t, faults{})
	r.watch.conn.Spec.Addresses = []string{r.watch.address, peer.watch.address}
	r.renewed(2*time.Hour, time.Hour)
	peer.renewed(time.Hour, 2*time.Hour)
	if err := r.poll(readAllEvery); err != nil {
		t.Errorf("got %v, but the peer is no better", err)
	}
	peer.renewed(2*time.Hour, 2*time.Hour)
	if r.poll(readAllEvery) == nil {
		t.Error("the watch stays, although the peer has all renewals")
	}
}
