package render

import (
	"regexp"
	"sync"
	"time"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/route"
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
func mosnRoutes(host *routev3.VirtualHost, s *catalog.Service, p *modelpb.Port) error {
	var out []*routev3.Route
	routes, allReads := host.GetRoutes(), sync.OnceValue(func() []*routev3.RouteMatch { return mosnAllReads(s.Units.Reads, p) })
	for i, r := range routes {
		match := mosnMatch(unmarked(r).GetMatch())
		switch {
		case len(out) > len(routes)+maxRefined*fewReads:
			return errTooManyRoutes
		case forAllReads(r):
			for _, read := range allReads() {
				out = append(out, mosnForward(also(read, match.GetHeaders()...), r.GetRoute()))
			}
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
	host.Routes = out
	return nil
}

// mosnMatch converts the headers of a match. MOSN reads neither range_match nor string_match.
func mosnMatch(match *routev3.RouteMatch) *routev3.RouteMatch {
	out := &routev3.RouteMatch{PathSpecifier: match.GetPathSpecifier()}
	for _, h := range match.GetHeaders() {
		if shards := h.GetRangeMatch(); shards != nil {
			out.Headers = append(out.Headers, regexMatch(h.GetName(), numbersIn(shards)))
		} else if shards := h.GetStringMatch().GetSafeRegex(); shards != nil {
			out.Headers = append(out.Headers, regexMatch(h.GetName(), shards.GetRegex()))
		} else {
			out.Headers = append(out.Headers, exactMatch(h.GetName(), h.GetStringMatch().GetExact()))
		}
	}
	return out
}

// mosnReads returns a match for each form in which a declared read may come to a port.
func mosnReads(read *routev3.RouteMatch, p *modelpb.Port) []*routev3.RouteMatch {
	service, method := rpcName(read)
	return append(mosnByPath(read, p), mosnByName(also(anyPath(), read.GetHeaders()...), p, service, func(header string) *routev3.HeaderMatcher {
		if method == "" {
			return regexMatch(header, ".")
		}
		return exactMatch(header, method)
	})...)
}

// mosnAllReads is like mosnReads, for all declared reads together.
func mosnAllReads(declared []string, p *modelpb.Port) (out []*routev3.RouteMatch) {
	for _, paths := range pathExpressions(readPaths(declared), "") {
		out = append(out, mosnByPath(atExpression(anyPath(), paths), p)...)
	}
	for _, set := range methodSets(readPaths(declared)) {
		out = append(out, mosnByName(anyPath(), p, set.service, func(header string) *routev3.HeaderMatcher { return regexMatch(header, "^"+set.methods+"$") })...)
	}
	for _, set := range httpSets(declared, "") {
		for _, method := range set.Methods() {
			if set.Method != route.WebSocket {
				out = append(out, also(atExpression(anyPath(), set.Path), exactMatch(":method", method)))
			}
		}
	}
	return out
}

// mosnByPath returns the forms of a read in HTTP and gRPC.
func mosnByPath(read *routev3.RouteMatch, p *modelpb.Port) []*routev3.RouteMatch {
	if p.GetProtocol() == modelpb.Protocol_PROTOCOL_GRPC {
		return []*routev3.RouteMatch{read}
	}
	out := []*routev3.RouteMatch{also(read, exactMatch(":method", "GET")), also(read, exactMatch(":method", "HEAD"))}
	if model.HTTPVersion(p) != 1 {
		out = append(out, also(read, regexMatch("content-type", "^application/grpc")))
	}
	return out
}

// mosnByName returns the forms of a read in Dubbo and SOFARPC.
func mosnByName(base *routev3.RouteMatch, p *modelpb.Port, service string, method func(header string) *routev3.HeaderMatcher) []*routev3.RouteMatch {
	if !mayBeRPC(p) {
		return nil
	}
	// SOFARPC appends a version to the interface.
	call := also(base, regexMatch("service", "^"+regexp.QuoteMeta(service)+"(?::|$)"))
	return []*routev3.RouteMatch{also(call, method("method")), also(call, method("sofa_head_method_name"))}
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
