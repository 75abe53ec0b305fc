package gatewayapi

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/model/modelpb"
)

// Types of filters.
const (
	filterRequestHeaders  = "RequestHeaderModifier"
	filterResponseHeaders = "ResponseHeaderModifier"
	filterRedirect        = "RequestRedirect"
	filterRewrite         = "URLRewrite"
	filterMirror          = "RequestMirror"
	filterExtension       = "ExtensionRef"
)

// converter converts the rules of one route, and collects what its status must say.
type converter struct {
	kind      kind
	namespace string

	errs    field.ErrorList
	targets []target
	// ignored are the fields that no data plane applies, and envoyOnly the features that gRPC clients skip.
	ignored, envoyOnly []string
	redirects          bool
}

func (c *converter) rule(path *field.Path, r rule) *modelpb.RouteRule {
	out := &modelpb.RouteRule{AttemptTimeoutMs: r.Timeouts.BackendRequest.Milliseconds()}
	if len(r.Matches) == 0 {
		r.Matches = []match{{}}
	}
	for i, m := range r.Matches {
		out.Matches = append(out.Matches, c.match(path.Child("matches").Index(i), m))
	}
	if r.Timeouts.Request != nil {
		out.TimeoutMs = proto.Int64(r.Timeouts.Request.Milliseconds())
	}
	if out.AttemptTimeoutMs > 0 {
		c.envoyOnly = append(c.envoyOnly, "timeouts.backendRequest")
	}
	if r.Retry != nil {
		c.ignored = append(c.ignored, "retry")
	}
	if r.SessionPersistence != nil {
		c.ignored = append(c.ignored, "sessionPersistence")
	}
	for i, b := range r.BackendRefs {
		out.Backends = append(out.Backends, c.backend(path.Child("backendRefs").Index(i), b))
	}
	if !c.filters(path.Child("filters"), r.Filters, out, filterRequestHeaders, filterResponseHeaders, filterRedirect, filterRewrite, filterMirror) {
		return &modelpb.RouteRule{Matches: out.Matches}
	}
	return out
}

func (c *converter) backend(path *field.Path, b backend) *modelpb.RouteBackend {
	c.targets = append(c.targets, target{path, b.reference})
	out := &modelpb.RouteBackend{Port: b.Port, Weight: 1}
	if b.Weight != nil {
		out.Weight = *b.Weight
	}
	if own := (&modelpb.RouteRule{}); c.filters(path.Child("filters"), b.Filters, own, filterRequestHeaders, filterResponseHeaders) {
		out.Service, out.RequestHeaders, out.ResponseHeaders = b.service(c.namespace), own.RequestHeaders, own.ResponseHeaders
	}
	return out
}

// filters adds filters to a rule. It returns false if one is an extension: it must not be skipped, so the calls fail.
func (c *converter) filters(path *field.Path, filters []filter, to *modelpb.RouteRule, supported ...string) (resolved bool) {
	resolved = true
	for i, f := range filters {
		at := path.Index(i)
		switch {
		case f.Type == filterExtension:
			c.targets = append(c.targets, target{at.Child("extensionRef"), reference{Kind: filterExtension, Name: f.ExtensionRef.Name}})
			resolved = false
			continue
		case !slices.Contains(supported, f.Type):
			c.errs = append(c.errs, field.NotSupported(at.Child("type"), f.Type, supported))
		case f.Type == filterRequestHeaders:
			to.RequestHeaders = headerChanges(f.RequestHeaderModifier)
		case f.Type == filterResponseHeaders:
			to.ResponseHeaders = headerChanges(f.ResponseHeaderModifier)
		case f.Type == filterRewrite:
			to.Rewrite = &modelpb.RouteRewrite{Hostname: f.URLRewrite.Hostname, Path: c.pathChange(at.Child("urlRewrite"), f.URLRewrite)}
		case f.Type == filterMirror:
			m := f.RequestMirror
			c.targets = append(c.targets, target{at.Child("requestMirror", "backendRef"), m.BackendRef})
			to.Mirrors = append(to.Mirrors, &modelpb.RouteMirror{Service: m.BackendRef.service(c.namespace), Port: m.BackendRef.Port, PerMillion: m.perMillion()})
		case f.Type == filterRedirect:
			r := f.RequestRedirect
			to.Redirect = &modelpb.RouteRedirect{
				Scheme: r.Scheme, Hostname: r.Hostname, Port: r.Port, Path: c.pathChange(at.Child("requestRedirect"), r), Status: cmp.Or(r.StatusCode, 302),
			}
			c.redirects = true
			continue
		}
		c.envoyOnly = append(c.envoyOnly, f.Type)
	}
	return resolved
}

func (c *converter) pathChange(path *field.Path, f urlFilter) *modelpb.PathChange {
	switch {
	case f.Path == nil:
	case f.Path.Type == "ReplaceFullPath":
		return &modelpb.PathChange{Value: cmp.Or(f.Path.ReplaceFullPath, "/")}
	case f.Path.Type == "ReplacePrefixMatch":
		return &modelpb.PathChange{Value: prefix(f.Path.ReplacePrefixMatch), Prefix: true}
	default:
		c.errs = append(c.errs, field.NotSupported(path.Child("path", "type"), f.Path.Type, []string{"ReplaceFullPath", "ReplacePrefixMatch"}))
	}
	return nil
}

func (m mirrorFilter) perMillion() uint32 {
	numerator, denominator := uint32(100), uint32(100)
	if m.Percent != nil {
		numerator = *m.Percent
	} else if m.Fraction != nil {
		numerator, denominator = m.Fraction.Numerator, cmp.Or(m.Fraction.Denominator, 100)
	}
	return uint32(uint64(min(numerator, denominator)) * 1_000_000 / uint64(denominator))
}

func headerChanges(f headerFilter) *modelpb.HeaderChanges {
	headers := func(all []valueMatch) (out []*modelpb.Header) {
		for _, h := range firstOfEach(all, strings.ToLower) {
			out = append(out, &modelpb.Header{Name: h.Name, Value: h.Value})
		}
		return out
	}
	changes := &modelpb.HeaderChanges{Set: headers(f.Set), Add: headers(f.Add)}
	for _, name := range f.Remove {
		changes.Remove = append(changes.Remove, strings.ToLower(name))
	}
	return changes
}

// firstOfEach spells the names of a list in one way, and keeps only the first entry with each name, as the Gateway API demands.
func firstOfEach(all []valueMatch, spell func(string) string) (first []valueMatch) {
	for _, m := range all {
		if m.Name = spell(m.Name); !slices.ContainsFunc(first, func(o valueMatch) bool { return o.Name == m.Name }) {
			first = append(first, m)
		}
	}
	return first
}

// notes returns the sentences about fields that have no effect for some callers.
func (c *converter) notes() (all []string) {
	list := func(names []string) string {
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ")
	}
	if len(c.ignored) > 0 {
		all = append(all, "Pentad ignores "+list(c.ignored)+": use retries or hashHeader of a ServicePolicy.")
	}
	if len(c.envoyOnly) > 0 {
		all = append(all, "Proxyless gRPC clients skip "+list(c.envoyOnly)+": call through Envoy for that.")
	}
	if c.redirects {
		all = append(all, "Proxyless gRPC clients can't follow RequestRedirect: these calls fail.")
	}
	return all
}
