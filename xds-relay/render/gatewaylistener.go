package render

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	healthv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/health_check/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	earlyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/early_header_mutation/header_mutation/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/xds-relay/internal/headers"
	"pentad.dev/pentad/xds-relay/telemetry"
)

// Names in a gateway's Listener to which its routes and its bootstrap refer.
const (
	filterFront  = "pentad.front"
	filterTokens = "pentad.tokens"
	tokenRule    = "token"
	// publicSecret is the certificate that callers see. keysCluster leads to the server of the keys for tokens.
	publicSecret, keysCluster = "public", "pentad-jwks"
)

// filterReady answers the checks of load balancers with 503 while the gateway drains.
const filterReady = "pentad.ready"

// readiness returns the configuration of filterReady. With byFront, the front's script gives the good answer, so a gateway without routes
// is not ready.
func readiness(byFront bool) *healthv3.HealthCheck {
	path := matching(":path", `/\.pentad/ready/?(\?.*)?`) // otherwise a service would answer these spellings, also during a drain
	return &healthv3.HealthCheck{PassThroughMode: wrapperspb.Bool(byFront), Headers: []*routev3.HeaderMatcher{path}}
}

//go:embed gatewayretry.lua
var retryScript string

// entrance is what the name of a gateway's Listener says: gateway/ADDRESS:PORT, and a query with what is set of the other fields.
type entrance struct {
	at netip.AddrPort
	// tls is the gateway's file that refers to its public certificate. jwks is the URL of the keys that sign tokens.
	tls, jwks string
	// proxies is the number of trusted proxies in front of the gateway.
	proxies uint64
	// more is the number of further public certificates, up to 63. Beside public.json, their files are public-2.json and so on.
	more uint64
}

func parseEntrance(name string) (e entrance, err error) {
	rest, ok := strings.CutPrefix(name, "gateway/")
	address, text, _ := strings.Cut(rest, "?")
	if e.at, err = netip.ParseAddrPort(address); !ok || err != nil || e.at.Port() == 0 || e.at.Addr().Zone() != "" {
		return e, errors.New("must begin with gateway/ADDRESS:PORT, as pentad bootstrap gateway writes it")
	}
	query, err := url.ParseQuery(text)
	for key, values := range query {
		switch {
		case err != nil:
		case len(values) != 1 || values[0] == "":
			err = fmt.Errorf("%q must have one value", key)
		case key == "tls":
			e.tls = values[0]
		case key == "jwks":
			e.jwks = values[0]
		case key == "more":
			e.more, err = strconv.ParseUint(values[0], 10, 6)
		case key == "proxies":
			e.proxies, err = strconv.ParseUint(values[0], 10, 8)
		default:
			err = fmt.Errorf("this relay doesn't know %q: upgrade it, or write the bootstrap with its version", key)
		}
	}
	return e, err
}

