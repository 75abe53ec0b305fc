package server

import (
	"fmt"

	"pentad.dev/pentad/federation/apiserver/registry"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/unitization/permit/stream"
)

// permits returns the shortest permit that may be declared. In the worst case, a holder just misses a renewal, the loss of the
// leader must be noticed, a new leader elected in several rounds, and the next renewal answered (rule 5 of intent).
func (c *Config) permits() registry.PermitBound {
	if c.adjust.ShortPermits {
		return registry.PermitBound{}
	}
	return registry.PermitBound{
		Least: stream.RenewEvery + c.timing().Failover(),
		Why: fmt.Sprintf("a renewal interval of %s, %d times the servers' electionTimeout of %s, and %d times their roundTrip of %s",
			stream.RenewEvery, overview.PermitElections, c.electionTimeout(), overview.PermitTrips, c.roundTrip()),
	}
}

// timing returns this server's timeouts, and the permits that are too short for them.
func (s *Core) timing() overview.Timing {
	t := s.config.timing()
	t.LeastPermit = s.config.permits().Least

	for u := range s.machine.View().Lookup().Unitizations() {
		if d := u.Spec.Permit.Duration; d != nil && d.Duration < t.LeastPermit {
			t.ShortPermits = append(t.ShortPermits, overview.ShortPermit{Unitization: u.Name, Duration: d.Duration})
		}
	}
	return t
}

func (c *Config) timing() overview.Timing {
	return overview.Timing{ElectionTimeout: c.electionTimeout(), RoundTrip: c.roundTrip()}
}

// warnOfPermits logs the permits that are too short for the servers' current timeouts.
func (s *Core) warnOfPermits() {
	bound := s.config.permits()
	for _, p := range s.timing().ShortPermits {
		s.log.Warn("permits are so short that they end during the election of a leader", "unitization", p.Unitization,
			"duration", p.Duration, "least", bound.Least, "why", bound.Why)
	}
}
