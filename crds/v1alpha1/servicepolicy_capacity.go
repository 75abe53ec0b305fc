package v1alpha1

import (
	"fmt"
	"regexp"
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
	// measured says which load test found the capacity. The test's report prints it. Without it, plans say that the capacity wasn't measured.
	// +optional
	Measured *CapacityMeasurement `json:"measured,omitempty"`
}

// CapacityMeasurement is the result of a load test for one service.
type CapacityMeasurement struct {
	// loadTest is the name of the test.
	LoadTest string `json:"loadTest"`
	// at is when the test ran.
	At metav1.Time `json:"at"`
	// callsPerInstance is what one instance carried. Plans warn if the declared capacity is higher.
	CallsPerInstance int64 `json:"callsPerInstance"`
	// release is the release that ran, as APPLICATION/NUMBER or your own version, in at most 300 visible ASCII characters. Empty: unknown.
	// +optional
	Release string `json:"release,omitempty"`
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
	return append(errs, validateCapacityMeasurement(path.Child("measured"), c.Measured)...)
}

var measuredRelease = regexp.MustCompile(`^[!-~]{0,300}$`)

func validateCapacityMeasurement(path *field.Path, m *CapacityMeasurement) field.ErrorList {
	if m == nil {
		return nil
	}
	errs := append(validateLabel(path.Child("loadTest"), m.LoadTest, "rehearsal"), validateCalls(path.Child("callsPerInstance"), m.CallsPerInstance)...)
	if m.At.IsZero() {
		errs = append(errs, field.Required(path.Child("at"), "must be the time of the test, as in 2037-10-20T18:00:00Z"))
	}
	if !measuredRelease.MatchString(m.Release) {
		errs = append(errs, field.Invalid(path.Child("release"), m.Release, "must be at most 300 visible ASCII characters, as in shop/7"))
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
