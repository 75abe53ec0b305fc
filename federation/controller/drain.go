package controller

import (
	"fmt"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

// drainLimit returns how long the freeze of a plan may wait for requests in progress, or 0 for no limit. It is half of the shortest time
// for which guards hold requests, so the old owner can still serve these after a rollback.
func drainLimit(declared v1alpha1.Lookup, plan switchover.Plan) (limit time.Duration) {
	for _, m := range plan.Moves {
		u, ok := v1alpha1.Get[*v1alpha1.Unitization](declared, m.Unitization)
		if !ok {
			continue
		}
		if half := u.Spec.HoldTimeout() / 2; half > 0 && (limit == 0 || half < limit) {
			limit = half
		}
	}
	return limit
}

// drainedTooSlowly aborts a planned switchover whose freeze has not been acknowledged in time (OWN-29). It reports whether it did.
func (n *round) drainedTooSlowly(o *switchover.Switchover, frozen sighting) bool {
	limit := n.heard.drainLimits[o.Name]
	mayRollBack := o.Phase == switchover.PhaseFrozen && o.Mode != switchover.Disaster && !o.NoReturn
	if limit == 0 || !mayRollBack || !n.at(frozen.at.Add(limit)) {
		return false
	}

	n.abort(o, fmt.Sprintf("the old cell has not finished its work within %s, and new requests were waiting: look for a long request, "+
		"a program that stops slowly or a relay that is down; or raise spec.hold.timeout of the Unitization", limit))
	return true
}
