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
type Explanation struct {
	// Waiting says what the switchover waits for, and what an operator can do.
	Waiting string `json:"waiting"`
	// Details are the last reports of the processes that the switchover waits for, or that a report is missing.
	Details []string `json:"details,omitempty"`
	// Steps are the steps that would follow if the switchover began now. Empty after it has begun.
	Steps []SwitchoverStep `json:"steps,omitempty"`
	// Precheck has the checks of the plan's stores that have keepers. Empty after the switchover has begun.
	Precheck []answers.StorePrecheck `json:"precheck,omitempty"`
	// Moves has the measurements of these stores. Empty before the switchover has begun.
	Moves []answers.StoreMove `json:"moves,omitempty"`
}

// SwitchoverStep is a step of a switchover that has not begun.
type SwitchoverStep struct {
	Phase string `json:"phase"`
	// Does describes the step.
	Does string `json:"does"`
	// Problems are reasons why the step would be delayed or fail. Empty: all checks pass.
	Problems []string `json:"problems,omitempty"`
	// Takes is the expected duration of the step.
	Takes string `json:"takes"`
}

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
