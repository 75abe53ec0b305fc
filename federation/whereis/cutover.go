package whereis

import (
	"math"
	"net/netip"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

// listener is an address and a port in a cluster.
type listener struct {
	cluster string
	at      netip.AddrPort
}

// markedEndpoints returns the endpoints of a service that are lost or inside a registry. s may be nil.
func markedEndpoints(s *catalog.Service) map[listener]catalog.Endpoint {
	if s == nil {
		return nil
	}
	marked := map[listener]catalog.Endpoint{}
	for _, c := range s.Clusters {
		for _, slice := range c.Slices {
			for e, ports := range slice.Whole() {
				if len(ports) > 0 && (e.Lost || e.Side != catalog.Outside) {
					marked[listener{c.Cluster, netip.AddrPortFrom(e.Address, ports[0])}] = e
				}
			}
		}
	}
	return marked
}

// mark copies to an exported endpoint what the catalog has decided from all sources.
func (s *service) mark(e *endpoint) {
	if len(e.ports) == 0 {
		return
	}
	merged := s.marked[listener{e.of.Cluster, netip.AddrPortFrom(e.Address, e.ports[0])}]
	if e.Lost = merged.Lost; merged.Side != catalog.Outside {
		e.inside = s.merged.Cutovers[merged.Side-1].Registry
	}
}

// migration is one cutover of a service.
type migration struct {
	catalog.Cutover
	side catalog.Side
	port string
}

// cutovers says how far each cutover of a service has come.
func (e *Estate) cutovers(s *catalog.Service) (all []answers.Cutover) {
	for i, cutover := range s.Cutovers {
		m := migration{Cutover: cutover, side: catalog.Side(i + 1)}
		m.port = m.portOf(s)
		out := answers.Cutover{Registry: m.Registry, Percent: m.Percent, Port: m.port}
		out.Inside, out.Outside = m.count(s)
		if s.Units != nil {
			out.Results = m.inCells(s)
		} else {
			for _, from := range e.callers {
				r := m.result(from, s.SeenFrom(from.Network))
				r.Center, r.Network = from.Center, from.Network
				out.Results = append(out.Results, r)
			}
		}
		all = append(all, out)
	}
	return all
}

// portOf returns the port that the instances inside the registry serve. Without such instances, it returns the service's first port.
func (m migration) portOf(s *catalog.Service) string {
	for _, p := range s.Ports {
		for _, c := range s.Clusters {
			for e := range c.Endpoints(p.GetName()) {
				if e.Side == m.side {
					return p.GetName()
				}
			}
		}
	}
	if len(s.Ports) == 0 {
		return ""
	}
	return s.Ports[0].GetName()
}

// count counts the instances of each network separately, because networks may use the same addresses.
func (m migration) count(s *catalog.Service) (inside, outside answers.Instances) {
	plain, counted := *s, map[string]bool{}
	plain.Policy = nil
	for _, c := range s.Clusters {
		if counted[c.Network] {
			continue
		}
		counted[c.Network] = true
		for _, tier := range (tiers.From{OneFamily: true}).Tiers(plain.SeenFrom(c.Network), m.port) {
			for _, cluster := range tier.Clusters {
				for _, e := range cluster.Endpoints {
					side := &outside
					if e.Side == m.side {
						side = &inside
					}
					if side.Total++; e.State == modelpb.EndpointState_ENDPOINT_STATE_READY && !tier.Silent && !tier.Drained {
						side.Ready++
					}
				}
			}
		}
	}
	return inside, outside
}

// inCells returns the result in each active cell. Of the policy, only the split chooses endpoints there.
func (m migration) inCells(s *catalog.Service) (all []answers.CutoverResult) {
	for _, cell := range s.Units.Cells {
		if !slices.ContainsFunc(s.Units.Ranges, func(r catalog.Range) bool { return slices.Contains(r.Cells, cell.Name) }) {
			continue
		}
		part := &catalog.Service{Ports: s.Ports, Clusters: cell.Clusters, Cutovers: s.Cutovers, Policy: &v1alpha1.ServicePolicySpec{Split: splitOf(s)}}
		r := m.result(tiers.From{Region: cell.Region, Center: cell.Center}, part)
		r.Cell = cell.Name
		all = append(all, r)
	}
	return all
}

// result follows the calls that match no lane and no route of the policy, as relays render them.
func (m migration) result(from tiers.From, s *catalog.Service) (r answers.CutoverResult) {
	from.OneFamily = true
	var reasons []string
	parts, sum := partsOf(from, s, m.port)
	for _, part := range parts {
		arranged, state := from.Arrange(from.Chosen(s, m.port, part.Choice))
		if len(arranged) == 0 {
			return answers.CutoverResult{Why: "calls fail: there is no endpoint that these callers may use"}
		}
		for _, share := range arranged[0] {
			for _, d := range share.Divisions(state) {
				outside := 100 * (1 - d.Sides[m.side].Share)
				r.Percent += outside * d.Part * share.Load * float64(part.Weight) / sum
				if why := m.reason(s, d, part.Choice); !m.reached(outside) && !slices.Contains(reasons, why) {
					reasons = append(reasons, why)
				}
			}
		}
	}
	if !m.reached(r.Percent) {
		r.Why = strings.Join(reasons, "; ")
	}
	r.Percent = math.Round(max(0, r.Percent)*10) / 10
	return r
}

func (m migration) reached(percent float64) bool { return math.Abs(percent-float64(m.Percent)) < 0.05 }

// reason says why the share in one center differs from the percent.
func (m migration) reason(s *catalog.Service, d tiers.Division, chosen tiers.Choice) string {
	inside, others := d.Sides[m.side], slices.Delete(slices.Clone(d.Sides), int(m.side), int(m.side)+1)
	where := " in " + d.Center
	if len(chosen.Labels) > 0 {
		where = " with " + labels.Set(chosen.Labels).String() + where
	}
	switch {
	case inside.Usable == 0 && m.lostIn(s, d.Center):
		return "the registry doesn't answer, so its instances in " + d.Center + " are demoted"
	case inside.Usable == 0:
		return "no instance inside the registry is ready" + where
	case !slices.ContainsFunc(others, func(s tiers.Side) bool { return s.Usable > 0 }):
		if len(s.Ports) > 1 {
			where = " at port " + m.port + where
		}
		return "no instance outside the registry is ready" + where
	case inside.Overloaded:
		return "too few instances inside the registry are ready" + where
	case slices.ContainsFunc(others, func(s tiers.Side) bool { return s.Overloaded }):
		return "too few instances outside the registry are ready" + where
	case d.Regrouped:
		return "network gateways in " + d.Center + " divide the calls to their own cluster again"
	}
	return "the cutovers of several Registries can't all hold" + where
}

// lostIn reports whether the registry has lost instances in a center.
func (m migration) lostIn(s *catalog.Service, center string) bool {
	for _, c := range s.Clusters {
		if c.Center != center {
			continue
		}
		for _, slice := range slices.Concat(c.Slices, c.Remote) {
			for e := range slice.Whole() {
				if e.Lost && e.Side == m.side {
					return true
				}
			}
		}
	}
	return false
}
