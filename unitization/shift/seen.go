package shift

import (
	"time"

	"pentad.dev/pentad/unitization/switchover"
)

// Seen is what a server knows about a shift at one time, apart from the TrafficShift itself.
type Seen struct {
	Now time.Time
	// Services has the services of the spec, and those that they call. It has an entry for each service of the spec.
	Services map[string]*Service
	// Age is how long the server has known the present step.
	Age time.Duration
	// InForce says that all relays have the present step, and Watched for how long.
	InForce bool
	Watched time.Duration
	// Checks has a verdict for each of spec.checks.
	Checks []Verdict
	Others
}

// Others is what the rest of the estate's state means for a shift.
type Others struct {
	// Ownership is the present ownership of shards.
	Ownership switchover.State
	// Shift names a running shift that steers one of the same services.
	Shift string
	// Switchover names a switchover that goes first: one that runs, or one for a disaster that waits for its approval.
	Switchover string
	// Unmovable is why the shift's next switchover would be refused.
	Unmovable string
	// Stores has an entry for each store in status.storePlan.
	Stores map[string]Store
}

// Service is what a server knows about a service.
type Service struct {
	// Unknown is why the load is unknown. Demand and Highest then have their last known values.
	Unknown string
	// Unserved is a problem of relays that keeps the shift's weights from data planes. Impaired is any other one with this service.
	Unserved, Impaired string
	// Demand has the calls a second that the callers of each center want to make, including the dropped ones.
	Demand Amounts
	// Silence is the longest time for which one of the relays that report this demand has not been heard.
	Silence time.Duration
	// Highest is the highest sum of Demand in the recent past.
	Highest float64
	// PerInstance is the safe load of an instance. It is 0 if the policy declares none.
	PerInstance float64
	// Importance is the importance in the service's policy, or 0.
	Importance int32
	// Calls lists the services that this one calls.
	Calls []string
	// Centers has the centers with callers or instances.
	Centers map[string]Center
	// Usual says where calls go without a shift.
	Usual Table
	// Owners is set for a service with units. Moved is the same after the shift's moves.
	Owners, Moved []Owner
}

// Center is what a server knows about a service in one center.
type Center struct {
	Region string
	// Ready counts the instances that get calls, so none in a silent or drained cluster. Warm counts those that have warmed up.
	Ready, Warm int
	// Clusters counts the clusters that export the service.
	Clusters int
	// Arriving and Succeeding are calls a second.
	Arriving, Succeeding float64
	// Unfinished is how many more calls a second arrive than succeed, fail or are shed.
	Unfinished float64
	// Utilisation is what the instances report. 1 means fully used, and 0 unknown.
	Utilisation float64
	// Limit is why an autoscaler can't reach the planned load.
	Limit string
}

// Owner is a part of the shards, with the centers of its active cells.
type Owner struct {
	// Part is its fraction of all shards.
	Part    float64
	Centers []string
}

const (
	// trustedUtilisation is the lowest utilisation from which the capacity of a center is estimated. Below it, idle work weighs too much.
	trustedUtilisation = 0.5
	// safeUtilisation is the highest utilisation that a step of the ramp aims at.
	safeUtilisation = 0.9
)

// carries returns the safe load of all ready instances in each center. Urgent steps count on it.
func (s *Service) carries() Amounts {
	all := Amounts{}
	for name, c := range s.Centers {
		all[name] = s.PerInstance * float64(c.Ready)
	}
	return all
}

// safe returns the load that a step of the ramp may plan for a center (rule 4).
func (s *Service) safe(center string) float64 {
	c := s.Centers[center]
	safe := s.PerInstance * float64(c.Warm)
	if c.Utilisation >= trustedUtilisation && c.Arriving > 0 {
		safe = min(safe, c.Arriving/c.Utilisation*safeUtilisation)
	}
	return safe
}

// callers returns the share of the demand that comes from each center. Without any demand, all centers with callers count alike.
func (s *Service) callers() Amounts {
	if s.Demand.Sum() > 0 {
		return s.Demand.shares()
	}
	alike := Amounts{}
	for from := range s.Usual {
		alike[from] = 1
	}
	return alike.shares()
}

// arrival returns the share of the calls that each center gets with a table in force. A nil table is no table.
func (s *Service) arrival(table Table) Amounts {
	if s.Owners != nil {
		return s.byOwners(s.Owners, table[otherCenters])
	}
	if table == nil {
		return s.Usual.spread(s.callers()).shares()
	}
	arrives := Amounts{}
	for center, share := range table.spread(s.callers()).sorted() {
		if s.Centers[center].Ready > 0 {
			arrives[center] += share
		} else { // these calls fail over like those of the center's own callers
			arrives.add(s.Usual[center], share)
		}
	}
	return arrives.shares()
}

// byOwners returns the share of the calls that each center gets if weights choose among the active cells of each owner. Shards count alike.
// Without weights, callers prefer the cell in their own center.
func (s *Service) byOwners(owners []Owner, weights Amounts) Amounts {
	if weights == nil {
		weights = s.callers()
	}
	arrives := Amounts{}
	for _, owner := range owners {
		among := Amounts{}
		for _, center := range owner.Centers {
			among[center] = max(weights[center], leastShare)
		}
		arrives.add(among.shares(), owner.Part)
	}
	return arrives
}
