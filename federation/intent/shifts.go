package intent

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/unitization/shift"
	"pentad.dev/pentad/unitization/switchover"
)

// The state of a TrafficShift is its status, which only the commands in this file write.

// maxShiftHistory is how many changes the status of a shift keeps.
const maxShiftHistory = 100

// TrafficShifts is for v1alpha1.ShiftsOf.
func (o objects) TrafficShifts() iter.Seq[*v1alpha1.TrafficShift] {
	return decoded[*v1alpha1.TrafficShift](o, v1alpha1.KindTrafficShift)
}

// declareShift plans a new shift. Its spec can't change later.
func (e *entry) declareShift(object v1alpha1.Object, current *Object) field.ErrorList {
	if current != nil {
		return nil
	}
	o := object.(*v1alpha1.TrafficShift)
	if errs := e.validateShiftTimes(o); len(errs) > 0 {
		return errs
	}
	plan, errs := PlanShift(e.view(), o.Spec.Moves)
	o.Status.Plan, o.Status.PlanHash = plan, shift.Hash(&o.Spec, plan)
	e.noteShift(&o.Status, v1alpha1.ShiftState{Phase: v1alpha1.ShiftPlanned, Message: "the plan waits for approval"}, true)
	return errs
}

func (e *entry) view() View {
	return View{revision: e.state.revision, objects: e.state.objects, ownership: e.state.ownership, members: e.state.members}
}

// validateShiftTimes refuses to create or approve a shift that can't begin any more, according to the proposer's clock.
func (e *entry) validateShiftTimes(o *v1alpha1.TrafficShift) field.ErrorList {
	now := e.at.In(o.Ends().Location()).Format("2006-01-02T15:04:05Z07:00")
	switch {
	case !e.at.Before(o.Ends()):
		return field.ErrorList{field.Invalid(field.NewPath("spec", "end"), o.Spec.End, "must be later than now, "+now)}
	case shift.TooLate(o, e.at):
		return field.ErrorList{field.Invalid(field.NewPath("spec", "start"), o.Spec.Start,
			fmt.Sprintf("must be at most %s before now, %s: to begin at the approval, leave it out", shift.Grace, now))}
	}
	return nil
}

// PlanShift returns the shards that the moves of a shift would move now, or what is wrong with them.
func PlanShift(view View, moves []v1alpha1.Move) ([]v1alpha1.PlannedMove, field.ErrorList) {
	if len(moves) == 0 {
		return nil, nil
	}
	plan, problems := switchover.MakePlan(World(view), view.ownership, request(&v1alpha1.Switchover{Spec: ShiftSwitchover(view, moves)}))
	switch {
	case len(problems) > 0:
		return nil, fieldErrors(problems)
	case len(plan.Stores) > 0:
		return nil, field.ErrorList{field.Invalid(field.NewPath("spec", "moves"), plan.Stores[0].Store,
			"this store is closed: finish the switchover that has closed it first")}
	case len(plan.Moves) > v1alpha1.MaxMoves:
		return nil, field.ErrorList{field.TooMany(field.NewPath("spec", "moves"), len(plan.Moves), v1alpha1.MaxMoves)}
	}
	return plannedMoves(plan), nil
}

// ShiftSwitchover returns the spec of the switchover for the moves of a shift. Each store keeps its present primary.
func ShiftSwitchover(view View, moves []v1alpha1.Move) v1alpha1.SwitchoverSpec {
	spec := v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverPlanned, Moves: slices.Clone(moves)}
	for i, move := range moves {
		for _, unit := range World(view).Unitizations[move.Unitization].Units {
			if store := view.ownership.Stores[unit.Store]; unit.Name == move.Unit && store != nil {
				spec.Moves[i].ToPrimary = store.Primary
			}
		}
	}
	return spec
}

// checkShiftCommand does the work of checkOperation for the commands about shifts.
func checkShiftCommand(command *intentpb.Command) error {
	if d := command.GetDecideShift(); d != nil {
		return errors.Join(named("shift", d.GetShift()), checkID("uid", d.GetUid()), named("action", d.GetAction()),
			bounded("plan_hash", d.GetPlanHash()), bounded("by", d.GetBy()), bounded("reason", d.GetReason()))
	}
	s := command.GetStepShift()
	err := errors.Join(named("shift", s.GetShift()), checkID("uid", s.GetUid()), checkValue(s.GetState()))
	if len(s.GetSwitchover()) > 0 {
		err = errors.Join(err, checkValue(s.GetSwitchover()))
	}
	return err
}

