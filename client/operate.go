package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"

	"k8s.io/client-go/rest"

	"pentad.dev/pentad/crds/answers"
)

// Explanation describes the progress of a switchover.
type Explanation = answers.Explanation

// SwitchoverStep is a step of a switchover that has not begun.
type SwitchoverStep = answers.SwitchoverStep

// ExplainSwitchover returns the answer of the first server that responds. Its knowledge of other processes may be a moment old.
func (c *Client) ExplainSwitchover(ctx context.Context, name string) (*Explanation, error) {
	e := &Explanation{}
	err := c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
		data, err := page(r.Get().AbsPath("/pentad/switchovers/" + url.PathEscape(name)).DoRaw(ctx))
		if err != nil {
			return err
		}
		return json.Unmarshal(data, e)
	})
	if err != nil {
		return nil, fmt.Errorf("explain switchover %q: %w", name, err)
	}
	return e, nil
}

// TransferLeadership makes a voter the leader of the federation's servers. If the server is not a voter, the error is ErrOrder.
func (c *Client) TransferLeadership(ctx context.Context, server string) error {
	var leadership struct{}
	err := c.post(ctx, "/pentad/leadership", map[string]string{"to": server}, &leadership)
	if err != nil {
		return fmt.Errorf("transfer the leadership to %q: %w", server, err)
	}
	return nil
}
