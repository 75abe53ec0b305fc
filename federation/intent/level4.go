package intent

import (
	"encoding/json"
	"errors"

	"google.golang.org/protobuf/proto"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers/trafficshift"
)

// Level 4 has no UpdateStatus, Act or actor. This file converts between them and the commands of that level, which are written until
// the estate is at level 5, and are always read.

// Compatible returns a command in the form that the view's level allows. The status in an UpdateStatus must follow from this view. A
// command without such a form is returned as it is, and is refused because of its level.
func (v View) Compatible(command *intentpb.Command) *intentpb.Command {
	if v.Level() >= contract.Level {
		return command
	}
	old := &intentpb.Command{Id: command.GetId(), ProposedAtUnixMs: command.GetProposedAtUnixMs(), Operation: command.GetOperation()}
	switch a, u := command.GetAct(), command.GetUpdateStatus(); {
	case command.GetApprove().GetIgnorePrecheck():
		approve := proto.CloneOf(command.GetApprove())
		approve.IgnorePrecheck = false
		old.Operation = &intentpb.Command_Approve{Approve: approve}
	case a.GetKind() == v1alpha1.KindTrafficShift && a.GetAction() != v1alpha1.ShiftExtend:
		var d v1alpha1.ShiftDecision
		if json.Unmarshal(a.GetBody(), &d) == nil {
			old.Operation = &intentpb.Command_DecideShift{DecideShift: &intentpb.DecideShift{
				Shift: a.GetName(), Uid: a.GetUid(), Action: a.GetAction(), By: command.GetActor().GetUser(),
				PlanHash: d.PlanHash, Reason: d.Reason, Force: d.Force,
			}}
		}
	case u.GetKind() == v1alpha1.KindTrafficShift:
		if o, ok := find[*v1alpha1.TrafficShift](v.objects, u.GetKind(), u.GetName()); ok && len(u.GetOwned()) <= 1 {
			// A status that has only the ShiftState has the JSON of that state.
			step := &intentpb.StepShift{Shift: o.Name, Uid: u.GetUid(), Sequence: o.Status.Sequence, State: u.GetStatus(), Waits: u.GetWaits()}
			for _, owned := range u.GetOwned() {
				step.Switchover = owned.GetValue()
			}
			old.Operation = &intentpb.Command_StepShift{StepShift: step}
		}
	case u.GetKind() == v1alpha1.KindRegistry:
		var status v1alpha1.RegistryStatus
		if json.Unmarshal(u.GetStatus(), &status) == nil {
			set := &intentpb.SetConditions{}
			for _, c := range status.Conditions {
				set.Conditions = append(set.Conditions, &intentpb.ReportedCondition{
					Kind: u.GetKind(), Name: u.GetName(), Uid: u.GetUid(),
					Type: c.Type, IsTrue: c.Status == metav1.ConditionTrue, Reason: c.Reason, Message: c.Message,
				})
			}
			old.Operation = &intentpb.Command_SetConditions{SetConditions: set}
		}
	}
	return old
}

// stepShift carries out a StepShift as an UpdateStatus.
func (e *entry) stepShift(s *intentpb.StepShift) Result {
	stored, errs := e.target(v1alpha1.KindTrafficShift, s.GetShift(), s.GetUid())
	if len(errs) > 0 {
		return e.refuse(errs)
	}
	status := &stored.decoded.(*v1alpha1.TrafficShift).Status
	var next v1alpha1.ShiftState
	if errs = mustBe(field.NewPath("sequence"), s.GetSequence(), status.Sequence); len(errs) == 0 {
		errs = decodeStrictly("state", s.GetState(), &next)
	}
	if len(errs) > 0 {
		return e.refuse(errs)
	}
	u := &intentpb.UpdateStatus{
		Kind: stored.Kind, Name: stored.Name, Uid: s.GetUid(), ExpectRevision: stored.Revision, Status: s.GetState(), Waits: s.GetWaits(),
	}
	if name := next.Shards.Switchover; name != "" && name != status.Shards.Switchover {
		u.Owned = []*intentpb.Create{{Kind: v1alpha1.KindSwitchover, Name: name, Value: s.GetSwitchover()}}
	}
	return e.applyStep(u, false)
}

// decideShift carries out a DecideShift as an Act.
func (e *entry) decideShift(d *intentpb.DecideShift) Result {
	stored, errs := e.target(v1alpha1.KindTrafficShift, d.GetShift(), d.GetUid())
	if len(errs) > 0 {
		return e.refuse(errs)
	}
	return e.act(stored, d.GetAction(), &v1alpha1.ShiftDecision{PlanHash: d.GetPlanHash(), Reason: d.GetReason(), Force: d.GetForce()}, d.GetBy())
}

// PlanShift returns the shards that the moves of a shift would move now, or what is wrong with them.
func PlanShift(view View, moves []v1alpha1.Move) ([]v1alpha1.PlannedMove, field.ErrorList) {
	return trafficshift.Plan(view, moves)
}

// ShiftSwitchover returns the spec of the switchover for the moves of a shift. Each store keeps its present primary.
func ShiftSwitchover(view View, moves []v1alpha1.Move) v1alpha1.SwitchoverSpec {
	return trafficshift.SwitchoverSpec(view, moves)
}

// Rival returns the name of another running shift that steers one of a shift's services, or an empty string.
func Rival(declared v1alpha1.Lookup, o *v1alpha1.TrafficShift) string {
	return trafficshift.Rival(declared, o)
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

// EncodeStep returns the command for a step of a shift. created is the switchover that the state names, if it names a new one.
func EncodeStep(o *v1alpha1.TrafficShift, next *v1alpha1.ShiftState, created *v1alpha1.Switchover) (*intentpb.StepShift, error) {
	step := &intentpb.StepShift{Shift: o.Name, Uid: string(o.UID), Sequence: o.Status.Sequence}
	var err error
	if step.State, err = json.Marshal(next); err == nil && created != nil {
		step.Switchover, err = json.Marshal(created)
	}
	return step, err
}
