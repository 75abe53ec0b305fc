package client

import (
	"context"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Applications returns the client for Applications.
func (c *Client) Applications() Applications {
	return Applications{resourceOf[*v1alpha1.Application, *v1alpha1.ApplicationList](c, v1alpha1.KindApplication)}
}

// Applications is the client for Applications.
type Applications struct {
	Resource[*v1alpha1.Application, *v1alpha1.ApplicationList]
}

// Decide posts a decision, such as v1alpha1.ApplicationRollback, and returns the changed Application.
func (a Applications) Decide(ctx context.Context, name, action string, decision v1alpha1.ApplicationDecision) (*v1alpha1.Application, error) {
	return a.decide(ctx, name, action, &decision)
}

// Releases returns the client for Releases. Only servers create and change them.
func (c *Client) Releases() Resource[*v1alpha1.Release, *v1alpha1.ReleaseList] {
	return resourceOf[*v1alpha1.Release, *v1alpha1.ReleaseList](c, v1alpha1.KindRelease)
}

// Removals returns the client for Removals. Only servers create and change them.
func (c *Client) Removals() Removals {
	return Removals{resourceOf[*v1alpha1.Removal, *v1alpha1.RemovalList](c, v1alpha1.KindRemoval)}
}

// Removals is the client for Removals. v1alpha1.RemovalName gives their names.
type Removals struct {
	Resource[*v1alpha1.Removal, *v1alpha1.RemovalList]
}

// Confirm lets a Removal begin now, or go on after a restore.
func (r Removals) Confirm(ctx context.Context, name string) (*v1alpha1.Removal, error) {
	return r.decide(ctx, name, v1alpha1.ApplicationConfirm, &v1alpha1.ApplicationDecision{})
}
