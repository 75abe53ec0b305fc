package render

import (
	"cmp"
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	faultv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/fault/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/route"
)

// failedPrecondition is the gRPC status of refused calls. Clients may retry calls with UNAVAILABLE on their own, so that is not
// used.
const failedPrecondition = 9

// refusal is the configuration of the fault filter for a route that refuses every call (rule 18).
func refusal() (*anypb.Any, error) {
	return abort(&faultv3.FaultAbort{ErrorType: &faultv3.FaultAbort_GrpcStatus{GrpcStatus: failedPrecondition}})
}

// unavailable is like refusal, for names that don't exist: 503 in a proxy, and UNAVAILABLE in gRPC.
func unavailable() (*anypb.Any, error) {
	return abort(&faultv3.FaultAbort{ErrorType: &faultv3.FaultAbort_HttpStatus{HttpStatus: 503}})
}

func abort(every *faultv3.FaultAbort) (*anypb.Any, error) {
	every.Percentage = percent(100)
	return pack(&faultv3.HTTPFault{Abort: every})
}

// readPaths returns matches for the declared read methods, sorted. It leaves out declarations that guards don't accept either, so
// these methods are writes.
func readPaths(reads []string) []*routev3.RouteMatch {
	var out []*routev3.RouteMatch
	for _, read := range slices.Compact(slices.Sorted(slices.Values(reads))) {
		if _, err := route.CompileMethods([]string{read}); err != nil || read[0] != '/' {
			continue
		}
		if service, all := strings.CutSuffix(read, "*"); all {
			out = append(out, &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_Prefix{Prefix: service}})
		} else {
			out = append(out, &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_Path{Path: read}})
		}
	}
	return out
}

// refuses reports whether a route refuses its calls, because of their shard. The faults of policies have a status of HTTP instead.
func refuses(r *routev3.Route) bool {
	config, fault := r.GetTypedPerFilterConfig()[filterFault], &faultv3.HTTPFault{}
	return config != nil && config.UnmarshalTo(fault) == nil && fault.GetAbort().GetGrpcStatus() == failedPrecondition
}

// isRead reports whether a route is for declared read methods: all other routes match any path, or come from httpReads.
func isRead(r *routev3.Route) bool {
	return r.GetMatch().GetPath() != "" || r.GetMatch().GetPrefix() != ""
}

// mayBeRPC reports whether the servers at a port may speak Dubbo or Bolt. Many registries can't say so, so this holds for every port that
// isn't declared as HTTP or gRPC.
func mayBeRPC(p *modelpb.Port) bool { return model.HTTPVersion(p) == 0 }

// rpcName returns the interface and the method in a match of readPaths. The method is empty if the match is for all methods.
func rpcName(read *routev3.RouteMatch) (service, method string) {
	service, method, _ = strings.Cut(cmp.Or(read.GetPath(), read.GetPrefix())[1:], "/")
	return service, method
}

// exactly matches a header with exactly this value.
func exactly(header, value string) *routev3.HeaderMatcher {
	return &routev3.HeaderMatcher{Name: header, HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{StringMatch: equalTo(value)}}
}

// exactMatch is like exactly, in the older form. MOSN and the C core of gRPC 1.51 know no other, and Envoy warns about it.
func exactMatch(header, value string) *routev3.HeaderMatcher {
	//lint:ignore SA1019 these data planes need the older form
	return &routev3.HeaderMatcher{Name: header, HeaderMatchSpecifier: &routev3.HeaderMatcher_ExactMatch{ExactMatch: value}}
}

func equalTo(value string) *matcherv3.StringMatcher {
	return &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Exact{Exact: value}}
}

// within matches a header whose number is at least start and less than end. If a header occurs twice, gRPC joins the values, which
// is not a number, and Envoy uses the first.
func within(header string, start, end int) *routev3.HeaderMatcher {
	return &routev3.HeaderMatcher{Name: header, HeaderMatchSpecifier: &routev3.HeaderMatcher_RangeMatch{
		RangeMatch: &typev3.Int64Range{Start: int64(start), End: int64(end)},
	}}
}

// regexMatch is like matching, in the older form. For MOSN, it is enough that a part of the value matches.
func regexMatch(header, expression string) *routev3.HeaderMatcher {
	//lint:ignore SA1019 these data planes need the older form
	match := &routev3.HeaderMatcher_SafeRegexMatch{SafeRegexMatch: &matcherv3.RegexMatcher{Regex: expression}}
	return &routev3.HeaderMatcher{Name: header, HeaderMatchSpecifier: match}
}
