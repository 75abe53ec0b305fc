package render

import (
	"encoding/json"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hostsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/retry/host/previous_hosts/v3"
	prioritiesv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/retry/priority/previous_priorities/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// envoyRoutes changes the routes of a port, which suit gRPC clients, for HTTP through Envoy.
func envoyRoutes(host *routev3.VirtualHost, s *catalog.Service, p *modelpb.Port) error {
	var err error
	if host.RetryPolicy, err = retries(); err != nil {
		return err
	}
	labelRoutes(host, s, p)
	var out []*routev3.Route
	for i, r := range host.GetRoutes() {
		if action := r.GetRoute(); action != nil {
			// Only max_stream_duration gives gRPC callers DEADLINE_EXCEEDED. With timeout they get UNAVAILABLE, and may repeat writes.
			action.Timeout = durationpb.New(0)
		}
		if isRead(r) && p.GetProtocol() != modelpb.Protocol_PROTOCOL_GRPC {
			// Guards accept as reads only gRPC calls, which need HTTP/2, and requests with these methods.
			if model.HTTPVersion(p) != 1 {
				out = append(out, onlyGRPC(r))
			}
			r.Match.Headers = append(r.Match.Headers, safeMethod())
		}
		switch {
		case !refuses(r):
			out = append(out, r)
		case i < len(host.GetRoutes())-1 || s.Units.Refused != "" || s.Units.Shards == 1:
			out = append(out, refuseGRPC(r, frozen), refuseHTTP(r, frozen))
		default:
			known := proto.CloneOf(r)
			known.Match.Headers = append(known.Match.Headers, within(HeaderShard, 0, s.Units.Shards))
			out = append(out, refuseGRPC(known, frozen), refuseHTTP(known, frozen), refuseGRPC(r, noShard), refuseHTTP(r, noShard))
		}
	}
	host.Routes = out
	return nil
}

// onlyGRPC returns a copy of a route that matches only gRPC requests. Routes that refuse by the fault filter need it, because the filter
// answers these requests with a status of gRPC, but others with 200.
func onlyGRPC(r *routev3.Route) *routev3.Route {
	r = proto.CloneOf(r)
	r.Match.Grpc = &routev3.RouteMatch_GrpcRouteMatchOptions{}
	return r
}

// httpRefusal is the answer to a refused HTTP request. It looks like the answer of a guard, so clients that repeat the calls that a
// guard refuses do the same here.
type httpRefusal struct {
	status          uint32
	reason, message string
}

var (
	frozen  = httpRefusal{409, "FROZEN", "no cell takes requests for this shard at the moment; it was not applied: repeat it soon"}
	noShard = httpRefusal{400, "BAD_SHARD", "the request needs the header " + HeaderShard + " with the shard of its user"}
)

// refuseHTTP returns a refusing route for HTTP requests.
func refuseHTTP(r *routev3.Route, with httpRefusal) *routev3.Route {
	body, _ := json.Marshal(map[string]any{ // strings can always be encoded
		"error": map[string]any{"status": "FAILED_PRECONDITION", "reason": with.reason, "message": "pentad: " + with.message},
	})
	return &routev3.Route{
		Match: proto.CloneOf(r.GetMatch()), Metadata: r.GetMetadata(),
		Action: &routev3.Route_DirectResponse{DirectResponse: &routev3.DirectResponseAction{
			Status: with.status,
			Body:   &corev3.DataSource{Specifier: &corev3.DataSource_InlineString{InlineString: string(body) + "\n"}},
		}},
		ResponseHeadersToAdd: []*corev3.HeaderValueOption{
			{Header: &corev3.HeaderValue{Key: "x-pentad-reason", Value: with.reason}, AppendAction: overwrite},
			{Header: &corev3.HeaderValue{Key: "content-type", Value: "application/json"}, AppendAction: overwrite},
		},
	}
}

const overwrite = corev3.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD

func safeMethod() *routev3.HeaderMatcher { return matching(":method", "GET|HEAD") }

// retries repeats requests that no server has received, which gRPC clients do by themselves: first at another endpoint, then also in
// the next priority.
func retries() (*routev3.RetryPolicy, error) {
	hosts, err := pack(&hostsv3.PreviousHostsPredicate{})
	if err != nil {
		return nil, err
	}
	priorities, err := pack(&prioritiesv3.PreviousPrioritiesConfig{UpdateFrequency: 2})
	if err != nil {
		return nil, err
	}
	return &routev3.RetryPolicy{
		RetryOn:    "connect-failure,refused-stream,reset-before-request",
		NumRetries: wrapperspb.UInt32(3),
		RetryHostPredicate: []*routev3.RetryPolicy_RetryHostPredicate{{
			Name:       "envoy.retry_host_predicates.previous_hosts",
			ConfigType: &routev3.RetryPolicy_RetryHostPredicate_TypedConfig{TypedConfig: hosts},
		}},
		HostSelectionRetryMaxAttempts: 5,
		RetryPriority: &routev3.RetryPolicy_RetryPriority{
			Name:       "envoy.retry_priorities.previous_priorities",
			ConfigType: &routev3.RetryPolicy_RetryPriority_TypedConfig{TypedConfig: priorities},
		},
		RetryBackOff: &routev3.RetryPolicy_RetryBackOff{
			BaseInterval: durationpb.New(5 * time.Millisecond), MaxInterval: durationpb.New(50 * time.Millisecond),
		},
	}, nil
}
