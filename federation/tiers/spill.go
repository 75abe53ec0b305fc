package tiers

import "pentad.dev/pentad/federation/model/modelpb"

// overprovisioning is how much more than its share a healthy endpoint of a tier can carry, like Envoy's factor of 140
// %. A tier keeps all its traffic until fewer than 100/140 = 71.4 % of it are healthy.
const overprovisioning = 1.4

// spill divides the traffic among tiers in order of preference, as Envoy does among priorities. The healthy share of a
// tier is s(t) = ready(t) / all(t):
//
//	h(t) = min(1, 1.4 × s(t))              what a tier can carry, as a part of the whole
//	total = min(1, Σ h(t))
//	load(t) = min(1 - Σ load before t, h(t) / total)
//
// So the first tier gets all traffic while at least 71.4 % of it is healthy. Below that, each next tier takes the
// missing part, up to what it can carry. If all tiers together can't carry everything, the traffic is divided in
// proportion. The loads sum up to 1, or to 0 if nothing is ready.
func spill(ready, all []float64) []float64 {
	health := make([]float64, len(all))
	var total float64
	for t := range all {
		if all[t] > 0 {
			health[t] = min(1, overprovisioning*(ready[t]/all[t]))
		}
		total += health[t]
	}
	load := make([]float64, len(all))
	if total == 0 {
		return load
	}
	total = min(1, total)
	left := 1.0
	for t := range load {
		load[t] = min(left, health[t]/total)
		// a remainder from rounding must not add another tier
		if left -= load[t]; left < 1e-9 {
			left = 0
		}
	}
	return load
}

// Share is a tier's part of the traffic of one priority.
type Share struct {
	*Tier
	Load float64
}

// Arrange orders the tiers for a data plane that sends all traffic to the first priority that it can reach. It returns
// the shares of each priority, without gaps, and the state of the endpoints to use.
//
//   - The live tiers that carry load are one priority, the first. The weight of each locality is its part of the load.
//     An address may occur only once, so the overflow has no priority of its own.
//   - The live tiers without load follow, each as one priority, then those of drained centers, then the silent ones.
//     They get no share of the traffic, but are never withdrawn.
//   - If no endpoint in reach is ready, the unhealthy ones are used, in the same order and without spilling. If every
//     health check fails, the checks are more often wrong than the endpoints. And if the checks are right, nothing is
//     lost.
//   - A cutover then changes the capacities of the endpoints within each center. A side that gets no calls becomes the next priority.
func (f From) Arrange(tiers []*Tier) ([][]Share, modelpb.EndpointState) {
	var live, last []*Tier // last are drained and silent ones, in the order of tiers
	var ready, all []float64
	for _, g := range tiers {
		if g.Silent || g.Drained {
			last = append(last, g)
			continue
		}
		live = append(live, g)
		ready = append(ready, g.sum(func(m *Cluster) float64 { return m.ready }))
		all = append(all, g.size(f.Broken))
	}
	var first []Share
	var out [][]Share
	for t, load := range spill(ready, all) {
		if f.Broken.has(BreakSpill) && load > 0 {
			out = append(out, []Share{{live[t], 1}})
		} else if load > 0 {
			first = append(first, Share{live[t], load})
		} else if ready[t] > 0 {
			out = append(out, []Share{{live[t], 1}})
		}
	}
	if len(first) > 0 {
		out = append([][]Share{first}, out...)
	}
	for _, g := range last {
		if g.sum(func(m *Cluster) float64 { return m.ready }) > 0 {
			out = append(out, []Share{{g, 1}})
		}
	}
	if len(out) > 0 {
		return f.cutOver(out, modelpb.EndpointState_ENDPOINT_STATE_READY), modelpb.EndpointState_ENDPOINT_STATE_READY
	}
	for _, g := range tiers {
		if g.sum(func(m *Cluster) float64 { return m.unhealthy }) > 0 && !f.Broken.has(BreakPanic) {
			out = append(out, []Share{{g, 1}})
		}
	}
	return f.cutOver(out, modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY), modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
}

// Usable returns how much traffic the endpoints with a state can carry. An endpoint with the mean weight of its cluster
// counts as 1.
func (m *Cluster) Usable(state modelpb.EndpointState) float64 {
	if state == modelpb.EndpointState_ENDPOINT_STATE_READY {
		return m.ready
	}
	return m.unhealthy
}

// Usable returns the sum over the tier's clusters.
func (t *Tier) Usable(state modelpb.EndpointState) float64 {
	return t.sum(func(m *Cluster) float64 { return m.Usable(state) })
}
