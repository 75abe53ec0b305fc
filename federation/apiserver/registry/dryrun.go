package registry

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Some tools that deploy a folder of manifests, such as Flux, first try all of them with a dry run, and then apply them
// in turn. An object may then refer to another one in the same folder. So a dry run accepts references to objects that
// aren't declared, with a warning.

type dryRunKey struct{}

func withDryRun(ctx context.Context, dryRun []string) context.Context {
	if len(dryRun) == 0 {
		return ctx
	}
	return context.WithValue(ctx, dryRunKey{}, true)
}

// splitMissing separates references to missing objects from the other errors of a dry run. For a switchover, missing
// references count as errors, because it has no plan without them.
func splitMissing(ctx context.Context, object v1alpha1.Object, errs field.ErrorList) (count, missing field.ErrorList) {
	if _, moves := object.(*v1alpha1.Switchover); moves || ctx.Value(dryRunKey{}) == nil {
		return errs, nil
	}
	for _, err := range errs {
		if err.Type == field.ErrorTypeNotFound {
			missing = append(missing, err)
		} else {
			count = append(count, err)
		}
	}
	return count, missing
}

// levelRefusals refuses in a dry run what the state machine would refuse, because not all servers, agents and relays know it yet.
func (r references) levelRefusals(ctx context.Context, object v1alpha1.Object) field.ErrorList {
	if ctx.Value(dryRunKey{}) == nil {
		return nil
	}
	if err := r.intent.Backend.State().Admits(object); err != nil {
		return field.ErrorList{field.Forbidden(field.NewPath("kind"), err.Error())}
	}
	return nil
}

func (r references) missingWarnings(ctx context.Context, object, old v1alpha1.Object) (all []string) {
	if ctx.Value(dryRunKey{}) == nil {
		return nil
	}
	_, missing := splitMissing(ctx, object, r.refusals(object, old))
	for _, err := range shorten(missing) {
		all = append(all, fmt.Sprintf("%s: %v is not declared yet: declare it before you apply this object", err.Field, err.BadValue))
	}
	return all
}
