package stores

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/recovery"
)

// caughtUpWithin is the highest lag at which a degraded store waits for a standby again. Commits stall for about that long.
const caughtUpWithin = time.Second

// CaughtUp reports whether enough standbys follow the primary closely, so that its commits may wait for them. It proves nothing: the store
// stays degraded until the primary reports that a majority has its new token.
func CaughtUp(e Evidence) bool {
	c := checker{Evidence: e, primary: e.member(e.Store.Status.Primary)}
	needed := e.Store.Spec.AcknowledgementsNeeded()
	if e.Store.Status.Token == "" { // the first token allows keepers to replace data, and no operator has decided whose data is right
		needed = len(e.Members) - 1
	}
	return c.primary.state() == answers.MemberOpen && c.obeys(c.primary) && len(c.following()) >= needed
}

func (c checker) obeys(m Member) bool {
	return isGreen(m.Findings, fence.CheckOrder) && c.maintenance(m) == nil
}

// hasItsRole reports whether a member is the primary or follows it, as its order says. A member that is only fenced has green
// checks too, until the next order reaches it.
func (c checker) hasItsRole(m Member) bool {
	if !c.obeys(m) || !isGreen(m.Findings, fence.CheckRole) {
		return false
	}

	moves := m.Findings.GetMoves()
	if len(moves) == 0 || m.Findings.GetOpen() || m.seesPrimaryOpen() { // a crash may have cost the keeper its last parts
		return true
	}
	parts := moves[len(moves)-1].GetParts()
	return len(parts) == 0 || slices.ContainsFunc(parts, func(p *modelpb.StorePart) bool {
		action, _ := fence.ParseAction(p.GetAction()) // an unknown action gives no role
		return action == fence.Follow || action == fence.Open || action == fence.Unfence
	})
}

// following returns the standbys that follow the primary closely.
func (c checker) following() []string {
	return c.centers(func(m Member) bool {
		return m.Center != c.primary.Center && m.state() == answers.MemberClosed && c.hasItsRole(m) &&
			!isRed(m.Findings, fence.CheckFailed) && m.lag().Age <= caughtUpWithin && len(c.differences(m)) == 0
	})
}

// withoutStandby reports whether the switchover opens the store without waiting for a standby.
func (m Move) withoutStandby() bool {
	return m.Switchover != nil && slices.Contains(m.Spec.WithoutStandby, m.Store)
}

// lossless reports whether the members that a Disaster fences should have every acknowledged write.
func (c checker) lossless() bool {
	return c.Store.Spec.Replication == v1alpha1.ReplicationSynchronous && c.Store.Status.Degraded == "" &&
		(!c.move.withoutStandby() || len(c.Members) <= 2)
}

// missing returns the members that can't take part in a fence or acknowledge a write.
func (c checker) missing() []string {
	return c.centers(func(m Member) bool { return !c.takesPart(m) || len(c.differences(m)) > 0 })
}

// enoughMembers counts the members that can take part. A primary with its acknowledgements is always a majority, so the same number is enough
// for a fence.
func (c checker) enoughMembers() []answers.StoreCheck {
	needed := c.Store.Spec.AcknowledgementsNeeded() + 1
	if needed == 1 || c.move.Switchover == nil && c.Store.Status.WithoutStandby && c.primary.up() {
		return nil
	}
	missing := c.missing()
	ready := len(c.Members) - len(missing)
	finding := fmt.Sprintf("%d of %d members are ready, and a commit needs %d", ready, len(c.Members), needed)
	repair := "repair " + strings.Join(missing, ", ")
	if slices.ContainsFunc(missing, func(center string) bool { return c.Store.Spec.MaintenanceOf(center) != nil }) {
		repair = "end the maintenance, or " + repair
	}
	light, remedy := answers.Yellow, ""
	switch {
	case c.move.withoutStandby() && ready >= needed:
		remedy = "remove the store from spec.withoutStandby, unless these members are about to stop or fail: it needn't give up its guarantee"
	case c.move.withoutStandby():
		remedy = repair + " soon: until then, only the primary has the writes that it acknowledges"
	case ready < needed:
		light, remedy = answers.Red, repair+": no primary can acknowledge writes without them"
		if command := c.goOnAlone(); command != "" {
			remedy += "; to go on without a standby, run `" + command + "`"
		}
	case ready == needed && len(missing) > 0:
		remedy = repair + ": writes stop if one more member fails"
	case ready == needed:
		remedy = "add a member: writes stop when any one fails"
		if f := c.Store.Spec.Failover; f != nil && f.WithoutStandby {
			remedy += ", until a failover goes on without it"
		} else if c.Store.Spec.CanRunWithoutStandby() {
			remedy += ", until a Disaster with spec.withoutStandby goes on without it"
		}
	default:
		light = answers.Green
	}
	return []answers.StoreCheck{check("", checkMembers, light, finding, remedy)}
}

