package render

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
)

// troubles says what is wrong with the resources of a service. The fields are empty if nothing is.
type troubles struct {
	// refused is the reason why all calls are refused.
	refused string
	// reduced says what the resources leave out.
	reduced string
	// loadTestRefused and ignoredShift are the parts of reduced on which controllers act.
	loadTestRefused bool
	ignoredShift    string
}

func (t *troubles) add(more troubles) {
	t.loadTestRefused = t.loadTestRefused || more.loadTestRefused
	t.ignoredShift = cmp.Or(t.ignoredShift, more.ignoredShift)

	if t.refused = cmp.Or(t.refused, more.refused); !strings.Contains(t.reduced, more.reduced) {
		t.reduced = join("; ", t.reduced, more.reduced)
	}
}

// sampled describes the first assignment that has only a sample of its endpoints. It is empty if all are complete.
func (r rendering) sampled() string {
	for _, assignments := range [][]Resource{r.assignments, r.poolAssignments} {
		for i := range assignments {
			if assignments[i].reduced != "" {
				return assignments[i].reduced
			}
		}
	}
	return ""
}

// Problem says what data planes lack of a service.
type Problem struct {
	// Reason is a reason of v1alpha1.ConditionServed.
	Service, Reason, Message string
	// LoadTestRefused means that the routes leave out the load test. IgnoredShift names a TrafficShift that they leave out.
	LoadTestRefused bool
	IgnoredShift    string
}

// Problems returns the results of Failed and Refused for operators: each with its service, and with what it means for calls.
func (r *Renderer) Problems() (all []Problem) {
	for _, f := range r.Failed() {
		services, effect := []string{f.Service}, "data planes keep its previous endpoints and routes, and have none after a restart of the relay"
		if service, ok := strings.CutPrefix(f.Service, accessPrefix); ok {
			services, effect = []string{service}, "its instances get no access rules, and refuse all calls"
		} else if f.Service == frontName {
			services, effect = r.public, "gateways keep their previous hosts and keys, and have none after a restart of the relay"
		}
		for _, service := range services {
			all = append(all, Problem{Service: service, Reason: v1alpha1.ReasonNotServed, Message: fmt.Sprintf("%s: %v", effect, f.Err)})
		}
	}
	for _, f := range r.Refused() {
		p := Problem{Service: f.Service, Reason: v1alpha1.ReasonNotServed, Message: f.Err.Error()}
		if !errors.Is(f.Err, ErrRefused) {
			p.Reason = v1alpha1.ReasonPartlyServed
			p.LoadTestRefused = r.served[f.Service].loadTestRefused
			p.IgnoredShift = r.served[f.Service].ignoredShift
		}
		all = append(all, p)
	}
	return all
}

// ServiceOf returns the service to which a resource of this name would belong. The caller checks whether that service exists.
func ServiceOf(resource string) string {
	resource = strings.TrimPrefix(resource, accessPrefix)
	if end := strings.IndexAny(resource, ":>"); end >= 0 {
		return resource[:end]
	}
	return resource
}
