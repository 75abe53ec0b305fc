package failover

import "pentad.dev/pentad/process/planted"

// Rules that a simulation breaks on purpose. Only Plant sets them.
var (
	// staysArmed keeps the standing approval of a store that a person has disarmed.
	staysArmed planted.Fault
	// movesDegraded fails over a degraded store (STORE-61).
	movesDegraded planted.Fault
	// ignoresRegions doesn't prefer a target in the primary's region.
	ignoresRegions planted.Fault
	// ignoresAbsent runs the next failover before all members are back.
	ignoresAbsent planted.Fault
	// ignoresLimit runs a fourth failover within an hour.
	ignoresLimit planted.Fault
	// ignoresSiblings gives each failed store of a unit its own Switchover.
	ignoresSiblings planted.Fault
)
