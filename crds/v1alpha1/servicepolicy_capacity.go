package v1alpha1

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// MostImportant and LeastImportant are the limits of an importance. Calls with a higher number are shed first.
	MostImportant  = 1
	LeastImportant = 4
	// MaxCallsPerSecond is the highest load that may be declared.
	MaxCallsPerSecond = 1_000_000_000
	// DefaultWarmUp applies if Capacity.WarmUp is not set.
	DefaultWarmUp = 30 * time.Second
)

// Capacity says how much load the instances of a service carry.
type Capacity struct {
	// callsPerInstance is the safe load of one instance, in calls a second: what it carried in the last rehearsal with good checks.
	CallsPerInstance int64 `json:"callsPerInstance"`
	// warmUp is how long an instance must have been ready before a step of a TrafficShift counts on it. A duration of at most 1h. Empty: 30s.
	// +optional
	WarmUp *metav1.Duration `json:"warmUp,omitempty"`
}

// WarmAfter returns the time to warm up, or its default.
func (c *Capacity) WarmAfter() time.Duration {
	if c.WarmUp == nil {
		return DefaultWarmUp
	}
	return c.WarmUp.Duration
}

func validateCapacity(path *field.Path, c *Capacity) field.ErrorList {
	if c == nil {
		return nil
	}
	errs := validateCalls(path.Child("callsPerInstance"), c.CallsPerInstance)
	if d := c.WarmAfter(); d < 0 || d > time.Hour {
		errs = append(errs, field.Invalid(path.Child("warmUp"), d.String(), "must be from 0s to 1h, as in 30s"))
	}
	return errs
}

func validateCalls(path *field.Path, calls int64) field.ErrorList {
	if calls < 1 || calls > MaxCallsPerSecond {
		return field.ErrorList{field.Invalid(path, calls, fmt.Sprintf("must be calls a second, from 1 to %d", MaxCallsPerSecond))}
	}
	return nil
}

func validateImportance(path *field.Path, importance int32) field.ErrorList {
	if importance < MostImportant || importance > LeastImportant {
		return field.ErrorList{field.Invalid(path, importance, "must be from 1 (most important) to 4 (shed first)")}
	}
	return nil
}

// validateImportances checks the importance of a service and of its routes. Zero means that it is not set.
func validateImportances(path *field.Path, spec *ServicePolicySpec) (errs field.ErrorList) {
	if spec.Importance != 0 {
		errs = validateImportance(path.Child("importance"), spec.Importance)
	}
	for i, r := range spec.Routes[:min(len(spec.Routes), MaxRoutes)] {
		if r.Importance != 0 {
			errs = append(errs, validateImportance(path.Child("routes").Index(i).Child("importance"), r.Importance)...)
		}
	}
	return errs
}
