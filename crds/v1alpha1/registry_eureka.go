package v1alpha1

import (
	"cmp"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// EurekaRegistry has the settings of a Registry of the type Eureka.
type EurekaRegistry struct {
	// path is the path of the API, without /apps. The default is /eureka, as in Spring Cloud. Netflix' own server has /eureka/v2.
	// +optional
	Path string `json:"path,omitempty"`
	// securePort imports the securePort of instances that have both ports, and exports each port as a securePort.
	// +optional
	SecurePort bool `json:"securePort,omitempty"`
	// pollSeconds is the time between two requests for changes, from 1 to 60. The default is 1.
	// +optional
	PollSeconds int32 `json:"pollSeconds,omitempty"`
}

// WithDefaults returns the settings with their defaults. The receiver may be nil.
func (r *EurekaRegistry) WithDefaults() EurekaRegistry {
	var s EurekaRegistry
	if r != nil {
		s = *r
	}
	s.Path = cmp.Or(s.Path, "/eureka")
	s.PollSeconds = cmp.Or(s.PollSeconds, 1)
	return s
}

// validate returns an error for each wrong field. The receiver is nil if the spec has no such section.
func (r *EurekaRegistry) validate(path *field.Path, _ *RegistrySpec) field.ErrorList {
	s := r.WithDefaults()
	errs := validateAPIPath(path.Child("path"), s.Path, "/eureka or /eureka/v2")
	if s.PollSeconds < 1 || s.PollSeconds > 60 {
		errs = append(errs, field.Invalid(path.Child("pollSeconds"), s.PollSeconds, "must be from 1 to 60, because Eureka keeps changes only for three minutes"))
	}
	return errs
}
