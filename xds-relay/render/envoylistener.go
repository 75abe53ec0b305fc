package render

import (
	"fmt"
	"net/netip"
	"strings"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tcpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/xds-relay/internal/headers"
	"pentad.dev/pentad/xds-relay/telemetry"
)

// The first parts of the names of an Envoy's Listeners. The name alone determines the content:
//
//	http/127.0.0.1:15001                 HTTP/1.1, HTTP/2 and gRPC, to the service that the host or :authority names
//	tcp/127.0.0.1:15432/ledger:postgres  all connections to one port of a service
//	dubbo/127.0.0.1:20880/orders:dubbo   Dubbo calls to one port of a service, each by its routes
//
// The name of a listener for HTTP may end with telemetry.Settings, as may those of gateways.
const listenHTTP, listenTCP, listenDubbo = "http", "tcp", "dubbo"

// maxListeners limits the listeners of an Envoy. Each is a port for one more service.
const maxListeners = 256

// defaultListener is the listener of an Envoy that doesn't list any.
const defaultListener = listenHTTP + "/127.0.0.1:15001"

// Listeners returns the names of the Listeners that an Envoy lists in the metadata of its node, under pentad.dev and listeners. Its
// addresses and TCP ports belong to its machine, so the relay can't know them.
func (c Class) Listeners(metadata map[string]any) ([]string, error) {
	ours, _ := metadata[sinceKey].(map[string]any)
	list, ok := ours["listeners"]
	if !ok && c == ClassEnvoy {
		return []string{defaultListener}, nil
	}
	items, ok := list.([]any)
	path := field.NewPath("node", "metadata").Key(sinceKey).Child("listeners")
	switch {
	case !ok:
		return nil, field.Invalid(path, list, "must be a list of listeners, such as "+defaultListener)
	case len(items) > maxListeners:
		return nil, field.TooMany(path, len(items), maxListeners)
	}
	names := make([]string, len(items))
	for i, item := range items {
		names[i], _ = item.(string)
		if _, err := c.ownListener(names[i]); err != nil {
			return nil, field.Invalid(path.Index(i), item, err.Error())
		}
	}
	return names, nil
}

func (c Class) ownListener(name string) (Resource, error) {
	if c == ClassNetworkGateway {
		return networkListener(name)
	}
	if c == ClassGateway {
		return gatewayListener(name)
	}
	return EgressListener(name)
}

// EgressListener renders a Listener of an Envoy from its name. Applications use no TLS to reach it, so it must be on loopback.
func EgressListener(name string) (Resource, error) { return egressListener(name, false) }

func egressListener(name string, onDemand bool) (Resource, error) {
	short, reports, err := telemetry.Cut(name)
	if err != nil {
		return Resource{}, fmt.Errorf("listener %q: %w", name, err)
	}
	protocol, rest, _ := strings.Cut(short, "/")
	address, target, _ := strings.Cut(rest, "/")
	at, err := netip.ParseAddrPort(address)
	switch {
	case err != nil || at.Port() == 0 || !at.Addr().IsLoopback() || at.Addr().Zone() != "":
		return Resource{}, fmt.Errorf("listener %q: address %q: must be a loopback address with a port, as in 127.0.0.1:15001", name, address)
	case protocol == listenHTTP && target == "":
		return httpListener(name, short, at, reports, onDemand)
	case (protocol == listenTCP || protocol == listenDubbo) && short == name:
		service, port, _ := strings.Cut(target, ":")
		errs := append(model.ValidateServiceName(field.NewPath("service"), service), model.ValidatePortName(field.NewPath("port"), port)...)
		if len(errs) > 0 {
			return Resource{}, fmt.Errorf("listener %q: %w", name, errs.ToAggregate())
		}
		if protocol == listenDubbo {
			return dubboListener(name, at, target)
		}
		return tcpListener(name, at, target)
	}
	return Resource{}, fmt.Errorf("listener %q: must be http/ADDRESS:PORT or tcp/ADDRESS:PORT/SERVICE:PORT-NAME, or the latter with dubbo", name)
}

