package v1alpha1

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// DataPlanes says what the data planes of this build can do with a valid policy. Its answers differ between builds, so the state machine
// never uses them. With the zero value, they can do everything.
//
// +k8s:deepcopy-gen=false
// +k8s:openapi-gen=false
type DataPlanes struct {
	// Check returns the reasons why a data plane would reject the policy.
	Check func(*ServicePolicySpec) field.ErrorList
	// CheckSize returns the reasons why relays couldn't serve a valid ServicePolicy or Unitization together with the declared objects. old
	// is nil for a creation.
	CheckSize func(object, old Object, declared Lookup) field.ErrorList
	// Gaps returns a sentence for each view that can't follow all of the policy. units says whether its service is bound to units.
	Gaps func(policy *ServicePolicySpec, units bool) []string
}

// PolicyReview finds what operators should know about valid policies.
//
// +k8s:deepcopy-gen=false
// +k8s:openapi-gen=false
type PolicyReview struct {
	planes DataPlanes
	// timeouts returns spec.timeouts.request by service. Most reviews don't need it.
	timeouts func() map[string]time.Duration
	bound    map[string]bool
}

// NewPolicyReview returns a review that compares policies with the declared objects.
func NewPolicyReview(lookup Lookup, planes DataPlanes) *PolicyReview {
	r := &PolicyReview{planes: planes, bound: map[string]bool{}}
	r.timeouts = sync.OnceValue(func() map[string]time.Duration {
		all := map[string]time.Duration{}
		for p := range lookup.Policies() {
			if t := p.Spec.Timeouts; t != nil && t.Request != nil {
				all[p.Spec.Service] = t.Request.Duration
			}
		}
		return all
	})
	for u := range lookup.Unitizations() {
		for _, s := range u.Spec.Services {
			r.bound[s.Name] = true
		}
	}
	return r
}

// Gaps returns a sentence for each view that can't follow all of a policy.
func (r *PolicyReview) Gaps(policy *ServicePolicySpec) []string {
	if r.planes.Gaps == nil {
		return nil
	}
	return r.planes.Gaps(policy, r.bound[policy.Service])
}

// SlowerCallees returns a sentence that names the services in spec.calls whose timeout exceeds the policy's, if there are any.
func (r *PolicyReview) SlowerCallees(policy *ServicePolicySpec) []string {
	if policy.Timeouts == nil || policy.Timeouts.Request == nil {
		return nil
	}
	var slower []string
	for _, name := range slices.Sorted(slices.Values(policy.Calls)) {
		if theirs := r.timeouts()[name]; theirs > policy.Timeouts.Request.Duration {
			slower = append(slower, fmt.Sprintf("%s (%s)", name, theirs))
		}
	}
	if slower == nil {
		return nil
	}
	return []string{fmt.Sprintf("callers of %s give up after %s, but its calls to these services may take longer: %s",
		policy.Service, policy.Timeouts.Request.Duration, strings.Join(slower, ", "))}
}
