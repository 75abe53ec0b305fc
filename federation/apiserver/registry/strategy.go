package registry

import (
	"context"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/storage/names"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"pentad.dev/pentad/crds/v1alpha1"
)

// strategy prepares objects as the state machine requires. It computes the generation. It also computes the status, or
// keeps it if only the state machine knows it.
type strategy struct {
	runtime.ObjectTyper
	names.NameGenerator
	refs references
}

// NamespaceScoped implements the strategies. No kind has namespaces.
func (strategy) NamespaceScoped() bool { return false }

// AllowCreateOnUpdate implements rest.RESTUpdateStrategy.
func (strategy) AllowCreateOnUpdate(context.Context) bool { return false }

// AllowUnconditionalUpdate implements rest.RESTUpdateStrategy.
func (strategy) AllowUnconditionalUpdate(context.Context) bool { return true }

// Canonicalize implements the strategies.
func (strategy) Canonicalize(runtime.Object) {}

// PrepareForCreate implements rest.RESTCreateStrategy. It ignores the status in the request, as Kubernetes does.
func (s strategy) PrepareForCreate(ctx context.Context, obj runtime.Object) {
	object := obj.(v1alpha1.Object)
	object.SetGeneration(1)
	noteCause(ctx, object, nil)
	stampPause(ctx, object, nil, time.Now())
	stampDrain(ctx, object, nil, time.Now())
	if !s.refs.planted.StatusFromCaller.Active() {
		v1alpha1.CopyStatus(object, v1alpha1.New(v1alpha1.KindOf(object)))
	}
	v1alpha1.DeriveStatus(object, s.refs.lookup())
}

// PrepareForUpdate implements rest.RESTUpdateStrategy. It ignores the status in the request, as Kubernetes does.
func (s strategy) PrepareForUpdate(ctx context.Context, obj, old runtime.Object) {
	object, was := obj.(v1alpha1.Object), old.(v1alpha1.Object)
	noteCause(ctx, object, was)
	stampPause(ctx, object, was, time.Now())
	stampDrain(ctx, object, was, time.Now())
	generation := was.GetGeneration()
	if !v1alpha1.SpecEqual(object, was) {
		generation++
	}
	object.SetGeneration(generation)
	if !s.refs.planted.StatusFromCaller.Active() {
		v1alpha1.CopyStatus(object, was)
	}
	v1alpha1.DeriveStatus(object, s.refs.lookup())
}

// Validate implements rest.RESTCreateStrategy.
func (s strategy) Validate(ctx context.Context, obj runtime.Object) field.ErrorList {
	object := obj.(v1alpha1.Object)
	errs, _ := splitMissing(ctx, object, append(explainTimes(object, v1alpha1.Validate(object)), s.refs.refusals(object, nil)...))
	errs = append(errs, s.refs.levelRefusals(ctx, object)...)
	errs = append(errs, s.refs.controlRefusals(ctx, object, nil)...)
	return shorten(errs)
}

// ValidateUpdate implements rest.RESTUpdateStrategy. The generic code has validated metadata already.
func (s strategy) ValidateUpdate(ctx context.Context, obj, old runtime.Object) field.ErrorList {
	object, was := obj.(v1alpha1.Object), old.(v1alpha1.Object)
	var errs field.ErrorList
	for _, err := range explainTimes(object, v1alpha1.Validate(object)) {
		if !strings.HasPrefix(err.Field, "metadata.") {
			errs = append(errs, err)
		}
	}
	errs = append(errs, v1alpha1.ValidateUpdate(object, was)...)
	errs, _ = splitMissing(ctx, object, append(errs, s.refs.refusals(object, was)...))
	errs = append(errs, s.refs.levelRefusals(ctx, object)...)
	errs = append(errs, s.refs.controlRefusals(ctx, object, was)...)
	return shorten(errs)
}

// maxErrors is the largest number of errors in one answer.
const maxErrors = 20

// shorten shortens a list of errors, because a generated object may have the same error thousands of times.
func shorten(errs field.ErrorList) field.ErrorList {
	if more := len(errs) - maxErrors; more > 0 {
		return append(errs[:maxErrors:maxErrors], field.Forbidden(field.NewPath("spec"), fmt.Sprintf("%d more errors are not listed",
			more)))
	}
	return errs
}

// WarningsOnCreate implements rest.RESTCreateStrategy.
func (s strategy) WarningsOnCreate(ctx context.Context, obj runtime.Object) []string {
	return append(s.refs.warnings(ctx, obj.(v1alpha1.Object), nil), s.refs.precheck.warnings(ctx, obj)...)
}

// WarningsOnUpdate implements rest.RESTUpdateStrategy.
func (s strategy) WarningsOnUpdate(ctx context.Context, obj, old runtime.Object) []string {
	return s.refs.warnings(ctx, obj.(v1alpha1.Object), old.(v1alpha1.Object))
}

// GetResetFields excludes status from the fields that server-side apply tracks.
func (strategy) GetResetFields() map[fieldpath.APIVersion]*fieldpath.Set {
	return map[fieldpath.APIVersion]*fieldpath.Set{
		fieldpath.APIVersion(v1alpha1.GroupVersion.String()): fieldpath.NewSet(fieldpath.MakePathOrDie("status")),
	}
}
