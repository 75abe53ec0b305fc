package render

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	logdatav3 "github.com/envoyproxy/go-control-plane/envoy/data/accesslog/v3"
	grpclogv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/grpc/v3"
	streamv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/stream/v3"
	faultv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/fault/v3"
	rbacfilterv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	inspectorv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/listener/tls_inspector/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
)

// This file has what spec.gatewayTLS of a Cluster adds to its network gateways.

// headerCaller has the SPIFFE ID of the caller for which a network gateway calls a service with access rules.
const headerCaller = "x-pentad-caller"

// policyStrangers refuses callers at a gateway that have no certificate, or are revoked.
const policyStrangers = "strangers"

// nameCaller sets headerCaller. It belongs into the cluster that shows the gateway's certificate, so that no order of updates can send the
// certificate without the header. The filters of a cluster replace the router's.
func nameCaller() []*mutationv3.HeaderMutation {
	return []*mutationv3.HeaderMutation{
		addHeader(headerCaller, "%DOWNSTREAM_PEER_URI_SAN%", overwrite),
		addHeader(headerCaller, "anonymous", corev3.HeaderValueOption_ADD_IF_ABSENT),
	}
}

// admissionName is the name of the filter that says who may use the gateways of a cluster. Empty routes of this name exist while the
// gateways accept TLS.
func admissionName(cluster string) string { return accessPrefix + "gateway/" + cluster }

// admission renders these resources. The filter exists without TLS too, because connections of the previous listener still use it.
func (v View) admission(tls catalog.GatewayTLS, revoked []string) ([]Resource, error) {
	refuse := func(callers *rbacv3.Principal) *rbacv3.RBAC {
		return &rbacv3.RBAC{Action: rbacv3.RBAC_DENY, Policies: map[string]*rbacv3.Policy{
			policyStrangers: {Principals: []*rbacv3.Principal{callers}, Permissions: []*rbacv3.Permission{v.requests(v1alpha1.AccessRule{})}},
		}}
	}
	name, strangers := admissionName(v.Cluster), negated(oneOf([]string{everyWorkload}, revoked, v.certified))
	onlyRevoked := allOf(strangers, v.certified(everyWorkload))
	config := &rbacfilterv3.RBAC{RulesStatPrefix: "admission.", ShadowRulesStatPrefix: "admission.", Rules: refuse(onlyRevoked)}
	if tls.Required() {
		config.Rules = refuse(strangers)
	} else if tls.Used() {
		config.ShadowRules = refuse(strangers)
	}
	rules, err := accessFilter(name, config)
	if !tls.Offered() {
		return []Resource{rules}, err
	}
	mark, markErr := encode(TypeRoute, name, routeConfiguration(name))
	return []Resource{rules, mark}, errors.Join(err, markErr)
}

// checkAtGateway adds two checks to a service's routes at a gateway. Both repeat other checks, for parts that may be outdated.
func (v View) checkAtGateway(host *routev3.VirtualHost, s *catalog.Service) (err error) {
	// An instance with the rules of an old relay would take the gateway for the caller.
	if s.Policy.MutualTLS() && s.Policy.Access.Mode != v1alpha1.AccessReport {
		err = configure(&host.TypedPerFilterConfig, filterAccess,
			&rbacfilterv3.RBACPerRoute{Rbac: &rbacfilterv3.RBAC{RulesStatPrefix: "access.", Rules: v.allowed(s.Policy.Access.Allow, nil)}})
	}
	// Connections of the listener without TLS drain for minutes, and lack the filter for admission. Envoy removes this header from their calls.
	if slices.ContainsFunc(s.Clusters, func(c catalog.ClusterEndpoints) bool { return c.GatewayTLS.Required() }) {
		err = errors.Join(err, configure(&host.TypedPerFilterConfig, filterFault, &faultv3.HTTPFault{
			Headers: []*routev3.HeaderMatcher{presence("x-forwarded-client-cert", false)},
			Abort:   &faultv3.FaultAbort{ErrorType: &faultv3.FaultAbort_HttpStatus{HttpStatus: 403}, Percentage: percent(100)},
		}))
	}
	return err
}

// ListenerBasis is like ServerRules, and also knows the Listeners of network gateways.
func (v View) ListenerBasis(listener string) (routes string, ok bool) {
	if v.Class == ClassNetworkGateway {
		return admissionName(v.Cluster), true
	}
	return ServerRules(listener)
}

