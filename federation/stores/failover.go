package stores

import (
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/fence"
)

// reports returns the finding of a yellow or red check, if the member's findings are current.
func (m Member) reports(name string) (finding string, ok bool) {
	c, ok := notGreenCheck(m.Findings, name)
	return printable(c.GetFinding()), ok && m.current()
}

// watches reports whether a standby would notice the death of its primary, and has not failed itself.
func (m Member) watches() bool { return m.up() && isGreen(m.Findings, fence.CheckProbes) }

// PrimaryFailure says why the primary counts as failed, or returns an empty string (STORE-62).
func PrimaryFailure(e Evidence) string {
	primary := e.member(e.Store.Status.Primary)
	if e.Store.Spec.MaintenanceOf(primary.Center) != nil {
		return ""
	}

	if finding, failed := primary.reports(fence.CheckFailed); failed {
		return "the primary in " + primary.Center + " has failed: " + finding
	}
	if primary.current() {
		return ""
	}

	var witnesses []string
	for _, m := range e.Members {
		if !m.watches() || e.Store.Spec.MaintenanceOf(m.Center) != nil {
			continue
		}
		if _, lost := m.reports(fence.CheckUnreachable); !lost && !needsNoWitness.Active() {
			return ""
		}
		witnesses = append(witnesses, m.Center)
	}

	if len(witnesses) == 0 {
		return ""
	}
	return fmt.Sprintf("the keeper of the primary in %s is silent, and %s can't reach that member",
		primary.Center, strings.Join(witnesses, " and "))
}

// StandbyFailure says why the primary of a pair waits for its standby in vain, or returns an empty string. lasted says
// that a keeper has already seen this for spec.failover.after.
func StandbyFailure(e Evidence) (cause string, lasted bool) {
	s := e.Store
	if len(e.Members) != 2 || !s.Spec.NeedsAllMembers() || s.Status.WithoutStandby || len(s.Spec.Maintenance) > 0 {
		return "", false
	}

	primary, standby := e.Members[0], e.Members[1]
	if standby.Center == s.Status.Primary {
		primary, standby = standby, primary
	}
	// A closed primary may lack writes that only the standby has, and a switchover would give them up (STORE-54).
	if !primary.watches() || primary.state() != answers.MemberOpen {
		return "", false
	}

	finding, failed := standby.reports(fence.CheckFailed)
	_, lost := primary.reports(fence.CheckUnreachable)
	_, hang := primary.reports(fence.CheckCommits)
	_, unacknowledged := primary.reports(fence.CheckReplication)
	_, astray := standby.reports(fence.CheckRole)
	_, cutOff := standby.reports(fence.CheckUnreachable)

	switch {
	case failed:
		return "the standby in " + standby.Center + " has failed: " + finding, true
	case lost && (hang || astray || cutOff || !standby.up()):
		return "the primary can't reach its standby in " + standby.Center, true
	case hang || unacknowledged && astray:
		return "the standby in " + standby.Center + " acknowledges no commits", false
	}
	return "", false
}

// Unfit says why a member can't replace the primary now without a person, or returns an empty string. The text has no
// measurements, so it stays the same while its cause lasts.
func Unfit(e Evidence, target string) string {
	c := checker{Evidence: e, primary: e.member(e.Store.Status.Primary)}
	spec, next := &e.Store.Spec, e.member(target)

	switch {
	case spec.MaintenanceOf(target) != nil:
		return target + " is in maintenance"
	case !next.up():
		return target + " is down or silent"
	case isRed(next.Findings, fence.CheckFailed):
		return target + " has failed"
	case !next.watches():
		return notWatching(target)
	}

	alone := len(e.Members) == 2 && spec.NeedsAllMembers()
	survivors := c.centers(func(m Member) bool { return m.Center != c.primary.Center && m.up() })
	if needed := spec.AcknowledgementsNeeded() + 1; !alone && len(survivors) < needed {
		return fmt.Sprintf("a commit needs %d members, and only %s would remain", needed, strings.Join(survivors, " and "))
	}

	if red := c.redForFailover(target, alone); red != nil {
		return strings.TrimSuffix("the check "+red.Name+" is red at "+red.Member, " at ")
	}
	if spec.Replication == v1alpha1.ReplicationSynchronous {
		return ""
	}

	switch loss, basis, known := ExpectedLoss(e, target, false); {
	case !known:
		return "the loss is unknown, because " + basis
	case loss > spec.LossLimitOrDefault():
		return target + " is further behind than spec.lossLimit"
	}
	return ""
}

