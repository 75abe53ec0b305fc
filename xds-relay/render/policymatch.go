package render

import (
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/crds/v1alpha1"
)

// narrow returns matches that together take the calls that both base and m take. If m has a regular expression for the path, base must
// take every path.
func (v View) narrow(base *routev3.RouteMatch, m v1alpha1.RouteMatch) []*routev3.RouteMatch {
	match := proto.CloneOf(base)
	if v.Class == ClassGRPC && (len(m.Query) > 0 || len(m.Methods) > 0 && !slices.Contains(m.Methods, "POST")) {
		return nil
	}
	if v.Class != ClassGRPC && len(m.Methods) > 0 {
		match.Headers = append(match.Headers, matching(":method", strings.Join(m.Methods, "|")))
	}
	for _, h := range m.Headers {
		match.Headers = append(match.Headers, v.headerMatcher(h))
	}
	for _, q := range m.Query {
		parameter := &routev3.QueryParameterMatcher{Name: q.Name, QueryParameterMatchSpecifier: &routev3.QueryParameterMatcher_PresentMatch{PresentMatch: true}}
		if value := stringMatcher(q); value != nil {
			parameter.QueryParameterMatchSpecifier = &routev3.QueryParameterMatcher_StringMatch{StringMatch: value}
		}
		match.QueryParameters = append(match.QueryParameters, parameter)
	}
	switch {
	case m.Path == nil || m.Path.Prefix == "/":
		return []*routev3.RouteMatch{match}
	case m.Path.Regex != "":
		match.PathSpecifier = &routev3.RouteMatch_SafeRegex{SafeRegex: &matcherv3.RegexMatcher{Regex: m.Path.Regex}}
		return []*routev3.RouteMatch{match}
	case m.Path.Exact != "":
		return atPath(match, m.Path.Exact)
	}
	folder := strings.TrimSuffix(m.Path.Prefix, "/")
	return append(atPath(match, folder), withPrefix(match, folder+"/")...) // gRPC has no path_separated_prefix
}

// atPath narrows a match to one path.
func atPath(match *routev3.RouteMatch, path string) []*routev3.RouteMatch {
	switch {
	case match.GetPathMatchPolicy() != nil: // the header has the query too
		return []*routev3.RouteMatch{also(match, exactly(":path", path)), also(match, beginning(":path", path+"?"))}
	case match.GetPath() != "" && match.GetPath() != path, !strings.HasPrefix(path, match.GetPrefix()):
		return nil
	}
	match = proto.CloneOf(match)
	match.PathSpecifier = &routev3.RouteMatch_Path{Path: path}
	return []*routev3.RouteMatch{match}
}

// withPrefix narrows a match to the paths with a prefix.
func withPrefix(match *routev3.RouteMatch, prefix string) []*routev3.RouteMatch {
	switch {
	case match.GetPathMatchPolicy() != nil:
		return []*routev3.RouteMatch{also(match, beginning(":path", prefix))}
	case strings.HasPrefix(match.GetPath()+match.GetPrefix(), prefix):
		return []*routev3.RouteMatch{match}
	case match.GetPath() != "", !strings.HasPrefix(prefix, match.GetPrefix()):
		return nil
	}
	match = proto.CloneOf(match)
	match.PathSpecifier = &routev3.RouteMatch_Prefix{Prefix: prefix}
	return []*routev3.RouteMatch{match}
}

func beginning(header, prefix string) *routev3.HeaderMatcher {
	return &routev3.HeaderMatcher{Name: header, HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{
		StringMatch: stringMatcher(v1alpha1.ValueMatch{Prefix: prefix}),
	}}
}

// stringMatcher returns nil if every value matches.
func stringMatcher(m v1alpha1.ValueMatch) *matcherv3.StringMatcher {
	switch {
	case m.Exact != "":
		return equalTo(m.Exact)
	case m.Prefix != "":
		return &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Prefix{Prefix: m.Prefix}}
	case m.Regex != "":
		return &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_SafeRegex{SafeRegex: &matcherv3.RegexMatcher{Regex: m.Regex}}}
	}
	return nil
}

// headerMatcher uses the older forms for gRPC, like exactMatch.
func (v View) headerMatcher(m v1alpha1.ValueMatch) *routev3.HeaderMatcher {
	value := stringMatcher(m)
	switch {
	case value == nil:
		return presence(m.Name, true)
	case v.Class != ClassGRPC:
		value.IgnoreCase = m.Regex == "" && strings.EqualFold(m.Name, "upgrade") // RFC 9110, section 7.8
		return &routev3.HeaderMatcher{Name: m.Name, HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{StringMatch: value}}
	case m.Exact != "":
		return exactMatch(m.Name, m.Exact)
	case m.Prefix != "":
		//lint:ignore SA1019 the C core 1.51 needs the older form
		return &routev3.HeaderMatcher{Name: m.Name, HeaderMatchSpecifier: &routev3.HeaderMatcher_PrefixMatch{PrefixMatch: m.Prefix}}
	}
	return regexMatch(m.Name, m.Regex)
}
