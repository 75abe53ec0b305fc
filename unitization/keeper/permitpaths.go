package keeper

import (
	"cmp"
	"context"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

// permitPaths requests permits from the agent and from a relay at the same time. So the loss of one of them costs no time, and the precheck
// knows that the other one works (STORE-49). A client is nil if the configuration has no address for it. With Config.twoRelays, the first
// relay takes the agent's place.
type permitPaths struct{ agent, relays *stream.Client }

// dialPermits returns the paths in the configuration. metrics may be nil.
func (k *Keeper) dialPermits(holder permit.Holder, metrics prometheus.Registerer) (_ *permitPaths, err error) {
	dial := func(role identity.Role, addresses []string, config stream.ClientConfig) (*stream.Client, error) {
		if len(addresses) == 0 {
			return nil, nil
		}
		for _, address := range addresses {
			config.Peers = append(config.Peers, stream.Peer{Name: address, Address: address, TLS: k.identity.Client(role)})
		}
		config.Holder, config.Log = holder, k.log.With("from", string(role))
		config.Dial, config.Clock = k.host.Dial, k.host.Clock
		config.Open = &permitpb.Open{
			Holder: permitpb.Holder_HOLDER_STORE, Name: k.config.Store + "." + k.config.Center, Center: k.config.Center, Stores: []string{k.config.Store},
		}
		return stream.NewClient(config)
	}
	var p permitPaths
	role, first, relays := identity.RoleAgent, k.config.Agent.Permits, k.config.Relays
	if k.config.twoRelays() {
		role, first, relays = identity.RoleRelay, relays[:1], relays[1:]
	}
	if p.agent, err = dial(role, first, stream.ClientConfig{Metrics: metrics}); err != nil {
		return nil, err
	}
	p.relays, err = dial(identity.RoleRelay, relays, stream.ClientConfig{})
	return &p, err
}

// twoRelays reports whether both paths lead to relays. That is so in Kubernetes, where the agent grants no permits.
func (c *Config) twoRelays() bool { return len(c.Agent.Permits) == 0 && len(c.Relays) > 1 }

func (p *permitPaths) clients() (all []*stream.Client) {
	for _, c := range []*stream.Client{p.agent, p.relays} {
		if c != nil {
			all = append(all, c)
		}
	}
	return all
}

// Run requests permits until ctx ends.
func (p *permitPaths) Run(ctx context.Context) error {
	var running sync.WaitGroup
	for _, c := range p.clients() {
		running.Go(func() { _ = c.Run(ctx) }) // it never fails
	}
	running.Wait()
	return nil
}

// Ask requests a permit on each path now.
func (p *permitPaths) Ask() {
	for _, c := range p.clients() {
		c.Ask()
	}
}

// Paths returns the state of each path, or nil for one that is not configured.
func (p *permitPaths) Paths() (agent, relays *stream.ClientStatus) {
	status := func(c *stream.Client) *stream.ClientStatus {
		if c == nil {
			return nil
		}
		s := c.Status()
		return &s
	}
	return status(p.agent), status(p.relays)
}

// check returns the check of the paths on which a client requests this member's permits.
func (p *permits) check(client permitClient) fence.Check {
	if p.twoRelays {
		return twoRelaysCheck(client.Paths())
	}
	return permitCheck(client.Paths())
}

// permitCheck says whether the member would get a permit if it were the primary, and whether it would keep it after the loss of one process.
func permitCheck(agent, relays *stream.ClientStatus) fence.Check {
	agentProblem, agentRemedy := pathProblem(agent, "the agent", "agent.permits")
	relayProblem, relayRemedy := pathProblem(relays, "a relay", "relays")
	check := fence.Check{Name: fence.CheckPermit, Light: fence.Yellow}
	switch {
	case agentProblem == "" && relayProblem == "":
		check.Light, check.Finding = fence.Green, "the agent and a relay grant permits"
	case agentProblem == "":
		check.Finding, check.Remedy = "only the agent grants permits, so its failure would halt the primary: "+relayProblem, relayRemedy
	case relayProblem == "":
		check.Finding, check.Remedy = "only relays grant permits: "+agentProblem, agentRemedy
	default:
		check.Light, check.Finding, check.Remedy = fence.Red, "the member gets no permit: "+agentProblem+"; "+relayProblem, agentRemedy
	}
	return check
}

// twoRelaysCheck is permitCheck for a keeper whose paths both lead to relays.
func twoRelaysCheck(first, others *stream.ClientStatus) fence.Check {
	firstProblem, firstRemedy := pathProblem(first, "the first relay", "relays")
	otherProblem, otherRemedy := pathProblem(others, "another relay", "relays")
	check := fence.Check{Name: fence.CheckPermit, Light: fence.Yellow, Remedy: cmp.Or(firstRemedy, otherRemedy)}
	switch {
	case firstProblem == "" && otherProblem == "":
		check.Light, check.Finding = fence.Green, "two relays grant permits"
	case firstProblem == "" || otherProblem == "":
		check.Finding = "only one relay is known to grant permits: " + firstProblem + otherProblem
	default:
		check.Light, check.Finding = fence.Red, "the member gets no permit: "+firstProblem+"; "+otherProblem
	}
	return check
}

// pathProblem returns why a path brings no permit, and what to do. Both are empty if it works.
func pathProblem(s *stream.ClientStatus, who, field string) (problem, remedy string) {
	switch {
	case s == nil:
		return "the keeper's configuration has no " + field, "set " + field + " to the listen.grpc of " + who + " in this center, and reload the keeper"
	case s.Left > 0:
		return "", ""
	case s.Peer != "":
		return who + " answers, but has no permit itself", "check that " + who + " reaches a quorum of servers, and that the servers are not of an earlier release"
	}
	return who + " grants none: " + s.Error, "check " + field + ", and that " + who + " runs and is not of an earlier release"
}
