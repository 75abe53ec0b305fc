package model

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/model/modelpb"
)

// KindRoute is an HTTPRoute or a GRPCRoute of the Gateway API, in the feed of a source; the key is RouteKey.
const KindRoute = "Route"

// Limits of a route. The CRDs of the Gateway API limit the lengths of its lists.
const (
	// MaxRouteSize limits the record, in bytes.
	MaxRouteSize = 64 << 10
	// MaxBackends limits the backends of a rule, and MaxBackendWeight the weight of each.
	MaxBackends      = 16
	MaxBackendWeight = 1_000_000
	// maxRouteText limits the value of a header and a new path, in bytes.
	maxRouteText = 4096
	// maxRouteTimeout limits timeouts, in milliseconds: a day. The header grpc-timeout has room for little more.
	maxRouteTimeout = 24 * 60 * 60 * 1000
)

var (
	// headerName matches tokens of HTTP (RFC 9110, section 5.6.2) in lower case.
	headerName  = regexp.MustCompile("^[a-z0-9!#$%&'*+.^_`|~-]{1,256}$")
	headerValue = regexp.MustCompile(`^[\t -~]*$`)
	// newPath matches absolute paths (RFC 3986, section 3.3).
	newPath = regexp.MustCompile(`^/([A-Za-z0-9._~!$&'()*+,;=:@/-]|%[0-9A-Fa-f]{2})*$`)
)

// RouteKind returns the kind of a route in Kubernetes.
func RouteKind(r *modelpb.Route) string {
	if r.GetGrpc() {
		return "GRPCRoute"
	}
	return "HTTPRoute"
}

// RouteKey returns the key of a route's record, as in HTTPRoute/shop/orders.
func RouteKey(r *modelpb.Route) string {
	return RouteKind(r) + "/" + r.GetNamespace() + "/" + r.GetName()
}

// DecodeRoute decodes and validates the Value of a record of KindRoute.
func DecodeRoute(key string, value []byte) (*modelpb.Route, error) {
	r := &modelpb.Route{}
	if err := unmarshal(KindRoute, key, value, r); err != nil {
		return nil, err
	}
	if RouteKey(r) != key {
		return nil, misplaced(KindRoute, key, "name", RouteKey(r))
	}
	if err := invalid(KindRoute, key, ValidateRoute(r)); err != nil {
		return nil, err
	}
	return r, nil
}

// ValidateRoute returns all that is wrong with a route, apart from its matches: package catalog checks those by the rules for policies.
// Errors name fields as the Gateway API does.
func ValidateRoute(r *modelpb.Route) field.ErrorList {
	spec := field.NewPath("spec")
	if size := proto.Size(r); size > MaxRouteSize {
		return field.ErrorList{field.Invalid(spec, fmt.Sprintf("%d bytes", size), fmt.Sprintf("must have at most %d bytes: divide the route", MaxRouteSize))}
	}
	errs := slices.Concat(messages(field.NewPath("metadata", "namespace"), r.GetNamespace(), validation.IsDNS1123Label(r.GetNamespace())),
		validateName(field.NewPath("metadata", "name"), r.GetName()))
	for i, p := range r.GetParents() {
		if !strings.HasSuffix(p.GetService(), "."+r.GetNamespace()) {
			errs = append(errs, field.Invalid(spec.Child("parentRefs").Index(i), p.GetService(), "must be a service of the route's namespace"))
		}
	}
	for i, rule := range r.GetRules() {
		errs = append(errs, validateRule(spec.Child("rules").Index(i), rule)...)
	}
	return errs
}

func validateRule(path *field.Path, r *modelpb.RouteRule) field.ErrorList {
	filters := path.Child("filters")
	errs := slices.Concat(
		validateHeaderFilters(filters, r.GetRequestHeaders(), r.GetResponseHeaders()),
		validateRedirect(filters.Key("RequestRedirect"), r.GetRedirect(), r.GetMatches()),
		validateURL(filters.Key("URLRewrite"), r.GetRewrite().GetHostname(), r.GetRewrite().GetPath(), r.GetMatches()),
		validateTimeout(path.Child("timeouts", "request"), r.GetTimeoutMs()),
		validateTimeout(path.Child("timeouts", "backendRequest"), r.GetAttemptTimeoutMs()))
	if n := len(r.GetBackends()); n > MaxBackends {
		return append(errs, field.TooMany(path.Child("backendRefs"), n, MaxBackends))
	}
	for i, b := range r.GetBackends() {
		at := path.Child("backendRefs").Index(i)
		errs = append(errs, validateHeaderFilters(at.Child("filters"), b.GetRequestHeaders(), b.GetResponseHeaders())...)
		if b.GetWeight() > MaxBackendWeight {
			errs = append(errs, field.Invalid(at.Child("weight"), b.GetWeight(), fmt.Sprintf("must be between 0 and %d", MaxBackendWeight)))
		}
	}
	for _, m := range r.GetMirrors() {
		if m.GetPerMillion() > 1_000_000 {
			errs = append(errs, field.Invalid(filters.Key("RequestMirror"), m.GetPerMillion(), "must not copy more than a million of a million calls"))
		}
	}
	return errs
}

