package controller

import (
	"math"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/internal/foundation/elide"
	"pentad.dev/pentad/unitization/switchover"
)

const (
	// unservedLevel is the level of the estate from which a message may begin with v1alpha1.SwitchoverUnserved.
	unservedLevel = 5
	// maxNamed limits each list in a message, which must fit a command.
	maxNamed = 4
)

func (n *round) unserved(o *switchover.Switchover) []string {
	if n.heard.unserved == nil {
		return nil
	}
	return n.heard.unserved(o.Name)
}

func (n *round) awaitingStore(o *switchover.Switchover) []string {
	if n.heard.awaitingStore == nil {
		return nil
	}
	return n.heard.awaitingStore(o.Name)
}

// lacking describes all targets without a ready instance, whatever the cause.
func (n *round) lacking(o *switchover.Switchover) []string {
	// The order matters: a target may stop awaiting its store between the two calls.
	return slices.Compact(slices.Concat(n.awaitingStore(o), n.unserved(o)))
}

// awaitHealthChecks reports whether a switchover must wait for instances that may only need time to notice that their store is open.
// The wait is limited even if the store fails again, because the switchover holds locks.
func (n *round) awaitHealthChecks(o *switchover.Switchover) bool {
	if len(n.awaitingStore(o)) == 0 {
		return false
	}

	if _, waits := n.memory.awaited[o.UID]; !waits {
		n.memory.awaited[o.UID] = n.now
	}
	if n.at(n.memory.awaited[o.UID].Add(n.heard.healthCheckWait)) {
		return false
	}

	n.at(n.now.Add(pollInterval))
	return true
}

// noteTargets remembers which targets had no ready instance when this leader first saw a planned switchover run. The approver may have
// accepted that, and the log doesn't say so.
func (n *round) noteTargets(o *switchover.Switchover) {
	if _, ok := n.memory.tolerated[o.UID]; !ok && o.Phase.Running() && o.Mode != switchover.Disaster {
		n.memory.tolerated[o.UID] = n.lacking(o)
	}
}

// targetLost aborts a planned switchover if a target has lost its last ready instance since the approval. It reports whether it did.
func (n *round) targetLost(o *switchover.Switchover) bool {
	if o.Mode == switchover.Disaster || o.NoReturn {
		return false
	}

	abortFor := func(lacks []string, advice string) bool {
		for _, lack := range lacks {
			if !slices.Contains(n.memory.tolerated[o.UID], lack) {
				n.abort(o, lack+" any more"+advice)
				return true
			}
		}
		return false
	}

	// After the freeze, the switchover itself closes the store, so instances that await it are not lost.
	if o.Phase == switchover.PhaseApproved && abortFor(n.awaitingStore(o), ", perhaps because its store was down: see `pentad status`") {
		return true
	}

	return abortFor(n.unserved(o), ": start its instances, and create another switchover")
}

// reservations returns the message of a switchover that ends. It is empty if there is evidence that everything has followed. A switchover
// ends even if its cells can't serve, because its locks would stop the next one.
func (n *round) reservations(o *switchover.Switchover, behind []string) string {
	var parts []string
	if lacks := n.lacking(o); len(lacks) > 0 {
		parts = append(parts, few(lacks)+": start instances, or move the shards again")
		if n.heard.level >= unservedLevel {
			parts[0] = v1alpha1.SwitchoverUnserved + parts[0]
		}
	}
	if missing := slices.Concat(behind, n.unreachableRelays(o)); len(missing) > 0 {
		parts = append(parts, "ended without "+few(slices.Compact(slices.Sorted(slices.Values(missing)))))
	}
	return strings.Join(parts, "; ")
}

// reconnectSeconds returns how long callers may still fail after a planned switchover. Its RTO is unknown then.
func (n *round) reconnectSeconds(o *switchover.Switchover) uint32 {
	if n.heard.reconnect == nil || n.heard.level < intent.ReconnectLevel || o.Mode == switchover.Disaster {
		return 0
	}
	return uint32(math.Ceil(n.heard.reconnect(o.Name).Seconds()))
}

// unreachableRelays returns the relays that may still serve the old routes. It omits those that have restarted with a new session, and those
// in the centers that a Disaster leaves.
func (n *round) unreachableRelays(o *switchover.Switchover) (names []string) {
	alive := map[string]bool{}
	for id, session := range n.state.Sessions {
		if session.Holder != switchover.Relay || len(o.Plan.Moves) == 0 || o.Mode == switchover.Disaster && leaves(o, session.Center) {
			continue
		}
		if n.unheardFor(id) < reachable {
			alive[session.Name] = true
		}
		names = append(names, session.Name)
	}
	return slices.DeleteFunc(names, func(name string) bool { return alive[name] })
}

func few(all []string) string {
	return elide.List(all, maxNamed)
}
