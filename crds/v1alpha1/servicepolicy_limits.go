package v1alpha1

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Retries says which failed calls are sent again. A server may have applied such a call, so declare them only for calls that are safe to
// repeat. For a service with units, they apply only to its declared reads.
type Retries struct {
	// count is how often a call is sent again at most: 0 to 4.
	Count int32 `json:"count"`
	// when lists the failures after which a call is sent again. Empty means Unavailable.
	// +optional
	// +listType=set
	When []Failure `json:"when,omitempty"`
}

// Failures returns the failures, or their default.
func (r *Retries) Failures() []Failure {
	if len(r.When) == 0 {
		return []Failure{FailureUnavailable}
	}
	return r.When
}

// Failure is a way in which a call fails.
//
// +enum
type Failure string

const (
	// FailureUnavailable is 502, 503, UNAVAILABLE, or a connection that ends before the answer.
	FailureUnavailable Failure = "Unavailable"
	// FailureResourceExhausted is 429 or RESOURCE_EXHAUSTED.
	FailureResourceExhausted Failure = "ResourceExhausted"
	// FailureInternal is 500 or INTERNAL.
	FailureInternal Failure = "Internal"
)

// Limits bound what each data plane sends to one port of the service. Calls above a limit fail at once.
type Limits struct {
	// calls is the most calls in progress.
	// +optional
	Calls int32 `json:"calls,omitempty"`
	// connections is the most open connections.
	// +optional
	Connections int32 `json:"connections,omitempty"`
	// callsPerSecond is the highest rate of calls.
	// +optional
	CallsPerSecond int32 `json:"callsPerSecond,omitempty"`
	// burst is how many calls may begin at once after a pause. The default is callsPerSecond.
	// +optional
	Burst int32 `json:"burst,omitempty"`
	// retryPercent is the budget of retries: how many may be in progress, in percent of all calls in progress. Ten are always allowed.
	// The default is 20.
	// +optional
	RetryPercent int32 `json:"retryPercent,omitempty"`
}

// Outliers says when a data plane stops calling an instance that answers with errors. It never ejects all instances of a center that has
// two or more.
type Outliers struct {
	// errorPercent is the part of an instance's calls that must fail in one interval: 1 to 99.
	ErrorPercent int32 `json:"errorPercent"`
	// minCalls is how many calls a data plane must have made to the instance in that interval. The default is 10.
	// +optional
	MinCalls int32 `json:"minCalls,omitempty"`
	// interval is the time for which calls are counted: 100ms to 1h. The default is 10s.
	// +optional
	Interval *metav1.Duration `json:"interval,omitempty"`
	// ejectFor is how long the instance gets no calls: 100ms to 1h. It grows if the instance fails again. The default is 30s.
	// +optional
	EjectFor *metav1.Duration `json:"ejectFor,omitempty"`
}

const (
	// MaxRetries is the highest count of Retries. gRPC clients make at most five attempts (gRFC A6).
	MaxRetries = 4
	// maxLimit is the highest number in Limits and Outliers.
	maxLimit = 1_000_000
)

func validateRetries(path *field.Path, r *Retries) field.ErrorList {
	if r == nil {
		return nil
	}
	errs := validateBetween(path.Child("count"), r.Count, 0, MaxRetries)
	all := []Failure{FailureUnavailable, FailureResourceExhausted, FailureInternal}
	if len(r.When) > len(all) {
		return append(errs, field.TooMany(path.Child("when"), len(r.When), len(all)))
	}
	for i, failure := range r.When {
		errs = append(errs, validateEnum(path.Child("when").Index(i), failure, all...)...)
		if slices.Contains(r.When[:i], failure) {
			errs = append(errs, field.Duplicate(path.Child("when").Index(i), failure))
		}
	}
	return errs
}

func validateLimits(path *field.Path, l *Limits) field.ErrorList {
	if l == nil {
		return nil
	}
	errs := slices.Concat(
		validateBetween(path.Child("calls"), l.Calls, 0, maxLimit),
		validateBetween(path.Child("connections"), l.Connections, 0, maxLimit),
		validateBetween(path.Child("callsPerSecond"), l.CallsPerSecond, 0, maxLimit),
		validateBetween(path.Child("burst"), l.Burst, 0, maxLimit),
		validateBetween(path.Child("retryPercent"), l.RetryPercent, 0, 100),
	)
	if l.Burst > 0 && l.CallsPerSecond == 0 {
		errs = append(errs, field.Required(path.Child("callsPerSecond"), "must be set together with burst"))
	}
	return errs
}

func validateOutliers(path *field.Path, o *Outliers) field.ErrorList {
	if o == nil {
		return nil
	}
	errs := slices.Concat(validateBetween(path.Child("errorPercent"), o.ErrorPercent, 1, 99), validateBetween(path.Child("minCalls"), o.MinCalls, 0, maxLimit))
	period := func(name string, d *metav1.Duration) {
		if d != nil && (d.Milliseconds() < 100 || d.Duration > MaxTimeout) {
			errs = append(errs, field.Invalid(path.Child(name), d.Duration.String(), "must be from 100ms to 1h, as in 10s"))
		}
	}
	period("interval", o.Interval)
	period("ejectFor", o.EjectFor)
	return errs
}
