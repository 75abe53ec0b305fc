package catalog

import (
	"iter"
	"time"

	"pentad.dev/pentad/federation/model/modelpb"
)

// Export is what one source of a cluster says of a service, whether the catalog uses it or not. It is immutable and shared.
type Export struct {
	Cluster, Source string
	// Native is the service's name in the registry that the source reads. It is empty for other sources.
	Native string
	// Silent says that nothing is heard of the cluster.
	Silent bool
	// Created is when the export began, as it counts: the oldest one decides. Zero: the cluster doesn't say.
	Created time.Time
	// Bounds say what the cluster may publish. Nil: it has no Cluster object.
	Bounds *Bounds
	// Ports are those that the source declares.
	Ports []*modelpb.Port
	// Slices are its endpoints, also those that are withdrawn, with the names that the source gives to its ports.
	Slices []*Slice

	ambiguous ranges
}

// Exports are all exports of a service, by cluster and source. A Service has only those that count, and no endpoints that are
// withdrawn: these explain what became of the rest.
func (c *Catalog) Exports(service string) []Export {
	e := c.services[service]
	if e == nil {
		return nil
	}
	var all []Export
	for _, con := range e.from {
		if con.service.message == nil {
			continue
		}
		one := Export{
			Cluster: con.source.cluster.name, Source: con.source.name, Silent: con.source.cluster.silent, Ports: con.service.message.GetPorts(),
			ambiguous: con.source.cluster.ambiguous,
			Native:    con.service.message.GetDetails().GetNativeName(),
		}
		created := con.service.message.GetCreatedUnixMs()
		if cluster := c.intent.clusters[one.Cluster].message; cluster != nil {
			one.Bounds, created = cluster.bounds, cluster.bounds.Created(created)
		}
		if created != 0 {
			one.Created = time.UnixMilli(created).UTC()
		}
		for _, s := range con.slices {
			if s.message != nil {
				one.Slices = append(one.Slices, s.message)
			}
		}
		all = append(all, one)
	}
	return all
}

// ServedAs returns which port of the service each port of the export is, by their names; "" for one that is none, because clusters
// declare it differently. Service.Ports are the service's.
func (e *Export) ServedAs(service []*modelpb.Port) map[string]string {
	as := servedPorts(e.Ports, service)
	if as == nil {
		as = map[string]string{}
		for _, p := range e.Ports {
			as[p.GetName()] = p.GetName()
		}
	}
	return as
}

// PortNames are the names of the ports that the slice's endpoints serve.
func (s *Slice) PortNames() []string { return s.portNames }

// Whole are the slice's endpoints, each once with the numbers of all its ports in the order of PortNames. Endpoint.Port is 0.
func (s *Slice) Whole() iter.Seq2[Endpoint, []uint16] {
	return func(yield func(Endpoint, []uint16) bool) {
		n := len(s.portNames)
		for i, e := range s.endpoints {
			one := Endpoint{Address: e.ip(), State: modelpb.EndpointState(e.state), Weight: e.weight, Side: s.side, Lost: s.lost}
			if s.details != nil {
				one.Details = s.details[i]
			}
			if !yield(one, s.ports[i*n:(i+1)*n:(i+1)*n]) {
				return
			}
		}
	}
}
