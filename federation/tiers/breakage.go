package tiers

import "pentad.dev/pentad/process/planted"

// Breakage is a set of rules that a test breaks on purpose, to show that the tests detect it. 0 keeps every rule.
type Breakage uint64

const (
	// BreakSilentWithdrawn omits silent clusters.
	BreakSilentWithdrawn Breakage = 1 << iota
	// BreakSilentAlike treats silent clusters as live ones.
	BreakSilentAlike
	// BreakDuplicates keeps an address several times if several clusters contain it.
	BreakDuplicates
	// BreakDraining sends traffic to draining endpoints.
	BreakDraining
	// BreakPanic uses no endpoint at all if all endpoints of a service are unhealthy.
	BreakPanic
	// BreakSpill sends all traffic to the first tier with a ready endpoint.
	BreakSpill
	// BreakFailover ignores the policy's order.
	BreakFailover
	// BreakCutoverByCount applies the percent of a cutover to each endpoint, so that the larger side gets more than its share.
	BreakCutoverByCount
	// BreakCutoverCenters applies a cutover to a whole tier, which moves calls between centers.
	BreakCutoverCenters
	// BreakCutoverSpills lets the unhealthy endpoints of one side send calls out of the center.
	BreakCutoverSpills
	// BreakCutoverStandby omits the side that gets no calls.
	BreakCutoverStandby
	// BreakNext is the first unused value, for the rules of packages that render tiers.
	BreakNext
)

func (b Breakage) has(rule Breakage) bool { return planted.Enabled && b&rule != 0 }
