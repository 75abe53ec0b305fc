package failover

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/unitization/switchover"
)

const (
	// actionLabel says whether a Switchover of a failover was run or proposed.
	actionLabel = "pentad.dev/failover"
	// mostPerHour is the number of failovers in an hour after which further ones are only proposed.
	mostPerHour = 3
)

func armed(v contract.View, s *v1alpha1.Store) bool {
	return changecontrol.Armed(v.Lookup(), v.Incarnation(), s)
}

func armCommand(s *v1alpha1.Store) string { return "`pentad store arm " + s.Name + "`" }

// admit ends the standing approval when its terms change.
func admit(_ contract.View, s, _ *v1alpha1.Store, _ time.Time) field.ErrorList {
	before := cmp.Or(s.Status.Failover, &v1alpha1.FailoverStatus{})

	switch hash := s.Spec.FailoverHash(); hash {
	case before.PlanHash:
		return nil
	case "":
		s.Status.Failover = nil
	default:
		s.Status.Failover = &v1alpha1.FailoverStatus{PlanHash: hash, Switchover: before.Switchover, Cause: before.Cause}
	}

	s.Status.Approvals = nil
	return nil
}

// act gives or ends the standing approval. A new approval also lifts the limits that earlier failovers have set.
func act(v contract.View, s *v1alpha1.Store, a contract.Action) field.ErrorList {
	f, hash := s.Status.Failover, a.Body.(*v1alpha1.StoreDecision).PlanHash

	switch {
	case (f == nil || staysArmed.Active()) && a.Name == v1alpha1.StoreRevoke:
	case f == nil:
		return field.ErrorList{field.Required(field.NewPath("spec", "failover"), "the Store has none: add it first")}
	case a.Name == v1alpha1.StoreRevoke:
		f.Approval, f.Target, f.Obstacle = nil, "", ""
	case hash != f.PlanHash:
		return field.ErrorList{field.Invalid(field.NewPath("planHash"), hash,
			"is not the hash of the present spec.failover: review it with "+armCommand(s))}
	case s.Status.State != v1alpha1.StoreOpen || s.Status.Switchover != "":
		return field.ErrorList{field.Forbidden(field.NewPath("status"),
			"a switchover or a restore moves the store: arm it when that has ended")}
	case !armed(v, s) || f.AwaitsMembers || len(f.Recent) > 0:
		*f = v1alpha1.FailoverStatus{
			PlanHash:    hash,
			Approval:    &v1alpha1.Approval{PlanHash: hash, By: a.By, At: metav1.NewMicroTime(a.At)},
			Incarnation: v.Incarnation(),
			Switchover:  f.Switchover,
			Cause:       f.Cause,
		}
	}
	return nil
}

// step accepts the leader's status. A Switchover and its record come in one entry, so a new leader doesn't repeat it.
func step(v contract.View, s *v1alpha1.Store, proposed contract.Step[*v1alpha1.Store]) field.ErrorList {
	path, f, next := field.NewPath("status", "failover"), s.Status.Failover, proposed.Proposed.Status.Failover

	switch {
	case f == nil || next == nil:
		return field.ErrorList{field.Required(path, "only a Store with spec.failover makes steps")}
	case len(proposed.Owned) > 0 && !slices.Equal(proposed.Owned, []string{next.Switchover}):
		return field.ErrorList{field.Invalid(path.Child("switchover"), next.Switchover, "must be the one new Switchover")}
	}

	next.PlanHash, next.Approval, next.Incarnation = f.PlanHash, f.Approval, f.Incarnation
	if !armed(v, s) {
		next.Approval = nil
	}
	s.Status.Failover = next
	return nil
}

// own checks a new Switchover against the log, because a store may have become degraded since the leader decided.
func own(v contract.View, s *v1alpha1.Store, owned v1alpha1.Object) (string, field.ErrorList) {
	o := owned.(*v1alpha1.Switchover)
	refuse := func(why string) (string, field.ErrorList) {
		return "", field.ErrorList{field.Invalid(field.NewPath("switchover"), o.Name, why)}
	}

	if !armed(v, s) || o.Spec.Mode != v1alpha1.SwitchoverDisaster || len(o.Spec.OldPrimaries) > 0 || o.Spec.Supersedes != "" {
		return refuse("the standing approval doesn't cover it")
	}
	if o.Labels[actionLabel] != string(v1alpha1.TriggerRun) {
		return "", nil
	}

	for _, move := range v.Ownership().Switchovers[o.Name].Plan.Stores {
		moved, _ := v.Lookup().Store(move.Store)
		if why := needsPerson(v, moved, move, o.CreationTimestamp.Time); why != "" {
			return refuse("store " + move.Store + ": " + why)
		}
	}
	return s.Status.Failover.Approval.By + " (failover)", nil
}

