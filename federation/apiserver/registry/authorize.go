package registry

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Write is a change of one object.
type Write struct {
	// Old is the stored object, or nil for a creation.
	Old v1alpha1.Object
	// New is the object in the request, after any patch and before validation. It is nil for a deletion and for a decision.
	New v1alpha1.Object
	// Action is the subresource of a decision, or empty.
	Action string
}

// authorize runs before anything else looks at a write. The library's admission would be too late: it runs after validation, and after a
// Disaster has aborted the switchovers in its way.
func (r *mainREST) authorize(ctx context.Context, name string, w Write) error {
	if r.authorizer == nil || r.authorizer(ctx, w) == nil {
		return nil
	}
	_ = r.refs.catchUp(ctx) // this replica may lack a new Tenant or plan; without a quorum, the refusal stands
	if err := r.authorizer(ctx, w); err != nil {
		return apierrors.NewForbidden(r.DefaultQualifiedResource, name, err)
	}
	return nil
}
