package switchover

import (
	"fmt"
	"slices"
	"strings"
)

// Waiting explains in a sentence what a switchover waits for, and what an operator can do. It is empty if there is no such
// switchover.
func (s State) Waiting(name string) string {
	sw := s.Switchovers[name]
	if sw == nil {
		return ""
	}
	switch sw.Phase {
	case PhasePlanned:
		return fmt.Sprintf("It waits for the approval of plan %s: check the plan, then approve or delete the "+
			"switchover.", sw.Hash)
	case PhaseApproved:
		return s.waitingApproved(sw)
	case PhaseFrozen:
		return s.waitingFrozen(sw)
	case PhaseFencing:
		return s.waitingFencing(sw)
	case PhaseCatchingUp:
		return s.waitingCatchUp(sw)
	case PhaseCaughtUp:
		return "Everything is ready: the leader commits next. If there is no leader, it waits for one. It can be aborted."
	case PhaseCommitted:
		return "It waits until " + s.silent(sw) + " has reported the promotion. It can't be aborted any more: repair the " +
			"driver or the agent of this member, or declare a Disaster that supersedes this switchover."
	case PhaseOpened:
		return s.waitingOpened(sw)
	case PhaseDone:
		return "It is done."
	}
	return strings.TrimSpace(fmt.Sprintf("It has ended: %s. %s", sw.Phase, sw.Message))
}

func (s State) waitingApproved(sw *Switchover) string {
	if sw.Mode == Disaster {
		return "The leader freezes the shards next. If there is no leader, it waits for one. It can be aborted."
	}
	return "It waits until all connected relays have the target's endpoints, and until each relay that must acknowledge " +
		"the freeze is connected, or its permits have ended. This takes seconds. Then it freezes the shards. It can be " +
		"aborted."
}

func (s State) waitingFrozen(sw *Switchover) string {
	var who []string
	for _, id := range s.Concerned(sw.Name) {
		session := s.Sessions[id]
		state := ""
		if session.Closed {
			state = ", closed"
		}
		who = append(who, fmt.Sprintf("%s (%s%s)", session.Name, session.Center, state))
	}
	if sw.Mode == Disaster {
		return fmt.Sprintf("It waits until %s acknowledged the freeze, or all earlier permits have ended. This "+
			"takes seconds. If it takes longer, there is no leader: check the servers.", list(who))
	}
	return fmt.Sprintf("It waits until %s acknowledged the freeze, which means that each guard there refuses "+
		"writes and has none in progress. If a relay is not connected, it waits until the permits of that relay have "+
		"ended, which takes seconds. %s", list(who), s.abortable(sw))
}

func (s State) waitingFencing(sw *Switchover) string {
	d := draft{State: s}
	var parts []string
	for _, move := range sw.Plan.Stores {
		if d.fenced(sw, move) {
			continue
		}
		store := s.Stores[move.Store]
		var lacks []string
		majorityIsEnough := store.quorumCloses() && sw.Mode == Disaster
		if !d.closed(sw, move) && !majorityIsEnough {
			lacks = append(lacks, s.lacksPrimary(sw, move, store))
		}
		reports := sw.Reports[move.Store]
		_, target := reports[move.Target]
		if need := len(store.Members)/2 + 1; move.WithoutStandby && target && len(reports) < need && !enoughWithoutStandby(sw, store, move) {
			lacks = append(lacks, "more members, or the end of the permits, which takes seconds")
		} else if store.Synchronous && !move.WithoutStandby && len(reports) < need {
			lacks = append(lacks, fmt.Sprintf("%d more of the members %s (%d of %d are closed)", need-len(reports),
				list(silentMembers(store.Members, reports)), len(reports), len(store.Members)))
		}
		if !target && (!store.Synchronous || move.WithoutStandby) {
			lacks = append(lacks, "the member "+move.Target)
		}
		parts = append(parts, fmt.Sprintf("store %s: %s", move.Store, strings.Join(lacks, ", and ")))
	}
	return "It waits for the fence of " + strings.Join(parts, "; ") + ". " + s.abortable(sw)
}

