package overview

import (
	"fmt"
	"time"
)

// A permit must outlast this many election timeouts and round trips, after a missed renewal (INT-5).
const (
	PermitElections = 6
	PermitTrips     = 2
)

// Timing has the settings of a server that depend on the distance to the others.
type Timing struct {
	ElectionTimeout time.Duration `json:"electionTimeout"`
	RoundTrip       time.Duration `json:"roundTrip"`
	// LeastPermit is the shortest permit that outlasts an election. ShortPermits has those below it.
	LeastPermit  time.Duration `json:"leastPermit"`
	ShortPermits []ShortPermit `json:"shortPermits,omitempty"`
}

// ShortPermit is a Unitization whose permits may expire during an election.
type ShortPermit struct {
	Unitization string        `json:"unitization"`
	Duration    time.Duration `json:"duration"`
}

// Failover returns how long a renewal of a permit may wait for a new leader.
func (t Timing) Failover() time.Duration {
	return PermitElections*t.ElectionTimeout + PermitTrips*t.RoundTrip
}

// ShortPermits returns a notice if permits are too short for the server with the longest timeouts.
func (all Servers) ShortPermits() []Notice {
	var slowest Timing
	for _, s := range all {
		if s.Timing.LeastPermit > slowest.LeastPermit && len(s.Timing.ShortPermits) > 0 {
			slowest = s.Timing
		}
	}
	if len(slowest.ShortPermits) == 0 {
		return nil
	}

	var lines []string
	for _, p := range slowest.ShortPermits {
		lines = append(lines, fmt.Sprintf("Unitization %s has permits of %s", p.Unitization, p.Duration))
	}
	return []Notice{{
		Title: "PERMITS TOO SHORT, so writes may be refused during an election",
		Lines: few(lines),
		Remedy: fmt.Sprintf("set spec.permit.duration to at least %s, which electionTimeout %s and roundTrip %s require",
			slowest.LeastPermit, slowest.ElectionTimeout, slowest.RoundTrip),
	}}
}
