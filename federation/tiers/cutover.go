package tiers

import (
	"math"
	"slices"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
)

// A cutover divides the endpoints of a service into sides: one for each Registry with a cutover, and one for the rest. It moves calls only
// between the sides of one center, after the tiers have given each center its part.

// Side describes the endpoints of one side in one center. Amounts are sums of Cluster.Capacity.
type Side struct {
	// Usable is the amount of the endpoints that can take calls.
	Usable float64
	// Overloaded is true if the side passes calls to a healthier one, because too few of its endpoints are ready.
	Overloaded bool
	// Share is the side's part of the center's calls, from 0 to 1.
	Share float64

	// all is the amount of the endpoints that aren't draining.
	all float64
}

// Division says how the cutovers of a service divide the calls that a tier sends to one center.
type Division struct {
	Center string
	// Part is the center's part of the tier's calls, from 0 to 1.
	Part float64
	// Sides is indexed by catalog.Side.
	Sides []Side
	// Regrouped is true if network gateways, which divide the calls to their clusters again, have changed the shares.
	Regrouped bool
}

// tolerance hides the errors of rounding.
const tolerance = 1e-9

// sidesOf measures the sides of some clusters, and divides the calls among them. Only endpoints with the given state are usable.
func sidesOf(clusters []*Cluster, cutovers []catalog.Cutover, state modelpb.EndpointState, broken Breakage) []Side {
	sides := make([]Side, len(cutovers)+1)
	for _, m := range clusters {
		for _, e := range m.Endpoints {
			if e.State != modelpb.EndpointState_ENDPOINT_STATE_DRAINING {
				sides[e.Side].all += m.ownCapacity(e)
			}
			if e.State == state {
				sides[e.Side].Usable += m.ownCapacity(e)
			}
		}
	}
	setWanted(sides, cutovers, broken)
	passOn(sides)
	return sides
}

// setWanted gives each registry what its cutover leaves to it, and the rest to the endpoints outside. Sides without usable endpoints get
// nothing. If the shares then don't add up to 1, they are scaled.
func setWanted(sides []Side, cutovers []catalog.Cutover, broken Breakage) {
	left := 100.0
	for i, c := range cutovers {
		if sides[i+1].Usable > 0 {
			sides[i+1].Share = float64(100 - c.Percent)
			left -= sides[i+1].Share
		}
	}
	if sides[catalog.Outside].Usable > 0 {
		sides[catalog.Outside].Share = max(0, left)
	}
	for i := range sides {
		if broken.has(BreakCutoverByCount) {
			sides[i].Share *= sides[i].Usable
		}
	}
	for i, part := range parts(sides, func(Side) bool { return true }) {
		sides[i].Share = part
	}
}

// passOn moves calls from sides with too few ready endpoints to the healthiest ones. It is the rule of spill, applied within a center.
func passOn(sides []Side) {
	carries := func(s Side) float64 { return min(1, overprovisioning*s.health()) }
	var best, passed float64
	for _, s := range sides {
		best = max(best, carries(s))
	}
	for i, s := range sides {
		if s.Share > 0 && carries(s) < best-tolerance {
			sides[i].Share, sides[i].Overloaded = s.Share*carries(s)/best, true
			passed += s.Share - sides[i].Share
		}
	}
	for i, part := range parts(sides, func(s Side) bool { return carries(s) >= best-tolerance }) {
		sides[i].Share += float64(passed * part) // the conversion keeps the compiler from fusing, so all processors round alike
	}
}

// parts divides 1 among the chosen sides by their shares, or by their usable endpoints if none has a share.
func parts(sides []Side, chosen func(Side) bool) []float64 {
	var shares, usable float64
	for _, s := range sides {
		if chosen(s) {
			shares, usable = shares+s.Share, usable+s.Usable
		}
	}
	out := make([]float64, len(sides))
	for i, s := range sides {
		switch {
		case !chosen(s):
		case shares > 0:
			out[i] = s.Share / shares
		case usable > 0:
			out[i] = s.Usable / usable
		}
	}
	return out
}

// health returns the usable part of a side.
func (s Side) health() float64 {
	if s.Usable == 0 {
		return 0
	}
	return s.Usable / s.all
}

func usableOf(sides []Side) (sum float64) {
	for _, s := range sides {
		sum += s.Usable
	}
	return sum
}

// HasCutover reports whether a cutover divides the calls of the tier.
func (t *Tier) HasCutover() bool { return len(t.cutovers) > 0 }

// centers groups the clusters of a tier by center.
func (t *Tier) centers() (all [][]*Cluster) {
	for _, m := range t.Clusters {
		at := slices.IndexFunc(all, func(in []*Cluster) bool { return in[0].Center == m.Center })
		if at < 0 {
			all, at = append(all, nil), len(all)
		}
		all[at] = append(all[at], m)
	}
	return all
}

// size returns the amount of endpoints against which spill measures the ready ones. With a cutover, a center is as healthy as its
// healthiest side. So calls don't leave a center because one side is failing or being shut down.
func (t *Tier) size(broken Breakage) (size float64) {
	if !t.HasCutover() || broken.has(BreakCutoverSpills) {
		return t.sum(func(m *Cluster) float64 { return m.all })
	}
	for _, clusters := range t.centers() {
		sides := sidesOf(clusters, t.cutovers, modelpb.EndpointState_ENDPOINT_STATE_READY, broken)
		var best, all float64
		for _, s := range sides {
			best, all = max(best, s.health()), all+s.all
		}
		if best > 0 {
			all = usableOf(sides) / best
		}
		size += all
	}
	return size
}