// needsPerson says why the standing approval doesn't cover a move now, or returns an empty string (STORE-61).
func needsPerson(v contract.View, s *v1alpha1.Store, move switchover.StoreMove, now time.Time) string {
	if !armed(v, s) {
		return "it is not armed: run " + armCommand(s)
	}
	estate, _ := v1alpha1.Get[*v1alpha1.Estate](v.Lookup(), v1alpha1.EstateName)
	if pause, paused := v1alpha1.PausedAt(estate, now); paused {
		return pause.By + " has paused the controllers"
	}

	terms, f, owned := s.Spec.Failover, s.Status.Failover, v.Ownership().Stores[s.Name]

	switch {
	case move.WithoutStandby && (!terms.WithoutStandby || len(owned.Members) != 2):
		return "a pair may not go on with one member: set spec.failover.withoutStandby, or add a member"
	case overruled(v, f):
		return "the last failover was aborted: bring all members back, or run " + armCommand(s)
	case move.Target == move.Primary: // it loses nothing, and its fence needs the primary's own report
		return ""
	case !slices.Contains(allowedTargets(s), move.Target):
		return move.Target + " is not in spec.failover.to"
	case s.Spec.MaintenanceOf(move.Primary) != nil:
		return "the primary is in maintenance"
	case !owned.PermitCloses():
		return "the primary is not known to hold a permit: check its keeper and its agent"
	case !owned.Synchronous && !terms.AcceptDataLoss:
		return "the store is Asynchronous: make it Synchronous, or set spec.failover.acceptDataLoss"
	case owned.Synchronous && (!owned.Guaranteed() || owned.Token == 0) && !movesDegraded.Active():
		return "the store is degraded until its standbys have caught up"
	case f.AwaitsMembers && !ignoresAbsent.Active():
		return "not all members are back since the last failover: repair them, or run " + armCommand(s)
	case len(f.Recent) >= mostPerHour && now.Sub(f.Recent[0].Time) < time.Hour && !ignoresLimit.Active():
		return "it has failed over three times within an hour: remove the cause, and run " + armCommand(s)
	}
	return ""
}

// overruled reports whether somebody has aborted the failover for the present failure.
func overruled(v contract.View, f *v1alpha1.FailoverStatus) bool {
	last := v.Ownership().Switchovers[f.Switchover]
	return f.AwaitsMembers && last != nil && last.Phase == switchover.PhaseAborted
}

func allowedTargets(s *v1alpha1.Store) (centers []string) {
	if to := s.Spec.Failover.To; len(to) > 0 {
		return slices.Clone(to)
	}
	for _, m := range s.Spec.Members {
		centers = append(centers, m.Center)
	}
	return centers
}

// noteRun records a failover that begins.
func noteRun(f *v1alpha1.FailoverStatus, name, cause string, move switchover.StoreMove, at time.Time) {
	f.Switchover, f.Cause = name, cause
	f.Target, f.Obstacle = "", ""
	f.AwaitsMembers = true

	if move.Target != move.Primary {
		f.Recent = append(f.Recent[max(0, len(f.Recent)+1-mostPerHour):], metav1.NewMicroTime(at))
	}
}

// proposal returns the Switchover of a status while it waits for a person, and otherwise nil.
func proposal(v contract.View, f *v1alpha1.FailoverStatus) *switchover.Switchover {
	if sw := v.Ownership().Switchovers[f.Switchover]; sw != nil && sw.Phase == switchover.PhasePlanned {
		return sw
	}
	return nil
}

// effects orders the proof that an approval needs, withdraws replaced proposals, and records a shared failover at the
// other stores.
func effects(v contract.View, s, old *v1alpha1.Store, at time.Time) (all contract.Effects) {
	f, before := s.Status.Failover, old.Status.Failover
	if armed(v, s) && !armed(v, old) {
		all.Proofs = []string{s.Name}
	}
	if f.Switchover == before.Switchover {
		return all
	}

	withdraw := func(f *v1alpha1.FailoverStatus) {
		if sw := proposal(v, f); sw != nil {
			all.Aborts = append(all.Aborts, switchover.Abort{Name: sw.Name, UID: sw.UID, Reason: "the proposal is no longer needed"})
		}
	}
	withdraw(before)

	if sw := v.Ownership().Switchovers[f.Switchover]; sw != nil && sw.Phase.Running() {
		for _, move := range sw.Plan.Stores {
			if other, _ := v.Lookup().Store(move.Store); other.Name != s.Name && other.Status.Failover != nil {
				other = other.DeepCopy()
				withdraw(other.Status.Failover)
				noteRun(other.Status.Failover, sw.Name, "it failed together with store "+s.Name, move, at)
				all.Statuses = append(all.Statuses, other)
			}
		}
	}
	return all
}
