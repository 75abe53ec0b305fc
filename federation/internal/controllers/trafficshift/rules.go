package trafficshift

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/unitization/shift"
)

// The state of a TrafficShift is its status, which only the functions in rules*.go write.

// maxHistory is how many changes the status of a shift keeps.
const maxHistory = 100

// admit plans a new shift. Its spec can't change later.
func admit(v contract.View, o, old *v1alpha1.TrafficShift, at time.Time) field.ErrorList {
	o.Status.ObservedGeneration = o.Generation
	if old != nil {
		return nil
	}
	if errs := validateTimes(o, at); len(errs) > 0 {
		return errs
	}
	plan, errs := Plan(v, o.Spec.Moves)
	if len(errs) == 0 {
		o.Status.StorePlan, errs = planStores(v, o.Spec.Moves, plan)
	}
	o.Status.Plan, o.Status.PlanHash = plan, shift.HashWithStores(&o.Spec, plan, o.Status.StorePlan)
	o.Status.TriesQueries = v1alpha1.EstateLevel(v.Lookup()) >= contract.Level &&
		slices.ContainsFunc(o.Spec.Checks, func(c v1alpha1.ShiftCheck) bool { return c.Query != "" })
	return append(errs, change(o, v1alpha1.ShiftState{Phase: v1alpha1.ShiftPlanned, Message: "the plan waits for approval"}, at, true)...)
}

// validateTimes refuses to create or approve a shift that can't begin any more.
func validateTimes(o *v1alpha1.TrafficShift, at time.Time) field.ErrorList {
	now := at.In(o.Ends().Location()).Format("2006-01-02T15:04:05Z07:00")
	switch {
	case !at.Before(o.Ends()):
		return field.ErrorList{field.Invalid(field.NewPath("spec", "end"), o.Spec.End, "must be later than now, "+now)}
	case shift.TooLate(o, at):
		return field.ErrorList{field.Invalid(field.NewPath("spec", "start"), o.Spec.Start,
			fmt.Sprintf("must be at most %s before now, %s: to begin at the approval, leave it out", shift.Grace, now))}
	}
	return nil
}

// Plan returns the shards that the moves of a shift would move now, or what is wrong with them.
func Plan(v contract.View, moves []v1alpha1.Move) ([]v1alpha1.PlannedMove, field.ErrorList) {
	if len(moves) == 0 {
		return nil, nil
	}
	plan, stores, errs := v.Plan(SwitchoverSpec(v, moves))
	switch {
	case len(errs) > 0:
		return nil, errs
	case len(stores) > 0:
		return nil, field.ErrorList{field.Invalid(field.NewPath("spec", "moves"), stores[0],
			"this store is closed: finish the switchover that has closed it first")}
	case len(plan) > v1alpha1.MaxMoves:
		return nil, field.ErrorList{field.TooMany(field.NewPath("spec", "moves"), len(plan), v1alpha1.MaxMoves)}
	}
	return plan, nil
}

// SwitchoverSpec returns the spec of the switchover for the moves of a shift. Each store keeps its present primary.
func SwitchoverSpec(v contract.View, moves []v1alpha1.Move) v1alpha1.SwitchoverSpec {
	return specWithPrimaries(v, moves, nil)
}

// specWithPrimaries is like SwitchoverSpec, but moves the primaries that targets names by store.
func specWithPrimaries(v contract.View, moves []v1alpha1.Move, targets map[string]string) v1alpha1.SwitchoverSpec {
	spec := v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverPlanned, Moves: slices.Clone(moves)}

	for i, move := range moves {
		names := storesOf(v.Lookup(), move)
		for _, name := range names {
			store := v.Ownership().Stores[name]
			if store == nil {
				continue
			}

			target := v1alpha1.StoreTarget{Store: name, ToPrimary: cmp.Or(targets[name], store.Primary)}
			if len(names) == 1 {
				spec.Moves[i].ToPrimary = target.ToPrimary
				continue
			}

			// Several stores may have their primaries in different centers, which toPrimary can't express.
			spec.Moves[i].ToPrimary = ""
			if !slices.Contains(spec.Stores, target) {
				spec.Stores = append(spec.Stores, target)
			}
		}
	}
	return spec
}

