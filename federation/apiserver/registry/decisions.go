package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/registry/rest"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver/actor"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// maxReason is the largest length of an abort's reason, in bytes.
const maxReason = 1 << 10

// planHash is the field in the state machine's error if an approval is for another plan.
const planHash = "planHash"

// decisionREST is the subresource for an action. A decision that is posted to it becomes a typed command. Only the state
// machine decides whether the command is legal. The answer is the object after the command.
type decisionREST struct {
	main   *mainREST
	action string
	// body returns an empty object of the posted type.
	body   func() runtime.Object
	decide decision
}

// decision checks the posted object, and returns the command for the object as this server has it.
type decision func(main *mainREST, ctx context.Context, body runtime.Object, object v1alpha1.Object) (*intentpb.Command, error)

var (
	_ rest.NamedCreater    = (*decisionREST)(nil)
	_ rest.StorageMetadata = (*decisionREST)(nil)
)

// decisionOf returns the decision for an action of a kind. Switchovers have commands of their own; all other kinds use Act.
func decisionOf(kind, action string) decision {
	if kind == v1alpha1.KindSwitchover {
		return map[string]decision{"approve": (*mainREST).approve, "abort": (*mainREST).abort}[action]
	}
	return func(r *mainREST, _ context.Context, body runtime.Object, object v1alpha1.Object) (*intentpb.Command, error) {
		if errs := v1alpha1.ValidateAction(action, body); len(errs) > 0 {
			return nil, r.invalid(object.GetName(), errs)
		}
		if withMetadata, ok := body.(metav1.ObjectMetaAccessor); ok { // it means nothing here, and may be large
			*withMetadata.GetObjectMeta().(*metav1.ObjectMeta) = metav1.ObjectMeta{}
		}
		encoded, err := json.Marshal(body)
		return &intentpb.Command{Operation: &intentpb.Command_Act{Act: &intentpb.Act{
			Kind: kind, Name: object.GetName(), Uid: string(object.GetUID()), Action: action, Body: encoded,
		}}}, err
	}
}

// New implements rest.Storage.
func (r *decisionREST) New() runtime.Object { return r.body() }

// Destroy implements rest.Storage. The main resource releases everything.
func (r *decisionREST) Destroy() {}

// ProducesMIMETypes implements rest.StorageMetadata.
func (r *decisionREST) ProducesMIMETypes(string) []string { return nil }

// ProducesObject implements rest.StorageMetadata.
func (r *decisionREST) ProducesObject(string) any { return r.main.New() }

// Create implements rest.NamedCreater.
func (r *decisionREST) Create(ctx context.Context, name string, body runtime.Object, validate rest.ValidateObjectFunc,
	options *metav1.CreateOptions) (runtime.Object, error) {
	obj, err := r.target(ctx, name, body, options)
	if err != nil {
		return nil, err
	}
	if err := r.main.authorize(ctx, name, Write{Old: obj.(v1alpha1.Object), Action: r.action}); err != nil {
		return nil, err
	}
	noteReason(ctx, body)
	command, err := r.decide(r.main, ctx, body, obj.(v1alpha1.Object))
	if err != nil {
		return nil, err
	}
	ignored, err := r.main.precheck(ctx, body, obj)
	if err != nil {
		return nil, err
	}
	if validate != nil {
		if err := validate(ctx, body); err != nil {
			return nil, err
		}
	}
	if len(options.DryRun) > 0 {
		return r.dryRun(ctx, obj.(v1alpha1.Object), body)
	}
	if s, ok := obj.(*v1alpha1.Switchover); ok && s.Status.Phase == v1alpha1.PhasePlanned && command.GetApprove().GetPlanHash() == s.Status.PlanHash {
		if err := r.main.refs.makeWay(ctx, s); err != nil {
			return nil, err
		}
	}
	result, err := r.main.refs.intent.Command(ctx, name, command)
	if err != nil {
		return nil, err
	}
	if len(result.Refused) > 0 {
		return nil, r.refused(name, result)
	}
	r.main.reportIgnored(ctx, obj, ignored)
	return r.after(ctx, name, result)
}

// refused returns the error for a refused command: 409 if the approved plan isn't the present one, and 422 for
// everything else.
func (r *decisionREST) refused(name string, result intent.Result) error {
	invalid := r.main.invalid(name, result.Errors())
	for _, refused := range result.Refused {
		if refused.Field == planHash {
			return r.main.planConflict(name, refused.Message, invalid.(*apierrors.StatusError).ErrStatus.Details.Causes)
		}
	}
	return invalid
}

// after returns the object after the command.
func (r *decisionREST) after(ctx context.Context, name string, result intent.Result) (runtime.Object, error) {
	if result.Current == nil {
		return r.main.Get(ctx, name, &metav1.GetOptions{})
	}
	return r.main.decode(result.Current)
}

func (r *mainREST) approve(ctx context.Context, body runtime.Object, object v1alpha1.Object) (*intentpb.Command, error) {
	approval, s := body.(*v1alpha1.SwitchoverApproval), object.(*v1alpha1.Switchover)
	if r.planted.AnyPlan.Active() {
		approval.PlanHash = s.Status.PlanHash
	}
	path := field.NewPath(planHash)
	if approval.PlanHash == "" {
		return nil, r.invalid(s.Name, field.ErrorList{field.Required(path,
			"must be the status.planHash of the plan that you approve")})
	}
	if approval.PlanHash != s.Status.PlanHash {
		message := fmt.Sprintf("must be %q, the hash of the present plan: check status.plan again", s.Status.PlanHash)
		return nil, r.planConflict(s.Name, message, []metav1.StatusCause{{
			Type: metav1.CauseTypeFieldValueInvalid, Field: planHash,
			Message: field.Invalid(path, approval.PlanHash, message).ErrorBody(),
		}})
	}
	approver := ""
	if who, ok := actor.User(ctx); ok {
		approver = who.GetName()
	}
	return &intentpb.Command{Operation: &intentpb.Command_Approve{Approve: &intentpb.Approve{
		Switchover: s.Name, Uid: string(s.UID), PlanHash: approval.PlanHash, Approver: approver, IgnorePrecheck: approval.IgnorePrecheck,
	}}}, nil
}

func (r *mainREST) abort(ctx context.Context, body runtime.Object, object v1alpha1.Object) (*intentpb.Command, error) {
	reason, s := body.(*v1alpha1.SwitchoverAbort).Reason, object.(*v1alpha1.Switchover)
	if len(reason) > maxReason {
		return nil, r.invalid(s.Name, field.ErrorList{field.TooLong(field.NewPath("reason"), reason, maxReason)})
	}
	if who, ok := actor.User(ctx); ok {
		reason = fmt.Sprintf("by %s: %s", who.GetName(), cmp.Or(reason, "no reason given"))
	}
	return &intentpb.Command{Operation: &intentpb.Command_Abort{Abort: &intentpb.Abort{
		Switchover: s.Name, Uid: string(s.UID), Reason: reason,
	}}}, nil
}

// planConflict returns a conflict error, so that the caller checks the plan again.
func (r *mainREST) planConflict(name, message string, causes []metav1.StatusCause) error {
	err := apierrors.NewConflict(r.refs.intent.Resource.GroupResource(), name, fmt.Errorf("%s %s", planHash, message))
	err.ErrStatus.Details.Causes = causes
	return err
}
