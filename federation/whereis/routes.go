package whereis

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

// routes say where the callers of each center are sent. Ports with the same route share one.
func (e *Estate) routes(s *catalog.Service) (all []answers.Route) {
	for _, from := range e.callers {
		first, seen := len(all), s.SeenFrom(from.Network)
		for _, p := range s.Ports {
			r := route(from, seen, p.GetName())
			at := slices.IndexFunc(all[first:], func(o answers.Route) bool {
				return o.Problem == r.Problem && reflect.DeepEqual(o.Tiers, r.Tiers) && slices.Equal(o.OtherNetworks, r.OtherNetworks)
			})
			if at < 0 {
				all = append(all, r)
				continue
			}
			all[first+at].Ports = append(all[first+at].Ports, p.GetName())
		}
	}
	return all
}

func route(from tiers.From, s *catalog.Service, port string) answers.Route {
	r := answers.Route{Center: from.Center, Region: from.Region, Network: from.Network, Ports: []string{port}}
	for _, c := range s.Clusters {
		if c.OtherNetwork && !from.Crosses(s, &c, port) {
			r.OtherNetworks = append(r.OtherNetworks, c.Cluster)
		}
	}
	arranged, state := from.Arrange(from.Tiers(s, port))
	for _, shares := range arranged {
		r.Tiers = append(r.Tiers, answers.Tier{Targets: targets(shares, state, 1)})
	}
	if len(arranged) > 0 && len(s.Weights(from.Center))+len(splitOf(s)) > 0 {
		r.Tiers = divided(from, s, port, r.Tiers)
	}
	for _, tier := range r.Tiers {
		for i := range tier.Targets {
			tier.Targets[i].Percent = math.Round(tier.Targets[i].Percent*10) / 10
		}
	}
	switch {
	case len(arranged) == 0:
		r.Problem = "calls fail: there is no endpoint that callers here may use"
	case state != modelpb.EndpointState_ENDPOINT_STATE_READY:
		r.Problem = "no endpoint is ready, so calls go to those that are not"
	}
	return r
}

func splitOf(s *catalog.Service) []v1alpha1.Subset {
	if s.Policy == nil {
		return nil
	}
	return s.Policy.Split
}

// targets returns the clusters of one priority, which gets a part of all calls.
func targets(shares []tiers.Share, state modelpb.EndpointState, part float64) (all []answers.Target) {
	for _, share := range shares {
		whole := share.Usable(state)
		for _, c := range share.Clusters {
			usable := 0
			for _, e := range c.Endpoints {
				if e.State == state {
					usable++
				}
			}
			if usable > 0 {
				all = append(all, answers.Target{
					Cluster: c.Name, Center: c.Center, Endpoints: usable, Percent: 100 * part * share.Load * c.Usable(state) / whole,
					ThroughGateways: len(c.Gateways) > 0,
				})
			}
		}
	}
	return all
}

// partsOf divides the calls of some callers by the weights of centers and by the policy's split. It also returns the sum of the weights.
func partsOf(from tiers.From, s *catalog.Service, port string) (parts []tiers.Part, sum float64) {
	parts = tiers.Divide(func(c tiers.Choice) tiers.Reach { return from.Reach(from.Chosen(s, port, c)) }, s.Weights(from.Center), splitOf(s))
	for _, part := range parts {
		sum += float64(part.Weight)
	}
	return parts, sum
}

