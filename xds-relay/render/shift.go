package render

import (
	"maps"
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/catalog"
)

// A running TrafficShift has a table of weights, which this file applies, and drops (drops.go). Its clusters exist for as long as it runs,
// so a step changes only routes.

// unlistedCell is the weight of an active cell whose center is not in the shift's row: 1 %.
const unlistedCell = 100

// follows reports whether a shift steers a service, and the data planes of the view can follow it.
func (v View) follows(s *catalog.Service) bool { return s.Shift != nil && v.Class != ClassMOSN }

// shiftCenters returns the centers to which a shift may send the calls to a service. A center in the view's row counts before the relay
// has its export. Otherwise the export would add a cluster and its calls in one step (rule 23).
func (v View) shiftCenters(s *catalog.Service) []string {
	if !v.follows(s) {
		return nil
	}
	centers := slices.Collect(maps.Keys(s.Shift.Row(v.Center)))
	for _, c := range s.Clusters {
		centers = append(centers, c.Center)
	}
	slices.Sort(centers)
	return slices.Compact(centers)
}

// weigh returns the weights that a shift gives to the active cells of a range, the nearest cell first. It leaves out cells that can be
// reached worse than the nearest. It returns nil if the nearest cell gets all calls.
func (t *unitTable) weigh(active []cellRendering, nearest *cellRendering) (all []cellWeight) {
	row := t.service.Shift.Row(t.view.Center)
	if row == nil || nearest == nil {
		return nil
	}
	add := func(c *catalog.Cell) {
		weight, listed := row[c.Center]
		if !listed {
			weight = unlistedCell
		}
		all = append(all, cellWeight{t.clusterOf(c), uint32(weight)})
	}
	add(nearest.cell)
	for _, c := range active {
		if c.cell != nearest.cell && c.reaches[t.port] == nearest.reaches[t.port] {
			add(c.cell)
		}
	}
	if len(all) == 1 {
		return nil
	}
	return all
}

// inNearestCell returns routes without the weights of cells, for Dubbo and MOSN.
func inNearestCell(routes []*routev3.Route) []*routev3.Route {
	routes = slices.Clone(routes)
	for i, r := range routes {
		if cells := r.GetRoute().GetWeightedClusters().GetClusters(); len(cells) > 0 {
			routes[i] = proto.CloneOf(r)
			routes[i].GetRoute().ClusterSpecifier = &routev3.RouteAction_Cluster{Cluster: cells[0].GetName()}
		}
	}
	return routes
}