// shiftToChange returns a copy of a stored shift.
func (e *entry) shiftToChange(name, uid string) (*Object, *v1alpha1.TrafficShift, field.ErrorList) {
	stored, ok := e.state.get(v1alpha1.KindTrafficShift, name)
	if !ok || stored.decoded == nil || string(stored.decoded.GetUID()) != uid {
		return nil, nil, field.ErrorList{notFound(namePath, name, "there is no such traffic shift, or it was created again")}
	}
	object := copied(stored)
	return object, object.decoded.(*v1alpha1.TrafficShift), nil
}

// noteShift writes a new state into a status.
func (e *entry) noteShift(status *v1alpha1.TrafficShiftStatus, next v1alpha1.ShiftState, intoHistory bool) {
	if intoHistory && (next.Phase != status.Phase || next.Message != status.Message) {
		event := v1alpha1.ShiftEvent{Time: metav1.NewMicroTime(e.at), Phase: next.Phase, Message: next.Message}
		status.History = append(status.History[max(0, len(status.History)-maxShiftHistory+1):], event)
	}
	status.ShiftState = next
	status.Sequence++
}

// storeShift ends a command that gives a shift a new state. created is the switchover that begins with it, or nil.
func (e *entry) storeShift(object *Object, next v1alpha1.ShiftState, intoHistory bool, created *Object) Result {
	o := object.decoded.(*v1alpha1.TrafficShift)
	e.noteShift(&o.Status, next, intoHistory)
	object.Value = setStatus(object.Value, &o.Status)
	path, record := field.NewPath("status", "services"), shiftChange(o.Name, o).Value
	if len(record) > feed.MaxValue || len(object.Value) > maxStored {
		return e.refuse(field.ErrorList{field.Forbidden(path, fmt.Sprintf("would have more than %d bytes: use shifts with fewer services", feed.MaxValue))})
	}
	if _, err := model.DecodeShift(o.Name, record); record != nil && err != nil {
		return e.refuse(field.ErrorList{field.Forbidden(path, err.Error())})
	}
	e.statusUpdates = append(e.statusUpdates, object)
	result := e.finish(nil, created, nil)
	if result.OK {
		result.Current = object
	}
	return result
}

// stepShift carries out a step that the leader has decided.
func (e *entry) stepShift(s *intentpb.StepShift) Result {
	object, o, errs := e.shiftToChange(s.GetShift(), s.GetUid())
	if len(errs) > 0 {
		return e.refuse(errs)
	}
	if s.GetSequence() != o.Status.Sequence {
		return e.refuse(mustBe(field.NewPath("sequence"), s.GetSequence(), o.Status.Sequence))
	}
	var next v1alpha1.ShiftState
	strict, err := kjson.UnmarshalStrict(s.GetState(), &next, kjson.DisallowDuplicateFields, kjson.DisallowUnknownFields)
	if err = errors.Join(append(strict, err)...); err == nil {
		err = shift.Legal(o, &next, e.at)
	}
	if other := Rival(e.state.lookup(), o); err == nil && other != "" && next.Phase.Running() {
		err = fmt.Errorf("traffic shift %s moves one of the services", other)
	}
	if err != nil {
		return e.refuse(field.ErrorList{field.Forbidden(field.NewPath("state"), err.Error())})
	}
	var created *Object
	if name := next.Shards.Switchover; name != "" && name != o.Status.Shards.Switchover {
		if created, errs = e.startShiftSwitchover(o, name, s.GetSwitchover()); len(errs) > 0 {
			return e.refuse(errs)
		}
	}
	return e.storeShift(object, next, !s.GetWaits(), created)
}

// Rival returns the name of another running shift that steers one of a shift's services, or an empty string.
func Rival(declared v1alpha1.Lookup, o *v1alpha1.TrafficShift) string {
	for other := range v1alpha1.ShiftsOf(declared) {
		if other.Name != o.Name && other.Status.Phase.Running() && slices.ContainsFunc(o.Spec.Services, func(s v1alpha1.ShiftService) bool {
			_, shared := other.Spec.Service(s.Name)
			return shared
		}) {
			return other.Name
		}
	}
	return ""
}

