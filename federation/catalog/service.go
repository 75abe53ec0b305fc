package catalog

import (
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Service is one service, merged from all clusters. It is immutable and shared. No caller may change it, or anything
// that it points to. A change creates a new Service.
type Service struct {
	// Name is the service's name in the estate.
	Name string
	// Ports is the union of the ports that the clusters declare. Names are unique, and so are the numbers of each
	// transport. The ports of the oldest export come first, in its order. So a caller that names no port gets the first
	// one.
	Ports []*modelpb.Port
	// Details holds what the oldest export declares beside ports. It may be nil.
	Details *modelpb.ServiceDetails
	// Conflicts holds the ports that couldn't be merged, by cluster. Every affected cluster has its own entries.
	Conflicts []Conflict
	// Clusters holds the clusters that export the service and have a place (a Cluster and a Center object), by name.
	Clusters []ClusterEndpoints
	// Policy is the ServicePolicy for the service. It is nil if there is none.
	Policy *v1alpha1.ServicePolicySpec
	// Shift is the running TrafficShift that steers the service. It is nil if there is none.
	Shift *Shift
	// Cutovers holds the cutovers of the Registries that import the service, sorted by Registry.
	Cutovers []Cutover
	// Units describes how the service is bound to units. It is nil for a plain service.
	Units *Units
	// Routes holds the routes of the Gateway API in the holder's own cluster. It is nil if none names the service as a parent.
	Routes *Routes
	// Marked says what happens to the calls of load tests.
	Marked MarkedCalls
}

// Conflict means that clusters disagree about a port, and it can't be merged (KEP-1645). They may use one name with two
// numbers, transports or protocols, or one number with two names. The oldest export decides. If two are equally old,
// the cluster whose name sorts first decides.
type Conflict struct {
	// Cluster is the affected cluster, on either side of the conflict.
	Cluster string
	// Declared is the port that Cluster declares.
	Declared *modelpb.Port
	// Used is the port that is used, as Decider declares it.
	Used *modelpb.Port
	// Decider is the cluster with the oldest export.
	Decider string
}

// ClusterEndpoints holds the endpoints of a service in one cluster.
type ClusterEndpoints struct {
	Cluster, Center, Region string
	// Network is the name of the cluster's network. It may be empty.
	Network string
	// OtherNetwork is true if callers are in another network and don't reach the cluster directly. It has no Slices then, but
	// its ports count.
	OtherNetwork bool
	// Gateways are where callers in other networks reach the cluster.
	Gateways   []netip.AddrPort
	GatewayTLS GatewayTLS
	// Remote takes the place of Slices if callers reach the cluster only through Gateways. They can't connect to these addresses.
	Remote []*Slice
	// Silent is true if the link to the cluster is lost. Its endpoints may be outdated, and are used only after all
	// live ones.
	Silent bool
	// Drained is true if the cluster's center is drained. Its endpoints are used only after those of all other centers.
	Drained bool
	// Expired is true if the cluster is withdrawn. It then has no endpoints. Its ports still count, so that the names
	// that callers use don't change.
	Expired bool
	// Slices holds the decoded records without empty ones. Their order doesn't depend on the order in which they
	// arrived.
	Slices []*Slice
	// Canaries has an entry for each application whose canary has endpoints here: its percentage of the cluster's calls, which may be 0.
	Canaries map[string]int32
}

// Endpoint is the address at which one endpoint serves one port.
type Endpoint struct {
	Address netip.Addr
	Port    uint16
	// Lost is true if no registry that names the endpoint in its cluster answers. It is then used like an endpoint of a silent cluster.
	Lost  bool
	State modelpb.EndpointState
	// Weight is at least 1. Weights of different clusters can't be compared.
	Weight uint32
	// Side says which of the service's cutovers moves calls away from the endpoint.
	Side Side
	// Details holds further data from the registry. It may be nil, and is shared.
	Details *modelpb.EndpointDetails
}

// OverTCP returns the service with only its TCP ports, for callers that route nothing else. It returns s itself if
// there are no other ports.
func (s *Service) OverTCP() *Service {
	other := func(p *modelpb.Port) bool { return p.GetTransport() != modelpb.Transport_TRANSPORT_TCP }
	if !slices.ContainsFunc(s.Ports, other) {
		return s
	}
	over := *s
	over.Ports = slices.DeleteFunc(slices.Clone(s.Ports), other)
	return &over
}

// Endpoints yields the endpoints that serve the named port. An address may occur twice if two sources contain it.
func (c *ClusterEndpoints) Endpoints(port string) iter.Seq[Endpoint] {
	return func(yield func(Endpoint) bool) {
		for _, slice := range c.Slices {
			if !slice.all(port, yield) {
				return
			}
		}
	}
}

// AllReady reports whether all endpoints are ready, whatever port they serve.
func (c *ClusterEndpoints) AllReady() bool {
	return !slices.ContainsFunc(c.Slices, func(s *Slice) bool {
		return slices.ContainsFunc(s.endpoints, func(e packed) bool {
			return modelpb.EndpointState(e.state) != modelpb.EndpointState_ENDPOINT_STATE_READY
		})
	})
}

func (c *ClusterEndpoints) equal(o *ClusterEndpoints) bool {
	return c.Cluster == o.Cluster && c.Center == o.Center && c.Region == o.Region &&
		c.Network == o.Network && c.OtherNetwork == o.OtherNetwork && c.Silent == o.Silent && c.Drained == o.Drained && c.Expired == o.Expired &&
		slices.EqualFunc(c.Slices, o.Slices, (*Slice).equal) && maps.Equal(c.Canaries, o.Canaries) &&
		slices.Equal(c.Gateways, o.Gateways) && c.GatewayTLS == o.GatewayTLS && slices.EqualFunc(c.Remote, o.Remote, (*Slice).equal)
}

func (c Conflict) equal(o Conflict) bool {
	return c.Cluster == o.Cluster && c.Decider == o.Decider && equalPort(c.Declared, o.Declared) &&
		equalPort(c.Used, o.Used)
}

// equal compares the contents. The bytes of a policy also change with its metadata, and those of a slice with its name.
func (s *Service) equal(o *Service) bool {
	if s == nil || o == nil {
		return s == o
	}
	return s.Name == o.Name && s.Units.equal(o.Units) && s.Shift.Equal(o.Shift) && (s.Policy == o.Policy || reflect.DeepEqual(s.Policy, o.Policy)) &&
		slices.EqualFunc(s.Ports, o.Ports, equalPort) && (s.Details == o.Details || proto.Equal(s.Details, o.Details)) &&
		slices.EqualFunc(s.Conflicts, o.Conflicts, Conflict.equal) && slices.Equal(s.Cutovers, o.Cutovers) && s.Marked == o.Marked &&
		slices.EqualFunc(s.Clusters, o.Clusters, func(a, b ClusterEndpoints) bool { return a.equal(&b) })
}

func equalPort(a, b *modelpb.Port) bool {
	return a == b || a.GetName() == b.GetName() && a.GetNumber() == b.GetNumber() && a.GetProtocol() == b.GetProtocol() &&
		a.GetTransport() == b.GetTransport() && a.GetAppProtocol() == b.GetAppProtocol()
}

// String describes the conflict for operators.
func (c Conflict) String() string {
	if c.Cluster == c.Decider && equalPort(c.Declared, c.Used) {
		return fmt.Sprintf("cluster %s declares port %s, which is used, because its export is the oldest, but other clusters disagree",
			c.Cluster, portText(c.Declared))
	}
	return fmt.Sprintf("cluster %s declares port %s, but %s is used, because the export of cluster %s is the oldest",
		c.Cluster, portText(c.Declared), portText(c.Used), c.Decider)
}

// portText returns a port as orders/9000/GRPC, dns/53/UDP, or web/80/HTTP (kubernetes.io/h2c).
func portText(p *modelpb.Port) string {
	over := strings.TrimPrefix(p.GetProtocol().String(), "PROTOCOL_")
	if p.GetTransport() != modelpb.Transport_TRANSPORT_TCP {
		over = strings.TrimPrefix(p.GetTransport().String(), "TRANSPORT_")
	}
	text := fmt.Sprintf("%s/%d/%s", p.GetName(), p.GetNumber(), over)
	if p.GetAppProtocol() != "" {
		text += " (" + p.GetAppProtocol() + ")"
	}
	return text
}
