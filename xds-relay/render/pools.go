package render

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

// A pool is a part of the instances of a service that routes can name: a lane, a subset by labels, or the instances as seen from one
// center. Each has a cluster for each port and cell. The zero value is the pool of the usual instances.
type pool struct {
	tiers.Choice
	// mirror is for copies of calls. They never pass a network gateway, which sends calls for an empty lane to the usual instances.
	mirror bool
	// leg is the mark of one of the pool's legs, or empty for its usual cluster.
	leg string
}

const (
	// maxLanes limits the lanes of a service.
	maxLanes = 64
	// maxPolicyPools limits the pools that one policy needs.
	maxPolicyPools = 128
	// maxSelectorName is the longest text of labels in the name of a cluster. A longer one is replaced by its hash.
	maxSelectorName = 128
)

// suffix returns what follows the name of the port in the names of the pool's clusters, such as |version=v2@hz-a.
func (p pool) suffix() string {
	var labels []string
	for _, key := range slices.Sorted(maps.Keys(p.Labels)) {
		labels = append(labels, key+"="+p.Labels[key])
	}
	name := strings.Join(labels, ",")
	switch {
	case len(name) > maxSelectorName:
		name = fmt.Sprintf("%016x", xxhash.Sum64String(name))
	case p.mirror:
		name = "mirror:" + p.Lane
	case p.Lane != "":
		name = "lane:" + p.Lane
	}
	if p.Center != "" {
		name += "@" + p.Center
	}
	if name += p.leg; name == "" {
		return ""
	}
	return "|" + name
}

// cluster returns the name of the pool's cluster and endpoints at a destination.
func (p pool) cluster(to destination) string {
	name := portName(to.service, to.port) + p.suffix()
	if to.cell != "" {
		name += "/" + to.cell
	}
	return name
}

// pools contains what the clusters and routes of a service need to know about its endpoints. It is empty for most services.
type pools struct {
	lanes []string
	// leftOut counts the lanes above the limit.
	leftOut int
	// all are the pools other than the usual one.
	all []pool
	// states is keyed by the name of the cluster.
	states map[string]poolState
	// backends are the services that routes of the Gateway API name.
	backends map[string]backendService
}

type poolState struct {
	reach tiers.Reach
	// ejectable is the percentage of the endpoints that outlier detection may eject.
	ejectable uint32
	// tlsFirst says that gRPC clients prefer the leg with TLS.
	tlsFirst bool
}

func (p pools) alike(o pools) bool { return p.leftOut == o.leftOut && maps.Equal(p.states, o.states) }

// renderPools finds the pools of a service, and renders the endpoints of all but the usual one.
func renderPools(s *catalog.Service, v View) (pools, []Resource, error) {
	lanes := tiers.Lanes(s)
	out := pools{lanes: lanes[:min(len(lanes), maxLanes)], leftOut: max(0, len(lanes)-maxLanes), all: v.policyPools(s)}
	for _, lane := range out.lanes {
		out.all = append(out.all, pool{Choice: tiers.Choice{Lane: lane}})
	}
	outliers := s.Policy != nil && s.Policy.Outliers != nil
	if len(out.all) == 0 && !outliers && !v.follows(s) && !v.hasLegs(s) {
		return out, nil, nil
	}
	out.states = map[string]poolState{}
	b := builder{}
	for _, port := range s.Ports {
		for _, at := range v.places(s, port) {
			for i, p := range append([]pool{{}}, out.all...) {
				from := v.from()
				from.Gateways = from.Gateways && !p.mirror
				chosen := from.Chosen(at.service, port.GetName(), p.Choice)
				state := poolState{reach: from.Reach(chosen)}
				if p.Center != "" && !exportsIn(s, p.Center) {
					// Routes leave this pool out. But a data plane may get its endpoints before those routes, so it must not be empty.
					chosen = from.Chosen(at.service, port.GetName(), tiers.Choice{Labels: p.Labels})
				}
				if outliers {
					state.ejectable = ejectable(from.Arrange(chosen))
				}
				if v.hasLegs(s) {
					state.tlsFirst = v.legAssignment(p, chosen, at.destination, &b)
				}
				if out.states[p.cluster(at.destination)] = state; i > 0 {
					b.add(assignment(p.cluster(at.destination), chosen, at.destination, v))
				}
			}
		}
		v.shedAssignments(s, port, &b)
	}
	resources, err := b.done(s)
	return out, resources, err
}

// place is a destination, and the part of its service that is there.
type place struct {
	destination
	service *catalog.Service
}

// places returns a place for each candidate cell, or one for the whole service if it has no units.
func (v View) places(s *catalog.Service, port *modelpb.Port) (all []place) {
	if !v.hasUnits(s) {
		return []place{{destination{s.Name, port, ""}, s}}
	}
	for _, cell := range s.Units.Cells {
		all = append(all, place{destination{s.Name, port, cell.Name}, inCell(s, cell)})
	}
	return all
}

// policyPools returns the pools that the routes for a service's policy and shift may name.
func (v View) policyPools(s *catalog.Service) []pool {
	if s.Policy == nil && s.Shift == nil || v.Class == ClassMOSN {
		return nil
	}
	policy, byName := cmp.Or(s.Policy, &v1alpha1.ServicePolicySpec{}), map[string]pool{}
	subsets := slices.Clone(policy.Split)
	for _, r := range policy.Routes {
		subsets = append(subsets, r.Split...)
		if r.Mirror != nil && r.Mirror.Lane != "" && v.Class.isEnvoy() {
			p := pool{Choice: tiers.Choice{Lane: r.Mirror.Lane}, mirror: true}
			byName[p.suffix()] = p
		}
	}
	// Those with the weight 0 have clusters too, so a change of weights changes only routes.
	centers := []string{""}
	if !v.hasUnits(s) {
		centers = append(centers, v.shiftCenters(s)...)
		for center := range policy.Weights {
			if exportsIn(s, center) {
				centers = append(centers, center)
			}
		}
	}
	for _, subset := range append(subsets, v1alpha1.Subset{}) {
		for _, center := range centers {
			p := pool{Choice: tiers.Choice{Labels: subset.Selector(), Center: center}}
			byName[p.suffix()] = p
		}
	}
	delete(byName, "")
	var all []pool
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		all = append(all, byName[name])
	}
	return all
}

func exportsIn(s *catalog.Service, center string) bool {
	return slices.ContainsFunc(s.Clusters, func(c catalog.ClusterEndpoints) bool { return c.Center == center })
}