// startShiftSwitchover creates and approves a switchover of a shift. The approval of the shift covers it only if it moves exactly the planned
// shards, out or back.
func (e *entry) startShiftSwitchover(o *v1alpha1.TrafficShift, name string, value []byte) (*Object, field.ErrorList) {
	if _, exists := e.state.get(v1alpha1.KindSwitchover, name); exists {
		return nil, field.ErrorList{field.Duplicate(field.NewPath("switchover"), name)}
	}
	object, errs := e.f.validateObject(&e.state, v1alpha1.KindSwitchover, name, value, nil)
	if len(errs) == 0 {
		errs = e.declare(object, nil)
	}
	if len(errs) > 0 {
		return nil, errs
	}
	declared, approved := e.state.ownership.Switchovers[name], slices.Clone(o.Status.Plan)
	if o.Status.Shards.Moved != "" {
		for i, m := range approved {
			approved[i].Unit, approved[i].Cells, approved[i].ToUnit, approved[i].ToCells = m.ToUnit, m.ToCells, m.Unit, m.Cells
		}
	}
	if declared.Mode != switchover.Planned || len(declared.Plan.Stores) > 0 || !apiequality.Semantic.DeepEqual(plannedMoves(declared.Plan), approved) {
		return nil, field.ErrorList{field.Invalid(field.NewPath("switchover"), name, "must move exactly the shards in status.plan, and no store")}
	}
	return object, e.advance(switchover.Approve{
		Name: name, UID: declared.UID, Hash: declared.Hash, Plan: declared.Plan, Approver: o.Status.ApprovedBy + " (traffic shift " + o.Name + ")",
	})
}

// decideShift carries out a decision of an operator. Repeating one changes nothing.
func (e *entry) decideShift(d *intentpb.DecideShift) Result {
	object, o, errs := e.shiftToChange(d.GetShift(), d.GetUid())
	if len(errs) > 0 {
		return e.refuse(errs)
	}
	var next *v1alpha1.ShiftState
	if d.GetAction() == v1alpha1.ShiftApprove {
		next, errs = e.approveShift(o, d)
	} else {
		var err error
		if next, err = shift.Decide(o, shift.Order{Action: d.GetAction(), By: d.GetBy(), Reason: d.GetReason(), Force: d.GetForce()}); err != nil {
			errs = field.ErrorList{field.Invalid(field.NewPath("status", "phase"), string(o.Status.Phase), err.Error())}
		}
	}
	switch {
	case len(errs) > 0:
		return e.refuse(errs)
	case next == nil:
		return Result{OK: true, Revision: e.state.revision, Current: object}
	}
	return e.storeShift(object, *next, true, nil)
}

// approveShift makes the plan again, because an approval counts only for the plan that the approver saw. It returns no state if the shift is
// approved already.
func (e *entry) approveShift(o *v1alpha1.TrafficShift, d *intentpb.DecideShift) (*v1alpha1.ShiftState, field.ErrorList) {
	hash := field.NewPath("planHash")
	switch phase := o.Status.Phase; {
	case d.GetPlanHash() != o.Status.PlanHash:
		return nil, field.ErrorList{field.Invalid(hash, d.GetPlanHash(),
			fmt.Sprintf("must be %q, the hash of the plan: see `pentad shift explain %s`", o.Status.PlanHash, o.Name))}
	case phase.Ended():
		return nil, field.ErrorList{field.Invalid(field.NewPath("status", "phase"), string(phase), "the shift has ended, and each runs once: create another one")}
	case phase != v1alpha1.ShiftPlanned:
		return nil, nil
	}
	if errs := e.validateShiftTimes(o); len(errs) > 0 {
		return nil, errs
	}
	o.Status.ApprovedBy, o.Status.ApprovedAt = d.GetBy(), new(metav1.NewTime(e.at).Rfc3339Copy())
	plan, errs := PlanShift(e.view(), o.Spec.Moves)
	if errs = append(errs, v1alpha1.ShiftConflicts(o, e.state.lookup())...); len(errs) > 0 {
		return nil, errs
	}
	if !apiequality.Semantic.DeepEqual(plan, o.Status.Plan) {
		return nil, field.ErrorList{field.Invalid(hash, d.GetPlanHash(), "is outdated, because the shards have other owners now: delete the shift, and create it again")}
	}
	return &v1alpha1.ShiftState{Phase: v1alpha1.ShiftScheduled, Message: shift.Shorten("approved by " + d.GetBy())}, nil
}

// EncodeStep returns the command for a step of a shift. created is the switchover that the state names, if it names a new one.
func EncodeStep(o *v1alpha1.TrafficShift, next *v1alpha1.ShiftState, created *v1alpha1.Switchover) (*intentpb.StepShift, error) {
	step := &intentpb.StepShift{Shift: o.Name, Uid: string(o.UID), Sequence: o.Status.Sequence}
	var err error
	if step.State, err = json.Marshal(next); err == nil && created != nil {
		step.Switchover, err = json.Marshal(created)
	}
	return step, err
}
