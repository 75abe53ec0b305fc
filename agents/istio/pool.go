package istio

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// maxEndpoints is the most that Istio's CRD accepts in an entry.
	maxEndpoints = 4096
	// meanWeight is the mean weight of a cluster's endpoints. Weights of different clusters can't be compared, so they are scaled to it.
	meanWeight = 100
)

// pool is a port with the endpoints that get its calls.
type pool struct {
	port
	targets []target
}

// target is the port at which an instance serves a pool.
type target struct {
	instance
	port int64
}

type instance struct {
	address, cluster, locality string
	weight                     int64
}

func (p pool) sameInstances(other pool) bool {
	return slices.EqualFunc(p.targets, other.targets, func(a, b target) bool { return a.instance == b.instance })
}

// newPools returns a pool for each TCP port of a service. It has only ready endpoints, because a ServiceEntry has no field for health.
func newPools(v imports.View, s *catalog.Service) (all []pool) {
	v.From.OneFamily = true
	for _, p := range s.OverTCP().Ports {
		var targets []target
		for _, c := range v.Chosen(s, p) {
			locality := c.Region + "/" + c.Center
			for _, e := range c.Endpoints {
				if e.State == modelpb.EndpointState_ENDPOINT_STATE_READY {
					weight := max(1, int64(math.Round(meanWeight*c.Capacity(e))))
					targets = append(targets, target{instance{e.Address.String(), c.Name, locality, weight}, int64(e.Port)})
				}
			}
		}
		all = append(all, pool{port{p.GetName(), int64(p.GetNumber()), protocol(p)}, sample(targets)})
	}
	return all
}

// sample returns at most maxEndpoints targets. It chooses by a hash of the address, so each cluster keeps its share, and a new endpoint
// replaces at most one other.
func sample(targets []target) []target {
	if len(targets) <= maxEndpoints {
		return targets
	}
	ranks := make(map[string]uint64, len(targets))
	for _, t := range targets {
		ranks[t.address] = hash(t.address)
	}
	slices.SortStableFunc(targets, func(a, b target) int { return cmp.Compare(ranks[a.address], ranks[b.address]) })
	return targets[:maxEndpoints]
}

// protocol returns Istio's name for the protocol of a port. If the port declares none, its name decides, as it does in Istio for a
// Service. The rest is TCP: without a protocol Istio waits for the client's first bytes, which stalls protocols whose server speaks first.
func protocol(p *modelpb.Port) string {
	switch version := model.HTTPVersion(p); {
	case p.GetProtocol() == modelpb.Protocol_PROTOCOL_GRPC, model.ProtocolOf(p.GetAppProtocol()) == modelpb.Protocol_PROTOCOL_GRPC:
		return "GRPC"
	case version == 2:
		return "HTTP2"
	case version == 1:
		return "HTTP"
	}
	name := p.GetAppProtocol()
	if name == "" && p.GetProtocol() == modelpb.Protocol_PROTOCOL_UNSPECIFIED && !strings.HasPrefix(p.GetName(), "grpc-web") {
		name, _, _ = strings.Cut(p.GetName(), "-")
	}
	switch name = strings.ToUpper(name); name {
	case "HTTP", "HTTPS", "HTTP2", "GRPC", "MONGO", "TLS":
		return name
	}
	return "TCP"
}
