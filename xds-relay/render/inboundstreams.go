package render

import (
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	extprocv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_proc/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"
)

// MetadataStream marks the calls by which Envoy shows a reading stream to the sidecar, so that the sidecar can end it after a switchover.
const MetadataStream = "pentad-stream"

// followStreams returns a copy of the inbound route of a read, which takes only streams and shows them to the sidecar. The filter fails open.
func followStreams(read *routev3.Route) (*routev3.Route, error) {
	has := func(name string, present bool) bool {
		return slices.ContainsFunc(read.GetMatch().GetHeaders(), func(h *routev3.HeaderMatcher) bool {
			return h.GetName() == name && h.GetPresentMatch() == present
		})
	}
	r := proto.CloneOf(read)
	switch {
	case has("upgrade", true):
	case has("content-type", false):
		// No header says that a gRPC call streams. Calls with a deadline below 100 s end by themselves.
		long := matching("grpc-timeout", `\d+[nu]|\d{1,5}m|\d\d?S|1M`)
		long.InvertMatch, long.TreatMissingHeaderAsEmpty = true, true
		r.Match = also(r.Match, long)
	default:
		r.Match = also(r.Match, &routev3.HeaderMatcher{Name: "accept", HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{
			StringMatch: &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Contains{Contains: "text/event-stream"}},
		}})
	}
	return r, showRead(r)
}

// showRead makes a route show its requests to the sidecar as reads.
func showRead(r *routev3.Route) error {
	return configure(&r.TypedPerFilterConfig, "pentad.guard", &extprocv3.ExtProcPerRoute{Override: &extprocv3.ExtProcPerRoute_Overrides{
		Overrides: &extprocv3.ExtProcOverrides{
			GrpcInitialMetadata: []*corev3.HeaderValue{{Key: MetadataStream, Value: "true"}},
			// Envoy keeps its call to the sidecar open only while it may have something more to send.
			ProcessingMode: &extprocv3.ProcessingMode{ResponseHeaderMode: extprocv3.ProcessingMode_SKIP, ResponseTrailerMode: extprocv3.ProcessingMode_SEND},
		},
	}})
}
