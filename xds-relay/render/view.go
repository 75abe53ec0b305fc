package render

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/federation/tiers"
)

// Class is a class of data planes with the same capabilities. Each class is added together with the code that renders for it.
type Class int

const (
	// ClassGRPC contains proxyless gRPC clients and servers. They have no overprovisioning and no weights within a locality, and
	// refuse a gap in priorities and duplicate addresses (NACK). It is the most conservative class, so unknown data planes get it,
	// too.
	ClassGRPC Class = iota + 1
	// ClassEnvoy contains Envoys that are egress proxies of applications (envoy.go).
	ClassEnvoy
	// ClassMOSN contains MOSNs that are egress proxies of applications (mosn.go).
	ClassMOSN
	// ClassGateway contains Envoys that take requests from outside (gateway.go).
	ClassGateway
	// ClassNetworkGateway contains Envoys that take calls from other networks for one cluster (network.go).
	ClassNetworkGateway
)

func (c Class) String() string {
	switch c {
	case ClassGRPC:
		return "grpc"
	case ClassEnvoy:
		return "envoy"
	case ClassMOSN:
		return "mosn"
	case ClassGateway:
		return "gateway"
	case ClassNetworkGateway:
		return "network-gateway"
	}
	return fmt.Sprintf("class(%d)", int(c))
}

// isEnvoy reports whether the data planes of a class are Envoys.
func (c Class) isEnvoy() bool {
	return c == ClassEnvoy || c == ClassGateway || c == ClassNetworkGateway
}

// View is a set of data planes that get the same resources, because they have the same capabilities and are in the same place.
type View struct {
	Class Class
	// Region and Center say where the data planes are. Failover starts from there.
	Region, Center string
	// Cluster is the cluster to which network gateways lead. For other data planes, it is the relay's cluster if they are in it, and its
	// routes of the Gateway API apply to them.
	Cluster string
	// TrustDomain is the trust domain of the estate, in which access rules name workloads.
	TrustDomain string
	// Reports says that clusters ask for load reports (load.go).
	Reports bool
	// Samples says that package serve gives each data plane a sample of a large assignment (sampling.go). The feed must then take values
	// of 32 MiB.
	Samples bool
	// Lazy says that a Renderer leaves out plain services until they are needed (lazy.go).
	Lazy bool

	// perCaller is endpointsPerCaller of the service that is rendered, and hashed says that it has a hashHeader.
	perCaller uint32
	hashed    bool
	// tlsMark ends the names of localities while a service with access rules is rendered.
	tlsMark string
	// gateway is the workload that may name another caller, while access rules are rendered. It may be empty.
	gateway string
	// broken is a set of rules that a test breaks on purpose.
	broken breakage
}

// from returns the place of the data planes, which determines the order in which they prefer endpoints.
func (v View) from() tiers.From {
	return tiers.From{Region: v.Region, Center: v.Center, OneFamily: true, Gateways: v.Class != ClassMOSN, Broken: tiers.Breakage(v.broken)}
}

// Validate returns an error for the first wrong field.
func (v View) Validate() error {
	switch {
	case v.Class < ClassGRPC || v.Class > ClassNetworkGateway:
		return fmt.Errorf("view.class: unsupported value %s: must be %s, %s, %s, %s or %s", v.Class,
			ClassGRPC, ClassEnvoy, ClassMOSN, ClassGateway, ClassNetworkGateway)
	case v.Region == "":
		return fmt.Errorf("view.region: required: the region of the data planes")
	case v.Center == "":
		return fmt.Errorf("view.center: required: the center of the data planes")
	}
	return nil
}

// The type URLs of the resources.
const (
	TypeListener = "type.googleapis.com/envoy.config.listener.v3.Listener"
	TypeRoute    = "type.googleapis.com/envoy.config.route.v3.RouteConfiguration"
	TypeCluster  = "type.googleapis.com/envoy.config.cluster.v3.Cluster"
	TypeEndpoint = "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"
	TypeScope    = "type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration" // only for Envoy
	// TypeGenericRoute has the routes of Dubbo calls through Envoy.
	TypeGenericRoute = "type.googleapis.com/envoy.extensions.filters.network.generic_proxy.v3.RouteConfiguration"
)

// Name identifies a resource.
type Name struct{ Type, Name string }

// Resource is a rendered xDS resource.
type Resource struct {
	// Type is one of the type URLs of this package.
	Type string
	Name string
	// Body is the resource as an encoded google.protobuf.Any. The same input always gives the same bytes. It is immutable.
	Body []byte
	// Needs lists the resources that this one names. They are sent first on wildcard streams.
	Needs []Name

	// reduced says what an assignment leaves out.
	reduced string
}

func encode(typeURL, name string, m proto.Message, needs ...Name) (Resource, error) {
	deterministic := proto.MarshalOptions{Deterministic: true}
	value, err := deterministic.Marshal(m)
	if err != nil {
		return Resource{}, fmt.Errorf("encode %s %q: %w", typeURL, name, err)
	}
	body, err := deterministic.Marshal(&anypb.Any{TypeUrl: typeURL, Value: value})
	if err != nil {
		return Resource{}, fmt.Errorf("encode %s %q: %w", typeURL, name, err)
	}
	return Resource{Type: typeURL, Name: name, Body: body, Needs: needs}, nil
}

func pack(m proto.Message) (*anypb.Any, error) {
	a := &anypb.Any{}
	if err := anypb.MarshalFrom(a, m, proto.MarshalOptions{Deterministic: true}); err != nil {
		return nil, fmt.Errorf("encode %s: %w", m.ProtoReflect().Descriptor().FullName(), err)
	}
	return a, nil
}
