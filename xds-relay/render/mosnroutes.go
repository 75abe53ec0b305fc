package render

import (
	"regexp"
	"time"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// mosnTimeout limits a call if no policy does. MOSN reads 0 as one minute.
	mosnTimeout = 24 * time.Hour
	// mosnRetries is how often MOSN tries another endpoint if it can't connect. It has no passive checks that would avoid dead ones, and
	// drops a call without an answer after ten attempts.
	mosnRetries = 7
)

// mosnRoutes converts the routes of a port, which suit gRPC clients. The result serves HTTP, Dubbo and Bolt alike: MOSN treats attachments
// as headers, and a route without a path matches every protocol.
func mosnRoutes(routes []*routev3.Route, s *catalog.Service, p *modelpb.Port) []*routev3.Route {
	var out []*routev3.Route
	for i, r := range routes {
		match := mosnMatch(r.GetMatch())
		switch {
		case isRead(r):
			for _, read := range mosnReads(match, p) {
				out = append(out, mosnForward(read, r.GetRoute()))
			}
		case !refuses(r):
			out = append(out, mosnForward(match, r.GetRoute()))
		case i < len(routes)-1 || s.Units.Refused != "" || s.Units.Shards == 1:
			out = append(out, mosnRefuse(match, frozen.status))
		default:
			known := mosnMatch(also(anyPath(), within(HeaderShard, 0, s.Units.Shards)))
			out = append(out, mosnRefuse(known, frozen.status), mosnRefuse(match, noShard.status))
		}
	}
	return out
}

// mosnMatch converts the headers of a match. MOSN reads neither range_match nor string_match.
func mosnMatch(match *routev3.RouteMatch) *routev3.RouteMatch {
	out := &routev3.RouteMatch{PathSpecifier: match.GetPathSpecifier()}
	for _, h := range match.GetHeaders() {
		if shards := h.GetRangeMatch(); shards != nil {
			out.Headers = append(out.Headers, regexMatch(h.GetName(), numbersIn(shards)))
		} else {
			out.Headers = append(out.Headers, exactMatch(h.GetName(), h.GetStringMatch().GetExact()))
		}
	}
	return out
}

// mosnReads returns a match for each form in which a declared read may come to a port.
func mosnReads(read *routev3.RouteMatch, p *modelpb.Port) []*routev3.RouteMatch {
	if p.GetProtocol() == modelpb.Protocol_PROTOCOL_GRPC {
		return []*routev3.RouteMatch{read}
	}
	out := []*routev3.RouteMatch{also(read, exactMatch(":method", "GET")), also(read, exactMatch(":method", "HEAD"))}
	if model.HTTPVersion(p) != 1 {
		out = append(out, also(read, regexMatch("content-type", "^application/grpc")))
	}
	if !mayBeRPC(p) {
		return out
	}
	service, method := rpcName(read)
	// SOFARPC appends a version to the interface.
	call := also(also(anyPath(), read.GetHeaders()...), regexMatch("service", "^"+regexp.QuoteMeta(service)+"(?::|$)"))
	for _, header := range []string{"method", "sofa_head_method_name"} { // Dubbo, SOFARPC
		if method == "" {
			out = append(out, also(call, regexMatch(header, ".")))
		} else {
			out = append(out, also(call, exactMatch(header, method)))
		}
	}
	return out
}

// also returns a copy of a match that needs more headers.
func also(match *routev3.RouteMatch, headers ...*routev3.HeaderMatcher) *routev3.RouteMatch {
	match = proto.CloneOf(match)
	match.Headers = append(match.Headers, headers...)
	return match
}

func mosnForward(match *routev3.RouteMatch, to *routev3.RouteAction) *routev3.Route {
	action := &routev3.RouteAction{
		ClusterSpecifier: to.GetClusterSpecifier(),
		Timeout:          to.GetTimeout(),
		// With any retry_on, MOSN would also repeat calls that a server has received.
		RetryPolicy: &routev3.RetryPolicy{NumRetries: wrapperspb.UInt32(mosnRetries)},
	}
	if action.GetTimeout().AsDuration() == 0 {
		action.Timeout = durationpb.New(mosnTimeout)
	}
	return &routev3.Route{Match: match, Action: &routev3.Route_Route{Route: action}}
}

// mosnRefuse answers with a status of HTTP, which MOSN translates for Dubbo and Bolt. A body would corrupt the answers of these.
func mosnRefuse(match *routev3.RouteMatch, status uint32) *routev3.Route {
	return &routev3.Route{Match: match, Action: &routev3.Route_DirectResponse{DirectResponse: &routev3.DirectResponseAction{Status: status}}}
}
