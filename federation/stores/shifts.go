package stores

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/fence"
)

// ShiftFindings says what holds up the steps of a shift. The fields are explained at Store in package unitization/shift.
type ShiftFindings struct {
	Progress, Out, Back, Retire string
	Absent                      []string
}

// ForShift returns what the findings mean for a shift that moves the store's primary out and back.
func ForShift(e Evidence, plan v1alpha1.PlannedStore) (found ShiftFindings) {
	if !e.Store.Spec.HasKeepers() {
		return found
	}
	c := checker{Evidence: e, primary: e.member(e.Store.Status.Primary)}
	limit, staying := e.Store.Spec.LossLimitOrDefault(), 0
	for _, m := range e.Members {
		if why := c.notFollowing(m, limit); why != "" {
			found.Absent = append(found.Absent, why)
		} else if m.Center != plan.ToPrimary {
			staying++
		}
	}
	home := e.Store.Spec
	home.Members = slices.DeleteFunc(slices.Clone(home.Members), func(m v1alpha1.StoreMember) bool { return m.Center == plan.ToPrimary })
	if needed := home.AcknowledgementsNeeded() + 1; staying < needed {
		found.Retire = fmt.Sprintf("a commit needs %d of the other members, but %s", needed, strings.Join(found.Absent, "; "))
	}
	found.Back = c.unpromotable(plan.Primary, limit)

	// Commits may wait for a member from the moment at which it joins.
	if e.Elastic != nil && e.Elastic.Center == plan.ToPrimary {
		c.Evidence, limit = e.withElastic(), caughtUpWithin
	}
	found.Out = cmp.Or(c.unpromotable(plan.ToPrimary, limit), strings.Join(found.Absent, "; "))
	if target := c.member(plan.ToPrimary); target.Center != "" && target.Center != c.primary.Center {
		found.Progress = cmp.Or(c.notFollowing(target, limit), fmt.Sprintf("%s has its copy, and is %s behind", target.Center, target.lag().Age))
	}
	return found
}

// withElastic returns the evidence with the elastic member among the members, even if it has not joined.
func (e Evidence) withElastic() Evidence {
	if e.Elastic != nil {
		e.Members, e.Elastic = append(slices.Clip(e.Members), *e.Elastic), nil
	}
	return e
}

// elastic shows the copy at an elastic member that has not joined. Nothing depends on that member, so the check is never red.
func (c checker) elastic() []answers.StoreCheck {
	if c.Elastic == nil {
		return nil
	}
	if why := c.notFollowing(*c.Elastic, c.Store.Spec.LossLimitOrDefault()); why != "" {
		return []answers.StoreCheck{check("", checkElastic, answers.Yellow, why, "let it copy before its traffic shift, and remove spec.elasticMember afterwards")}
	}
	return []answers.StoreCheck{check("", checkElastic, answers.Green, c.Elastic.Center+" follows the primary, and has not joined the store", "")}
}

// notFollowing says why a member doesn't stream from the primary within a limit, or why the primary isn't open. Otherwise it returns an empty
// string.
func (c checker) notFollowing(m Member, limit time.Duration) string {
	if why, remedy := m.outdated(); why != "" {
		return fmt.Sprintf("the state of %s is unknown: %s (%s)", m.Center, why, remedy)
	}
	order, disobeys := notGreenCheck(m.Findings, fence.CheckOrder)
	role, astray := notGreenCheck(m.Findings, fence.CheckRole)
	switch {
	case m.Findings.GetDoing() != "":
		return m.Center + " is at the step " + printable(m.Findings.GetDoing())
	case disobeys:
		return m.Center + " has not carried out its order: " + printable(order.GetFinding())
	case !m.up():
		return "the database of " + m.Center + " is down"
	case m.Center == c.primary.Center && m.state() != answers.MemberOpen:
		return "the primary " + m.Center + " is closed"
	case m.Center == c.primary.Center:
		return ""
	case astray:
		return m.Center + " doesn't follow: " + printable(role.GetFinding())
	case m.lag().Age > limit:
		return fmt.Sprintf("%s is %s behind (%d bytes), and the limit is %s", m.Center, m.lag().Age, m.lag().Bytes, limit)
	}
	return ""
}

// unpromotable says why no planned switchover to a center should begin, or returns an empty string. A shift approves its own switchovers, so
// the API's precheck doesn't see them.
func (c checker) unpromotable(center string, limit time.Duration) string {
	target := c.member(center)
	if target.Center == "" {
		return "it has no member in " + center
	}
	move := Move{PlannedStore: v1alpha1.PlannedStore{Store: c.Store.Name, Primary: c.primary.Center, ToPrimary: center}}
	return cmp.Or(c.notFollowing(target, limit), strings.Join(Red(plannedChecks(c.Evidence, move)), "; "))
}