// change writes a new state into the status. It refuses a state whose record relays would refuse.
func change(o *v1alpha1.TrafficShift, next v1alpha1.ShiftState, at time.Time, intoHistory bool) field.ErrorList {
	status := &o.Status
	if intoHistory && (next.Phase != status.Phase || next.Message != status.Message) {
		event := v1alpha1.ShiftEvent{Time: metav1.NewMicroTime(at), Phase: next.Phase, Message: next.Message}
		status.History = append(status.History[max(0, len(status.History)-maxHistory+1):], event)
	}
	status.ShiftState = next
	status.Sequence++
	status.TriesQueries = status.TriesQueries && !next.Phase.Running() && !next.Phase.Ended()
	if !next.Phase.Extendable() {
		status.Proposal = nil
	}
	path := field.NewPath("status", "services")
	for _, record := range records(o) {
		if len(record.Value) > feed.MaxValue {
			return field.ErrorList{field.Forbidden(path, fmt.Sprintf("would have more than %d bytes: use shifts with fewer services", feed.MaxValue))}
		}
		if _, err := model.DecodeShift(o.Name, record.Value); err != nil {
			return field.ErrorList{field.Forbidden(path, err.Error())}
		}
	}
	return nil
}

// step takes the ShiftState of a proposed status, if it may follow the present one.
func step(v contract.View, o *v1alpha1.TrafficShift, s contract.Step[*v1alpha1.TrafficShift]) field.ErrorList {
	next := s.Proposed.Status.ShiftState
	err := shift.Legal(o, &next, s.At)
	if other := Rival(v.Lookup(), o); err == nil && other != "" && next.Phase.Running() {
		err = fmt.Errorf("traffic shift %s moves one of the services", other)
	}
	if err == nil {
		err = checkJoins(v, o, &next)
	}
	var want []string
	if name := startedBy(o, &next); name != "" {
		want = []string{name}
	}
	if err == nil && !slices.Equal(s.Owned, want) {
		err = fmt.Errorf("the step creates the switchovers %q, but must create %q", s.Owned, want)
	}
	if err != nil {
		return field.ErrorList{field.Forbidden(field.NewPath("state"), err.Error())}
	}
	return change(o, next, s.At, !s.Waits)
}

// startedBy returns the name of the switchover that begins with a state, or an empty string.
func startedBy(o *v1alpha1.TrafficShift, next *v1alpha1.ShiftState) string {
	if next.Shards.Switchover == o.Status.Shards.Switchover {
		return ""
	}
	return next.Shards.Switchover
}

// Rival returns the name of another running shift that moves one of a shift's services or primaries, or an empty string.
func Rival(declared v1alpha1.Lookup, o *v1alpha1.TrafficShift) string {
	for other := range v1alpha1.ShiftsOf(declared) {
		if other.Name != o.Name && other.Status.Phase.Running() && slices.ContainsFunc(o.Spec.Services, func(s v1alpha1.ShiftService) bool {
			_, shared := other.Spec.Service(s.Name)
			return shared || o.Status.SharedStore(&other.Status) != ""
		}) {
			return other.Name
		}
	}
	return ""
}

// own approves a switchover of a shift. The approval of the shift covers it only if it moves exactly the planned shards and primaries, out or back.
func own(v contract.View, o *v1alpha1.TrafficShift, owned v1alpha1.Object) (string, field.ErrorList) {
	s, approved := owned.(*v1alpha1.Switchover), slices.Clone(o.Status.Plan)
	if o.Status.Shards.Moved != "" {
		for i, m := range approved {
			approved[i].Unit, approved[i].Cells, approved[i].ToUnit, approved[i].ToCells = m.ToUnit, m.ToCells, m.Unit, m.Cells
		}
	}
	moved := s.Status.Plan
	if len(s.Status.StorePlan) > 0 {
		moved = withoutKept(moved)
	}
	if s.Spec.Mode == v1alpha1.SwitchoverDisaster || !slices.Equal(s.Status.StorePlan, shift.Primaries(o, v.Ownership())) ||
		!apiequality.Semantic.DeepEqual(moved, approved) {
		why := "must move exactly the shards in status.plan, and no store" // snapshots keep refusals, so this released text stays
		if len(o.Status.StorePlan) > 0 {
			why += " except as status.storePlan says"
		}
		return "", field.ErrorList{field.Invalid(field.NewPath("switchover"), s.Name, why)}
	}
	return o.Status.ApprovedBy + " (traffic shift " + o.Name + ")", nil
}

