package render

import (
	"cmp"
	"slices"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

// cellRendering contains the resources of a cell, and the cell as it was when they were rendered.
type cellRendering struct {
	cell *catalog.Cell
	// assignments and reaches have one element for each port.
	assignments []Resource
	reaches     []tiers.Reach
}

// cellName returns the name of a port's cluster and endpoints in a cell.
func cellName(service string, p *modelpb.Port, cell string) string {
	return pool{}.cluster(destination{service, p, cell})
}

// inCell returns the part of a service in a cell. Of the policy, only the split and the access rules choose endpoints there.
func inCell(s *catalog.Service, cell *catalog.Cell) *catalog.Service {
	part := &catalog.Service{Name: s.Name, Ports: s.Ports, Clusters: cell.Clusters, Cutovers: s.Cutovers}
	if s.Policy != nil {
		part.Policy = &v1alpha1.ServicePolicySpec{Split: s.Policy.Split, Access: s.Policy.Access}
	}
	return part
}

// renderCell renders a cell's endpoints. They are in one center, so they are the same for all callers. There is no failover to
// other cells, because the ownership map decides where the calls for a shard may go.
func renderCell(s *catalog.Service, cell *catalog.Cell, v View, b *builder) cellRendering {
	out := cellRendering{cell: cell}
	of := inCell(s, cell)
	for _, p := range s.Ports {
		all := v.from().Tiers(of, p.GetName())
		r, err := assignment(cellName(s.Name, p, cell.Name), all, destination{s.Name, p, cell.Name}, v)
		if err != nil {
			b.err = err
		}
		out.assignments = append(out.assignments, r)
		out.reaches = append(out.reaches, v.from().Reach(all))
	}
	return out
}

// cellAssignments renders the endpoints of all cells, and the empty assignment for refused calls. It reuses the endpoints of cells
// that have not changed.
func cellAssignments(before rendering, s *catalog.Service, v View) ([]cellRendering, []Resource, error) {
	var was []cellRendering
	if before.service != nil && portsAlike(before.service, s) && policiesAlike(before.service, s) && slices.Equal(before.service.Cutovers, s.Cutovers) &&
		gatewaysAlike(before.service, s) {
		was = before.cells
	}
	if slices.EqualFunc(was, s.Units.Cells, func(c cellRendering, cell *catalog.Cell) bool { return c.cell == cell }) &&
		len(was) > 0 {
		return before.cells, before.assignments, nil
	}
	b := builder{}
	for _, p := range s.Ports {
		name := portName(s.Name, p)
		b.add(encode(TypeEndpoint, name, &endpointv3.ClusterLoadAssignment{ClusterName: name}))
	}
	var cells []cellRendering
	for _, cell := range s.Units.Cells {
		at := slices.IndexFunc(was, func(c cellRendering) bool { return c.cell == cell })
		if at >= 0 {
			cells = append(cells, was[at])
		} else {
			cells = append(cells, renderCell(s, cell, v, &b))
		}
		b.resources = append(b.resources, cells[len(cells)-1].assignments...)
	}
	resources, err := b.done(s)
	return cells, resources, err
}

// cellClusters renders the clusters of all candidate cells, whether routes name them or not. So a switchover never needs a new name
// (rule 1).
func cellClusters(s *catalog.Service, p *modelpb.Port, all pools, v View, b *builder) {
	for _, cell := range s.Units.Cells {
		if v.broken.has(breakUnnamed) && !slices.ContainsFunc(s.Units.Ranges, func(r catalog.Range) bool {
			return slices.Contains(r.Cells, cell.Name)
		}) {
			continue
		}
		poolClusters(s, destination{s.Name, p, cell.Name}, all, v, b)
	}
}

// distance returns 0 for a cell in the view's center, 1 for one in its region, and 2 for others.
func (v View) distance(c *catalog.Cell) int {
	switch {
	case c.Center == v.Center:
		return 0
	case c.Region == v.Region:
		return 1
	}
	return 2
}

// nearest chooses the cell for calls: the one that can be reached best, then the nearest, then the first by name. It returns nil if
// there are no cells. It may choose a cell without endpoints: callers then get UNAVAILABLE, and its first endpoint does not change
// any route.
func (v View) nearest(cells []cellRendering, port int) *cellRendering {
	if len(cells) == 0 {
		return nil
	}
	first := slices.MinFunc(cells, func(a, b cellRendering) int {
		byReach := cmp.Compare(a.reaches[port], b.reaches[port])
		if v.broken.has(breakReach) {
			byReach = 0
		}
		byDistance := cmp.Compare(v.distance(a.cell), v.distance(b.cell))
		if v.broken.has(breakNearest) {
			byDistance = 0
		}
		return cmp.Or(byReach, byDistance, cmp.Compare(a.cell.Name, b.cell.Name))
	})
	return &first
}

// reachesAlike reports whether the same cells can be reached equally well.
func reachesAlike(a, b []cellRendering) bool {
	return slices.EqualFunc(a, b, func(c, d cellRendering) bool { return slices.Equal(c.reaches, d.reaches) })
}
