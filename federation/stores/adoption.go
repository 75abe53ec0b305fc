package stores

import (
	"slices"
	"strconv"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/switchover"
)

// Observed returns the observation in an agent's report. Without one, the event has no effect.
func Observed(r *modelpb.StoreReport) switchover.MemberObserved {
	o := r.GetObserved()
	return switchover.MemberObserved{
		Store:       r.GetStore(),
		Member:      r.GetMember(),
		Version:     o.GetVersion(),
		Token:       o.GetToken(),
		Open:        o.GetOpen(),
		HoldsPermit: o.GetHoldsPermit(),
	}
}

// aboutPrimary returns an observation of the primary that says nothing yet.
func aboutPrimary(s *v1alpha1.Store) switchover.MemberObserved {
	token, _ := strconv.ParseUint(s.Status.Token, 10, 64) // it is empty for 0
	return switchover.MemberObserved{Store: s.Name, Member: s.Status.Primary, Version: s.SpecVersion(), Token: token}
}

// ObservedCommits returns whether the primary's commits wait for its standbys, according to current findings (OWN-25).
func ObservedCommits(e Evidence) switchover.MemberObserved {
	c := checker{Evidence: e, primary: e.member(e.Store.Status.Primary)}
	o := aboutPrimary(e.Store)

	checked := slices.ContainsFunc(c.primary.Findings.GetChecks(), func(c *modelpb.StoreCheck) bool {
		return c.GetName() == fence.CheckReplication
	})
	if !checked || !e.Store.Spec.CanRunWithoutStandby() || c.primary.state() != answers.MemberOpen {
		return o
	}

	// The check replication of the driver mysql is also red while commits wait in vain.
	red := isRed(c.primary.Findings, fence.CheckReplication)
	_, wasAlone := c.primary.reports(fence.CheckAlone)
	o.Alone = wasAlone || red && e.Store.Spec.Driver() == v1alpha1.DriverPostgres
	o.Waits = !red && len(c.following()) >= e.Store.Spec.AcknowledgementsNeeded()
	return o
}

// Unproven explains status.unproven, and says what to do. Both texts are empty if the field is.
func Unproven(s *v1alpha1.Store) (finding, remedy string) {
	primary := "the primary in " + s.Status.Primary

	switch s.Status.Unproven {
	case v1alpha1.UnprovenPrimary:
		finding = "the adoption is unfinished: " + primary + " was never seen open, and may take writes that Pentad can't stop"
		remedy = "make the webhook of " + primary + " answer Status as the open primary, and check its agent"
		if s.Spec.HasKeepers() {
			remedy = "start the keeper of " + primary + "; if it runs, see `pentad store show " + s.Name + "`"
			if s.Status.Token != "" {
				remedy += ". After an aborted switchover, a new keeper keeps the database closed until you confirm its data"
			}
		}

	case v1alpha1.UnprovenPermit:
		finding = primary + " is not known to hold a permit"
		remedy = "let it request permits from its agent's listen.grpc"
		if s.Spec.HasKeepers() {
			remedy = "end any maintenance, and check its keeper and its agent: see `pentad store show " + s.Name + "`"
		}
	}
	return finding, remedy
}

// proof says if a Disaster would wait for the fence of an old primary that can't report it (OWN-17).
func (c checker) proof(move Move) []answers.StoreCheck {
	if red := c.outlivesProof(move); red != nil {
		return red
	}

	confirmed := slices.ContainsFunc(move.Spec.OldPrimaries, func(p v1alpha1.OldPrimary) bool { return p.Store == move.Store })
	closed := c.Store.Status.State == v1alpha1.StoreClosed // an earlier switchover may have the proof
	if c.primary.up() || c.Store.ClosesUnreached() || closed {
		return nil
	}

	const confirm = "make sure that it is powered off, and confirm that in spec.oldPrimaries of a new Switchover " +
		"(`pentad store move --old-primary PoweredOff`)"
	unadopted := c.Store.Status.Unproven == v1alpha1.UnprovenPrimary
	finding, remedy := Unproven(c.Store)

	why := "holds no permit"
	switch {
	case unadopted && confirmed:
		return []answers.StoreCheck{check(move.Primary, checkProof, answers.Yellow, finding,
			"let its database start again only under a keeper: otherwise it takes writes beside the new primary")}
	case unadopted: // the primary probably works, and the fence would only take its standbys away
		return []answers.StoreCheck{check(move.Primary, checkProof, answers.Red, finding, remedy+"; if it is lost, "+confirm)}
	case confirmed:
		return nil
	case c.Store.Spec.HoldsPermit && c.Store.Spec.MaintenanceOf(move.Primary) != nil:
		why = "is in maintenance, in which the end of its permit proves nothing"
	case c.Store.Spec.HoldsPermit:
		why = "is not known to hold a permit"
	}

	return []answers.StoreCheck{check(move.Primary, checkProof, answers.Yellow,
		"it doesn't answer and "+why+", so the switchover will wait for its fence", confirm)}
}
