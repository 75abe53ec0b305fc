package render

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	earlyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/early_header_mutation/header_mutation/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/xds-relay/internal/headers"
	"pentad.dev/pentad/xds-relay/telemetry"
)

// crossing is what the name of a network gateway's Listener says: gateway/CLUSTER/ADDRESS:PORT/RANGE,RANGE.
type crossing struct {
	cluster string
	at      netip.AddrPort
	// from has the addresses of those who may connect. It is never empty, which Envoy would read as everybody.
	from    []netip.Prefix
	reports telemetry.Settings
}

func parseCrossing(name string) (c crossing, err error) {
	wrong := fmt.Errorf("listener %q: must be gateway/CLUSTER/ADDRESS:PORT/RANGES, as pentad bootstrap network-gateway writes it", name)
	short, reports, err := telemetry.Cut(name)
	if err != nil {
		return c, fmt.Errorf("listener %q: %w", name, err)
	}
	parts := strings.SplitN(short, "/", 4)
	if len(parts) != 4 || parts[0] != "gateway" {
		return c, wrong
	}
	c.cluster, c.reports = parts[1], reports
	if c.at, err = netip.ParseAddrPort(parts[2]); err != nil || c.at.Port() == 0 || c.at.Addr().Zone() != "" {
		return c, wrong
	}
	for text := range strings.SplitSeq(parts[3], ",") {
		from, err := netip.ParsePrefix(text)
		if err != nil || from.Bits() == 0 {
			return c, wrong
		}
		c.from = append(c.from, from)
	}
	return c, nil
}

// NetworkListeners is like Class.Listeners, but also refuses the gateways of other clusters, whose calls would end in the wrong one.
func NetworkListeners(metadata map[string]any, cluster string) ([]string, error) {
	names, err := ClassNetworkGateway.Listeners(metadata)
	for _, name := range names {
		if c, _ := parseCrossing(name); c.cluster != cluster {
			return nil, fmt.Errorf("the gateway is for cluster %q, but this relay is in cluster %q: correct --cluster or --relay", c.cluster, cluster)
		}
	}
	return names, err
}

// networkListener renders the Listener of a network gateway without TLS from its name.
func networkListener(name string) (Resource, error) {
	c, err := parseCrossing(name)
	if err != nil {
		return Resource{}, err
	}
	manager, err := c.manager()
	if err != nil {
		return Resource{}, err
	}
	return openListener(name, c.at, manager, c.chain())
}

func (c crossing) manager() (*hcmv3.HttpConnectionManager, error) {
	ready, readyErr := filter(filterReady, readiness(false))
	filters, filtersErr := proxyFilters(&routerv3.Router{SuppressEnvoyHeaders: true})
	// gRPC clients can't add headers, but their authority is the service.
	byAuthority, authorityErr := pack(&earlyv3.HeaderMutation{Mutations: []*mutationv3.HeaderMutation{
		addHeader(headerService, "%REQ(:authority)%", corev3.HeaderValueOption_ADD_IF_ABSENT),
	}})
	unknown := unknownHost()
	unknown.Mappers[0].Body = inline("pentad: gateway of cluster " + c.cluster +
		": the cluster has no spec.gateways, or doesn't export this service and port as HTTP or gRPC\n")
	manager, managerErr := reporting(c.reports, telemetry.NetworkGateway, &hcmv3.HttpConnectionManager{
		StatPrefix:     "network_gateway",
		HttpFilters:    append([]*hcmv3.HttpFilter{ready}, filters...),
		RouteSpecifier: scopedBy(headerService),
		EarlyHeaderMutationExtensions: []*corev3.TypedExtensionConfig{
			{Name: "envoy.http.early_header_mutation.header_mutation", TypedConfig: byAuthority},
		},
		MaxRequestHeadersKb:   wrapperspb.UInt32(headers.InnerKiB),
		RequestHeadersTimeout: durationpb.New(30 * time.Second),
		StreamIdleTimeout:     durationpb.New(0), // only callers limit calls
		// Behind a load balancer, only new connections reach a new gateway.
		CommonHttpProtocolOptions: &corev3.HttpProtocolOptions{
			MaxConnectionDuration: durationpb.New(10 * time.Minute), MaxConnectionDurationJitter: &typev3.Percent{Value: 25},
			MaxHeadersCount: wrapperspb.UInt32(headers.InnerCount),
		},
		UpgradeConfigs:             []*hcmv3.HttpConnectionManager_UpgradeConfig{{UpgradeType: "websocket"}},
		ServerHeaderTransformation: hcmv3.HttpConnectionManager_PASS_THROUGH,
		LocalReplyConfig:           unknown,
	})
	return manager, errors.Join(readyErr, filtersErr, authorityErr, managerErr)
}

// chain returns a filter chain for the addresses that may connect. Envoy closes connections that match no chain.
func (c crossing) chain() *listenerv3.FilterChain {
	callers := &listenerv3.FilterChainMatch{}
	for _, from := range c.from {
		callers.SourcePrefixRanges = append(callers.SourcePrefixRanges,
			&corev3.CidrRange{AddressPrefix: from.Addr().String(), PrefixLen: wrapperspb.UInt32(uint32(from.Bits()))})
	}
	return &listenerv3.FilterChain{FilterChainMatch: callers}
}
