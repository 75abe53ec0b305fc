package render

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	treev3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	requestv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/generic_proxy/matcher/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/route"
)

// Envoy's generic matching API decides once whether a call is a read, and then chooses one of two lists of routes. So the reads occur once
// in a resource. Envoy doesn't apply its limit of 100 instructions to the expressions of this API (CompiledGoogleReMatcher in
// source/common/common/regex.h), so bootstraps need no setting for them.

type (
	predicate  = treev3.Matcher_MatcherList_Predicate
	predicates = treev3.Matcher_MatcherList_Predicate_PredicateList
	branch     = treev3.Matcher_MatcherList_FieldMatcher
)

// treeBuilder creates the parts of a matcher, and keeps the first error.
type treeBuilder struct{ err error }

func (b *treeBuilder) extension(name string, config proto.Message) *xdscorev3.TypedExtensionConfig {
	packed, err := pack(config)
	b.err = cmp.Or(b.err, err)
	return &xdscorev3.TypedExtensionConfig{Name: name, TypedConfig: packed}
}

func (b *treeBuilder) action(name string, config proto.Message) *treev3.Matcher_OnMatch {
	return &treev3.Matcher_OnMatch{OnMatch: &treev3.Matcher_OnMatch_Action{Action: b.extension(name, config)}}
}

// matches holds if an input exists, and its whole value matches an expression.
func (b *treeBuilder) matches(input proto.Message, expression string) *predicate {
	regex := &treev3.RegexMatcher{Regex: expression, EngineType: &treev3.RegexMatcher_GoogleRe2{GoogleRe2: &treev3.RegexMatcher_GoogleRE2{}}}
	return &predicate{MatchType: &treev3.Matcher_MatcherList_Predicate_SinglePredicate_{SinglePredicate: &treev3.Matcher_MatcherList_Predicate_SinglePredicate{
		Input: b.extension("input", input),
		Matcher: &treev3.Matcher_MatcherList_Predicate_SinglePredicate_ValueMatch{
			ValueMatch: &treev3.StringMatcher{MatchPattern: &treev3.StringMatcher_SafeRegex{SafeRegex: regex}},
		},
	}}}
}

func (b *treeBuilder) header(name, expression string) *predicate {
	return b.matches(&matcherv3.HttpRequestHeaderMatchInput{HeaderName: name}, expression)
}

// allHold and oneHolds need at least one predicate. Envoy rejects a list of fewer than two.
func allHold(all ...*predicate) *predicate {
	if len(all) == 1 {
		return all[0]
	}
	return &predicate{MatchType: &treev3.Matcher_MatcherList_Predicate_AndMatcher{AndMatcher: &predicates{Predicate: all}}}
}

func oneHolds(all ...*predicate) *predicate {
	if len(all) == 1 {
		return all[0]
	}
	return &predicate{MatchType: &treev3.Matcher_MatcherList_Predicate_OrMatcher{OrMatcher: &predicates{Predicate: all}}}
}

// firstOf returns a matcher that takes the first branch whose predicate holds.
func firstOf(branches []*branch, otherwise *treev3.Matcher_OnMatch) *treev3.Matcher {
	tree := &treev3.Matcher{OnNoMatch: otherwise}
	if len(branches) > 0 {
		tree.MatcherType = &treev3.Matcher_MatcherList_{MatcherList: &treev3.Matcher_MatcherList{Matchers: branches}}
	}
	return tree
}

// byKind returns the routes for reads and those for writes, without marks.
func byKind(routes []*routev3.Route) (reads, writes []*routev3.Route) {
	for _, r := range routes {
		reads = append(reads, unmarked(r))
	}
	return reads, slices.DeleteFunc(slices.Clone(routes), forAllReads)
}

// envoyReads replaces the marks for HTTP through Envoy. It takes the same requests for reads as envoyRoutes and httpReads do.
func envoyReads(host *routev3.VirtualHost, declared []string, p *modelpb.Port) error {
	const query = `(?:\?.*)?`
	var b treeBuilder
	var forms []*predicate
	for _, paths := range pathExpressions(readPaths(declared), query) {
		form, safe := b.header(":path", paths), b.header(":method", "GET|HEAD")
		if model.HTTPVersion(p) != 1 {
			safe = oneHolds(safe, b.header("content-type", `application/grpc(?:\+.*)?`))
		}
		if p.GetProtocol() != modelpb.Protocol_PROTOCOL_GRPC {
			form = allHold(safe, form)
		}
		forms = append(forms, form)
	}
	for _, set := range httpSets(declared, query) {
		upgrade := b.header("upgrade", ".*")
		if set.Method != route.WebSocket {
			upgrade = &predicate{MatchType: &treev3.Matcher_MatcherList_Predicate_NotMatcher{NotMatcher: upgrade}}
		}
		forms = append(forms, allHold(b.header(":method", strings.Join(set.Methods(), "|")), upgrade, b.header(":path", set.Path)))
	}
	reads, writes := byKind(host.GetRoutes())
	if host.Routes = writes; len(forms) > 0 {
		forReads := &branch{Predicate: oneHolds(forms...), OnMatch: b.action("reads", &routev3.RouteList{Routes: reads})}
		host.Routes, host.Matcher = nil, firstOf([]*branch{forReads}, b.action("writes", &routev3.RouteList{Routes: writes}))
	}
	return b.err
}

// dubboReads returns predicates that together take the Dubbo calls that are declared as reads.
func (b *treeBuilder) dubboReads(declared []string) (forms []*predicate) {
	for _, set := range methodSets(readPaths(declared)) {
		forms = append(forms, allHold(
			b.matches(&requestv3.HostMatchInput{}, regexp.QuoteMeta(set.service)), b.matches(&requestv3.MethodMatchInput{}, set.methods)))
	}
	return forms
}

// routesIn returns the routes of a virtual host. After envoyReads these are the routes for reads, which include those for writes.
func routesIn(host *routev3.VirtualHost) []*routev3.Route {
	for _, reads := range host.GetMatcher().GetMatcherList().GetMatchers() {
		if list := (&routev3.RouteList{}); reads.GetOnMatch().GetAction().GetTypedConfig().UnmarshalTo(list) == nil {
			return list.GetRoutes()
		}
	}
	return host.GetRoutes()
}
