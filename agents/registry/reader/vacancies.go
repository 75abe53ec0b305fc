package reader

import "time"

const (
	// vacantFor is how long a service stays in the feed after its last endpoint. Most registries forget a service with its last instance.
	// DNS would then answer NXDOMAIN, and Kubernetes clusters would delete their import and its address.
	vacantFor    = 24 * time.Hour
	maxVacancies = 10_000
)

// vacancy is a service without endpoints. It has no claim to its name, so another native name takes over at once.
type vacancy struct {
	native, aliases string
	createdUnixMs   int64
	ends            time.Time
}

// vacate keeps the record of a service that has no endpoint any more.
func (c *core) vacate(s *service, now time.Time) {
	if len(c.vacancies) < maxVacancies {
		v := vacancy{s.native, s.aliases, s.createdUnixMs, now.Add(c.pace.Of(vacantFor))}
		c.vacancies[s.name], c.vacancyEnds = v, earlier(c.vacancyEnds, v.ends)
	}
	c.stale[record{s.name, serviceRecord}] = struct{}{}
}

// occupy gives a service its record before its first endpoint. A service that comes back keeps its age, which decides conflicts of ports.
func (c *core) occupy(s *service, now time.Time) {
	s.createdUnixMs = now.UnixMilli()
	if v, ok := c.vacancies[s.name]; ok && v.native == s.native {
		s.createdUnixMs = v.createdUnixMs
	}
	delete(c.vacancies, s.name)
	c.stale[record{s.name, serviceRecord}] = struct{}{}
}

// updateVacancies begins the vacancies from before the agent's start anew, and ends those that are over.
func (c *core) updateVacancies(now time.Time) {
	for _, s := range c.resumedVacant {
		c.vacate(s, now)
	}
	if c.resumedVacant = nil; c.vacancyEnds.IsZero() || now.Before(c.vacancyEnds) {
		return
	}
	c.vacancyEnds = time.Time{}
	for name, v := range c.vacancies {
		if now.Before(v.ends) {
			c.vacancyEnds = earlier(c.vacancyEnds, v.ends)
		} else {
			delete(c.vacancies, name)
			c.stale[record{name, serviceRecord}] = struct{}{}
		}
	}
}
