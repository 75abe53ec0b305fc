package render

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

const (
	// maxScatteredBytes limits the routes for the map of scatter. The margin covers maps whose routes are a few bytes longer each.
	maxScatteredBytes = maxBytes * 9 / 10
	// maxClusters limits the cells of a port times its pools. grpc-go needs all these clusters before its first call, and its work grows
	// with their square: 2,048 took half a minute of CPU time, together with the relay's.
	maxClusters = 512
)

// CheckSize returns the reasons why relays couldn't serve a valid ServicePolicy or Unitization together with the declared objects. old is
// nil for a creation. Like Check, it is only for admission. If it finds nothing, then for every class of data planes:
//
//   - the routes lead every shard to its owner, wherever switchovers move the shards;
//   - they follow the whole policy while the units have the shards of the baseline.
func CheckSize(object, old v1alpha1.Object, declared v1alpha1.Lookup) field.ErrorList {
	d := declarations{policies: map[string]*v1alpha1.ServicePolicySpec{}, units: map[string]*v1alpha1.Unitization{}}
	for u := range declared.Unitizations() {
		d.bind(u)
	}
	var err error
	switch o := object.(type) {
	case *v1alpha1.ServicePolicy:
		if o.Spec.Gateway != nil {
			d.readPolicies(declared)
		}
		d.policies[o.Spec.Service] = &o.Spec
		err = cmp.Or(d.checkRoutes(o.Spec.Service), d.checkFront(o.Spec.Service))
	case *v1alpha1.Unitization:
		d.readPolicies(declared)
		d.bind(o)
		var services []string
		for _, b := range o.Spec.Services {
			services = append(services, b.Name)
		}
		if was, ok := old.(*v1alpha1.Unitization); !ok || mayGrow(&was.Spec, &o.Spec) {
			err = d.checkRoutes(services...)
		}
		err = cmp.Or(err, d.checkFront(services...))
	}
	if err != nil {
		return field.ErrorList{field.Forbidden(field.NewPath("spec"), err.Error())}
	}
	return nil
}

// mayGrow reports whether a change may add routes. Other changes stay possible for a Unitization that an older server has admitted.
func mayGrow(was, now *v1alpha1.UnitizationSpec) bool {
	return was.Shards != now.Shards || !subset(now.Services, was.Services) || !subset(now.Units, was.Units)
}

func subset[T any](part, all []T) bool {
	return !slices.ContainsFunc(part, func(p T) bool {
		return !slices.ContainsFunc(all, func(a T) bool { return reflect.DeepEqual(a, p) })
	})
}

// declarations has the policy and the Unitization of each service, as they would be after a change.
type declarations struct {
	policies map[string]*v1alpha1.ServicePolicySpec
	units    map[string]*v1alpha1.Unitization
}

func (d declarations) bind(u *v1alpha1.Unitization) {
	maps.DeleteFunc(d.units, func(_ string, other *v1alpha1.Unitization) bool { return other.Name == u.Name })
	for _, b := range u.Spec.Services {
		d.units[b.Name] = u
	}
}

func (d declarations) readPolicies(declared v1alpha1.Lookup) {
	for p := range declared.Policies() {
		d.policies[p.Spec.Service] = &p.Spec
	}
}

func (d declarations) isPublic(service string) bool {
	return d.policies[service] != nil && d.policies[service].Gateway != nil
}

// checkFront checks the front of gateways, if one of the services is in it.
func (d declarations) checkFront(services ...string) error {
	if !slices.ContainsFunc(services, d.isPublic) {
		return nil
	}
	var all []catalog.Public
	for service, policy := range d.policies {
		one := catalog.Public{Service: service, Policy: policy}
		if u := d.units[service]; u != nil {
			one.Unitization, one.Spec = u.Name, &u.Spec
		}
		if policy.Gateway != nil {
			all = append(all, one)
		}
	}
	resources, err := Front(all)
	if err == nil && len(resources[0].Body) > feed.MaxValue {
		err = fmt.Errorf("the hosts, paths and overrides of all public services would take %d bytes in gateways, but may take %d: "+
			"use fewer or shorter ones", len(resources[0].Body), feed.MaxValue)
	}
	return err
}

