package render

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	treev3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	actionv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/generic_proxy/action/v3"
	requestv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/generic_proxy/matcher/v3"
	genericv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/generic_proxy/v3"
	groupv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/router/cluster_specifiers/priority_group/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

// interpreter routes calls by the routes of any class. It fails the test at an expression that Envoy would reject.
type interpreter struct {
	t        *testing.T
	class    Class
	config   proto.Message
	compiled map[string]*regexp.Regexp
	unpacked map[*anypb.Any]proto.Message
	// headers belong to the present call.
	headers map[string]string
}

func newInterpreter(t *testing.T, class Class, routes Resource) *interpreter {
	return &interpreter{t: t, class: class, config: unpack(t, routes), compiled: map[string]*regexp.Regexp{}, unpacked: map[*anypb.Any]proto.Message{}}
}

// call returns the cells that may get a call to shop.Orders, and whether it is repeated after an answer.
func (in *interpreter) call(method, shard string) (cells []string, repeated bool) {
	in.headers = map[string]string{":path": "/shop.Orders/" + method, ":method": "POST", "content-type": "application/grpc", HeaderShard: shard}
	add := func(cluster string) {
		if _, cell, ok := strings.Cut(cluster, "/"); ok {
			cells = append(cells, cell)
		}
	}
	generic, dubbo := in.config.(*genericv3.RouteConfiguration)
	if dubbo || in.class == ClassMOSN && shard[len(shard)-1]%2 == 0 { // MOSN gets both protocols
		in.headers = map[string]string{"service": "shop.Orders", "method": method, HeaderShard: shard}
	}
	if dubbo {
		add(in.walk(generic.GetRoutes()).(*actionv3.RouteAction).GetCluster())
		return cells, false
	}
	host := in.config.(*routev3.RouteConfiguration).GetVirtualHosts()[0]
	routes := host.GetRoutes()
	if host.GetMatcher() != nil {
		routes = in.walk(host.GetMatcher()).(*routev3.RouteList).GetRoutes()
	}
	r := routes[slices.IndexFunc(routes, in.takes)]
	if refuses(r) {
		return nil, false
	}
	for _, target := range targetsOf(r.GetRoute()) {
		add(target.GetName())
	}
	if plugin := r.GetRoute().GetInlineClusterSpecifierPlugin(); plugin != nil {
		for _, c := range in.open(plugin.GetExtension().GetTypedConfig()).(*groupv3.PriorityGroupClusterSpecifier).GetPriorityGroups()[0].GetClusters() {
			add(c.GetClusterName())
		}
	}
	return cells, strings.Contains(r.GetRoute().GetRetryPolicy().GetRetryOn(), "unavailable")
}

func (in *interpreter) takes(r *routev3.Route) bool {
	m, path := r.GetMatch(), in.headers[":path"]
	return !slices.ContainsFunc(m.GetHeaders(), func(h *routev3.HeaderMatcher) bool { return in.has(h) == h.GetInvertMatch() }) &&
		strings.HasPrefix(path, m.GetPrefix()) && (m.GetPath() == "" || m.GetPath() == path) &&
		(m.GetSafeRegex() == nil || in.matches(m.GetSafeRegex().GetRegex(), path, true))
}

func (in *interpreter) has(h *routev3.HeaderMatcher) bool {
	value, present := in.headers[h.GetName()]
	switch m := h.GetHeaderMatchSpecifier().(type) {
	case *routev3.HeaderMatcher_PresentMatch:
		return present == m.PresentMatch
	case *routev3.HeaderMatcher_RangeMatch:
		n, err := strconv.ParseInt(value, 10, 64)
		return err == nil && m.RangeMatch.GetStart() <= n && n < m.RangeMatch.GetEnd()
	case *routev3.HeaderMatcher_ExactMatch:
		//lint:ignore SA1019 gRPC and MOSN get the older form
		return value == m.ExactMatch
	case *routev3.HeaderMatcher_SafeRegexMatch:
		//lint:ignore SA1019 gRPC and MOSN get the older form
		return present && in.matches(m.SafeRegexMatch.GetRegex(), value, true)
	}
	return present && in.is(h.GetStringMatch(), value)
}

func (in *interpreter) is(m *matcherv3.StringMatcher, value string) bool {
	if m.GetSafeRegex() != nil {
		return in.matches(m.GetSafeRegex().GetRegex(), value, true)
	}
	return m == nil || value == m.GetExact()
}

func (in *interpreter) matches(expression, value string, limited bool) bool {
	if in.compiled[expression] == nil {
		if limited && in.class.isEnvoy() && ProgramSize(expression) > maxProgram {
			in.t.Fatalf("Envoy may reject %s", expression)
		}
		anchored := in.class != ClassMOSN
		in.compiled[expression] = regexp.MustCompile(when(anchored, "^(?:") + expression + when(anchored, ")$"))
	}
	return in.compiled[expression].MatchString(value)
}

func (in *interpreter) open(packed *anypb.Any) proto.Message {
	if in.unpacked[packed] == nil {
		var err error
		if in.unpacked[packed], err = packed.UnmarshalNew(); err != nil {
			in.t.Fatal(err)
		}
	}
	return in.unpacked[packed]
}

// walk returns the action that a matcher chooses.
func (in *interpreter) walk(tree *treev3.Matcher) proto.Message {
	on, branches := tree.GetOnNoMatch(), tree.GetMatcherList().GetMatchers()
	if i := slices.IndexFunc(branches, func(b *branch) bool { return in.holds(b.GetPredicate()) }); i >= 0 {
		on = branches[i].GetOnMatch()
	}
	if on.GetMatcher() != nil {
		return in.walk(on.GetMatcher())
	}
	return in.open(on.GetAction().GetTypedConfig())
}

func (in *interpreter) holds(p *predicate) bool {
	switch {
	case p.GetOrMatcher() != nil:
		return slices.ContainsFunc(p.GetOrMatcher().GetPredicate(), in.holds)
	case p.GetAndMatcher() != nil:
		return !slices.ContainsFunc(p.GetAndMatcher().GetPredicate(), func(p *predicate) bool { return !in.holds(p) })
	}
	single, name := p.GetSinglePredicate(), ""
	switch input := in.open(single.GetInput().GetTypedConfig()).(type) {
	case *matcherv3.HttpRequestHeaderMatchInput:
		name = input.GetHeaderName()
	case *requestv3.PropertyMatchInput:
		name = input.GetPropertyName()
	case *requestv3.HostMatchInput:
		name = "service"
	case *requestv3.MethodMatchInput:
		name = "method"
	default:
		m := in.open(single.GetCustomMatch().GetTypedConfig()).(*requestv3.RequestMatcher)
		return in.is(m.GetHost(), in.headers["service"]) && in.is(m.GetMethod(), in.headers["method"]) &&
			!slices.ContainsFunc(m.GetProperties(), func(e *requestv3.KeyValueMatchEntry) bool { return !in.is(e.GetStringMatch(), in.headers[e.GetName()]) })
	}
	value, present := in.headers[name]
	return present && in.matches(single.GetValueMatch().GetSafeRegex().GetRegex(), value, false)
}
