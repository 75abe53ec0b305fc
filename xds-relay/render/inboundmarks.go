package render

import (
	"errors"
	"fmt"
	"regexp"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	extprocv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_proc/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/unitization/route"
)

// MetadataKey and MetadataMark carry the sharding key and the mark of a request in Envoy's calls to the sidecar.
const MetadataKey, MetadataMark = "pentad-key", "pentad-mark"

// showKeyAndMark returns the configuration of a virtual host whose filters show key and mark to the sidecar. The bootstrap can't list the
// key's header, because only the Unitization names it. Initial metadata has the syntax of custom request headers (see
// GrpcService.initial_metadata), and Envoy merges it with the metadata of a route.
func showKeyAndMark(header string) (map[string]*anypb.Any, error) {
	shown := []*corev3.HeaderValue{{Key: MetadataMark, Value: "%REQ(" + mark.Header + "):1024%"}}
	if header != "" {
		shown = append(shown, &corev3.HeaderValue{Key: MetadataKey, Value: "%REQ(" + header + "):1024%"})
	}
	config, err := pack(&extprocv3.ExtProcPerRoute{Override: &extprocv3.ExtProcPerRoute_Overrides{
		Overrides: &extprocv3.ExtProcOverrides{GrpcInitialMetadata: shown},
	}})
	return map[string]*anypb.Any{"pentad.guard": config, "pentad.shed": config}, err
}

// hasMark matches the requests with a mark, or those without one. An empty header is no mark.
func hasMark(has bool) *routev3.HeaderMatcher {
	m := matching(mark.Header, "^$")
	m.InvertMatch, m.TreatMissingHeaderAsEmpty = has, true
	return m
}

// checkMarks changes the route of a read, so that it takes only marked requests, and only those that the sidecar admits.
func checkMarks(read *routev3.Route) error {
	delete(read.TypedPerFilterConfig, "pentad.admitted")
	return errors.Join(onlyMarked(read), showRead(read))
}

// onlyMarked changes a route, so that it takes only marked requests. Unlike real ones, they fail if the limit doesn't answer in time.
// Otherwise a test that overloads the sidecar would reach the application in full.
func onlyMarked(r *routev3.Route) error {
	r.Match = also(r.GetMatch(), hasMark(true))
	return configure(&r.TypedPerFilterConfig, "pentad.shed", &extprocv3.ExtProcPerRoute{Override: &extprocv3.ExtProcPerRoute_Overrides{
		Overrides: &extprocv3.ExtProcOverrides{FailureModeAllow: wrapperspb.Bool(false)},
	}})
}

// lostMark matches the requests with a reserved key and no mark. It is nil if no keys are reserved, or if they are too long for Envoy's
// regular expressions.
func lostMark(keys route.Rules) *routev3.RouteMatch {
	pattern := fmt.Sprintf("%s[!-~]{%d}", regexp.QuoteMeta(keys.Reserved.Prefix), keys.Reserved.Length-len(keys.Reserved.Prefix))
	if keys.Function != route.CRC32 {
		pattern = "0*" + pattern
	}
	if keys.Reserved.Prefix == "" || ProgramSize(pattern) > maxProgram {
		return nil
	}
	return also(anyPath(), matching(keys.Header, pattern), hasMark(false))
}
