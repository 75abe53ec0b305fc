package registry

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver/actor"
)

// controlRefusals refuses in a dry run what change control would refuse in the state machine. old is nil for a creation, and object
// for a deletion.
func (r references) controlRefusals(ctx context.Context, object, old v1alpha1.Object) field.ErrorList {
	if ctx.Value(dryRunKey{}) == nil {
		return nil
	}
	if object != nil {
		object = object.DeepCopyObject().(v1alpha1.Object)
	}
	return r.intent.Backend.State().View().ControlWrite(actor.From(ctx), object, old, time.Now())
}

// dryRun answers the dry run of a decision with the unchanged object, unless change control would refuse the decision.
func (r *decisionREST) dryRun(ctx context.Context, object v1alpha1.Object, body runtime.Object) (runtime.Object, error) {
	view := r.main.refs.intent.Backend.State().View()
	if errs := view.ControlDecision(actor.From(ctx), object, r.action, body, time.Now()); len(errs) > 0 {
		return nil, r.main.invalid(object.GetName(), errs)
	}
	return object, nil
}

// target returns the object of a decision. A break-glass is stored in the Estate, so it creates one with the defaults if there is none.
func (r *decisionREST) target(ctx context.Context, name string, body runtime.Object, options *metav1.CreateOptions) (runtime.Object, error) {
	object, err := r.main.Get(ctx, name, &metav1.GetOptions{})
	if _, glass := body.(*v1alpha1.BreakGlassRequest); !glass || name != v1alpha1.EstateName || !apierrors.IsNotFound(err) {
		return object, err
	}
	if errs := v1alpha1.ValidateAction(v1alpha1.EstateBreakGlass, body); len(errs) > 0 {
		return nil, r.main.invalid(name, errs)
	}
	estate := &v1alpha1.Estate{ObjectMeta: metav1.ObjectMeta{Name: name}}
	v1alpha1.DefaultEstate(estate)
	if object, err = r.main.Store.Create(ctx, estate, nil, options); apierrors.IsAlreadyExists(err) {
		return r.main.Get(ctx, name, &metav1.GetOptions{})
	}
	return object, err
}