// checkRoutes checks one service, or several of the same Unitization.
func (d declarations) checkRoutes(services ...string) error {
	// Of the services whose routes differ only in the name, it is enough to check the one with the longest.
	slices.SortStableFunc(services, func(a, b string) int { return len(b) - len(a) })
	checked := map[string]bool{}
	for _, name := range services {
		// Ports aren't declared. This one has the longest name, and may have every protocol.
		s := &catalog.Service{Name: name, Policy: d.policies[name], Ports: []*modelpb.Port{{Name: strings.Repeat("p", validation.DNS1123LabelMaxLength)}}}
		with, remedy := "", "routes, subsets or weighted centers"
		if u := d.units[name]; u != nil {
			reads := u.Spec.Services[slices.IndexFunc(u.Spec.Services, func(b v1alpha1.ServiceBinding) bool { return b.Name == name })].Reads
			// Scattered routes have the reads only for City cells.
			kind := fmt.Sprint(d.isPublic(name), s.Policy != nil && s.Policy.Timeouts != nil,
				when(u.Spec.Shards == 1, fmt.Sprint(len(strings.Join(reads, " "))>>10, " KiB")))
			plain := reflect.DeepEqual(s.Policy, omitAll.from(s.Policy))
			if checked[kind] && plain {
				continue
			}
			s.Units = baseline(u, reads)
			with = fmt.Sprintf(" with the %d cells and %d shards of Unitization %s", len(s.Units.Cells), u.Spec.Shards, u.Name)
			remedy = "routes or subsets, no retries, or fewer cells, ranges of shards or reads"
			if !checked[kind] {
				if err := fits(scatter(s), omitAll, maxScatteredBytes); err != nil {
					return fmt.Errorf("relays couldn't serve service %s%s after every switchover, because %w: use fewer cells or shorter names", name, with, err)
				}
			}
			checked[kind] = true
		}
		if err := fits(s, 0, maxBytes); err != nil {
			return fmt.Errorf("relays couldn't follow the policy of service %s%s, because %w: use fewer %s", name, with, err, remedy)
		}
	}
	return nil
}

// baseline returns the binding of a service before the first switchover.
func baseline(u *v1alpha1.Unitization, reads []string) *catalog.Units {
	out := &catalog.Units{Unitization: u.Name, Shards: int(u.Spec.Shards), Reads: reads}
	for _, unit := range u.Spec.Units {
		var active []string
		for _, c := range unit.Cells {
			cell := &catalog.Cell{Name: unit.Name + "." + c.Center, Unit: unit.Name, Type: unit.Type, Center: c.Center}
			if out.Cells = append(out.Cells, cell); active == nil || len(cell.Name) > len(active[0]) {
				active = []string{cell.Name} // any cell may become the active one
			}
		}
		if unit.Type == v1alpha1.UnitGlobal {
			unit.Shards = []v1alpha1.ShardRange{{}}
		}
		for _, r := range unit.Shards {
			out.Ranges = append(out.Ranges, catalog.Range{From: int(r.From), To: int(r.To), Unit: unit.Name, Cells: active})
		}
	}
	slices.SortFunc(out.Ranges, func(a, b catalog.Range) int { return a.From - b.From })
	return out
}

// scatter returns a service with the ownership map that needs the most routes. Each cell has one shard, and the two with the longest names
// have the others in turn.
func scatter(s *catalog.Service) *catalog.Service {
	out, units := *s, *s.Units
	out.Units, units.Ranges = &units, nil
	owners := slices.DeleteFunc(slices.Clone(units.Cells), func(c *catalog.Cell) bool { return c.Type == v1alpha1.UnitCity })
	slices.SortStableFunc(owners, func(a, b *catalog.Cell) int { return len(b.Name) - len(a.Name) })
	for shard := range units.Shards {
		owner := owners[shard%min(2, len(owners))]
		if shard < len(owners) {
			owner = owners[shard]
		}
		units.Ranges = append(units.Ranges, catalog.Range{From: shard, To: shard, Unit: owner.Unit, Cells: []string{owner.Name}})
	}
	return &out
}

// fits renders the routes of a service for each class, as if all cells, subsets and centers had ready endpoints. Network gateways get a
// part of what Envoys get.
func fits(s *catalog.Service, without omission, limit int) error {
	classes, exported := []Class{ClassGRPC, ClassEnvoy, ClassMOSN}, *s
	if exported.Policy = without.from(s.Policy); s.Policy != nil {
		exported.Clusters = weightedCenters(s.Policy)
		if s.Policy.Gateway != nil {
			classes = append(classes, ClassGateway)
		}
	}
	for _, class := range classes {
		job := routeJob{view: View{Class: class}, service: &exported, pools: pools{states: map[string]poolState{}}}
		all, places := append(job.view.policyPools(&exported), pool{}), job.view.places(&exported, s.Ports[0])
		if n := len(all) * len(places); n > maxClusters {
			return fmt.Errorf("each port would need %d clusters, one for each cell and one for each subset in it, but may have %d", n, maxClusters)
		}
		for _, at := range places {
			for _, p := range all {
				job.pools.states[p.cluster(at.destination)] = poolState{reach: tiers.ReachReady}
			}
		}
		for _, cell := range unitCells(s) {
			job.cells = append(job.cells, cellRendering{cell: cell, reaches: []tiers.Reach{tiers.ReachReady}})
		}
		for _, job := range job.forms() {
			switch resource, found, err := job.render(without); {
			case errors.Is(err, errTooManyBytes) || len(resource.Body) > limit || found.reduced != "":
				return fmt.Errorf("a port could have %w in the view %s", errTooManyBytes, class)
			case err != nil:
				return fmt.Errorf("a port would have %w in the view %s", err, class)
			}
		}
	}
	return nil
}

// weightedCenters returns an export without endpoints for each center in the weights of a policy.
func weightedCenters(policy *v1alpha1.ServicePolicySpec) (all []catalog.ClusterEndpoints) {
	for center := range policy.Weights {
		all = append(all, catalog.ClusterEndpoints{Cluster: center, Center: center, Region: center})
	}
	return all
}