// DerivedListener is like ServerListener, for the routes that ListenerBasis names.
func (v View) DerivedListener(name string, routes []byte) (Resource, error) {
	switch {
	case v.Class != ClassNetworkGateway:
		return ServerListener(name, routes)
	case routes == nil:
		return networkListener(name)
	}
	return v.listenerWithTLS(name)
}

// listenerWithTLS renders the Listener of a gateway that takes connections with and without TLS. It is the same in all modes, so a change
// of the mode closes no connection.
func (v View) listenerWithTLS(name string) (Resource, error) {
	c, err := parseCrossing(name)
	if err != nil {
		return Resource{}, err
	}
	manager, err := c.manager()
	if err != nil {
		return Resource{}, err
	}
	checksErr := errors.Join(c.admit(manager), c.explainRefusals(manager), reportPlainCalls(manager))
	plain, secure := c.chain(), c.chain()
	listener, listenerErr := newOpenListener(name, c.at, manager, plain)
	common := v.envoyTLS([]string{everyWorkload})
	common.AlpnProtocols = []string{"h2", "http/1.1"}
	socket, socketErr := tlsSocket(&tlsv3.DownstreamTlsContext{
		CommonTlsContext: common, RequireClientCertificate: wrapperspb.Bool(true),
		// A resumed session would outlive the caller's certificate.
		DisableStatefulSessionResumption: true,
		SessionTicketKeysType:            &tlsv3.DownstreamTlsContext_DisableStatelessSessionResumption{DisableStatelessSessionResumption: true},
	})
	inspector, inspectorErr := pack(&inspectorv3.TlsInspector{})
	if err := errors.Join(checksErr, listenerErr, socketErr, inspectorErr); err != nil {
		return Resource{}, err
	}
	secure.FilterChainMatch.TransportProtocol, secure.Filters = "tls", plain.GetFilters()
	secure.TransportSocket, secure.TransportSocketConnectTimeout = socket, durationpb.New(10*time.Second)
	listener.FilterChains = append(listener.FilterChains, secure)
	listener.ListenerFilters = []*listenerv3.ListenerFilter{{Name: "tls", ConfigType: &listenerv3.ListenerFilter_TypedConfig{TypedConfig: inspector}}}
	listener.ContinueOnListenerFiltersTimeout = true // a caller may connect long before its first request
	return encode(TypeListener, name, listener)
}

// admit adds the filters that check callers. They follow the filter for readiness, because load balancers have no certificate.
func (c crossing) admit(manager *hcmv3.HttpConnectionManager) error {
	refuse, refuseErr := pack(noRules())
	admission := &hcmv3.HttpFilter{Name: admissionName(c.cluster), ConfigType: &hcmv3.HttpFilter_ConfigDiscovery{
		ConfigDiscovery: &corev3.ExtensionConfigSource{ConfigSource: ads(), DefaultConfig: refuse, TypeUrls: []string{refuse.GetTypeUrl()}},
	}}
	access, accessErr := filter(filterAccess, &rbacfilterv3.RBAC{RulesStatPrefix: "access."})
	manager.HttpFilters = slices.Insert(manager.HttpFilters, 1, admission, access)
	manager.ForwardClientCertDetails = hcmv3.HttpConnectionManager_SANITIZE_SET
	manager.SetCurrentClientCertDetails = &hcmv3.HttpConnectionManager_SetCurrentClientCertDetails{Uri: true}
	return errors.Join(refuseErr, accessErr)
}

