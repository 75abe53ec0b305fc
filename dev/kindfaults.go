package dev

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/tooling/kind"
)

const (
	// contactWithin is the longest time since the last contact with a live agent.
	contactWithin = 5 * time.Second
	// askWithin limits the questions about a cluster's state. It is below silenceLimit.
	askWithin = 30 * time.Second
)

// memberReady returns an error unless a server has contact with the cluster's agent, and both relays say that they are ready. The
// status of pods is no evidence: a restarted cluster shows the one from before its death.
func (s *Site) memberReady(ctx context.Context, m member) error {
	c, err := s.Client(declareWithin)
	if err != nil {
		return err
	}
	defer c.Close()
	if !inContact(ctx, c, m.spec.Name) {
		return errors.New("no server has contact with its agent")
	}
	for i, relay := range manifest.RelayNames() {
		path := fmt.Sprintf("/api/v1/namespaces/%s/pods/%s-%d:%d/proxy/readyz", manifest.Namespace, manifest.Relay, i, manifest.RelayAdminPort)
		if _, err := m.Kubectl(ctx, nil, "get", "--request-timeout=10s", "--raw", path); err != nil {
			return fmt.Errorf("%s does not say that it is ready\n%w", relay, err)
		}
	}
	return nil
}

func inContact(ctx context.Context, c *client.Client, cluster string) bool {
	live := func(c server.ClusterStatus) bool { return c.Name == cluster && c.Heard && c.Age < contactWithin }
	for _, answer := range c.Statuses(ctx, contactWithin) {
		var status struct{ Clusters []server.ClusterStatus }
		if json.Unmarshal(answer.Page, &status) == nil && slices.ContainsFunc(status.Clusters, live) {
			return true
		}
	}
	return false
}

// memberStatus describes a kind cluster like a process.
func (s *Site) memberStatus(ctx context.Context, spec Spec) ProcessStatus {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	m := s.members.in(target{kindProcess, spec.Name})[0]
	p := ProcessStatus{Name: spec.Name, Region: spec.Region, Center: spec.Center, State: ProcessReady}
	node, err := m.Find(ctx)
	if errors.Is(err, kind.ErrNotFound) || err == nil && !node.Running {
		p.State, p.Reason = ProcessDead, "container "+m.Container()+" does not run"
		return p
	}
	if err == nil {
		err = s.memberReady(ctx, m)
	}
	if err != nil {
		p.State = ProcessNotReady
		p.Reason, _, _ = strings.Cut(err.Error(), "\n")
	}
	return p
}

// switchMembers starts or kills the clusters of a target, and returns the names of those that it has changed. It finishes also if the
// caller leaves, so that the routes fit the clusters that run.
func (f *faults) switchMembers(ctx context.Context, t target, run bool) (changed []string, err error) {
	members := f.site.members.in(t)
	if len(members) == 0 {
		return nil, nil
	}
	f.switching.Lock()
	defer f.switching.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askWithin)
	defer cancel()
	for _, m := range members {
		node, err := m.Find(ctx)
		switch {
		case errors.Is(err, kind.ErrNotFound):
			return nil, fmt.Errorf("%w: restart pentad dev to create it again", err)
		case err != nil:
		case node.Running == run:
			continue
		case run:
			err = m.Start(ctx)
		default:
			err = m.Kill(ctx)
		}
		if err != nil {
			return nil, err
		}
		changed = append(changed, m.spec.Name)
	}
	return changed, f.site.connectMembers(ctx)
}
