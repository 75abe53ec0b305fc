package stores

import (
	"slices"
	"strings"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/fence"
)

// hitByDisaster has the checks of a standby that a disaster elsewhere can turn red. The standby can't follow a dead primary, and its agent has
// no permit while the servers elect a leader.
var hitByDisaster = []string{fence.CheckRole, fence.CheckReplication, fence.CheckLag, fence.CheckOrder, fence.CheckPermit}

// plannedOnly has the checks that can refuse a planned switchover, but never a Disaster.
var plannedOnly = []string{
	fence.CheckErrant, fence.CheckConflicts, fence.CheckArchive, fence.CheckUnlogged, fence.CheckSlots, fence.CheckConnections, fence.CheckEvents,
	fence.CheckFilters, fence.CheckRestart, fence.CheckMaintenance, fence.CheckForeign, checkEqual,
	fence.CheckStart, fence.CheckAlone,
}

// ofAnyMember has the checks that refuse a planned switchover at every member. The target catches up from the member with the highest position,
// and an errant transaction can make that any member. A standby whose settings differ from the new primary's may stop its replay. A stray
// member would remove its writes when it follows, and they may be the only copy of what a restored primary has lost.
var ofAnyMember = []string{fence.CheckErrant, fence.CheckStray, checkEqual}

// Prechecks returns the precheck of each store with keepers in a switchover's plan. A check stays red only if it matters for the plan and
// the mode.
func Prechecks(s *v1alpha1.Switchover, all []Evidence) (prechecks []answers.StorePrecheck) {
	for _, e := range all {
		i := slices.IndexFunc(s.Status.StorePlan, func(p v1alpha1.PlannedStore) bool { return p.Store == e.Store.Name })
		if i < 0 || !e.Store.Spec.HasKeepers() {
			continue
		}
		move, forMode := Move{s, s.Status.StorePlan[i]}, plannedChecks
		if s.Spec.Mode == v1alpha1.SwitchoverDisaster {
			forMode = disasterChecks
		}
		checks := sorted(forMode(e, move))
		prechecks = append(prechecks, answers.StorePrecheck{Store: e.Store.Name, Light: worst(checks), Checks: checks})
	}
	return prechecks
}

// standingChecks returns the checks of a store while no target is chosen. Any member could be the target, so each red check counts.
func (c checker) standingChecks() []answers.StoreCheck {
	all := c.ofStore()
	for _, m := range c.Members {
		all = append(all, c.ofMember(m)...)
		if m.Center != c.primary.Center && m.up() {
			all = append(all, c.lossLimit(m.Center, m.lag(), "is"))
		}
	}
	return all
}

// plannedChecks needs the old primary, the target, and enough other members.
func plannedChecks(e Evidence, move Move) []answers.StoreCheck {
	return yellowIf(checker{Evidence: e, primary: e.member(move.Primary), move: move}.standingChecks(), func(c answers.StoreCheck) bool {
		return c.Member != "" && c.Member != move.Primary && c.Member != move.ToPrimary && !slices.Contains(ofAnyMember, c.Name)
	})
}

// disasterChecks needs only the target, and enough other members. It doesn't count what the loss of the old primary causes at the target.
func disasterChecks(e Evidence, move Move) []answers.StoreCheck {
	e.Members = slices.Clone(e.Members)
	for i := range e.Members {
		m := &e.Members[i]
		m.survives = m.Center != move.Primary || m.Center == move.ToPrimary
	}
	c := checker{Evidence: e, primary: e.member(move.Primary), disaster: true, move: move}
	all := c.ofStore()
	for _, m := range e.Members {
		all = append(all, c.ofMember(m)...)
	}
	all = yellowIf(all, func(found answers.StoreCheck) bool {
		return found.Member != "" && (found.Member != move.ToPrimary || slices.Contains(hitByDisaster, found.Name) || slices.Contains(plannedOnly, found.Name))
	})
	all = c.despiteLogins(all)
	all = c.despiteMaintenance(all, e.member(move.ToPrimary))
	if move.Primary == move.ToPrimary {
		return all
	}
	return slices.Concat(all, c.disasterLoss(e.member(move.ToPrimary)), c.acknowledged(), c.proof(move))
}

// disasterLoss compares the target's lag with spec.lossLimit. A lag grows while the primary is gone, although no writes are added. So the
// check uses the lag from the last time that the primary worked.
func (c checker) disasterLoss(target Member) []answers.StoreCheck {
	if !target.up() {
		return nil
	}
	before, known := c.primary.StandbyLags[target.Center]
	found, synchronous := c.lossLimit(target.Center, target.lag(), "is"), c.lossless()
	switch {
	case c.primary.state() == answers.MemberOpen:
	case known:
		found = c.lossLimit(target.Center, before, "was")
		found.Finding = "at the last report of the primary, " + found.Finding
		if found.Light == answers.Red {
			found.Remedy = "choose a target that was less behind, or accept the loss of these writes"
		}
	case !synchronous:
		found.Light, found.Finding = answers.Yellow, "this server doesn't know its lag at the time when the primary failed; now "+found.Finding
		found.Remedy = "check that it has followed the primary until the failure"
	}
	if found.Light == answers.Red && synchronous {
		found.Light, found.Remedy = answers.Yellow, "expect a longer switchover: it first copies all acknowledged writes from the other members"
	}
	if why := c.doubt(target); why != "" && (found.Light == answers.Green || synchronous) {
		found.Light, found.Finding = answers.Yellow, "the loss is unknown, because "+why+"; "+found.Finding
		found.Remedy = "read that check, and expect that acknowledged writes may be lost: the old primary counts and saves them when it is back"
	}
	return []answers.StoreCheck{found}
}

// doubt says why the target's lag doesn't show what a Disaster loses, or returns an empty string. The check replication is red at a primary
// that doesn't wait for its standbys, and at a standby that lacks writes which it has acknowledged. In a Synchronous store, the target may
// rely on any member.
func (c checker) doubt(target Member) string {
	red := c.centers(func(m Member) bool {
		return (m.Center == target.Center || c.lossless()) && isRed(m.Findings, fence.CheckReplication)
	})
	if len(red) == 0 || c.primary.state() == answers.MemberOpen {
		return ""
	}
	return "the check replication fails at " + strings.Join(red, ", ")
}

// yellowIf turns the red checks that match into yellow ones.
func yellowIf(checks []answers.StoreCheck, match func(answers.StoreCheck) bool) []answers.StoreCheck {
	for i, c := range checks {
		if c.Light == answers.Red && match(c) {
			checks[i].Light = answers.Yellow
		}
	}
	return checks
}
