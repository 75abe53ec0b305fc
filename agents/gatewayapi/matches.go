package gatewayapi

import (
	"cmp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/model/modelpb"
)

// Types of matches.
const (
	matchExact  = "Exact"
	matchPrefix = "PathPrefix"
	matchRegex  = "RegularExpression"
)

// Ranks of the types of paths. The Gateway API leaves the rank of regular expressions open. Below prefixes, a rule for "/" would hide them.
const (
	rankPrefix = iota
	rankRegex
	rankExact
)

func (c *converter) match(path *field.Path, m match) *modelpb.RouteMatch {
	out := &modelpb.RouteMatch{
		Headers: c.values(path.Child("headers"), firstOfEach(m.Headers, strings.ToLower)),
		Query:   c.values(path.Child("queryParams"), firstOfEach(m.QueryParams, func(name string) string { return name })),
	}
	if c.kind == grpcRoute {
		c.grpcMatch(path.Child("method"), m, out)
	} else {
		c.httpMatch(path.Child("path"), m, out)
	}
	return out
}

// httpMatch sets path, method and rank: the type of the path, the length of a prefix, a method, and the numbers of headers and parameters.
func (c *converter) httpMatch(path *field.Path, m match, out *modelpb.RouteMatch) {
	var rank, method uint32
	switch cmp.Or(m.Path.Type, matchPrefix) {
	case matchExact:
		out.Path, rank = &modelpb.RouteMatch_Exact{Exact: m.Path.Value}, rankExact
	case matchRegex:
		out.Path, rank = &modelpb.RouteMatch_Regex{Regex: m.Path.Value}, rankRegex
	case matchPrefix:
		out.Path, rank = &modelpb.RouteMatch_Prefix{Prefix: prefix(m.Path.Value)}, rankPrefix
	default:
		c.errs = append(c.errs, field.NotSupported(path.Child("type"), m.Path.Type, []string{matchExact, matchPrefix, matchRegex}))
	}
	if out.Method, _ = m.Method.(string); out.Method != "" {
		method = 1
	}
	out.Rank = []uint32{rank, uint32(len(out.GetPrefix())), method, uint32(len(out.Headers)), uint32(len(out.Query))}
}

// prefix removes the slashes at the end of a path, which mean nothing in a prefix.
func prefix(path string) string { return cmp.Or(strings.TrimRight(path, "/"), "/") }

// grpcMatch sets path and rank: the lengths of service and method, and the number of headers.
func (c *converter) grpcMatch(path *field.Path, m match, out *modelpb.RouteMatch) {
	fields, _ := m.Method.(map[string]any)
	text := func(name string) string { value, _ := fields[name].(string); return value }
	service, method := text("service"), text("method")
	out.Rank = []uint32{uint32(len(service)), uint32(len(method)), uint32(len(out.Headers))}
	if c.isRegex(path, text("type")) {
		out.Path = &modelpb.RouteMatch_Regex{Regex: "/" + segment(service) + "/" + segment(method)}
		return
	}
	switch service = strings.TrimPrefix(service, "."); {
	case method == "":
		out.Path = &modelpb.RouteMatch_Prefix{Prefix: "/" + service}
	case service == "":
		out.Path = &modelpb.RouteMatch_Regex{Regex: "/" + segment("") + "/" + method} // the CRD allows no special characters
	default:
		out.Path = &modelpb.RouteMatch_Exact{Exact: "/" + service + "/" + method}
	}
}

// segment returns a regular expression as a part of one for the whole path, where anchors would match nothing. Empty matches any segment.
func segment(expression string) string {
	if expression == "" {
		return "[^/]+"
	}
	if !strings.HasSuffix(expression, `\$`) {
		expression = strings.TrimSuffix(expression, "$")
	}
	return "(?:" + strings.TrimPrefix(expression, "^") + ")"
}

func (c *converter) values(path *field.Path, all []valueMatch) (out []*modelpb.ValueMatch) {
	for i, m := range all {
		out = append(out, &modelpb.ValueMatch{Name: m.Name, Value: m.Value, Regex: c.isRegex(path.Index(i), m.Type)})
	}
	return out
}

// isRegex reads the type of a match that is exact by default.
func (c *converter) isRegex(path *field.Path, matchType string) bool {
	if matchType != "" && matchType != matchExact && matchType != matchRegex {
		c.errs = append(c.errs, field.NotSupported(path.Child("type"), matchType, []string{matchExact, matchRegex}))
	}
	return matchType == matchRegex
}
