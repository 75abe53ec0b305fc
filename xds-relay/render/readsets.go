package render

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/unitization/route"
)

// If a service has more than a few reads, one marked route stands for all of them while routes are converted and refined. The last step
// replaces the mark: by a regular expression for gRPC and MOSN, and by a decision before the routes for Envoy (trees.go).

const (
	// fewReads is the most reads that get a route each. For so few, that is smaller and faster than an expression.
	fewReads = 4
	// readsMark is the header by which a route stands for all reads. It never reaches a data plane, and no policy can name it.
	readsMark = "all reads"
)

// readMatches returns matches that together take the declared reads.
func readMatches(reads []string, class Class) ([]*routev3.RouteMatch, error) {
	if len(reads) > fewReads {
		return []*routev3.RouteMatch{also(anyPath(), presence(readsMark, true))}, nil
	}
	matches, err := httpReads(reads, class)
	return append(matches, readPaths(reads)...), err
}

func isReadsMark(h *routev3.HeaderMatcher) bool { return h.GetName() == readsMark }

// forAllReads reports whether a route has the mark.
func forAllReads(r *routev3.Route) bool {
	return slices.ContainsFunc(r.GetMatch().GetHeaders(), isReadsMark)
}

// takesOnlyReads reports whether a route that isn't refined yet has any match of readMatches.
func takesOnlyReads(r *routev3.Route) bool {
	return isRead(r) || forAllReads(r) || r.GetMatch().GetPathMatchPolicy() != nil
}

// unmarked returns a route without the mark. It doesn't change r.
func unmarked(r *routev3.Route) *routev3.Route {
	if forAllReads(r) {
		r = proto.CloneOf(r)
		r.Match.Headers = slices.DeleteFunc(r.Match.Headers, isReadsMark)
	}
	return r
}

// grpcReads replaces the marks for gRPC clients. A rule may have narrowed a marked route to a path or a prefix.
func grpcReads(routes []*routev3.Route, reads []string) (out []*routev3.Route) {
	declared, byPath := readPaths(reads), map[[2]string][]string{}
	for _, r := range routes {
		if !forAllReads(r) {
			out = append(out, r)
			continue
		}
		path, prefix := r.GetMatch().GetPath(), r.GetMatch().GetPrefix()
		expressions, known := byPath[[2]string{path, prefix}]
		if !known {
			var both []*routev3.RouteMatch
			for _, read := range declared {
				if path != "" {
					both = append(both, atPath(read, path)...)
				} else {
					both = append(both, withPrefix(read, prefix)...)
				}
			}
			expressions = pathExpressions(both, "")
			byPath[[2]string{path, prefix}] = expressions
		}
		for _, expression := range expressions {
			one := unmarked(r)
			one.Match = atExpression(one.GetMatch(), expression)
			out = append(out, one)
		}
	}
	return out
}

// atExpression returns a copy of a match for the paths of an expression.
func atExpression(match *routev3.RouteMatch, expression string) *routev3.RouteMatch {
	match = proto.CloneOf(match)
	match.PathSpecifier = &routev3.RouteMatch_SafeRegex{SafeRegex: &matcherv3.RegexMatcher{Regex: expression}}
	return match
}

// pathExpressions returns expressions that together take the paths of some matches of readPaths, followed by the expression end.
func pathExpressions(reads []*routev3.RouteMatch, end string) []string {
	var parts []string
	for _, set := range methodSets(reads) {
		parts = append(parts, regexp.QuoteMeta("/"+set.service+"/")+set.methods)
	}
	return whole(alternatives(parts), end)
}

// methodSet has the reads of a gRPC service or a Dubbo interface. methods is an expression without anchors.
type methodSet struct{ service, methods string }

// methodSets groups matches of readPaths by their service.
func methodSets(reads []*routev3.RouteMatch) (all []methodSet) {
	byService := map[string][]string{}
	for _, read := range reads {
		service, method := rpcName(read)
		byService[service] = append(byService[service], regexp.QuoteMeta(method)+when(read.GetPrefix() != "", ".*"))
	}
	for _, service := range slices.Sorted(maps.Keys(byService)) {
		for _, methods := range alternatives(byService[service]) {
			all = append(all, methodSet{service, methods})
		}
	}
	return all
}

// httpSets merges the reads of HTTP that have the same method. The Path of each result is an expression that ends with the expression end.
func httpSets(reads []string, end string) (all []route.HTTPRead) {
	byMethod, wildcards := map[string][]string{}, strings.NewReplacer(`\*\*`, "[^?]*", `\*`, "[^/?]+")
	for _, entry := range slices.Sorted(slices.Values(reads)) {
		if read, ok := route.ParseHTTPRead(entry); ok {
			byMethod[read.Method] = append(byMethod[read.Method], wildcards.Replace(regexp.QuoteMeta(read.Path)))
		}
	}
	for _, method := range slices.Sorted(maps.Keys(byMethod)) {
		for _, expression := range whole(alternatives(byMethod[method]), end) {
			all = append(all, route.HTTPRead{Method: method, Path: expression})
		}
	}
	return all
}
