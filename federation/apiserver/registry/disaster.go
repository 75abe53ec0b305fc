package registry

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// beginCreate runs before the validation of a new object, also for server-side apply.
func (r references) beginCreate(ctx context.Context, object runtime.Object, options *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
	finish := func(context.Context, bool) {}
	s, ok := object.(*v1alpha1.Switchover)
	if !ok || len(options.DryRun) > 0 || len(v1alpha1.Validate(s))+len(v1alpha1.ValidateReferences(s, nil, r.lookup())) > 0 {
		return finish, nil
	}
	if _, exists := r.intent.Backend.State().View().Get(v1alpha1.KindSwitchover, s.Name); exists {
		return finish, nil
	}
	return finish, r.makeWay(ctx, s)
}

// makeWay aborts the planned switchovers that wait for replicas, if only their locks stop a Disaster. That wait may take an hour, and has
// moved nothing yet.
func (r references) makeWay(ctx context.Context, s *v1alpha1.Switchover) error {
	if s.Spec.Mode != v1alpha1.SwitchoverDisaster || s.Spec.DryRun || r.precheck.Unready == nil || time.Now().After(intent.Deadline(s)) {
		return nil
	}
	waits := func(name string) bool { return r.precheck.Unready(name) != "" }
	for _, abort := range intent.InTheWay(r.intent.Backend.State().View(), s, waits) {
		if _, err := r.intent.Command(ctx, abort.Name, &intentpb.Command{Operation: &intentpb.Command_Abort{Abort: &intentpb.Abort{
			Switchover: abort.Name, Uid: abort.UID, Reason: "it waited for replicas, and the Disaster " + s.Name + " goes first",
		}}}); err != nil {
			return err
		}
		if err := r.catchUp(ctx); err != nil {
			return err
		}
	}
	return nil
}
