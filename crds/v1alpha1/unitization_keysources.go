package v1alpha1

import (
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// KeySource is a part of a request in which gateways look for the key. Exactly one field must be set.
type KeySource struct {
	// cookie is the name of a cookie.
	// +optional
	Cookie string `json:"cookie,omitempty"`
	// query is the name of a parameter in the URL.
	// +optional
	Query string `json:"query,omitempty"`
	// path is the beginning of a path, up to the segment with the key, such as /users/{key}. A segment * stands for any.
	// +optional
	Path string `json:"path,omitempty"`
	// claim is the name of a claim in the request's bearer token (JWT), such as sub. Its value must be a string.
	// +optional
	Claim string `json:"claim,omitempty"`
}

const (
	// MaxKeySources is the longest list in spec.keySources of a Unitization.
	MaxKeySources = 16
	// KeySegment ends the path of a KeySource.
	KeySegment = "/{key}"
)

var (
	parameterForm = regexp.MustCompile(`^[A-Za-z0-9_.-]{1,256}$`)
	claimForm     = regexp.MustCompile(`^[!-~]{1,256}$`) // may be a URL
)

func validateKeySources(path *field.Path, spec *UnitizationSpec) (errs field.ErrorList) {
	sources := spec.KeySources
	if len(sources) > MaxKeySources {
		return field.ErrorList{field.TooMany(path, len(sources), MaxKeySources)}
	}
	if len(sources) > 0 && spec.Key == nil {
		return field.ErrorList{field.Forbidden(path, "must not be set without spec.key: there are no keys")}
	}
	const name = "must be a name of at most 256 letters, digits and _.-, as in uid"
	for i, source := range sources {
		switch path := path.Index(i); {
		case !exactlyOne(source.Cookie != "", source.Query != "", source.Path != "", source.Claim != ""):
			errs = append(errs, field.Invalid(path, source, "must have exactly one of cookie, query, path and claim"))
		case slices.Contains(sources[:i], source):
			errs = append(errs, field.Duplicate(path, source))
		case source.Cookie != "" && !parameterForm.MatchString(source.Cookie):
			errs = append(errs, field.Invalid(path.Child("cookie"), source.Cookie, name))
		case source.Query != "" && !parameterForm.MatchString(source.Query):
			errs = append(errs, field.Invalid(path.Child("query"), source.Query, name))
		case source.Claim != "" && !claimForm.MatchString(source.Claim):
			errs = append(errs, field.Invalid(path.Child("claim"), source.Claim, "must be at most 256 ASCII characters without spaces, as in sub"))
		case source.Path != "" && !keyPath(source.Path):
			errs = append(errs, field.Invalid(path.Child("path"), source.Path, "must be a path that ends with /{key}, as in /api/*/users/{key}"))
		}
	}
	return errs
}

func keyPath(path string) bool {
	before, ok := strings.CutSuffix(path, KeySegment)
	segments := strings.Split(before, "/")
	return ok && len(path) <= maxPath && segments[0] == "" &&
		!slices.ContainsFunc(segments[1:], func(segment string) bool { return segment != "*" && !normalPath("/"+segment) })
}
