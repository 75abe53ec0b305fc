package tiers

import (
	"maps"
	"slices"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Canary is the new release of an application in one cluster. It takes a part of the calls that the cluster gets for its other endpoints.
type Canary struct {
	Application string
	// Percent is from 1 to 100.
	Percent int32
	// Endpoints are ready, and there is at least one.
	Endpoints []catalog.Endpoint
}

// CanaryOf returns the application to whose canary an endpoint belongs, or an empty string.
func CanaryOf(e catalog.Endpoint) string { return model.CanaryOf(e.Details) }

// setCanariesApart takes the endpoints of canaries out of m.Endpoints, so that they count neither as capacity nor for health. If the cluster
// has no other ready endpoint, the canaries with a weight stand in.
func (m *Cluster) setCanariesApart(c *catalog.ClusterEndpoints, port string) {
	if len(c.Canaries) == 0 {
		return
	}
	ready := map[string][]catalog.Endpoint{}
	for _, e := range m.Endpoints {
		if e.State == modelpb.EndpointState_ENDPOINT_STATE_READY {
			ready[CanaryOf(e)] = append(ready[CanaryOf(e)], e)
		}
	}
	m.Endpoints = slices.DeleteFunc(m.Endpoints, func(e catalog.Endpoint) bool { return CanaryOf(e) != "" })
	for _, app := range slices.Sorted(maps.Keys(c.Canaries)) {
		switch {
		case c.Canaries[app] == 0 || len(ready[app]) == 0:
		case len(ready[""]) > 0:
			m.Canaries = append(m.Canaries, Canary{app, c.Canaries[app], ready[app]})
		case !stableReady(c, port): // otherwise a subset that only the canary matches would give it more than its percentage
			m.Endpoints = append(m.Endpoints, ready[app]...)
		}
	}
}

// stableReady reports whether a cluster has a ready endpoint outside lanes and canaries.
func stableReady(c *catalog.ClusterEndpoints, port string) bool {
	for e := range c.Endpoints(port) {
		if e.State == modelpb.EndpointState_ENDPOINT_STATE_READY && !e.Lost && CanaryOf(e) == "" && Lane(e) == "" {
			return true
		}
	}
	return false
}
