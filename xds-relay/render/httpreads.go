package render

import (
	"regexp"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	templatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/path/match/uri_template/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"pentad.dev/pentad/unitization/route"
)

// httpReads returns matches for the declared reads of HTTP, sorted. gRPC clients get none.
func httpReads(reads []string, class Class) (out []*routev3.RouteMatch, _ error) {
	for _, entry := range slices.Compact(slices.Sorted(slices.Values(reads))) {
		switch read, ok := route.ParseHTTPRead(entry); {
		case ok && class.isEnvoy():
			match, err := envoyHTTPRead(read)
			if err != nil {
				return nil, err
			}
			out = append(out, match)
		case ok && class == ClassMOSN && read.Method != route.WebSocket:
			path := strings.NewReplacer(`\*\*`, ".*", `\*`, "[^/]+").Replace(regexp.QuoteMeta(read.Path))
			for _, method := range read.Methods() {
				out = append(out, &routev3.RouteMatch{
					PathSpecifier: &routev3.RouteMatch_SafeRegex{SafeRegex: &matcherv3.RegexMatcher{Regex: "^" + path + "$"}},
					Headers:       []*routev3.HeaderMatcher{exactly(":method", method)},
				})
			}
		}
	}
	return out, nil
}

// envoyHTTPRead uses a template, because Envoy rejects the regular expression for a long path.
func envoyHTTPRead(read route.HTTPRead) (*routev3.RouteMatch, error) {
	template, err := pack(&templatev3.UriTemplateMatchConfig{PathTemplate: read.Path})
	return &routev3.RouteMatch{
		PathSpecifier: &routev3.RouteMatch_PathMatchPolicy{PathMatchPolicy: &corev3.TypedExtensionConfig{
			Name: "envoy.path.match.uri_template.uri_template_matcher", TypedConfig: template,
		}},
		Headers: []*routev3.HeaderMatcher{matching(":method", strings.Join(read.Methods(), "|")), presence("upgrade", read.Method == route.WebSocket)},
	}, err
}

// matching matches a header whose whole value matches a regular expression.
func matching(header, expression string) *routev3.HeaderMatcher {
	return &routev3.HeaderMatcher{Name: header, HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{
		StringMatch: &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_SafeRegex{SafeRegex: &matcherv3.RegexMatcher{Regex: expression}}},
	}}
}

// presence matches requests that have a header, or those that lack it.
func presence(header string, present bool) *routev3.HeaderMatcher {
	return &routev3.HeaderMatcher{Name: header, HeaderMatchSpecifier: &routev3.HeaderMatcher_PresentMatch{PresentMatch: present}}
}