// gatewayListener renders the Listener of a gateway from its name. Its limits follow "Configuring Envoy as an edge proxy" in Envoy's
// documentation.
func gatewayListener(name string) (Resource, error) {
	short, reports, cutErr := telemetry.Cut(name)
	e, err := parseEntrance(short)
	if err := cmp.Or(cutErr, err); err != nil {
		return Resource{}, fmt.Errorf("listener %q: %w", name, err)
	}
	filters, filtersErr := e.filters()
	unforge, unforgeErr := pack(withoutOurHeaders())
	manager, managerErr := reporting(reports, telemetry.Gateway, &hcmv3.HttpConnectionManager{
		StatPrefix:     "gateway",
		HttpFilters:    filters,
		RouteSpecifier: scopedBy(headerService),
		EarlyHeaderMutationExtensions: []*corev3.TypedExtensionConfig{
			{Name: "envoy.http.early_header_mutation.header_mutation", TypedConfig: unforge},
		},
		// With this, Envoy removes the x-envoy headers by which callers could choose retries and timeouts.
		UseRemoteAddress:  wrapperspb.Bool(true),
		XffNumTrustedHops: uint32(e.proxies),
		// The gateway and the service must read the same path. filterSpelling decides on escaped slashes.
		NormalizePath:                wrapperspb.Bool(true),
		MergeSlashes:                 true,
		PathWithEscapedSlashesAction: hcmv3.HttpConnectionManager_KEEP_UNCHANGED,
		MaxRequestHeadersKb:          wrapperspb.UInt32(headers.EdgeKiB),
		StripTrailingHostDot:         true,
		RequestHeadersTimeout:        durationpb.New(30 * time.Second),
		CommonHttpProtocolOptions: &corev3.HttpProtocolOptions{
			MaxHeadersCount: wrapperspb.UInt32(headers.EdgeCount),
			// Callers look up the gateway's name again only for a new connection.
			MaxConnectionDuration:       durationpb.New(10 * time.Minute),
			MaxConnectionDurationJitter: &typev3.Percent{Value: 25},
		},
		Http2ProtocolOptions: &corev3.Http2ProtocolOptions{
			MaxConcurrentStreams: wrapperspb.UInt32(100), InitialStreamWindowSize: wrapperspb.UInt32(1 << 20),
			InitialConnectionWindowSize: wrapperspb.UInt32(1 << 20),
		},
		UpgradeConfigs:   []*hcmv3.HttpConnectionManager_UpgradeConfig{{UpgradeType: "websocket"}},
		LocalReplyConfig: gatewayReplies(),
	})
	socket, socketErr := e.socket()
	if err := errors.Join(filtersErr, unforgeErr, managerErr, socketErr); err != nil {
		return Resource{}, err
	}
	return openListener(name, e.at, manager, &listenerv3.FilterChain{
		TransportSocket: socket, TransportSocketConnectTimeout: durationpb.New(30 * time.Second),
	})
}

// openListener renders a Listener for other machines. It adds the HttpConnectionManager to the chain.
func openListener(name string, at netip.AddrPort, manager *hcmv3.HttpConnectionManager, chain *listenerv3.FilterChain) (Resource, error) {
	listener, err := newOpenListener(name, at, manager, chain)
	if err != nil {
		return Resource{}, err
	}
	return encode(TypeListener, name, listener)
}

func newOpenListener(name string, at netip.AddrPort, manager *hcmv3.HttpConnectionManager, chain *listenerv3.FilterChain) (*listenerv3.Listener, error) {
	packed, err := pack(manager)
	if err != nil {
		return nil, err
	}
	chain.Filters = []*listenerv3.Filter{
		{Name: "envoy.filters.network.http_connection_manager", ConfigType: &listenerv3.Filter_TypedConfig{TypedConfig: packed}},
	}
	return &listenerv3.Listener{
		Name: name,
		Address: &corev3.Address{Address: &corev3.Address_SocketAddress{SocketAddress: &corev3.SocketAddress{
			Address: at.Addr().String(), PortSpecifier: &corev3.SocketAddress_PortValue{PortValue: uint32(at.Port())},
			Ipv4Compat: at.Addr() == netip.IPv6Unspecified(),
		}}},
		FilterChains: []*listenerv3.FilterChain{chain},
	}, nil
}

// withoutOurHeaders removes the headers of Pentad that a caller has set, before Envoy chooses any route. Each request begins at the front.
func withoutOurHeaders() *earlyv3.HeaderMutation {
	return &earlyv3.HeaderMutation{Mutations: []*mutationv3.HeaderMutation{
		addHeader(headerWantedLane, "%REQ(x-pentad-lane)%", overwrite),
		addHeader(headerWantedMark, "%REQ("+mark.Header+")%", overwrite),
		{Action: &mutationv3.HeaderMutation_RemoveOnMatch_{RemoveOnMatch: &mutationv3.HeaderMutation_RemoveOnMatch{
			KeyMatcher: &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Prefix{Prefix: "x-pentad-"}},
		}}},
		withoutAliases(),
		// Every proxy and application behind the gateway would follow the caller's decision to sample a trace.
		{Action: &mutationv3.HeaderMutation_Remove{Remove: "traceparent"}},
		{Action: &mutationv3.HeaderMutation_Remove{Remove: "tracestate"}},
		addHeader(headerService, frontName, overwrite),
	}}
}

func addHeader(name, value string, how corev3.HeaderValueOption_HeaderAppendAction) *mutationv3.HeaderMutation {
	return &mutationv3.HeaderMutation{Action: &mutationv3.HeaderMutation_Append{Append: &corev3.HeaderValueOption{
		Header: &corev3.HeaderValue{Key: name, Value: value}, AppendAction: how,
	}}}
}