// divided puts the clusters first among which weights and a split divide the calls. The rest of the usual tiers follows.
func divided(from tiers.From, s *catalog.Service, port string, usual []answers.Tier) []answers.Tier {
	parts, sum := partsOf(from, s, port)
	var first []answers.Target
	find := func(t answers.Target) int {
		return slices.IndexFunc(first, func(o answers.Target) bool { return o.Cluster == t.Cluster })
	}
	for _, part := range parts {
		arranged, state := from.Arrange(from.Chosen(s, port, part.Choice))
		for _, t := range targets(arranged[0], state, float64(part.Weight)/sum) {
			if i := find(t); i >= 0 {
				first[i].Percent += t.Percent
			} else {
				first = append(first, t)
			}
		}
	}
	all := []answers.Tier{{Targets: first}}
	counted := map[string]bool{} // a cluster is in a second tier with its lost endpoints, or with the side of a cutover that stands by
	for _, tier := range usual {
		var rest []answers.Target
		for _, t := range tier.Targets {
			if i := find(t); i >= 0 && !counted[t.Cluster] {
				first[i].Endpoints, counted[t.Cluster] = t.Endpoints, true // of all subsets
			} else {
				rest = append(rest, t)
			}
		}
		if rest != nil {
			all = append(all, answers.Tier{Targets: rest})
		}
	}
	return all
}

// fromOtherNetworks says how callers in other networks reach the endpoints of a service in a cluster.
func fromOtherNetworks(s *catalog.Service, c catalog.ClusterEndpoints) string {
	var closed []string
	for _, p := range s.Ports {
		if !tiers.GatewaysCarry(p) {
			closed = append(closed, p.GetName())
		}
	}
	switch {
	case len(c.Gateways) == 0:
		return "callers in other networks don't reach it: it has no gateways"
	case s.Policy.MutualTLS() && !c.GatewayTLS.Used():
		return "callers in other networks don't reach it: spec.access of its policy needs spec.gatewayTLS.mode Prefer or Require in the Cluster"
	case len(closed) == len(s.Ports):
		return "callers in other networks don't reach it: gateways carry only ports that are declared as HTTP or gRPC"
	}
	text := fmt.Sprintf("from other networks, only Envoy and gRPC clients reach it, through the gateways %v", c.Gateways)
	if c.GatewayTLS.Required() {
		text += " and with a certificate"
	}
	if len(closed) > 0 {
		text += ", but not at ports that aren't declared as HTTP or gRPC: " + strings.Join(closed, ", ")
	}
	return text
}

// owners say which units take writes of how many shards.
func owners(u *catalog.Units) (all []answers.Owner) {
	for _, r := range u.Ranges {
		at := slices.IndexFunc(all, func(o answers.Owner) bool {
			return o.Unit == r.Unit && o.Frozen == r.Frozen &&
				slices.EqualFunc(o.Cells, r.Cells, func(c answers.Cell, name string) bool { return c.Name == name })
		})
		if at < 0 {
			owner := answers.Owner{Unit: r.Unit, Frozen: r.Frozen}
			for _, name := range r.Cells {
				owner.Cells = append(owner.Cells, answers.Cell{Name: name, Ready: readyIn(u.Cell(name))})
			}
			all, at = append(all, owner), len(all)
		}
		all[at].Shards += r.To - r.From + 1
	}
	slices.SortStableFunc(all, func(a, b answers.Owner) int { return strings.Compare(a.Unit, b.Unit) })
	return all
}

// readyIn is how many endpoints are ready in a cell.
func readyIn(cell *catalog.Cell) (n int) {
	if cell == nil {
		return 0
	}
	for _, c := range cell.Clusters {
		if c.Silent {
			continue
		}
		for _, slice := range c.Slices {
			for e := range slice.Whole() {
				if e.State == modelpb.EndpointState_ENDPOINT_STATE_READY && !e.Lost && tiers.Lane(e) == "" && tiers.CanaryOf(e) == "" {
					n++
				}
			}
		}
	}
	return n
}

// protocol is how callers speak to a port.
func protocol(p *modelpb.Port) string {
	if p.GetTransport() != modelpb.Transport_TRANSPORT_TCP {
		return strings.TrimPrefix(p.GetTransport().String(), "TRANSPORT_")
	}
	if p.GetProtocol() == modelpb.Protocol_PROTOCOL_UNSPECIFIED {
		return "TCP"
	}
	return strings.TrimPrefix(p.GetProtocol().String(), "PROTOCOL_")
}
