package kind

import (
	"context"
	"errors"
	"fmt"
	"slices"

	driver "pentad.dev/pentad/internal/tooling/kind"
)

// started connects a node that has just started to this machine and to the other nodes.
func (p *Provider) started(ctx context.Context, c *cluster) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	node, err := c.node.Find(ctx)
	if err != nil {
		return err
	}
	verb := "add" // fails rather than take a route that appeared since the range was chosen
	if c.routed {
		verb = "replace"
	}
	if err := c.node.RouteMachine(ctx, verb); err != nil {
		return err
	}
	c.routed, c.address = true, node.Address
	return p.connect(ctx)
}

// connect updates the cuts and routes of all nodes. The caller holds the mutex.
func (p *Provider) connect(ctx context.Context) error {
	var nodes []*driver.Cluster
	for _, c := range p.clusters {
		if c.routed {
			nodes = append(nodes, c.node)
		}
	}
	return errors.Join(p.applyCuts(ctx), p.driver.Connect(ctx, nodes...))
}

// applyCuts makes each running node drop its packets for the clusters from which it is cut off. The caller holds the mutex.
func (p *Provider) applyCuts(ctx context.Context) error {
	var errs []error
	for _, from := range p.clusters {
		var destinations []string
		for _, to := range p.clusters {
			if p.cuts[[2]*cluster{from, to}] {
				destinations = append(destinations, to.node.Pods().String(), to.address)
			}
		}
		if from.address != "" {
			errs = append(errs, from.drop(ctx, destinations))
		}
	}
	return errors.Join(errs...)
}

// drop adds and deletes rules until the node drops the packets for exactly these destinations. It ignores empty ones.
func (c *cluster) drop(ctx context.Context, destinations []string) error {
	for _, to := range slices.Concat(destinations, c.dropped) {
		has, wanted := slices.Index(c.dropped, to), slices.Contains(destinations, to)
		if to == "" || wanted == (has >= 0) {
			continue
		}
		verb, next := "add", append(slices.Clone(c.dropped), to)
		if !wanted {
			verb, next = "del", slices.Concat(c.dropped[:has], c.dropped[has+1:])
		}
		if _, err := c.node.Exec(ctx, "ip", "rule", verb, "to", to, "blackhole", "pref", "100"); err != nil {
			return err
		}
		c.dropped = next
	}
	return nil
}

// Cut implements kube.Provider. The cut also holds after either cluster restarts.
func (p *Provider) Cut(ctx context.Context, a, b string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	from, to := p.clusters[a], p.clusters[b]
	if from == nil || to == nil || from == to {
		return fmt.Errorf("cut between %q and %q: name two different clusters that this provider has started", a, b)
	}
	p.cuts[[2]*cluster{from, to}], p.cuts[[2]*cluster{to, from}] = true, true
	return p.applyCuts(ctx)
}

// Heal implements kube.Provider.
func (p *Provider) Heal(ctx context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.cuts)
	return p.applyCuts(ctx)
}
