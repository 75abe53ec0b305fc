package client

import (
	"context"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Stores returns the client for Stores.
func (c *Client) Stores() Resource[*v1alpha1.Store, *v1alpha1.StoreList] {
	return resourceOf[*v1alpha1.Store, *v1alpha1.StoreList](c, v1alpha1.KindStore)
}

// Unitizations returns the client for Unitizations.
func (c *Client) Unitizations() Resource[*v1alpha1.Unitization, *v1alpha1.UnitizationList] {
	return resourceOf[*v1alpha1.Unitization, *v1alpha1.UnitizationList](c, v1alpha1.KindUnitization)
}

// Switchovers returns the client for Switchovers.
func (c *Client) Switchovers() Switchovers {
	return Switchovers{resourceOf[*v1alpha1.Switchover, *v1alpha1.SwitchoverList](c, v1alpha1.KindSwitchover)}
}

// Switchovers is the client for Switchovers. It can also approve and abort them.
type Switchovers struct {
	Resource[*v1alpha1.Switchover, *v1alpha1.SwitchoverList]
}

// Approve approves the plan of a switchover, which begins it, and returns the changed Switchover. planHash is the status.planHash
// of the plan that the caller has seen. If the plan has changed, the error is a conflict (apierrors.IsConflict). If the switchover
// can't begin, the error is invalid (apierrors.IsInvalid), with causes. Repeating an approval has no effect.
func (s Switchovers) Approve(ctx context.Context, name, planHash string) (*v1alpha1.Switchover, error) {
	return s.approve(ctx, name, &v1alpha1.SwitchoverApproval{PlanHash: planHash})
}

// ApproveIgnoringPrecheck is like Approve, but also begins a switchover while a check of one of its stores or target cells is red. The server
// records that in its audit log and in an event.
func (s Switchovers) ApproveIgnoringPrecheck(ctx context.Context, name, planHash string) (*v1alpha1.Switchover, error) {
	return s.approve(ctx, name, &v1alpha1.SwitchoverApproval{PlanHash: planHash, IgnorePrecheck: true})
}

func (s Switchovers) approve(ctx context.Context, name string, approval *v1alpha1.SwitchoverApproval) (*v1alpha1.Switchover, error) {
	approval.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("SwitchoverApproval"))
	return s.decide(ctx, name, "approve", approval)
}

// Abort rolls a switchover back, and returns the changed Switchover. If the switchover is committed or has ended, the error is
// invalid (apierrors.IsInvalid), with causes. Repeating an abort has no effect.
func (s Switchovers) Abort(ctx context.Context, name, reason string) (*v1alpha1.Switchover, error) {
	abort := &v1alpha1.SwitchoverAbort{Reason: reason}
	abort.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("SwitchoverAbort"))
	return s.decide(ctx, name, "abort", abort)
}
