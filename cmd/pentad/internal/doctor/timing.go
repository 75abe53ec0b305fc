package doctor

import (
	"fmt"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/unitization/permit/stream"
)

const (
	// electionTrips is how many round trips an election timeout needs, so that TCP can repeat a lost heartbeat in time.
	electionTrips = 3
	// keeperElections is how many election timeouts a permit needs, so that keepers leave their databases open.
	keeperElections = 10
)

// latency warns of round trips that are too long for the servers' settings. All warnings have the same remedy.
func (r *report) latency(servers []*asked) {
	remedy := distanceRemedy(servers)
	for _, s := range servers {
		election := s.status.Timing.ElectionTimeout // 0 if the server doesn't report it
		for _, route := range s.checkup.Routes {
			t, took := r.on("latency", s.name+" to "+route.To), route.RoundTrip.Round(10*time.Microsecond)
			switch {
			case took > s.checkup.RoundTrip:
				t.add(warning, fmt.Sprintf("a round trip takes %s, but roundTrip is %s", took, s.checkup.RoundTrip), remedy)
			case election > 0 && electionTrips*took > election:
				t.add(warning, fmt.Sprintf("a round trip takes %s, but electionTimeout is only %s", took, election), remedy)
			}
		}
	}
}

// distanceRemedy returns all settings for the longest measured round trip, in a safe order. It lowers none.
func distanceRemedy(servers []*asked) string {
	want := overview.Timing{ElectionTimeout: server.DefaultElectionTimeout}
	for _, s := range servers {
		want.ElectionTimeout = max(want.ElectionTimeout, s.status.Timing.ElectionTimeout)
		want.RoundTrip = max(want.RoundTrip, s.checkup.RoundTrip)
		for _, route := range s.checkup.Routes {
			want.RoundTrip = max(want.RoundTrip, roundUp(route.RoundTrip*5/4, 50*time.Millisecond))
		}
	}
	want.ElectionTimeout = max(want.ElectionTimeout, roundUp(electionTrips*want.RoundTrip, 250*time.Millisecond))

	permit := roundUp(max(stream.RenewEvery+want.Failover(), keeperElections*want.ElectionTimeout), time.Second)
	if permit > v1alpha1.MaxPermit {
		return fmt.Sprintf("check the network: roundTrip %s and electionTimeout %s would need permits of %s, but the limit is %s",
			want.RoundTrip, want.ElectionTimeout, permit, v1alpha1.MaxPermit)
	}
	return fmt.Sprintf("check the network; if the distance is the cause, first set spec.permit.duration of every Unitization "+
		"to at least %s, then set roundTrip: %s and electionTimeout: %s at all servers. A Disaster waits for permits to expire, "+
		"so also check the rto of your RecoveryPlans", permit, want.RoundTrip, want.ElectionTimeout)
}

func roundUp(d, step time.Duration) time.Duration { return (d + step - 1).Truncate(step) }

// timeouts warns of settings that don't fit each other.
func (r *report) timeouts(servers overview.Servers) {
	for _, n := range servers.ShortPermits() {
		r.on("permits", "estate").add(warning, "too short to outlast an election: "+strings.Join(n.Lines, "; "), n.Remedy)
	}

	var all []string
	distinct := map[string]bool{}
	for _, s := range servers {
		if s.Timing.ElectionTimeout > 0 {
			settings := fmt.Sprintf("%s and %s", s.Timing.ElectionTimeout, s.Timing.RoundTrip)
			distinct[settings] = true
			all = append(all, s.Name+" has "+settings)
		}
	}
	if len(distinct) > 1 {
		r.on("timeouts", "servers").add(warning, "electionTimeout and roundTrip differ: "+strings.Join(all, "; "),
			"give all servers the same values, and restart them one at a time")
	}
}
