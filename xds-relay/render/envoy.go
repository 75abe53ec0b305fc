package render

import (
	"strings"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	httpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/xds-relay/internal/headers"
)

// An Envoy is the egress proxy of applications on its machine. It gets the same endpoints as gRPC clients, and clusters and routes
// with the same names. Differences are in the files envoy*.go.

// clusterSetDomain ends the names by which pods call the services of all clusters (KEP-1645).
const clusterSetDomain = ".svc.clusterset.local"

// scopes renders the hosts by which applications call a service: its name, and its name with the number of each port. A name without
// a number means port 80 if there is one, as in every URL, and otherwise the first port. Each host leads to the RouteConfiguration of
// its port, so a change of routes concerns only the service itself.
func scopes(s *catalog.Service, b *builder) {
	if len(s.Ports) == 0 {
		return
	}
	usual := s.Ports[0]
	for _, p := range s.Ports {
		if p.GetNumber() == 80 {
			usual = p
		}
	}
	names := []string{s.Name}
	if strings.Count(s.Name, ".") == 1 {
		names = append(names, s.Name+clusterSetDomain)
	}
	for _, name := range names {
		b.add(scope(name, portName(s.Name, usual)))
		for _, p := range s.Ports {
			b.add(scope(withNumber(name, p), portName(s.Name, p)))
		}
	}
}

func scope(host, routeName string) (Resource, error) {
	return encode(TypeScope, host, &routev3.ScopedRouteConfiguration{
		Name:                   host,
		RouteConfigurationName: routeName,
		Key: &routev3.ScopedRouteConfiguration_Key{Fragments: []*routev3.ScopedRouteConfiguration_Key_Fragment{{
			Type: &routev3.ScopedRouteConfiguration_Key_Fragment_StringKey{StringKey: host},
		}}},
	}, Name{TypeRoute, routeName})
}

// Limits after which an Envoy takes an endpoint for dead.
const (
	failedConnections = 2
	avoidedFor        = 5 * time.Second
	avoidedAtMost     = 30 * time.Second
)

// idleAtMost is how long Envoy keeps an idle connection over HTTP/1.1. A request fails if the server closes the connection at the same
// moment, and Node.js closes its connections after 5 s.
const idleAtMost = 4 * time.Second

// proxied adds to a cluster what a proxy needs and gRPC clients don't.
func proxied(c *clusterv3.Cluster, options *httpv3.HttpProtocolOptions) error {
	for _, t := range c.GetCircuitBreakers().GetThresholds() {
		t.MaxRetries = wrapperspb.UInt32(1<<31 - 1) // the default is 3
	}
	// Envoy goes on to the next priority only if it counts endpoints as unhealthy. gRPC does so if it can't connect, and so does this. If
	// no endpoint can be reached, Envoy tries them all. Responses never count: an error of one request says little about the next.
	c.OutlierDetection = &clusterv3.OutlierDetection{
		SplitExternalLocalOriginErrors:         true,
		ConsecutiveLocalOriginFailure:          wrapperspb.UInt32(failedConnections),
		EnforcingConsecutiveLocalOriginFailure: wrapperspb.UInt32(100),
		EnforcingLocalOriginSuccessRate:        wrapperspb.UInt32(0),
		EnforcingConsecutive_5Xx:               wrapperspb.UInt32(0),
		EnforcingConsecutiveGatewayFailure:     wrapperspb.UInt32(0),
		EnforcingSuccessRate:                   wrapperspb.UInt32(0),
		MaxEjectionPercent:                     wrapperspb.UInt32(100),
		Interval:                               durationpb.New(time.Second),
		BaseEjectionTime:                       durationpb.New(avoidedFor),
		MaxEjectionTime:                        durationpb.New(avoidedAtMost),
	}
	// A machine that vanished closes no connection. HTTP/2 pings would find out too, but many gRPC servers refuse frequent ones.
	c.UpstreamConnectionOptions = &clusterv3.UpstreamConnectionOptions{TcpKeepalive: &corev3.TcpKeepalive{
		KeepaliveTime: wrapperspb.UInt32(10), KeepaliveInterval: wrapperspb.UInt32(5), KeepaliveProbes: wrapperspb.UInt32(3),
	}}
	packed, err := pack(options)
	c.TypedExtensionProtocolOptions = map[string]*anypb.Any{"envoy.extensions.upstreams.http.v3.HttpProtocolOptions": packed}
	return err
}

// upstreamHTTP returns how Envoy speaks to servers that expect a version of HTTP. If it is unknown (0), they get the version that the caller
// uses: gRPC callers use HTTP/2, and nearly all others HTTP/1.1.
func upstreamHTTP(version int) *httpv3.HttpProtocolOptions {
	options := &httpv3.HttpProtocolOptions{CommonHttpProtocolOptions: &corev3.HttpProtocolOptions{MaxHeadersCount: wrapperspb.UInt32(headers.InnerCount)}}
	explicit := &httpv3.HttpProtocolOptions_ExplicitHttpConfig{}
	options.UpstreamProtocolOptions = &httpv3.HttpProtocolOptions_ExplicitHttpConfig_{ExplicitHttpConfig: explicit}
	switch version {
	case 2:
		explicit.ProtocolConfig = &httpv3.HttpProtocolOptions_ExplicitHttpConfig_Http2ProtocolOptions{}
		return options
	case 1:
		explicit.ProtocolConfig = &httpv3.HttpProtocolOptions_ExplicitHttpConfig_HttpProtocolOptions{}
	default:
		options.UpstreamProtocolOptions = &httpv3.HttpProtocolOptions_UseDownstreamProtocolConfig{
			UseDownstreamProtocolConfig: &httpv3.HttpProtocolOptions_UseDownstreamHttpConfig{
				HttpProtocolOptions: &corev3.Http1ProtocolOptions{}, Http2ProtocolOptions: &corev3.Http2ProtocolOptions{},
			},
		}
	}
	options.CommonHttpProtocolOptions.IdleTimeout = durationpb.New(idleAtMost)
	return options
}
