package client

import (
	"context"
	"fmt"
	"net/url"

	"pentad.dev/pentad/crds/answers"
)

// States returns the agents' last reports about all Applications, from the server that answers first. It needs no leader.
func (a Applications) States(ctx context.Context) (*answers.Applications, error) {
	found := &answers.Applications{}
	if err := a.client.answer(ctx, "/v1/applications", nil, found); err != nil {
		return nil, fmt.Errorf("read the states of applications: %w", err)
	}
	return found, nil
}

// State is States for one Application, with its workloads and problems.
func (a Applications) State(ctx context.Context, name string) (*answers.OneApplication, error) {
	found := &answers.OneApplication{}
	if err := a.client.answer(ctx, "/v1/applications/"+url.PathEscape(name), nil, found); err != nil {
		return nil, fmt.Errorf("read the state of application %q: %w", name, err)
	}
	return found, nil
}
