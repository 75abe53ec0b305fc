package client

import (
	"context"
	"fmt"

	"pentad.dev/pentad/crds/answers"
)

// Jobs returns the jobs that run once in a unit, as one server knows them. It needs no quorum.
func (c *Client) Jobs(ctx context.Context) (*answers.Jobs, error) {
	found := &answers.Jobs{}
	if err := c.answer(ctx, "/v1/jobs", nil, found); err != nil {
		return nil, fmt.Errorf("list the jobs: %w", err)
	}
	return found, nil
}
