package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/mark"
)

// LoadTests returns the client for LoadTests.
func (c *Client) LoadTests() LoadTests {
	return LoadTests{resourceOf[*v1alpha1.LoadTest, *v1alpha1.LoadTestList](c, v1alpha1.KindLoadTest)}
}

// LoadTests is the client for LoadTests.
type LoadTests struct {
	Resource[*v1alpha1.LoadTest, *v1alpha1.LoadTestList]
}

// Approve approves the test with this status.planHash. Where the Estate asks for two approvers, the first leaves the test Planned.
func (t LoadTests) Approve(ctx context.Context, name, planHash string) (*v1alpha1.LoadTest, error) {
	return t.decide(ctx, name, v1alpha1.LoadTestApprove, &v1alpha1.LoadTestDecision{PlanHash: planHash})
}

// Stop stops a test. Repeating it has no effect.
func (t LoadTests) Stop(ctx context.Context, name, reason string) (*v1alpha1.LoadTest, error) {
	return t.decide(ctx, name, v1alpha1.LoadTestStop, &v1alpha1.LoadTestDecision{Reason: reason})
}

// Explain returns the state of a test, as the server that answers first sees it. It needs no leader, and doesn't keep the test alive.
func (t LoadTests) Explain(ctx context.Context, name string) (*answers.LoadTest, error) {
	found := &answers.LoadTest{}
	if err := t.client.answer(ctx, "/v1/loadtests/"+url.PathEscape(name), nil, found); err != nil {
		return nil, fmt.Errorf("explain load test %q: %w", name, err)
	}
	return found, nil
}

// Heartbeat keeps a test alive, and returns its state as the leader sees it. Call it four times a second from the test's creation on. It
// fails after 1.5 s, when the leader stops a running test.
func (t LoadTests) Heartbeat(ctx context.Context, name, credential string) (*answers.LoadTest, error) {
	ctx, cancel := context.WithTimeout(ctx, mark.HeartbeatTimeout)
	defer cancel()
	found := &answers.LoadTest{}
	err := t.client.rounds(ctx, func(e endpoint) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, mark.HeartbeatTimeout/2)
		defer cancel()
		data, err := page(e.rest.Post().AbsPath("/v1/loadtests", name, "heartbeat").SetHeader(mark.Header, credential).DoRaw(ctx))
		if err != nil {
			return mayRecover(err), err
		}
		return false, json.Unmarshal(data, found)
	})
	if err != nil {
		return nil, fmt.Errorf("send a heartbeat of load test %q: %w", name, err)
	}
	return found, nil
}