func (e entrance) filters() (all []*hcmv3.HttpFilter, err error) {
	named := func(name string, config proto.Message) *hcmv3.HttpFilter {
		f, failed := filter(name, config)
		err = errors.Join(err, failed)
		return f
	}
	all = append(all, named(filterReady, readiness(true)),
		named(filterSpelling, &luav3.Lua{DefaultSourceCode: inline(spellingScript), ClearRouteCache: wrapperspb.Bool(false)}))
	if e.jwks != "" {
		all = append(all, named(filterTokens, e.tokens()))
	}
	all = append(all, named(filterFront, &luav3.Lua{}))
	last, lastErr := proxyFilters(&routerv3.Router{
		SuppressEnvoyHeaders: true,
		UpstreamHttpFilters:  []*hcmv3.HttpFilter{named("pentad.retry", &luav3.Lua{DefaultSourceCode: inline(retryScript)})},
	})
	return append(all, last...), errors.Join(err, lastErr)
}

// tokens verifies the signature and the lifetime of a bearer token, if the request has one. The claims go to metadata, which no caller
// can set.
func (e entrance) tokens() *jwtv3.JwtAuthentication {
	return &jwtv3.JwtAuthentication{
		Providers: map[string]*jwtv3.JwtProvider{tokenRule: {
			FromHeaders: []*jwtv3.JwtHeader{{Name: "authorization", ValuePrefix: "Bearer "}},
			Forward:     true, PayloadInMetadata: "claims", JwtCacheConfig: &jwtv3.JwtCacheConfig{JwtCacheSize: 10_000},
			JwksSourceSpecifier: &jwtv3.JwtProvider_RemoteJwks{RemoteJwks: &jwtv3.RemoteJwks{
				HttpUri: &corev3.HttpUri{
					Uri: e.jwks, HttpUpstreamType: &corev3.HttpUri_Cluster{Cluster: keysCluster}, Timeout: durationpb.New(5 * time.Second),
				},
				// The keys are fetched in the background, and the last ones stay while their server is away.
				AsyncFetch: &jwtv3.JwksAsyncFetch{}, CacheDuration: durationpb.New(time.Minute),
			}},
		}},
		RequirementMap: map[string]*jwtv3.JwtRequirement{tokenRule: {RequiresType: &jwtv3.JwtRequirement_RequiresAny{
			RequiresAny: &jwtv3.JwtRequirementOrList{Requirements: []*jwtv3.JwtRequirement{
				{RequiresType: &jwtv3.JwtRequirement_ProviderName{ProviderName: tokenRule}},
				{RequiresType: &jwtv3.JwtRequirement_AllowMissing{AllowMissing: &emptypb.Empty{}}},
			}},
		}}},
	}
}

// socket returns the settings of TLS, or nil without it.
func (e entrance) socket() (*corev3.TransportSocket, error) {
	if e.tls == "" {
		return nil, nil
	}
	// Envoy chooses a certificate by SNI, and the first one if none has that name.
	common := &tlsv3.CommonTlsContext{AlpnProtocols: []string{"h2", "http/1.1"}}
	for i := range e.more + 1 {
		name, file := publicSecret, e.tls
		if i > 0 {
			name = fmt.Sprintf("%s-%d", publicSecret, i+1)
			file = strings.TrimSuffix(e.tls, publicSecret+".json") + name + ".json"
		}
		common.TlsCertificateSdsSecretConfigs = append(common.TlsCertificateSdsSecretConfigs, &tlsv3.SdsSecretConfig{Name: name, SdsConfig: &corev3.ConfigSource{
			ResourceApiVersion:    corev3.ApiVersion_V3,
			ConfigSourceSpecifier: &corev3.ConfigSource_PathConfigSource{PathConfigSource: &corev3.PathConfigSource{Path: file}},
		}})
	}
	context, err := pack(&tlsv3.DownstreamTlsContext{CommonTlsContext: common})
	return &corev3.TransportSocket{Name: "envoy.transport_sockets.tls", ConfigType: &corev3.TransportSocket_TypedConfig{TypedConfig: context}}, err
}