// redForFailover returns a red check of the Disaster's precheck, or one that a person might accept in a Disaster.
func (c checker) redForFailover(target string, alone bool) *answers.StoreCheck {
	for _, m := range c.Members {
		// The primary's check is also red with the driver mysql while commits wait in vain.
		judged := m.Center != c.primary.Center && m.up() || c.Store.Spec.Driver() == v1alpha1.DriverPostgres
		if judged && c.lossless() && isRed(m.Findings, fence.CheckReplication) {
			return &answers.StoreCheck{Member: m.Center, Name: fence.CheckReplication}
		}
		if _, wasAlone := notGreenCheck(m.Findings, fence.CheckAlone); wasAlone && m.Center == c.primary.Center {
			return &answers.StoreCheck{Member: m.Center, Name: fence.CheckAlone} // the log may have missed it
		}
		if m.Center != c.primary.Center && m.up() && isRed(m.Findings, fence.CheckErrant) {
			return &answers.StoreCheck{Member: m.Center, Name: fence.CheckErrant}
		}
	}

	move := Move{
		&v1alpha1.Switchover{Spec: v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverDisaster}},
		v1alpha1.PlannedStore{Store: c.Store.Name, Primary: c.primary.Center, ToPrimary: target},
	}
	if alone {
		move.Spec.WithoutStandby = []string{c.Store.Name}
	}

	if checks := sorted(disasterChecks(c.Evidence, move)); worst(checks) == answers.Red {
		return &checks[0]
	}
	return nil
}

func notWatching(member string) string {
	return "the keeper in " + member + " doesn't watch for failures, because it lacks its order or is of an earlier release"
}

// Unwatched says why a failure of the primary's server would go unnoticed, or returns an empty string.
func Unwatched(e Evidence) string {
	switch primary := e.member(e.Store.Status.Primary); {
	case !primary.current():
		return "the keeper of the primary in " + primary.Center + " is silent"
	case !isGreen(primary.Findings, fence.CheckProbes):
		return notWatching(primary.Center)
	}
	return ""
}

// Whole reports whether the primary is open, and all other members follow it.
func Whole(e Evidence) bool {
	c := checker{Evidence: e}
	return !slices.ContainsFunc(e.Members, func(m Member) bool {
		return !m.watches() || !c.hasItsRole(m)
	})
}

// Up returns the centers of the members whose keepers and databases answer.
func Up(e Evidence) []string { return checker{Evidence: e}.centers(Member.up) }

// failoverCheck shows the leader's last judgement. It is in no precheck, so it refuses no switchover.
func failoverCheck(s *v1alpha1.Store) []answers.StoreCheck {
	one := func(light, finding, remedy string) []answers.StoreCheck {
		return []answers.StoreCheck{check("", checkFailover, light, finding, remedy)}
	}

	switch f := s.Status.Failover; {
	case f == nil:
		return nil
	case s.Status.Switchover != "":
		return one(answers.Yellow, "no further failover starts while switchover "+s.Status.Switchover+" runs",
			"see `pentad switchover explain "+s.Status.Switchover+"`")
	case f.Approval == nil:
		return one(answers.Red, "automatic failover is not armed", "run `pentad store arm "+s.Name+"`")
	case f.Obstacle != "":
		return one(answers.Red, "no automatic failover can run now: "+f.Obstacle, "")
	case f.Target == "":
		return one(answers.Yellow, "the leader has not checked the failover yet", "wait a few seconds")
	default:
		return one(answers.Green, fmt.Sprintf("if the primary fails for %s, %s takes over", s.Spec.FailoverAfter(), f.Target), "")
	}
}