// explainRefusals logs the calls that these filters refuse or would refuse, and tells callers the reason.
func (c crossing) explainRefusals(manager *hcmv3.HttpConnectionManager) error {
	for _, kind := range []struct{ rules, verdict, reason, policy, text string }{
		{"admission.shadow", "would be denied", "CERTIFICATE_REQUIRED", "", ""},
		{"admission.enforced", "denied", "CERTIFICATE_REQUIRED", policyStrangers, "the call needs mutual TLS, with the certificate of a workload that is not revoked"},
		{"access.enforced", "denied", "ACCESS_DENIED", "none", "no rule in spec.access of the service's policy allows this call"},
	} {
		line, lineErr := structpb.NewStruct(map[string]any{
			"access": kind.verdict, "reason": kind.reason, "service": "%REQ(" + headerService + "?:AUTHORITY):300%", "time": "%START_TIME%",
			"caller": "%DOWNSTREAM_PEER_URI_SAN%", "address": "%DOWNSTREAM_DIRECT_REMOTE_ADDRESS%", "method": "%REQ(:METHOD):32%", "path": "%PATH(NQ:PATH):256%",
		})
		log, logErr := pack(&streamv3.StderrAccessLog{AccessLogFormat: &streamv3.StderrAccessLog_LogFormat{
			LogFormat: &corev3.SubstitutionFormatString{Format: &corev3.SubstitutionFormatString_JsonFormat{JsonFormat: line}},
		}})
		if err := errors.Join(lineErr, logErr); err != nil {
			return err
		}
		manager.AccessLog = append(manager.AccessLog, &accesslogv3.AccessLog{
			Name: "envoy.access_loggers.stderr", Filter: deniedBy(kind.rules), ConfigType: &accesslogv3.AccessLog_TypedConfig{TypedConfig: log},
		})
		if kind.policy != "" { // Envoy answers before it writes the metadata that deniedBy reads
			manager.LocalReplyConfig.Mappers = append(manager.LocalReplyConfig.Mappers, &hcmv3.ResponseMapper{
				Filter:       whenTrue("response.code_details == 'rbac_access_denied_matched_policy[" + kind.policy + "]'"),
				Body:         inline("pentad: gateway of cluster " + c.cluster + ": " + kind.text + "\n"),
				HeadersToAdd: []*corev3.HeaderValueOption{addHeader("x-pentad-reason", kind.reason, overwrite).GetAppend()},
			})
		}
	}
	return nil
}

// reportPlainCalls sends the relay the calls that lack a certificate while callers should have one.
func reportPlainCalls(manager *hcmv3.HttpConnectionManager) error {
	log, err := pack(&grpclogv3.HttpGrpcAccessLogConfig{
		AdditionalRequestHeadersToLog: []string{headerService},
		CommonConfig: &grpclogv3.CommonGrpcAccessLogConfig{
			LogName: "plain-calls", TransportApiVersion: corev3.ApiVersion_V3,
			GrpcService: &corev3.GrpcService{TargetSpecifier: &corev3.GrpcService_EnvoyGrpc_{EnvoyGrpc: &corev3.GrpcService_EnvoyGrpc{ClusterName: relaysCluster}}},
		},
	})
	strangers := &accesslogv3.OrFilter{Filters: []*accesslogv3.AccessLogFilter{deniedBy("admission.shadow"), deniedBy("admission.enforced")}}
	plain := &accesslogv3.AndFilter{Filters: []*accesslogv3.AccessLogFilter{
		{FilterSpecifier: &accesslogv3.AccessLogFilter_OrFilter{OrFilter: strangers}}, whenTrue("!connection.mtls"),
	}}
	manager.AccessLog = append(manager.AccessLog, &accesslogv3.AccessLog{
		Name: "envoy.access_loggers.http_grpc", ConfigType: &accesslogv3.AccessLog_TypedConfig{TypedConfig: log},
		Filter: &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_AndFilter{AndFilter: plain}},
	})
	return err
}

// LoggedService returns the service that a request in a network gateway's log names. The service may not exist.
func LoggedService(request *logdatav3.HTTPRequestProperties) string {
	service, _, _ := strings.Cut(cmp.Or(request.GetRequestHeaders()[headerService], request.GetAuthority()), ":")
	return service
}

// deniedBy selects the requests that a set of rules doesn't allow.
func deniedBy(rules string) *accesslogv3.AccessLogFilter {
	return &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_MetadataFilter{MetadataFilter: &accesslogv3.MetadataFilter{
		MatchIfKeyNotFound: wrapperspb.Bool(false),
		Matcher: &matcherv3.MetadataMatcher{
			Filter: "envoy.filters.http.rbac",
			Path:   []*matcherv3.MetadataMatcher_PathSegment{{Segment: &matcherv3.MetadataMatcher_PathSegment_Key{Key: rules + "_engine_result"}}},
			Value:  &matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_StringMatch{StringMatch: equalTo("denied")}},
		},
	}}}
}