func (s State) lacksPrimary(sw *Switchover, move StoreMove, store *Store) string {
	switch {
	case store.Restored:
		return "every member, since any may be the primary after the restore; no report from " +
			list(silentMembers(store.Members, sw.Reports[move.Store])) + " (restart their agents, or make sure that they " +
			"are powered off, and confirm it in spec.oldPrimaries of another Disaster)"
	case !store.PrimaryKnown():
		return "every member, since the adoption is unfinished and the old primary " + move.Primary + " was never seen open; " +
			"no report from " + list(silentMembers(store.Members, sw.Reports[move.Store])) + " (start their keepers or webhooks " +
			"and their agents, or make sure that they are powered off and stay so, and confirm it in spec.oldPrimaries of another Disaster)"
	case sw.Mode == Planned:
		return "the old primary " + move.Primary + " (repair its driver or its agent; if it can't be reached, abort, and " +
			"declare a Disaster)"
	case store.HoldsPermit && slices.Contains(store.Maintenance, move.Primary):
		return "the old primary " + move.Primary + " (it is in maintenance, so a server that no permit ends may run there: restart its keeper " +
			"and its agent, or make sure that it is powered off, and confirm it in spec.oldPrimaries of another Disaster)"
	case store.HoldsPermit && !store.PermitCloses():
		return "the old primary " + move.Primary + " (it is not known to hold a permit: restart its agent, or make sure that it is " +
			"powered off, and confirm it in spec.oldPrimaries of another Disaster)"
	case store.HoldsPermit && len(sw.Reports[move.Store]) > 0 && !store.promisesEnded(sw.Reports[move.Store]):
		return "the old primary " + move.Primary + ", or a member that it knows (the fenced members are new, so the others may keep it " +
			"open: bring one back, or make sure that the primary is powered off, and confirm it in spec.oldPrimaries of another Disaster)"
	case store.HoldsPermit:
		return "the old primary " + move.Primary + ", or the end of its permit"
	}
	return "the old primary " + move.Primary + " (it holds no permit: restart its agent, or make sure that it is " +
		"powered off, and confirm it in spec.oldPrimaries of another Disaster)"
}

func (s State) waitingCatchUp(sw *Switchover) string {
	var parts []string
	for _, move := range sw.Plan.Stores {
		order := s.Stores[move.Store].Order
		if report, ok := sw.Reports[move.Store][move.Target]; !ok || report.Position.Compare(order.Position) < 0 {
			parts = append(parts, fmt.Sprintf("%s of store %s has reached position %d/%d", move.Target, move.Store,
				order.Position.Epoch, order.Position.Index))
		}
	}
	return "It waits until " + strings.Join(parts, ", and ") + ". If no reachable member has this position, abort it and " +
		"declare it again: it then reads the position again. " + s.abortable(sw)
}

func (s State) waitingOpened(sw *Switchover) string {
	if who := s.silent(sw); who != "" {
		return "Writes are routed to the new owner. It waits until " + who + " has reported that it is open: check the " +
			"agent of this member."
	}
	return "The new owner takes writes. It waits until all connected data planes route to the new owner."
}

// silent lists the members that have not carried out the order in force.
func (s State) silent(sw *Switchover) string {
	var parts []string
	for _, move := range sw.Plan.Stores {
		if _, ok := sw.Reports[move.Store][move.Target]; !ok {
			parts = append(parts, fmt.Sprintf("%s of store %s", move.Target, move.Store))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return list(parts)
}

func (s State) abortable(sw *Switchover) string {
	if sw.NoReturn {
		return "It can't be aborted, because it replaced a switchover that was past its commit, or moves what was restored " +
			"from a backup: only another Disaster can supersede it."
	}
	return "Abort gives everything back to the old owner."
}

func silentMembers(members []string, reports map[string]Report) []string {
	var silent []string
	for _, member := range members {
		if _, ok := reports[member]; !ok {
			silent = append(silent, member)
		}
	}
	return silent
}

func list(names []string) string { return strings.Join(names, ", ") }
