package render

import (
	"errors"
	"net/netip"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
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

// genericRoutes converts the routes of a port, which suit gRPC clients, for generic_proxy. Its RouteConfiguration has no metadata, so that
// goes into the action of the last route, which matches every call.
func genericRoutes(config *routev3.RouteConfiguration, needs ...Name) (Resource, error) {
	routes := config.GetVirtualHosts()[0].GetRoutes()
	last, err := genericAction(routes[len(routes)-1], config.GetMetadata())
	if err != nil {
		return Resource{}, err
	}
	var list []*treev3.Matcher_MatcherList_FieldMatcher
	for _, r := range routes[:len(routes)-1] {
		if r.GetMatch().GetPathMatchPolicy() != nil {
			continue // a read of HTTP
		}
		match, matchErr := genericMatch(r)
		action, actionErr := genericAction(r, nil)
		if err := errors.Join(matchErr, actionErr); err != nil {
			return Resource{}, err
		}
		list = append(list, &treev3.Matcher_MatcherList_FieldMatcher{Predicate: match, OnMatch: action})
	}
	tree := &treev3.Matcher{OnNoMatch: last}
	if len(list) > 0 {
		tree.MatcherType = &treev3.Matcher_MatcherList_{MatcherList: &treev3.Matcher_MatcherList{Matchers: list}}
	}
	return encode(TypeGenericRoute, config.GetName(), &genericv3.RouteConfiguration{Name: config.GetName(), Routes: tree}, needs...)
}

// genericMatch converts the match of a route. For Dubbo, the host is the interface, and properties are attachments.
func genericMatch(r *routev3.Route) (*treev3.Matcher_MatcherList_Predicate, error) {
	request := &requestv3.RequestMatcher{}
	if isRead(r) {
		service, method := rpcName(r.GetMatch())
		if request.Host = equalTo(service); method != "" {
			request.Method = equalTo(method)
		}
	}
	for _, h := range r.GetMatch().GetHeaders() {
		value := h.GetStringMatch()
		if shards := h.GetRangeMatch(); shards != nil {
			value = &matcherv3.StringMatcher{
				MatchPattern: &matcherv3.StringMatcher_SafeRegex{SafeRegex: &matcherv3.RegexMatcher{Regex: numbersIn(shards)}},
			}
		}
		request.Properties = append(request.Properties, &requestv3.KeyValueMatchEntry{Name: h.GetName(), StringMatch: value})
	}
	input, inputErr := extension("request", &requestv3.RequestMatchInput{})
	match, matchErr := extension("request", request)
	return &treev3.Matcher_MatcherList_Predicate{MatchType: &treev3.Matcher_MatcherList_Predicate_SinglePredicate_{
		SinglePredicate: &treev3.Matcher_MatcherList_Predicate_SinglePredicate{
			Input: input, Matcher: &treev3.Matcher_MatcherList_Predicate_SinglePredicate_CustomMatch{CustomMatch: match},
		},
	}}, errors.Join(inputErr, matchErr)
}

// genericAction converts the action of a route. generic_proxy can't answer by itself, so a route refuses calls by a cluster that doesn't
// exist. There are no retries, because it would also repeat calls that a server has received.
func genericAction(r *routev3.Route, metadata *corev3.Metadata) (*treev3.Matcher_OnMatch, error) {
	cluster := r.GetRoute().GetCluster()
	if refuses(r) {
		cluster = nowhere
	}
	action, err := extension("route", &actionv3.RouteAction{
		ClusterSpecifier: &actionv3.RouteAction_Cluster{Cluster: cluster}, Timeout: r.GetRoute().GetTimeout(), Metadata: metadata,
	})
	return &treev3.Matcher_OnMatch{OnMatch: &treev3.Matcher_OnMatch_Action{Action: action}}, err
}

func extension(name string, config proto.Message) (*xdscorev3.TypedExtensionConfig, error) {
	packed, err := pack(config)
	return &xdscorev3.TypedExtensionConfig{Name: name, TypedConfig: packed}, err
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
	add := func(on *treev3.Matcher_OnMatch) {
		action := &actionv3.RouteAction{}
		if on.GetAction().GetTypedConfig().UnmarshalTo(action) == nil && action.GetCluster() != nowhere {
			names = append(names, action.GetCluster())
		}
	}
	for _, m := range config.GetRoutes().GetMatcherList().GetMatchers() {
		add(m.GetOnMatch())
	}
	add(config.GetRoutes().GetOnNoMatch())
	return names
}