// cutOver applies the cutovers to arranged tiers. The sides that get no calls follow their priority as a priority of their own. So a data
// plane that can't reach one side tries the other side before it leaves the center.
func (f From) cutOver(arranged [][]Share, state modelpb.EndpointState) [][]Share {
	if len(arranged) == 0 || !arranged[0][0].HasCutover() {
		return arranged
	}
	var out [][]Share
	for _, shares := range arranged {
		var serving, standby []Share
		for _, share := range shares {
			with, without := share.divide(state, f.Broken)
			serving = append(serving, Share{with, share.Load})
			if len(without.Clusters) > 0 && !f.Broken.has(BreakCutoverStandby) {
				standby = append(standby, Share{without, share.Load})
			}
		}
		if out = append(out, serving); len(standby) > 0 {
			out = append(out, standby)
		}
	}
	return out
}

// divide returns the part of a tier that gets calls, with capacities that give each side its share, and the part that stands by.
func (t *Tier) divide(state modelpb.EndpointState, broken Breakage) (serving, standby *Tier) {
	serving = &Tier{Silent: t.Silent, Drained: t.Drained, Number: t.Number, cutovers: t.cutovers, whole: t}
	standby = &Tier{Silent: t.Silent, Drained: t.Drained, Number: t.Number}
	centers := t.centers()
	if broken.has(BreakCutoverCenters) {
		centers = [][]*Cluster{t.Clusters}
	}
	for _, clusters := range centers {
		sides := sidesOf(clusters, t.cutovers, state, broken)
		factors := make([]float64, len(sides))
		for i, s := range sides {
			if s.Usable > 0 {
				factors[i] = s.Share * usableOf(sides) / s.Usable
			}
		}
		idle := func(e catalog.Endpoint) bool { return sides[e.Side].Usable > 0 && sides[e.Side].Share == 0 }
		for _, m := range clusters {
			with, without := m.without(idle, factors), m.without(func(e catalog.Endpoint) bool { return !idle(e) }, nil)
			if len(with.Endpoints) > 0 {
				serving.Clusters = append(serving.Clusters, with)
			}
			// An address may occur only once. A gateway that gets calls has the standby endpoints behind it.
			if without.Usable(state) > 0 && (len(m.Gateways) == 0 || with.Usable(state) == 0) {
				standby.Clusters = append(standby.Clusters, without)
			}
		}
	}
	return serving, standby
}

// without returns a copy of the cluster that lacks some endpoints. factors scale the capacities of each side, and may be nil.
func (m *Cluster) without(omitted func(catalog.Endpoint) bool, factors []float64) *Cluster {
	part := *m
	part.Endpoints, part.factors = slices.DeleteFunc(slices.Clone(m.Endpoints), omitted), factors
	part.measure()
	return &part
}

// CutOver applies the cutovers to one tier, for callers that don't use the priorities of Arrange. It returns the part of the tier that gets
// calls, and then the part that stands by, if there is one. Only endpoints with the given state are usable.
func (t *Tier) CutOver(state modelpb.EndpointState) []*Tier {
	if !t.HasCutover() {
		return []*Tier{t}
	}
	serving, standby := t.divide(state, 0)
	if len(standby.Clusters) == 0 {
		return []*Tier{serving}
	}
	return []*Tier{serving, standby}
}

// Divisions returns what the cutovers do in each center that gets calls. The share and the state must come from Arrange. The result is empty
// without a cutover, and for sides that stand by.
func (s Share) Divisions(state modelpb.EndpointState) (all []Division) {
	if s.whole == nil {
		return nil
	}
	for _, clusters := range s.whole.centers() {
		d := Division{Center: clusters[0].Center, Sides: sidesOf(clusters, s.cutovers, state, 0)}
		usable := usableOf(d.Sides)
		if usable == 0 {
			continue
		}
		d.Part = usable / s.Usable(state)
		arriving := make([]float64, len(d.Sides))
		for _, m := range clusters {
			var sent float64
			for _, e := range m.Endpoints {
				if side := d.Sides[e.Side]; e.State == state {
					part := side.Share * m.ownCapacity(e) / side.Usable
					if sent += part; len(m.Gateways) == 0 {
						arriving[e.Side] += part
					}
				}
			}
			if len(m.Gateways) > 0 {
				for i, side := range sidesOf([]*Cluster{m}, s.cutovers, state, 0) {
					arriving[i] += sent * side.Share
				}
			}
		}
		for i, share := range arriving {
			d.Regrouped = d.Regrouped || math.Abs(share-d.Sides[i].Share) > tolerance
			d.Sides[i].Share = share
		}
		all = append(all, d)
	}
	return all
}

// Registry returns the Registry with a cutover that an endpoint of the cluster is inside, or an empty string.
func (m *Cluster) Registry(e catalog.Endpoint) string {
	if e.Side == catalog.Outside || len(m.cutovers) == 0 {
		return ""
	}
	return m.cutovers[e.Side-1].Registry
}
