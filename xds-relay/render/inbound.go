package render

import (
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"

	"pentad.dev/pentad/unitization/route"
)

// Inbound returns the RouteConfiguration of an Envoy in front of a guarded application. The application's cluster has the same name.
// The routes of reads switch off the filters of the guard, which package bootstrap puts into the listener. So reads go on without the
// sidecar, unless they have the mark of a load test.
func Inbound(name string, reads []string) (*anypb.Any, error) {
	return InboundWithKeys(name, reads, route.Rules{})
}

// InboundWithKeys is Inbound with routes that also show the sharding key to the sidecar.
func InboundWithKeys(name string, reads []string, keys route.Rules) (*anypb.Any, error) {
	shown, err := showKeyAndMark(keys.Header)
	if err != nil {
		return nil, err
	}
	off, err := pack(&routev3.FilterConfig{Disabled: true})
	if err != nil {
		return nil, err
	}
	forward := func(match *routev3.RouteMatch) *routev3.Route {
		return &routev3.Route{Match: match, Action: &routev3.Route_Route{Route: &routev3.RouteAction{
			ClusterSpecifier: &routev3.RouteAction_Cluster{Cluster: name}, Timeout: durationpb.New(0),
		}}}
	}
	// Requests that the application might take for other ones are writes.
	odd := matching(":path", route.PlainTarget)
	odd.InvertMatch = true
	routes := []*routev3.Route{forward(also(anyPath(), odd)), forward(also(anyPath(), matching(":path", route.OverridingTarget)))}
	for _, header := range route.OverrideHeaders() {
		routes = append(routes, forward(also(anyPath(), presence(header, true))))
	}
	if lost := lostMark(keys); lost != nil {
		routes = append(routes, forward(lost)) // the guard refuses it
	}
	matches, err := httpReads(reads, ClassEnvoy)
	if err != nil {
		return nil, err
	}
	beside := []string{"/grpc.health.v1.Health/*", "/grpc.reflection.v1.ServerReflection/*", "/grpc.reflection.v1alpha.ServerReflection/*"}
	for _, match := range readPaths(slices.Concat(reads, beside)) {
		match = also(match, presence("upgrade", false), matching(":path", `/[^/?]+/[^/?]+(?:\?[!-~]*)?`))
		matches = append(matches, also(match, safeMethod()), also(match, exactly(":method", "POST"), matching("content-type", "application/grpc.*")))
	}
	read := func(match *routev3.RouteMatch) *routev3.Route {
		r := forward(match)
		r.TypedPerFilterConfig = map[string]*anypb.Any{"pentad.buffer": off, "pentad.guard": off, "pentad.admitted": off}
		// Only the matches of declared WebSockets take requests for an upgrade.
		r.GetRoute().UpgradeConfigs = []*routev3.RouteAction_UpgradeConfig{{UpgradeType: "websocket"}}
		r.GetRoute().IdleTimeout = durationpb.New(0)
		r.RequestHeadersToRemove = []string{HeaderDeadline}
		return r
	}
	for _, match := range matches {
		if !slices.Contains(beside, match.GetPrefix()+"*") {
			streams, err := followStreams(read(match))
			if err != nil {
				return nil, err
			}
			marked := read(match)
			if err := checkMarks(marked); err != nil {
				return nil, err
			}
			routes = append(routes, marked, streams)
		}
		routes = append(routes, read(match))
	}
	routes = slices.Insert(routes, 0, read(preflight()))
	markedWrite := forward(anyPath())
	if err := onlyMarked(markedWrite); err != nil {
		return nil, err
	}
	// Envoy refuses CONNECT on this route. Without one, it would first wait for the end of the request.
	connect := &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_ConnectMatcher_{ConnectMatcher: &routev3.RouteMatch_ConnectMatcher{}}}
	return pack(&routev3.RouteConfiguration{Name: name, VirtualHosts: []*routev3.VirtualHost{{
		Name: name, Domains: []string{"*"}, Routes: append(routes, markedWrite, forward(anyPath()), forward(connect)), TypedPerFilterConfig: shown,
	}}})
}

// HeaderDeadline tells the handler of a guarded write until when it may write, in milliseconds since 1970.
const HeaderDeadline = "x-pentad-deadline"
