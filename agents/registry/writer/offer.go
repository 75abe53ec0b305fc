package writer

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

const (
	ready     = modelpb.EndpointState_ENDPOINT_STATE_READY
	draining  = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	unhealthy = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
)

// layout is what the core knows about an adapter.
type layout struct {
	// stored is Stored of a registry.Encoder.
	stored func(registry.Entry) (registry.Entry, error)
	// renewEvery is 0 if entries need no renewal.
	renewEvery time.Duration
}

// offer is what the catalog says about the entries of one native name. The zero value wants none.
type offer struct {
	wanted map[netip.AddrPort]wanted
	// known has all endpoints of the service, including those that callers wouldn't use now.
	known map[netip.AddrPort]bool
	// imported has the endpoints that the catalog has from this registry.
	imported map[netip.AddrPort]bool
	// live is true if callers find a ready endpoint in a cluster that isn't silent.
	live bool
	// bound is true if the service is bound to units.
	bound bool
	// problem says why the service or some of its endpoints are left out.
	problem string
	// refusal says why a provider of Dubbo is left out. It fails the export.
	refusal error
}

// wanted is an entry that the registry should have, in the form for Put and in the form that Own returns.
type wanted struct{ entry, stored registry.Entry }

// offerOf returns the entries that a service of the catalog should have.
func (c *core) offerOf(cat *catalog.Catalog, name, native string) (o offer) {
	s, ok := cat.Service(name)
	if !ok {
		return o
	}
	if s.Units != nil && !c.cfg.Broken.has(BreakUnits) {
		return offer{bound: true, problem: name + " is bound to units, so its callers need routes that know the shards"}
	}
	ports := s.OverTCP().Ports
	if len(ports) == 0 {
		return offer{problem: name + " has no port over TCP"}
	}
	port := ports[max(0, slices.IndexFunc(ports, func(p *modelpb.Port) bool { return p.GetName() == c.cfg.Spec.Port.Name }))].GetName()

	o.known = map[netip.AddrPort]bool{}
	for i := range s.Clusters {
		for e := range s.Clusters[i].Endpoints(port) {
			o.known[netip.AddrPortFrom(e.Address, e.Port)] = true
		}
	}
	var origins map[located]provenance
	origins, o.imported = c.origins(cat.Exports(name))
	nearest := tiers.Nearest(c.cfg.From.Tiers(s, port))
	if nearest == nil {
		return o
	}
	anyReady := nearest.Ready()
	o.live, o.wanted = anyReady && !nearest.Silent, map[netip.AddrPort]wanted{}
	for _, cluster := range nearest.Clusters {
		for _, e := range cluster.Endpoints {
			at := netip.AddrPortFrom(e.Address, e.Port)
			from, ok := origins[located{cluster.Name, at}]
			if !ok || o.imported[at] {
				continue
			}
			entry := registry.Entry{Service: native, Instance: registry.Instance{
				Host: e.Address.String(), Port: int(e.Port), State: e.State, Weight: weight(cluster, e),
				Metadata: maps.Clone(e.Details.GetLabels()), Aliases: s.Details.GetAliases(), Origin: from.origin,
			}}
			entry.AnnounceTLS(c.cfg.Spec.Type)
			entry.SetUnit(from.unit)
			if servesDubbo(c.cfg.Spec, native) {
				if entry.Dubbo = from.dubbo; from.dubbo == "" && from.provider {
					o.problem = cmp.Or(o.problem, fmt.Sprintf("the endpoint %s of %s is written without the provider's settings, so consumers may repeat calls: "+
						"import it by interface, in an estate of level 5", at, name))
				}
			}
			stored, err := c.layout.stored(entry)
			if len(from.origin) > model.MaxOrigin {
				err = fmt.Errorf("its origin would have %d steps, but may have %d", len(from.origin), model.MaxOrigin)
			}
			// A layout without states gets only the endpoints that should take calls. If none is ready, these are the unhealthy ones.
			takesCalls := e.State == ready || e.State == unhealthy && !anyReady
			if err != nil {
				err = fmt.Errorf("the endpoint %s of %s is left out: %w", at, name, err)
				if o.problem = cmp.Or(o.problem, err.Error()); entry.Dubbo != "" {
					o.refusal = cmp.Or(o.refusal, err)
				}
			} else if takesCalls || stored.State != ready {
				o.wanted[at] = wanted{entry, stored}
			}
		}
	}
	return o
}

// located is an endpoint in a cluster.
type located struct {
	cluster string
	address netip.AddrPort
}

// provenance is what an entry takes from the source of its endpoint.
type provenance struct {
	origin registry.Origin
	unit   string
	// dubbo has the settings of a provider of Dubbo. provider says that the source is a Registry with a port for Dubbo.
	dubbo    string
	provider bool
}

// origins returns the provenance of the entry for each endpoint, and the endpoints that came from this registry.
func (c *core) origins(exports []catalog.Export) (map[located]provenance, map[netip.AddrPort]bool) {
	origins, imported := map[located]provenance{}, map[netip.AddrPort]bool{}
	for _, export := range exports {
		echo := export.Source == c.cfg.Name && !c.cfg.Broken.has(BreakEcho)
		ours := []string{step(c.cfg.Estate, export.Cluster, export.Source), c.self}
		provider := export.Native != "" && slices.ContainsFunc(export.Ports, func(p *modelpb.Port) bool { return p.GetAppProtocol() == "dubbo" })
		for _, slice := range export.Slices {
			origin := slices.Concat(slice.Origin(), ours)
			if c.cfg.Broken.has(BreakOrigin) {
				origin = ours
			}
			for e, ports := range slice.Whole() {
				for _, port := range ports {
					at := located{export.Cluster, netip.AddrPortFrom(e.Address, port)}
					if echo {
						imported[at.address] = true
						continue
					}
					from, ok := origins[at]
					if !ok || len(origin) < len(from.origin) {
						from.origin = origin
					}
					from.dubbo, from.provider = cmp.Or(from.dubbo, slice.Dubbo()), from.provider || provider
					from.unit = cmp.Or(from.unit, slice.UnitOf(e.Details))
					origins[at] = from
				}
			}
		}
	}
	return origins, imported
}

// weight returns an endpoint's weight in percent of the mean weight in its cluster, because the weights of two clusters can't be compared.
func weight(cluster *tiers.Cluster, e catalog.Endpoint) uint32 {
	if e.State == draining { // it has no part in the mean
		return registry.UsualWeight
	}
	return uint32(min(max(math.Round(cluster.Capacity(e)*registry.UsualWeight), 1), model.MaxWeight))
}

// step returns one step of an origin.
func step(estate, cluster, source string) string { return estate + "/" + cluster + "/" + source }

// clusterOf returns the cluster whose endpoint one of our entries is. The last step but one names it.
func clusterOf(e registry.Entry) string {
	_, rest, _ := strings.Cut(e.Origin[max(len(e.Origin)-2, 0)], "/")
	cluster, _, _ := strings.Cut(rest, "/")
	return cluster
}

// address returns the address and port of an instance. It is invalid if the host is no IP address.
func address(in registry.Instance) netip.AddrPort {
	ip, err := netip.ParseAddr(in.Host)
	if err != nil || in.Port < 0 || in.Port > math.MaxUint16 {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(ip.Unmap(), uint16(in.Port))
}

// same reports whether two stored entries with one address say the same.
func same(a, b registry.Entry) bool {
	return a.State == b.State && a.Weight == b.Weight && a.Dubbo == b.Dubbo && maps.Equal(a.Metadata, b.Metadata) && slices.Equal(a.Origin, b.Origin)
}