// act carries out a decision of an operator. Repeating one changes nothing.
func act(v contract.View, o *v1alpha1.TrafficShift, a contract.Action) field.ErrorList {
	if p, ok := a.Body.(*v1alpha1.ShiftProposal); ok {
		return propose(v, o, p)
	}
	d := a.Body.(*v1alpha1.ShiftDecision)
	if a.Name == v1alpha1.ShiftApprove {
		return approve(v, o, d.PlanHash, a)
	}
	next, err := shift.Decide(o, shift.Order{Action: a.Name, By: a.By, Reason: d.Reason, Force: d.Force})
	switch {
	case err != nil:
		return field.ErrorList{field.Invalid(field.NewPath("status", "phase"), string(o.Status.Phase), err.Error())}
	case next == nil:
		return nil
	}
	return change(o, *next, a.At, true)
}

func approveForOwner(v contract.View, o *v1alpha1.TrafficShift, by string, at time.Time) field.ErrorList {
	return approve(v, o, o.Status.PlanHash, contract.Action{By: by, At: at})
}

// approve makes the plan again, because an approval counts only for the plan that the approver saw.
func approve(v contract.View, o *v1alpha1.TrafficShift, hash string, a contract.Action) field.ErrorList {
	path := field.NewPath("planHash")
	switch phase := o.Status.Phase; {
	case o.Status.Proposal != nil && hash == o.Status.Proposal.PlanHash:
		return extend(v, o, a)
	case o.Status.Extension != nil && hash == o.Status.Extension.PlanHash:
		return nil
	case o.Status.Proposal != nil && hash != o.Status.PlanHash:
		return field.ErrorList{field.Invalid(path, hash,
			fmt.Sprintf("must be %q, the hash of the proposal: `pentad shift approve %s` shows it", o.Status.Proposal.PlanHash, o.Name))}
	case hash != o.Status.PlanHash:
		return field.ErrorList{field.Invalid(path, hash,
			fmt.Sprintf("must be %q, the hash of the plan: see `pentad shift explain %s`", o.Status.PlanHash, o.Name))}
	case phase.Ended():
		return field.ErrorList{field.Invalid(field.NewPath("status", "phase"), string(phase), "the shift has ended, and each runs once: create another one")}
	case phase != v1alpha1.ShiftPlanned:
		return nil
	}
	if errs := validateTimes(o, a.At); len(errs) > 0 {
		return errs
	}
	o.Status.ApprovedBy, o.Status.ApprovedAt = a.By, new(metav1.NewTime(a.At).Rfc3339Copy())
	plan, errs := Plan(v, o.Spec.Moves)
	if errs = append(errs, v1alpha1.ShiftConflicts(o, v.Lookup())...); len(errs) > 0 {
		return errs
	}
	if !apiequality.Semantic.DeepEqual(plan, o.Status.Plan) {
		return field.ErrorList{field.Invalid(path, hash, "is outdated, because the shards have other owners now: delete the shift, and create it again")}
	}
	if stores, errs := planStores(v, o.Spec.Moves, plan); len(errs) > 0 {
		return errs
	} else if !slices.Equal(stores, o.Status.StorePlan) {
		return field.ErrorList{field.Invalid(path, hash, "is outdated, because a store has another primary now: delete the shift, and create it again")}
	}
	return change(o, v1alpha1.ShiftState{Phase: v1alpha1.ShiftScheduled, Message: shift.Shorten("approved by " + a.By)}, a.At, true)
}
