package stores

import (
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/switchover"
)

// sightingLasts is how long a standby's findings may still show a primary as open after it has closed.
const sightingLasts = 5 * time.Second

// permitDuration returns how long a primary may stay open after its keeper has failed, as permit.TermsOf grants it.
func permitDuration(declared v1alpha1.Lookup) time.Duration {
	var all []time.Duration
	for u := range declared.Unitizations() {
		if d := u.Spec.Permit.Duration; d != nil {
			all = append(all, d.Duration)
		}
	}

	if len(all) == 0 {
		return v1alpha1.DefaultPermit
	}
	return slices.Min(all)
}

// rivals returns a red check if the open primary sees a second writer, unless all other keepers contradict it.
func (c checker) rivals() []answers.StoreCheck {
	seen, found := notGreenCheck(c.primary.Findings, fence.CheckRivals)
	notClosed := c.centers(func(m Member) bool { return m.state() != answers.MemberClosed })
	if !found || c.primary.state() != answers.MemberOpen || len(notClosed) < 2 {
		return nil
	}

	finding := "the primary is in " + c.primary.Center + ", but " + printable(seen.GetFinding())
	return []answers.StoreCheck{check("", checkWriters, answers.Red, finding, printable(seen.GetRemedy()))}
}

// unkept describes a primary that accepts writes although its keeper has not run it for longer than a permit. Both
// texts are empty otherwise. A silent agent shows nothing, because its keeper may get permits from relays.
func (c checker) unkept() (finding, remedy string) {
	witnesses := c.centers(func(m Member) bool {
		return m.seesPrimaryOpen() && c.primary.keeperOverdue > m.Silence+sightingLasts
	})
	if len(witnesses) == 0 || c.primary.Silence > silentAfter || c.Store.Status.Unproven == v1alpha1.UnprovenPrimary {
		return "", ""
	}

	finding = "the primary in " + c.primary.Center + " accepts writes, as seen from " + strings.Join(witnesses, ", ") + ", but its keeper "
	if c.primary.state() == answers.MemberDown {
		return finding + "doesn't run it, so Pentad is unable to close it", "stop that database: its keeper then starts it again"
	}
	return finding + "doesn't answer, so Pentad may be unable to close it",
		"if the database was started by hand, stop it and start its keeper; otherwise let the agent reach the keeper"
}

// ObservedKeeper returns whether the primary runs under its keeper. The log remembers one that doesn't, because that
// database looks like a dead one as soon as it is cut off (OWN-23).
func ObservedKeeper(e Evidence) switchover.MemberObserved {
	c := checker{Evidence: e, primary: e.member(e.Store.Status.Primary)}
	finding, _ := c.unkept()
	_, failed := c.primary.reports(fence.CheckFailed) // the keeper could not start its server beside the other one

	// Nobody would notice a start by hand behind a cut (STORE-64).
	startsOpen := c.primary.current() && isRed(c.primary.Findings, fence.CheckStart)

	o := aboutPrimary(e.Store)
	o.Unkept = (finding != "" || startsOpen) && e.Store.Spec.HoldsPermit
	o.Kept = c.primary.state() == answers.MemberOpen && c.obeys(c.primary) && !failed && !startsOpen
	return o
}

// Unseen describes each former primary that is taken for closed, although it has not reported since its Disaster.
func Unseen(e Evidence) (all []string) {
	for _, m := range e.Moves {
		old := e.member(m.Primary)
		replaced := m.Spec.Mode == v1alpha1.SwitchoverDisaster && m.changedPrimary() && m.Primary != e.Store.Status.Primary
		if !replaced || old.Center == "" || old.up() || !e.Store.Spec.HasKeepers() || !Measure(e, m).LossUnknown {
			continue
		}

		all = append(all, "the former primary in "+m.Primary+" has not been seen since switchover "+m.Name+
			", so Pentad would not know if somebody had opened it by hand")
	}
	return all
}

// unseen returns a yellow check for each result of Unseen.
func (c checker) unseen() (all []answers.StoreCheck) {
	for _, finding := range Unseen(c.Evidence) {
		all = append(all, check("", checkWriters, answers.Yellow, finding, "start its database only through its keeper"))
	}
	return all
}

// outlivesProof returns a red check if a Disaster would take an old primary for closed that is seen to accept writes.
func (c checker) outlivesProof(move Move) []answers.StoreCheck {
	byPermit := c.Store.Spec.HoldsPermit && c.Store.Spec.MaintenanceOf(move.Primary) == nil
	trusted := byPermit || slices.ContainsFunc(move.Spec.OldPrimaries, func(p v1alpha1.OldPrimary) bool {
		return p.Store == move.Store && p.Fact != v1alpha1.OldPrimaryBreakGlass
	})

	finding, remedy := c.unkept()
	if finding == "" || !trusted {
		return nil
	}
	return []answers.StoreCheck{check(move.Primary, checkProof, answers.Red, finding, remedy)}
}

// uncontrolled returns an outage if a member is seen to accept writes outside Pentad's control. It suggests no Disaster.
func (c checker) uncontrolled() *answers.Outage {
	if red := c.rivals(); len(red) > 0 {
		return &answers.Outage{Reason: answers.OutageTwoWriters, Message: "TWO WRITERS: " + red[0].Finding, Remedy: red[0].Remedy}
	}
	if finding, remedy := c.unkept(); finding != "" && c.Store.Spec.MaintenanceOf(c.primary.Center) == nil {
		return &answers.Outage{Reason: answers.OutagePrimary, Unknown: true, Message: finding, Remedy: remedy}
	}
	return nil
}
