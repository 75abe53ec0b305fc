package v1alpha1

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	defaultHoldTimeout = 30 * time.Second
	// maxHoldTimeout stays below the five minutes for which a gateway waits for data.
	minHoldTimeout, maxHoldTimeout = 2 * time.Second, 2 * time.Minute
)

// HoldTerms say how long guards keep requests waiting.
type HoldTerms struct {
	// timeout is how long a request may wait: 2s to 2m. A planned switchover rolls back if the requests that were in progress at its
	// freeze have not ended after half of this time.
	// +optional
	// +default="30s"
	Timeout *metav1.Duration `json:"timeout,omitempty"`
}

// HoldTimeout returns how long guards keep a request waiting. It is 0 if they refuse it at once.
func (s *UnitizationSpec) HoldTimeout() time.Duration {
	if s.Hold == nil || s.Hold.Timeout == nil {
		return 0
	}
	return s.Hold.Timeout.Duration
}

func validateHold(path *field.Path, spec *UnitizationSpec) field.ErrorList {
	if spec.Hold == nil {
		return nil
	}
	if !spec.Guard {
		return field.ErrorList{field.Forbidden(path, "needs spec.guard: true, because guards hold the requests")}
	}
	if timeout := spec.HoldTimeout(); timeout < minHoldTimeout || timeout > maxHoldTimeout {
		return field.ErrorList{field.Invalid(path.Child("timeout"), timeout.String(),
			fmt.Sprintf("must be %s to %s", minHoldTimeout, maxHoldTimeout))}
	}
	return nil
}