// goOnAlone returns the command that opens the store without a standby, or an empty string if there is none.
func (c checker) goOnAlone() string {
	up := slices.Concat(c.centers(Member.up), c.centers(c.usable)) // a running member is the better target
	if !c.Store.Spec.CanRunWithoutStandby() || len(up) == 0 || c.Store.Status.Unproven == v1alpha1.UnprovenPrimary {
		return ""
	}
	from, to, command := c.Store.Status.Primary, up[0], ""
	if slices.Contains(up, from) {
		to = from
	}
	switch m := c.move; {
	case m.Switchover != nil && (m.Spec.Mode == v1alpha1.SwitchoverDisaster || m.Status.CommitEpoch != "") && slices.Contains(up, m.ToPrimary):
		to, command = m.ToPrimary, fmt.Sprintf("pentad switchover redo %s --without-standby %s", m.Name, m.Store)
		if start := m.Annotations[recovery.CommandAnnotation]; start != "" {
			command = start + " --without-standby " + m.Store
		}
	case c.Store.Status.Switchover != "":
		return ""
	default:
		command = fmt.Sprintf("pentad store move %s --to %s --mode Disaster --without-standby", c.Store.Name, to)
	}
	if from != to && (c.Store.Status.Degraded != "" || len(c.Members) > 2) && !strings.Contains(command, " --accept-data-loss") {
		command += " --accept-data-loss"
	}
	return command
}

// Stalled says how a running switchover can go on if too few members are left to acknowledge writes. Otherwise it returns an empty string.
func Stalled(e Evidence, move Move) string {
	c := checker{Evidence: e, primary: e.member(move.Primary), move: move, disaster: move.Spec.Mode == v1alpha1.SwitchoverDisaster}
	missing, command := c.missing(), c.goOnAlone()
	if !move.Status.Phase.Running() || move.withoutStandby() || command == "" || len(e.Members)-len(missing) > e.Store.Spec.AcknowledgementsNeeded() {
		return ""
	}
	return fmt.Sprintf("store %s is Synchronous, and can't acknowledge writes without %s. To go on without a standby, run `%s`",
		move.Store, strings.Join(missing, " or "), command)
}

// degraded reports a Synchronous store that doesn't keep its guarantee now.
func (c checker) degraded() []answers.StoreCheck {
	status := &c.Store.Status
	if status.Degraded == "" {
		return nil
	}
	finding := "a Disaster may lose acknowledged writes, because " + status.Degraded
	if status.WithoutStandby {
		finding += "; commits wait for no standby"
	}

	remedy := "bring the standbys back: the guarantee returns by itself when they have caught up"
	if isRed(c.primary.Findings, fence.CheckReplication) {
		remedy = "correct the primary's check replication, and " + remedy
	}
	return []answers.StoreCheck{check("", checkGuarantee, answers.Yellow, finding, remedy)}
}

// acknowledged warns before a Disaster if the old primary of a Synchronous store may not have waited for its standbys.
func (c checker) acknowledged() []answers.StoreCheck {
	if !c.lossless() || c.Store.Spec.Driver() == v1alpha1.DriverQuorum {
		return nil
	}
	const remedy = "expect that acknowledged writes may be lost: the old primary counts and saves them when it is back"
	if c.primary.Findings == nil {
		return []answers.StoreCheck{check(c.primary.Center, checkGuarantee, answers.Yellow,
			"this server has no findings that show whether its commits waited for a standby", remedy)}
	}
	if last, bad := notGreenCheck(c.primary.Findings, fence.CheckReplication); bad && !c.primary.current() {
		return []answers.StoreCheck{check(c.primary.Center, checkGuarantee, answers.Yellow, "at its last report: "+printable(last.GetFinding()), remedy)}
	}
	return nil
}

func isGreen(f *modelpb.StoreFindings, name string) bool {
	_, bad := notGreenCheck(f, name)
	return !bad && slices.ContainsFunc(f.GetChecks(), func(c *modelpb.StoreCheck) bool { return c.GetName() == name })
}

// notGreenCheck returns the first check with this name that is yellow or red.
func notGreenCheck(f *modelpb.StoreFindings, name string) (*modelpb.StoreCheck, bool) {
	for _, c := range f.GetChecks() {
		if c.GetName() == name && c.GetLight() != modelpb.StoreLight_STORE_LIGHT_GREEN {
			return c, true
		}
	}
	return nil, false
}
