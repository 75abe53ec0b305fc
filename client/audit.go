package client

import (
	"context"
	"fmt"
	"net/url"

	"pentad.dev/pentad/crds/answers"
)

// Audit returns a part of the audit trail. It needs a role in the Estate, but no leader. docs/guides/access/audit.md lists the parameters.
func (c *Client) Audit(ctx context.Context, query url.Values) (*answers.Audit, error) {
	found := &answers.Audit{}
	if err := c.answer(ctx, "/v1/audit", query, found); err != nil {
		return nil, fmt.Errorf("read the audit trail: %w", err)
	}
	return found, nil
}
