package client

import (
	"context"
	"fmt"
	"net/url"

	"pentad.dev/pentad/crds/answers"
)

// StoreStates returns the members and the precheck of all Stores, from the server that answers first. It needs no leader.
func (c *Client) StoreStates(ctx context.Context) (*answers.Stores, error) {
	found := &answers.Stores{}
	if err := c.answer(ctx, "/v1/stores", nil, found); err != nil {
		return nil, fmt.Errorf("read the states of stores: %w", err)
	}
	return found, nil
}

// StoreState is StoreStates for one Store. It also returns the store's last moves.
func (c *Client) StoreState(ctx context.Context, name string) (*answers.OneStore, error) {
	found := &answers.OneStore{}
	if err := c.answer(ctx, "/v1/stores/"+url.PathEscape(name), nil, found); err != nil {
		return nil, fmt.Errorf("read the state of store %q: %w", name, err)
	}
	return found, nil
}