func validateTimeout(path *field.Path, ms int64) field.ErrorList {
	if ms < 0 || ms > maxRouteTimeout {
		return field.ErrorList{field.Invalid(path, fmt.Sprintf("%dms", ms), "must be at most 24h, or 0s for no limit")}
	}
	return nil
}

func validateHeaderFilters(filters *field.Path, request, response *modelpb.HeaderChanges) field.ErrorList {
	return append(validateHeaderChanges(filters.Key("RequestHeaderModifier"), request), validateHeaderChanges(filters.Key("ResponseHeaderModifier"), response)...)
}

func validateHeaderChanges(path *field.Path, c *modelpb.HeaderChanges) (errs field.ErrorList) {
	headers := func(path *field.Path, all []*modelpb.Header) {
		for i, h := range all {
			errs = append(errs, validateChangedHeader(path.Index(i).Child("name"), h.GetName())...)
			if len(h.GetValue()) > maxRouteText || !headerValue.MatchString(h.GetValue()) {
				errs = append(errs, field.Invalid(path.Index(i).Child("value"), h.GetValue(), fmt.Sprintf("must have at most %d printable ASCII characters", maxRouteText)))
			}
		}
	}
	headers(path.Child("set"), c.GetSet())
	headers(path.Child("add"), c.GetAdd())
	for i, name := range c.GetRemove() {
		errs = append(errs, validateChangedHeader(path.Child("remove").Index(i), name)...)
	}
	return errs
}

// framingHeaders say where a message ends, and what follows it on its connection.
var framingHeaders = []string{"content-length", "transfer-encoding", "connection", "upgrade"}

// validateChangedHeader refuses the headers that choose a shard, a cell or a lane. Some servers read "_" in a name as "-".
func validateChangedHeader(path *field.Path, name string) field.ErrorList {
	var want string
	switch dashed := strings.ReplaceAll(name, "_", "-"); {
	case !headerName.MatchString(name):
		want = "must be the name of a header, as in x-team"
	case strings.HasPrefix(dashed, "x-pentad-"), strings.HasPrefix(dashed, "x-envoy-"):
		want = "must not begin with x-pentad- or x-envoy-, because these headers direct calls: use another name"
	case name == "host":
		want = "must not be changed here: use the filter URLRewrite"
	case slices.Contains(framingHeaders, dashed):
		want = "must not be changed, because the proxy sets it: remove it from the filter"
	default:
		return nil
	}
	return field.ErrorList{field.Invalid(path, name, want)}
}

func validateRedirect(path *field.Path, r *modelpb.RouteRedirect, matches []*modelpb.RouteMatch) field.ErrorList {
	if r == nil {
		return nil
	}
	errs := validateURL(path, r.GetHostname(), r.GetPath(), matches)
	if !slices.Contains([]string{"", "http", "https"}, r.GetScheme()) {
		errs = append(errs, field.NotSupported(path.Child("scheme"), r.GetScheme(), []string{"http", "https"}))
	}
	if r.GetPort() != 0 {
		errs = append(errs, ValidatePortNumber(path.Child("port"), int64(r.GetPort()))...)
	}
	if !slices.Contains([]uint32{301, 302, 303, 307, 308}, r.GetStatus()) {
		errs = append(errs, field.Invalid(path.Child("statusCode"), r.GetStatus(), "must be 301, 302, 303, 307 or 308"))
	}
	return errs
}

func validateURL(path *field.Path, hostname string, change *modelpb.PathChange, matches []*modelpb.RouteMatch) (errs field.ErrorList) {
	if hostname != "" {
		errs = validateName(path.Child("hostname"), hostname)
	}
	if change == nil {
		return errs
	}
	if len(change.GetValue()) > maxRouteText || !newPath.MatchString(change.GetValue()) {
		errs = append(errs, field.Invalid(path.Child("path"), change.GetValue(), fmt.Sprintf("must be a path of at most %d bytes without a query, as in /orders", maxRouteText)))
	}
	if change.GetPrefix() && slices.ContainsFunc(matches, func(m *modelpb.RouteMatch) bool { return m.GetPrefix() == "" }) {
		errs = append(errs, field.Invalid(path.Child("path", "type"), "ReplacePrefixMatch", "needs matches of the type PathPrefix"))
	}
	return errs
}
