package handlers

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/internal/targets"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/unitization/switchover"
)

// explainOutcome adds what the phase doesn't show: whether the plan can still be approved, whether the target cells can serve, and whether
// the old primaries have opened after an abort.
func (s *Switchovers) explainOutcome(ctx context.Context, e *answers.Explanation, view intent.View, o *switchover.Switchover) {
	stored, ok := view.Get(v1alpha1.KindSwitchover, o.Name)
	if !ok || o.Phase == switchover.PhaseSuperseded {
		return
	}
	if o.Phase == switchover.PhaseAborted {
		s.explainReopening(e, view.Ownership(), o)
		return
	}
	object := stored.Declared().(*v1alpha1.Switchover)
	e.Targets = s.Observer.ExplainTargets(ctx, object.Status.Plan)
	if !object.Status.Phase.Ended() {
		e.Workloads = s.Targets.Workloads(object.Status.Plan).Rows
	}
	if o.Phase == switchover.PhaseApproved && o.Mode != switchover.Disaster {
		if why := s.Observer.Unready(o.Name); why != "" {
			e.Waiting = fmt.Sprintf("It waits for its target cells: %s. Nothing is frozen yet. It aborts itself shortly before its deadline %s; "+
				"`pentad switchover abort %s` does that now.", why, view.Deadline(object).UTC().Format(time.RFC3339), o.Name)
		}
	}
	if o.Phase == switchover.PhaseOpened {
		if lacks := s.Observer.AwaitingStore(o.Name); len(lacks) > 0 {
			e.Waiting += fmt.Sprintf(" Once the stores are open, instances get %s to pass their health checks: %s yet.",
				targets.RecoveryTime, lacks[0])
		}
	}
	if o.Phase != switchover.PhasePlanned {
		return
	}
	approval, opening := &e.Steps[0], &e.Steps[len(e.Steps)-1]
	if len(e.Targets) > 0 && e.Targets[0].Light == answers.Red {
		opening.Problems = append(opening.Problems, "a target cell has no ready instance, or lacks an object that its pods need")
	}
	if why := obsolete(view, object); why != "" && !object.Spec.DryRun {
		e.Obsolete, e.Waiting = true, "It can't be approved any more, because "+why+": delete it, and create another one."
		approval.Problems = append(approval.Problems, why)
		return
	}
	_, refused := view.Ownership().Apply(switchover.Approve{Name: o.Name, UID: o.UID, Hash: o.Hash, Plan: o.Plan})
	for _, p := range refused {
		approval.Problems = append(approval.Problems, fmt.Sprintf("%s: %v: %s", p.Field, p.Value, p.Detail))
	}
}

// obsolete returns why the plan of a switchover can't be approved any more, or an empty string.
func obsolete(view intent.View, o *v1alpha1.Switchover) string {
	if deadline := view.Deadline(o); time.Now().After(deadline) {
		return "its deadline " + deadline.UTC().Format(time.RFC3339) + " has passed"
	}
	plan, stores, errs := view.Plan(o.Spec)
	if len(errs) > 0 {
		return "it would be refused now (" + errs[0].Error() + ")"
	}
	sameStores := slices.EqualFunc(stores, o.Status.StorePlan, func(name string, p v1alpha1.PlannedStore) bool { return name == p.Store })
	if !sameStores || !apiequality.Semantic.DeepEqual(plan, o.Status.Plan) {
		return "the owners or the cells have changed since it was planned"
	}
	return ""
}

// explainReopening says whether the old primaries of an aborted switchover take writes again. The log doesn't record that: an abort must
// release its locks at once, so that a Disaster can follow if they never do.
func (s *Switchovers) explainReopening(e *answers.Explanation, state switchover.State, o *switchover.Switchover) {
	for _, move := range o.Plan.Stores {
		store := state.Stores[move.Store]
		if store != nil && store.Order != nil && store.Order.UID == o.UID && s.memberProblem(move.Store, store.Primary, store.Order) != "" {
			e.Reopening = append(e.Reopening, move.Store)
		}
	}
	if len(e.Reopening) > 0 {
		e.Waiting = "It is aborted, but WRITES MAY STILL FAIL: the old primary of " + strings.Join(e.Reopening, ", ") +
			" has not reported that it is open. Repair that member, or move the store with a Disaster."
	}
}

// explainKeepers adds what the keepers of a switchover's stores report: the precheck before its approval, and then its measurements and the
// members that it waits for.
func (s *Switchovers) explainKeepers(e *answers.Explanation, declared v1alpha1.Lookup, state switchover.State, o *switchover.Switchover) {
	all := s.Observer.Evidence(declared)
	var object *v1alpha1.Switchover
	for candidate := range declared.Switchovers() {
		if candidate.Name == o.Name {
			object = candidate
		}
	}
	if object == nil {
		return
	}
	if o.Phase == switchover.PhasePlanned {
		e.Precheck = stores.Prechecks(object, all)
		return
	}
	var troubles []string
	for _, evidence := range all {
		i := slices.IndexFunc(evidence.Moves, func(m stores.Move) bool { return m.UID == object.UID })
		if i < 0 {
			continue
		}
		move := evidence.Moves[i]
		if measured := stores.Measure(evidence, move); evidence.Shown(measured) {
			measured.Waterfall = stores.Waterfall(evidence, move)
			e.Moves = append(e.Moves, measured)
		}
		if !evidence.Store.Spec.HasKeepers() {
			continue
		}
		if store := state.Stores[move.Store]; store != nil && store.Order != nil && store.Order.UID == o.UID {
			troubles = append(troubles, stores.Troubles(evidence, move, func(member string) string {
				if store.Order.Member == "" || store.Order.Member == member {
					return s.memberProblem(move.Store, member, store.Order)
				}
				return s.reportOf(move.Store, member).GetError()
			})...)
			if way := stores.Stalled(evidence, move); way != "" {
				troubles = append(troubles, way)
			}
		}
	}
	e.Details = append(e.Details, troubles...)
	if way := stores.WayOut(object, !o.NoReturn); way != "" && len(troubles) > 0 {
		e.Details = append(e.Details, way)
	}
}
