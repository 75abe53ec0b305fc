package v1alpha1

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Limits of a ServicePolicy.
const (
	// MaxRoutes is the longest list in spec.routes.
	MaxRoutes = 32
	// MaxSubsets is the longest list in a split, and MaxSelectorLabels the most labels of a subset.
	MaxSubsets        = 8
	MaxSelectorLabels = 4
	// MaxConditions is the most conditions on headers in one match, and the most on the query.
	MaxConditions = 16
	// MaxWeightedCenters is the most centers in spec.weights.
	MaxWeightedCenters = 16
	// MaxWeight is the highest weight of a subset or a center.
	MaxWeight = 1000
	// MaxCallees is the longest list in spec.calls.
	MaxCallees = 64
	// maxMatched is the longest text in a match, in bytes.
	maxMatched = 256
)

var (
	// matchedHeader matches the names of headers that HTTP and gRPC both have, and that gateways keep.
	matchedHeader = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{0,62}$`)
	// matchedPath matches absolute paths (RFC 3986, section 3.3).
	matchedPath = regexp.MustCompile(`^/([A-Za-z0-9._~!$&'()+,;=:@/-]|%[0-9A-Fa-f]{2})*$`)
	printable   = regexp.MustCompile(`^[ -~]*$`)
)

// validateTraffic checks the fields that say how calls are routed and limited.
func validateTraffic(path *field.Path, spec *ServicePolicySpec) field.ErrorList {
	errs := slices.Concat(
		validateCenterWeights(path.Child("weights"), spec.Weights),
		validateSplit(path.Child("split"), spec.Split),
		validateRetries(path.Child("retries"), spec.Retries),
		validateLimits(path.Child("limits"), spec.Limits),
		validateOutliers(path.Child("outliers"), spec.Outliers),
		validateEndpointsPerCaller(path.Child("endpointsPerCaller"), spec),
		validateSet(path.Child("calls"), spec.Calls, MaxCallees,
			func(name string) bool { return len(validation.IsDNS1123Subdomain(name)) == 0 }, "must be the name of a service, as in payments.shop"),
	)
	if spec.HashHeader != "" {
		errs = append(errs, validateHeaderName(path.Child("hashHeader"), spec.HashHeader)...)
	}
	if len(spec.Routes) > MaxRoutes {
		return append(errs, field.TooMany(path.Child("routes"), len(spec.Routes), MaxRoutes))
	}
	for i, r := range spec.Routes {
		path := path.Child("routes").Index(i)
		errs = slices.Concat(errs, ValidateRouteMatch(path.Child("match"), r.Match), validateSplit(path.Child("split"), r.Split),
			validateRouteTimeout(path.Child("timeout"), r), validateRetries(path.Child("retries"), r.Retries),
			validateMirror(path.Child("mirror"), r.Mirror, spec.Service), validateFault(path.Child("fault"), r.Fault))
		if i < len(spec.Routes)-1 && r.Match.All() {
			errs = append(errs, field.Required(path.Child("match"), "only the last route may match all calls: the first route that matches applies"))
		}
	}
	return errs
}

func validateEndpointsPerCaller(path *field.Path, spec *ServicePolicySpec) field.ErrorList {
	const least, most = 100, 10_000
	switch n := spec.EndpointsPerCaller; {
	case n == 0:
	case n < least || n > most:
		return field.ErrorList{field.Invalid(path, n, validation.InclusiveRangeError(least, most))}
	case spec.HashHeader != "":
		return field.ErrorList{field.Invalid(path, n, "hashHeader needs the same endpoints at every caller: remove one of the two fields")}
	}
	return nil
}

// All reports whether every call matches.
func (m RouteMatch) All() bool {
	return (m.Path == nil || m.Path.Prefix == "/") && len(m.Methods)+len(m.Headers)+len(m.Query) == 0
}

// ValidateRouteMatch validates a RouteMatch. It doesn't know how complex a regular expression may be for data planes.
func ValidateRouteMatch(path *field.Path, m RouteMatch) field.ErrorList {
	methods := []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE", "CONNECT"}
	errs := validateSet(path.Child("methods"), m.Methods, len(methods), func(method string) bool { return slices.Contains(methods, method) },
		"must be one of "+strings.Join(methods, ", "))
	return slices.Concat(errs, validatePathMatch(path.Child("path"), m.Path),
		validateValueMatches(path.Child("headers"), m.Headers, validateHeaderName),
		validateValueMatches(path.Child("query"), m.Query, func(path *field.Path, name string) field.ErrorList {
			if name == "" {
				return field.ErrorList{field.Required(path, "must be the name of a parameter, as in page")}
			}
			return validateMatched(path, name)
		}))
}

func validatePathMatch(path *field.Path, m *PathMatch) field.ErrorList {
	switch {
	case m == nil:
		return nil
	case !exactlyOne(m.Exact != "", m.Prefix != "", m.Regex != ""):
		return field.ErrorList{field.Invalid(path, *m, "must have exactly one of exact, prefix and regex")}
	case m.Regex != "":
		return validateRegex(path.Child("regex"), m.Regex)
	}
	name, text := "exact", m.Exact
	if text == "" {
		name, text = "prefix", m.Prefix
	}
	if len(text) > maxMatched || !matchedPath.MatchString(text) {
		return field.ErrorList{field.Invalid(path.Child(name), text,
			fmt.Sprintf("must be a path of at most %d bytes as in /orders, without * and ?, and with %%-escapes as callers send them", maxMatched))}
	}
	return nil
}

func validateValueMatches(path *field.Path, all []ValueMatch, validateName func(*field.Path, string) field.ErrorList) (errs field.ErrorList) {
	if len(all) > MaxConditions {
		return field.ErrorList{field.TooMany(path, len(all), MaxConditions)}
	}
	for i, m := range all {
		path := path.Index(i)
		errs = slices.Concat(errs, validateName(path.Child("name"), m.Name), validateMatched(path.Child("exact"), m.Exact),
			validateMatched(path.Child("prefix"), m.Prefix), validateRegex(path.Child("regex"), m.Regex))
		if m.Exact+m.Prefix+m.Regex != "" && !exactlyOne(m.Exact != "", m.Prefix != "", m.Regex != "") {
			errs = append(errs, field.Invalid(path, m, "must have at most one of exact, prefix and regex"))
		}
	}
	return errs
}

func validateHeaderName(path *field.Path, name string) field.ErrorList {
	switch {
	case !matchedHeader.MatchString(name):
		return field.ErrorList{field.Invalid(path, name, "must be the name of a header in lower case, as in x-user-id: at most 63 letters, digits, - and .")}
	case name == "host" || strings.HasSuffix(name, "-bin") || strings.HasPrefix(name, "grpc-"):
		return field.ErrorList{field.Invalid(path, name, "must not be host, begin with grpc- or end with -bin: routes don't see these headers")}
	}
	return nil
}

func validateMatched(path *field.Path, text string) field.ErrorList {
	if len(text) > maxMatched || !printable.MatchString(text) {
		return field.ErrorList{field.Invalid(path, text, fmt.Sprintf("must have at most %d printable ASCII characters", maxMatched))}
	}
	return nil
}

func validateRegex(path *field.Path, expression string) field.ErrorList {
	if errs := validateMatched(path, expression); len(errs) > 0 {
		return errs
	}
	if _, err := regexp.Compile(expression); err != nil {
		return field.ErrorList{field.Invalid(path, expression, "must be a regular expression in the syntax of RE2, as in [0-9]*7")}
	}
	return nil
}

func validateSplit(path *field.Path, split []Subset) (errs field.ErrorList) {
	if len(split) > MaxSubsets {
		return field.ErrorList{field.TooMany(path, len(split), MaxSubsets)}
	}
	for i, s := range split {
		path := path.Index(i)
		errs = slices.Concat(errs, validateSubset(path, s), validateBetween(path.Child("weight"), s.Share(), 0, MaxWeight))
		if s.Weight == nil && len(split) > 1 {
			errs = append(errs, field.Required(path.Child("weight"), "must be set in a list of several, as in 90 and 10"))
		}
		if slices.ContainsFunc(split[:i], func(o Subset) bool { return maps.Equal(o.Selector(), s.Selector()) }) {
			errs = append(errs, field.Duplicate(path, s.Selector()))
		}
	}
	if len(split) > 0 && !slices.ContainsFunc(split, func(s Subset) bool { return s.Share() > 0 }) {
		errs = append(errs, field.Invalid(path.Index(0).Child("weight"), split[0].Share(), "one of the weights must be above 0"))
	}
	return errs
}

func validateSubset(path *field.Path, s Subset) (errs field.ErrorList) {
	switch {
	case len(s.Labels) > MaxSelectorLabels:
		return field.ErrorList{field.TooMany(path.Child("labels"), len(s.Labels), MaxSelectorLabels)}
	case s.Version == "" && len(s.Labels) == 0:
		return field.ErrorList{field.Required(path, "must have version or labels, as in version: v2")}
	case s.Version != "":
		errs = validateLabelValue(path.Child("version"), s.Version)
	}
	for _, key := range slices.Sorted(maps.Keys(s.Labels)) {
		at := path.Child("labels").Key(key)
		switch {
		case len(validation.IsQualifiedName(key)) > 0:
			errs = append(errs, field.Invalid(at, key, "must be the name of a label, as in track or example.com/track"))
		case key == LabelLane:
			errs = append(errs, field.Forbidden(at, "calls choose their lane by the header "+HeaderLane+": use another label"))
		case key == LabelVersion && s.Version != "":
			errs = append(errs, field.Forbidden(at, "the field version sets this label already: remove one of them"))
		}
		errs = append(errs, validateLabelValue(at, s.Labels[key])...)
	}
	return errs
}

func validateLabelValue(path *field.Path, value string) field.ErrorList {
	if value == "" || len(validation.IsValidLabelValue(value)) > 0 {
		return field.ErrorList{field.Invalid(path, value, "must be the value of a label, as in v2: 1 to 63 letters and digits, with -, _ or . between them")}
	}
	return nil
}

func validateCenterWeights(path *field.Path, weights map[string]int32) (errs field.ErrorList) {
	if len(weights) > MaxWeightedCenters {
		return field.ErrorList{field.TooMany(path, len(weights), MaxWeightedCenters)}
	}
	for _, center := range slices.Sorted(maps.Keys(weights)) {
		errs = slices.Concat(errs, validateLabel(path.Key(center), center, "hz-a"), validateBetween(path.Key(center), weights[center], 0, MaxWeight))
	}
	if len(weights) > 0 && slices.Max(slices.Collect(maps.Values(weights))) <= 0 {
		errs = append(errs, field.Invalid(path, weights, "one of the weights must be above 0"))
	}
	return errs
}

func validateMirror(path *field.Path, m *Mirror, service string) field.ErrorList {
	if m == nil {
		return nil
	}
	errs := validateBetween(path.Child("percent"), m.Percent, 1, 100)
	switch {
	case !exactlyOne(m.Lane != "", m.Service != ""):
		return append(errs, field.Invalid(path, *m, "must have exactly one of lane and service"))
	case m.Lane != "":
		return append(errs, validateLabelValue(path.Child("lane"), m.Lane)...)
	case m.Service == service:
		return append(errs, field.Invalid(path.Child("service"), m.Service, "must be another service, or each call would be applied twice: use lane for this one"))
	}
	return append(errs, validateSubdomain(path.Child("service"), m.Service, "orders-next")...)
}

func validateFault(path *field.Path, f *Fault) field.ErrorList {
	if f == nil {
		return nil
	}
	errs := slices.Concat(validateBetween(path.Child("percent"), f.Percent, 1, 100), validateMilliseconds(path.Child("delay"), f.Delay))
	if f.Status != 0 {
		return append(errs, validateBetween(path.Child("status"), f.Status, 400, 599)...)
	}
	if f.Delay == nil {
		errs = append(errs, field.Required(path, "must have delay or status, as in status: 503"))
	}
	return errs
}

func validateRouteTimeout(path *field.Path, r Route) field.ErrorList {
	if r.unlimited() {
		return nil
	}
	return validateMilliseconds(path, r.Timeout)
}

// unlimited reports whether a route switches the timeout off.
func (r Route) unlimited() bool { return r.Timeout != nil && r.Timeout.Duration == 0 }

// validateMilliseconds checks a duration for data planes, which count in milliseconds and read 0 as no limit.
func validateMilliseconds(path *field.Path, d *metav1.Duration) field.ErrorList {
	if d != nil && (d.Duration < time.Millisecond || d.Duration > MaxTimeout) {
		return field.ErrorList{field.Invalid(path, d.Duration.String(), "must be from 1ms to 1h, as in 2s")}
	}
	return nil
}

func validateBetween(path *field.Path, value, least, most int32) field.ErrorList {
	if value < least || value > most {
		return field.ErrorList{field.Invalid(path, value, fmt.Sprintf("must be from %d to %d", least, most))}
	}
	return nil
}
