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
)

// Outage returns why an open store with keepers takes no writes, or may take none. It returns nil if the findings show an open primary with
// enough standbys. The caller sets Kind and Name. Since is set if the findings show that the outage began before them.
func Outage(e Evidence) *answers.Outage {
	c := checker{Evidence: e, primary: e.member(e.Store.Status.Primary)}
	if o := c.uncontrolled(); o != nil {
		return o
	}

	see := "`pentad store show " + e.Store.Name + "` says why"
	if e.Store.Spec.Driver() == v1alpha1.DriverQuorum { // every member takes writes
		if slices.ContainsFunc(e.Members, func(m Member) bool { return m.state() == answers.MemberOpen }) {
			return nil
		}
	}
	o := &answers.Outage{Reason: answers.OutagePrimary, Message: "the primary in " + c.primary.Center, Remedy: see + OrMove(e, nil)}
	setting, refuses := notGreenCheck(c.primary.Findings, fence.CheckWrites)
	failure, failed := c.primary.reports(fence.CheckFailed)
	stall, stalls := c.primary.reports(fence.CheckStall)
	switch state := c.primary.state(); {
	case state != answers.MemberOpen && e.Store.Spec.MaintenanceOf(c.primary.Center) != nil:
		o.Message, o.Unknown, o.Remedy = o.Message+" is in maintenance", state == answers.MemberUnknown, "end the maintenance: see `pentad store maintenance`"
	case state == answers.MemberUnknown:
		o.Message, o.Unknown = o.Message+" has no current findings from its keeper", true
	case failed:
		o.Message += " has failed: " + failure
		o.Since = e.Now.Add(-c.primary.Age - e.Store.Spec.FailoverAfter())
	case state == answers.MemberDown:
		o.Message += " doesn't answer"
	case state == answers.MemberClosed:
		o.Message += " refuses writes"
	case refuses:
		o.Message, o.Remedy = o.Message+" refuses writes: "+printable(setting.GetFinding()), see
	case stalls:
		o.Message, o.Remedy, o.Since = "commits hang at "+o.Message+": "+stall, see, c.hangBegan()
	default:
		if waits := c.unacknowledged(see); waits != nil || !isRed(c.primary.Findings, fence.CheckConnections) {
			return waits
		}
		o.Message, o.Unknown = o.Message+" may refuse applications, because its check connections is red", true
	}
	return o
}

// OrMove continues a remedy with the command that replaces the primary, if another member is up. A member with a webhook counts as up if its
// cluster is heard.
func OrMove(e Evidence, heard func(cluster string) bool) string {
	c := checker{Evidence: e}
	var up []string
	for _, m := range e.Store.Spec.Members {
		if m.Center != e.Store.Status.Primary && (e.member(m.Center).up() || !e.Store.Spec.HasKeepers() && heard(m.Cluster)) {
			up = append(up, m.Center)
		}
	}
	if len(up) == 0 {
		return ""
	}
	command := fmt.Sprintf("pentad store move %s --to %s --mode Disaster", c.Store.Name, up[0])
	lossless := c.lossless()
	if len(up) <= c.Store.Spec.AcknowledgementsNeeded() && c.Store.Spec.CanRunWithoutStandby() {
		command, lossless = command+" --without-standby", lossless && len(c.Members) <= 2
	}
	if !lossless {
		command += " --accept-data-loss"
	}
	if !c.Store.ClosesUnreached() && c.Store.Spec.HoldsPermit && !e.member(c.Store.Status.Primary).up() {
		return "; if it is lost, power it off, and run `" + command + " --old-primary PoweredOff`"
	}
	return "; if it is lost, run `" + command + "`"
}

// unacknowledged returns an outage if the open primary waits for more standbys than follow it.
func (c checker) unacknowledged(see string) *answers.Outage {
	absent := c.centers(func(m Member) bool {
		return m.Center != c.primary.Center && (!m.up() || isRed(m.Findings, fence.CheckRole))
	})
	lacking := c.Store.Spec.AcknowledgementsNeeded() - (len(c.Members) - 1 - len(absent))
	hang := slices.ContainsFunc(c.primary.Findings.GetChecks(), func(c *modelpb.StoreCheck) bool { return c.GetName() == fence.CheckCommits })
	if lacking <= 0 || c.Store.Status.WithoutStandby {
		if hang {
			if command := c.goOnAlone(); command != "" && !c.Store.Status.WithoutStandby {
				see += "; to go on without a standby, run `" + command + "`"
			}
			return &answers.Outage{
				Reason:  answers.OutageStandbys,
				Since:   c.hangBegan(),
				Message: "commits hang, because too few standbys acknowledge them",
				Remedy:  see,
			}
		}
		return nil
	}
	o := &answers.Outage{
		Reason: answers.OutageStandbys, Remedy: see, Unknown: !hang && len(c.centers(func(m Member) bool { return !m.current() })) >= lacking,
		Message: "commits wait for a standby, and none is known to follow in " + strings.Join(absent, " or "),
	}
	if hang {
		o.Since = c.hangBegan()
	}
	if command := c.goOnAlone(); command != "" {
		o.Remedy += "; to go on without a standby, run `" + command + "`"
	}
	return o
}

// hangBegan returns the latest time at which the commits can have begun to hang that the primary's findings report.
func (c checker) hangBegan() time.Time { return c.Now.Add(-c.primary.Age - fence.HangsAfter) }

// redWhileHanging turns the primary's checks red that say that commits hang. They stay yellow in the precheck of a
// switchover, which may be the remedy.
func (c checker) redWhileHanging(checks []answers.StoreCheck) []answers.StoreCheck {
	for i := range checks {
		found := &checks[i]
		if found.Member != c.primary.Center || found.Name != fence.CheckCommits && found.Name != fence.CheckStall {
			continue
		}

		found.Light = answers.Red
		if command := c.goOnAlone(); found.Name == fence.CheckCommits && command != "" && !c.Store.Status.WithoutStandby {
			found.Remedy = strings.TrimSuffix(found.Remedy, ".") + "; to go on without a standby, run `" + command + "`"
		}
	}
	return checks
}