// httpListener leads each request to the routes of the service that it names.
func httpListener(name, statPrefix string, at netip.AddrPort, reports telemetry.Settings, onDemand bool) (Resource, error) {
	filters, err := proxyFilters(&routerv3.Router{})
	if err != nil {
		return Resource{}, err
	}
	manager, err := reporting(reports, telemetry.Egress, &hcmv3.HttpConnectionManager{
		StatPrefix:     statPrefix,
		CodecType:      hcmv3.HttpConnectionManager_AUTO,
		HttpFilters:    filters,
		RouteSpecifier: scopedBy(":authority"),
		// By default, Envoy ends streams after 5 minutes without a message. Only policies limit calls.
		StreamIdleTimeout:          durationpb.New(0),
		UpgradeConfigs:             []*hcmv3.HttpConnectionManager_UpgradeConfig{{UpgradeType: "websocket"}},
		ServerHeaderTransformation: hcmv3.HttpConnectionManager_PASS_THROUGH,
		LocalReplyConfig:           unknownHost(),
		MaxRequestHeadersKb:        wrapperspb.UInt32(headers.InnerKiB),
		CommonHttpProtocolOptions:  &corev3.HttpProtocolOptions{MaxHeadersCount: wrapperspb.UInt32(headers.InnerCount)},
	})
	if err == nil && onDemand {
		err = askOnDemand(manager)
	}
	if err != nil {
		return Resource{}, err
	}
	return egress(name, at, "envoy.filters.network.http_connection_manager", manager)
}

// scopedBy chooses the RouteConfiguration by the value of a header.
func scopedBy(header string) *hcmv3.HttpConnectionManager_ScopedRoutes {
	return &hcmv3.HttpConnectionManager_ScopedRoutes{ScopedRoutes: &hcmv3.ScopedRoutes{
		Name: "services",
		ScopeKeyBuilder: &hcmv3.ScopedRoutes_ScopeKeyBuilder{
			Fragments: []*hcmv3.ScopedRoutes_ScopeKeyBuilder_FragmentBuilder{{
				Type: &hcmv3.ScopedRoutes_ScopeKeyBuilder_FragmentBuilder_HeaderValueExtractor_{
					HeaderValueExtractor: &hcmv3.ScopedRoutes_ScopeKeyBuilder_FragmentBuilder_HeaderValueExtractor{
						Name:        header,
						ExtractType: &hcmv3.ScopedRoutes_ScopeKeyBuilder_FragmentBuilder_HeaderValueExtractor_Index{},
					},
				},
			}},
		},
		RdsConfigSource: ads(),
		ConfigSpecifier: &hcmv3.ScopedRoutes_ScopedRds{ScopedRds: &hcmv3.ScopedRds{ScopedRdsConfigSource: ads()}},
	}}
}

// unknownHost replaces Envoy's 404 for a host that names no service. Callers would take it for an answer of the service, and gRPC
// callers would get UNIMPLEMENTED. The result also has noEndpointReply.
func unknownHost() *hcmv3.LocalReplyConfig {
	return &hcmv3.LocalReplyConfig{Mappers: []*hcmv3.ResponseMapper{{
		Filter: &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_ResponseFlagFilter{
			ResponseFlagFilter: &accesslogv3.ResponseFlagFilter{Flags: []string{"NR"}},
		}},
		StatusCode: wrapperspb.UInt32(503),
		Body: &corev3.DataSource{Specifier: &corev3.DataSource_InlineString{
			InlineString: "pentad: no cluster exports the service and port that the request names as its host\n",
		}},
	}, noEndpointReply()}}
}

func tcpListener(name string, at netip.AddrPort, cluster string) (Resource, error) {
	return egress(name, at, "envoy.filters.network.tcp_proxy", &tcpv3.TcpProxy{
		StatPrefix:         name,
		ClusterSpecifier:   &tcpv3.TcpProxy_Cluster{Cluster: cluster},
		MaxConnectAttempts: wrapperspb.UInt32(4),
		// By default, Envoy closes connections after an hour without data. Keepalives find dead ones.
		IdleTimeout: durationpb.New(0),
	})
}

func egress(name string, at netip.AddrPort, filterName string, config proto.Message) (Resource, error) {
	packed, err := pack(config)
	if err != nil {
		return Resource{}, err
	}
	return encode(TypeListener, name, &listenerv3.Listener{
		Name: name,
		Address: &corev3.Address{Address: &corev3.Address_SocketAddress{SocketAddress: &corev3.SocketAddress{
			Address:       at.Addr().String(),
			PortSpecifier: &corev3.SocketAddress_PortValue{PortValue: uint32(at.Port())},
		}}},
		FilterChains: []*listenerv3.FilterChain{{
			Filters: []*listenerv3.Filter{{Name: filterName, ConfigType: &listenerv3.Filter_TypedConfig{TypedConfig: packed}}},
		}},
		TrafficDirection: corev3.TrafficDirection_OUTBOUND,
	})
}
