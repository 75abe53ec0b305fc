package render

import (
	_ "embed"
	"strings"

	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/structpb"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/unitization/route"
	"pentad.dev/pentad/xds-relay/internal/headers"
)

// filterSpelling refuses %2F in paths and removes headers with _, unless the route allows them. Envoy's own settings for this apply to a
// whole listener. The script is in the listener, so that it is also strict with the routes of an older relay.
const filterSpelling = "pentad.spelling"

//go:embed gatewayspelling.lua
var spellingScript string

// allowedSpellings returns the metadata for filterSpelling, or nil if the service allows nothing.
func allowedSpellings(s catalog.Public) *corev3.Metadata {
	fields := map[string]*structpb.Value{}
	if s.Policy.Gateway.AllowEscapedSlashes {
		fields["slashes"] = structpb.NewBoolValue(true)
	}
	if s.Policy.Gateway.AllowUnderscores {
		fields["underscores"] = structpb.NewBoolValue(true)
		if s.Spec != nil && s.Spec.Key != nil {
			fields["key"] = structpb.NewStringValue(strings.ToLower(s.Spec.Key.Header))
		}
	}
	if len(fields) == 0 {
		return nil
	}
	return &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{filterSpelling: {Fields: fields}}}
}

// withoutAliases removes the headers that no service may allow.
func withoutAliases() *mutationv3.HeaderMutation {
	return &mutationv3.HeaderMutation{Action: &mutationv3.HeaderMutation_RemoveOnMatch_{RemoveOnMatch: &mutationv3.HeaderMutation_RemoveOnMatch{
		KeyMatcher: &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_SafeRegex{SafeRegex: &matcherv3.RegexMatcher{Regex: headers.Aliases()}}},
	}}}
}

// onlyPlainReads leaves requests with escaped slashes to the routes for writes, as guards do. Otherwise /orders/7%2Fcancel would match the
// read /orders/*, pass a freeze, and be repeated or mirrored.
func onlyPlainReads(host *routev3.VirtualHost) {
	for _, r := range host.GetRoutes() {
		if takesOnlyReads(r) {
			r.Match = also(r.Match, matching(":path", route.PlainTarget))
		}
	}
}
