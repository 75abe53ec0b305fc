package render

import (
	"errors"
	"net/netip"
	"slices"

	treev3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	actionv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/generic_proxy/action/v3"
	dubbov3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/generic_proxy/codecs/dubbo/v3"
	requestv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/generic_proxy/matcher/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/generic_proxy/router/v3"
	genericv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/generic_proxy/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/catalog"
)

// dubboListener leads Dubbo calls to the routes of one port. It uses generic_proxy, because dubbo_proxy crashes Envoy when a server closes
// its connection during a call.
func dubboListener(name string, at netip.AddrPort, routeName string) (Resource, error) {
	codec, codecErr := pack(&dubbov3.DubboCodecConfig{})
	router, routerErr := pack(&routerv3.Router{})
	if err := errors.Join(codecErr, routerErr); err != nil {
		return Resource{}, err
	}
	return egress(name, at, "envoy.filters.network.generic_proxy", &genericv3.GenericProxy{
		StatPrefix:     name,
		CodecConfig:    &corev3.TypedExtensionConfig{Name: "envoy.generic_proxy.codecs.dubbo", TypedConfig: codec},
		Filters:        []*corev3.TypedExtensionConfig{{Name: "envoy.filters.generic.router", TypedConfig: router}},
		RouteSpecifier: &genericv3.GenericProxy_GenericRds{GenericRds: &genericv3.GenericRds{ConfigSource: ads(), RouteConfigName: routeName}},
	})
}

// dubboRoutes is like httpRoutes, for generic_proxy.
func (f *refiner) dubboRoutes(config *routev3.RouteConfiguration) (Resource, error) {
	if err := f.onlyLanes(config.GetVirtualHosts()[0]); err != nil {
		return Resource{}, err
	}
	return genericRoutes(config, f.service.Units, needsOf(config)...)
}

// genericRoutes converts the routes of a port, which suit gRPC clients, for generic_proxy. Its RouteConfiguration has no metadata, so that
// goes into the action of the last route, which matches every call. units is nil for a service without any.
func genericRoutes(config *routev3.RouteConfiguration, units *catalog.Units, needs ...Name) (Resource, error) {
	var b treeBuilder
	routes := config.GetVirtualHosts()[0].GetRoutes()
	last := b.genericAction(routes[len(routes)-1], config.GetMetadata())
	reads, writes := byKind(routes[:len(routes)-1])
	branches := b.genericBranches(writes)
	if len(reads) > len(writes) {
		if forms := b.dubboReads(units.Reads); len(forms) > 0 {
			forReads := &treev3.Matcher_OnMatch_Matcher{Matcher: firstOf(b.genericBranches(reads), last)}
			branches = slices.Insert(branches, 0, &branch{Predicate: oneHolds(forms...), OnMatch: &treev3.Matcher_OnMatch{OnMatch: forReads}})
		}
	}
	if b.err != nil {
		return Resource{}, b.err
	}
	generic := &genericv3.RouteConfiguration{Name: config.GetName(), Routes: firstOf(branches, last)}
	return encodeRoutes(TypeGenericRoute, config.GetName(), generic, needs...)
}

func (b *treeBuilder) genericBranches(routes []*routev3.Route) (all []*branch) {
	for _, r := range routes {
		if r.GetMatch().GetPathMatchPolicy() == nil { // not a read of HTTP
			all = append(all, &branch{Predicate: b.genericMatch(r), OnMatch: b.genericAction(r, nil)})
		}
	}
	return all
}

// genericMatch converts the match of a route. For Dubbo, the host is the interface, and properties are attachments.
func (b *treeBuilder) genericMatch(r *routev3.Route) *predicate {
	var all []*predicate
	request := &requestv3.RequestMatcher{}
	if isRead(r) {
		service, method := rpcName(r.GetMatch())
		if request.Host = equalTo(service); method != "" {
			request.Method = equalTo(method)
		}
	}
	for _, h := range r.GetMatch().GetHeaders() {
		value := h.GetStringMatch()
		if shards := value.GetSafeRegex(); shards != nil { // it may be too long for a RequestMatcher
			all = append(all, b.matches(&requestv3.PropertyMatchInput{PropertyName: h.GetName()}, shards.GetRegex()))
			continue
		}
		if shards := h.GetRangeMatch(); shards != nil {
			value = &matcherv3.StringMatcher{
				MatchPattern: &matcherv3.StringMatcher_SafeRegex{SafeRegex: &matcherv3.RegexMatcher{Regex: numbersIn(shards)}},
			}
		}
		request.Properties = append(request.Properties, &requestv3.KeyValueMatchEntry{Name: h.GetName(), StringMatch: value})
	}
	if len(all) == 0 || proto.Size(request) > 0 {
		all = append(all, &predicate{MatchType: &treev3.Matcher_MatcherList_Predicate_SinglePredicate_{
			SinglePredicate: &treev3.Matcher_MatcherList_Predicate_SinglePredicate{
				Input:   b.extension("request", &requestv3.RequestMatchInput{}),
				Matcher: &treev3.Matcher_MatcherList_Predicate_SinglePredicate_CustomMatch{CustomMatch: b.extension("request", request)},
			},
		}})
	}
	return allHold(all...)
}

// genericAction converts the action of a route. generic_proxy can't answer by itself, so a route refuses calls by a cluster that doesn't
// exist. There are no retries, because it would also repeat calls that a server has received.
func (b *treeBuilder) genericAction(r *routev3.Route, metadata *corev3.Metadata) *treev3.Matcher_OnMatch {
	cluster := r.GetRoute().GetCluster()
	if refuses(r) {
		cluster = nowhere
	}
	return b.action("route", &actionv3.RouteAction{
		ClusterSpecifier: &actionv3.RouteAction_Cluster{Cluster: cluster}, Timeout: r.GetRoute().GetTimeout(), Metadata: metadata,
	})
}

// genericMetadata returns the encoded metadata in an encoded RouteConfiguration of generic_proxy.
func genericMetadata(config []byte) []byte {
	const routes, onNoMatch, action, typedConfig, metadata = 2, 3, 2, 2, 3 // numbers of fields
	last := lastField(lastField(config, routes), onNoMatch)
	return lastField(lastField(lastField(lastField(last, action), typedConfig), valueOfAny), metadata)
}

// genericClusters returns the clusters that calls go to in an encoded RouteConfiguration of generic_proxy.
func genericClusters(encoded []byte) (names []string) {
	config := &genericv3.RouteConfiguration{}
	if proto.Unmarshal(encoded, config) != nil {
		return nil
	}
	var walk func(*treev3.Matcher)
	add := func(on *treev3.Matcher_OnMatch) {
		if action := (&actionv3.RouteAction{}); on.GetMatcher() != nil {
			walk(on.GetMatcher())
		} else if on.GetAction().GetTypedConfig().UnmarshalTo(action) == nil && action.GetCluster() != nowhere {
			names = append(names, action.GetCluster())
		}
	}
	walk = func(tree *treev3.Matcher) {
		for _, m := range tree.GetMatcherList().GetMatchers() {
			add(m.GetOnMatch())
		}
		add(tree.GetOnNoMatch())
	}
	walk(config.GetRoutes())
	return names
}
