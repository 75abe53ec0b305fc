package catalog

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// RouteMatch returns a match of a route in the form of a policy's match.
func RouteMatch(m *modelpb.RouteMatch) v1alpha1.RouteMatch {
	match := v1alpha1.RouteMatch{
		Path:    &v1alpha1.PathMatch{Exact: m.GetExact(), Prefix: m.GetPrefix(), Regex: m.GetRegex()},
		Headers: valueMatches(m.GetHeaders()), Query: valueMatches(m.GetQuery()),
	}
	if m.GetMethod() != "" {
		match.Methods = []string{m.GetMethod()}
	}
	return match
}

func valueMatches(all []*modelpb.ValueMatch) (matches []v1alpha1.ValueMatch) {
	for _, m := range all {
		match := v1alpha1.ValueMatch{Name: m.GetName(), Exact: m.GetValue()}
		if m.GetRegex() {
			match.Exact, match.Regex = "", m.GetValue()
		}
		matches = append(matches, match)
	}
	return matches
}

// ValidateMatches applies a check for the matches of policies to those of a route.
func ValidateMatches(r *modelpb.Route, check func(*field.Path, v1alpha1.RouteMatch) field.ErrorList) (errs field.ErrorList) {
	for i, rule := range r.GetRules() {
		for j, m := range rule.GetMatches() {
			errs = append(errs, check(field.NewPath("spec", "rules").Index(i).Child("matches").Index(j), RouteMatch(m))...)
		}
	}
	return errs
}

func decodeRoute(key string, value []byte) (*modelpb.Route, error) {
	r, err := model.DecodeRoute(key, value)
	if errs := ValidateMatches(r, v1alpha1.ValidateRouteMatch); len(errs) > 0 {
		return nil, fmt.Errorf("%w: %s %q: %w", model.ErrInvalid, model.KindRoute, key, errs.ToAggregate())
	}
	return r, err
}
