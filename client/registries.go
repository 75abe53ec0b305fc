package client

import (
	"context"
	"fmt"
	"net/url"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// Registries returns the client for Registries.
func (c *Client) Registries() Registries {
	return Registries{resourceOf[*v1alpha1.Registry, *v1alpha1.RegistryList](c, v1alpha1.KindRegistry)}
}

// Registries is the client for Registries.
type Registries struct {
	Resource[*v1alpha1.Registry, *v1alpha1.RegistryList]
}

// States returns the agents' last reports about all Registries, from the server that answers first. It needs no leader.
func (r Registries) States(ctx context.Context) (*answers.Registries, error) {
	found := &answers.Registries{}
	if err := r.client.answer(ctx, "/v1/registries", nil, found); err != nil {
		return nil, fmt.Errorf("read the states of registries: %w", err)
	}
	return found, nil
}

// State is States for one Registry.
func (r Registries) State(ctx context.Context, name string) (*answers.OneRegistry, error) {
	found := &answers.OneRegistry{}
	if err := r.client.answer(ctx, "/v1/registries/"+url.PathEscape(name), nil, found); err != nil {
		return nil, fmt.Errorf("read the state of registry %q: %w", name, err)
	}
	return found, nil
}
