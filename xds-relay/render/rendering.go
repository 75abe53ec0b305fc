package render

import (
	"errors"
	"slices"

	"pentad.dev/pentad/federation/catalog"
)

// rendering contains the resources of a service, and the service as it was when they were rendered.
type rendering struct {
	service *catalog.Service
	// A resource comes before those that name it.
	assignments, twinAssignments, poolAssignments, clusters, routes, listeners []Resource
	// bare contains the records of bare forms. Only a Renderer adds them.
	bare []Resource
	// cells belong to a service with units, in the order of its Units.Cells.
	cells []cellRendering
	pools pools
	troubles
}

func (r rendering) parts() [][]Resource {
	return [][]Resource{r.assignments, r.twinAssignments, r.poolAssignments, r.clusters, r.routes, r.listeners, r.bare}
}

// all returns all resources. A resource comes before those that name it.
func (r rendering) all() []Resource { return slices.Concat(r.parts()...) }

// render renders a service. It reuses everything in before that has not changed: endpoints change all the time, but ports, policies
// and ownership rarely.
func render(before rendering, s *catalog.Service, v View) (rendering, error) {
	if err := v.Validate(); err != nil {
		return rendering{}, err
	}
	s = v.withGamma(s).OverTCP()
	v = v.withSamples(s.Policy)
	v.tlsMark = v.markOf(s)
	if v.Class == ClassGateway {
		var refused string
		if s, refused = public(s); len(s.Ports) == 0 {
			return rendering{service: s, troubles: troubles{refused: refused}}, nil
		}
	}
	if v.Class == ClassNetworkGateway {
		s = onlyIn(v.Cluster, s)
	}
	now := rendering{service: s}
	var errs [6]error
	now.pools, now.poolAssignments, errs[4] = renderPools(s, v)
	errs[5] = now.renderBackends(v)
	same := likenessOf(before, now, v)
	if v.hasUnits(s) {
		now.cells, now.assignments, errs[0] = cellAssignments(before, s, v)
	} else {
		now.assignments, errs[0] = assignments(s, v)
	}
	if v.hasTwins(s) {
		now.twinAssignments = twinAssignments(slices.Concat(now.assignments, now.poolAssignments))
	}
	if now.clusters = before.clusters; !same.clusters {
		now.clusters, errs[1] = clusters(s, now.pools, v)
	}
	if now.routes, now.troubles = before.routes, before.troubles; !same.routes ||
		!reachesAlike(before.cells, now.cells) && !v.broken.has(breakStale) {
		now.routes, now.troubles, errs[2] = routes(s, now.cells, now.pools, v)
	}
	if now.listeners = before.listeners; !same.listeners {
		now.listeners, errs[3] = listeners(s, v)
	}
	if err := errors.Join(errs[:]...); err != nil {
		return rendering{}, err
	}
	return now, nil
}

// likeness says which parts of a rendering have not changed. Routes also depend on which cells can be reached.
type likeness struct{ clusters, routes, listeners bool }

func likenessOf(before, now rendering, v View) likeness {
	s := now.service
	if before.service == nil {
		return likeness{}
	}
	ports := portsAlike(before.service, s)
	shape := ports && policiesAlike(before.service, s) && before.pools.alike(now.pools) && v.hasUnits(before.service) == v.hasUnits(s) &&
		gatewaysAlike(before.service, s) && before.service.Marked == s.Marked
	balanced := v.balancing(before.service) == v.balancing(s)
	return likeness{
		listeners: ports,
		clusters: shape && balanced && v.follows(before.service) == v.follows(s) && slices.EqualFunc(unitCells(before.service), unitCells(s), func(a, b *catalog.Cell) bool {
			return a.Name == b.Name
		}),
		routes: shape && before.service.Units.Alike(s.Units) && before.service.Routes == s.Routes && before.service.Shift.Equal(s.Shift),
	}
}

func unitCells(s *catalog.Service) []*catalog.Cell {
	if s.Units == nil {
		return nil
	}
	return s.Units.Cells
}

// hasUnits reports whether a service is routed by shard. This includes services whose owners are unknown, to which all calls are
// refused.
func (v View) hasUnits(s *catalog.Service) bool {
	return s.Units != nil && !(s.Units.Refused != "" && v.broken.has(breakRefused))
}
