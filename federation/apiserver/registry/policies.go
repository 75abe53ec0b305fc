package registry

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
)

// policyRefusals returns the reasons why data planes would reject a new or changed policy.
func (r references) policyRefusals(object, old v1alpha1.Object) field.ErrorList {
	policy, ok := object.(*v1alpha1.ServicePolicy)
	if !ok || r.planes.Check == nil || len(v1alpha1.Validate(policy)) > 0 {
		return nil
	}
	if was, ok := old.(*v1alpha1.ServicePolicy); ok && equality.Semantic.DeepEqual(was.Spec, policy.Spec) {
		return nil // another build may have accepted it
	}
	return r.planes.Check(&policy.Spec)
}

// sizeRefusals returns the reasons why relays couldn't serve a valid object whose spec is new or changed, together with the other objects.
func (r references) sizeRefusals(object, old v1alpha1.Object, declared v1alpha1.Lookup) field.ErrorList {
	kind := v1alpha1.KindOf(object)
	if r.planes.CheckSize == nil || kind != v1alpha1.KindServicePolicy && kind != v1alpha1.KindUnitization || old != nil && v1alpha1.SpecEqual(object, old) {
		return nil
	}
	return r.planes.CheckSize(object, old, declared)
}

// policyWarnings returns what a change adds to the conditions Supported and TimeoutsFit of a policy, and the unknown services that it adds.
func (r references) policyWarnings(object, old v1alpha1.Object) []string {
	policy, ok := object.(*v1alpha1.ServicePolicy)
	if !ok {
		return nil
	}
	review := v1alpha1.NewPolicyReview(r.lookup(), r.planes)
	notes := func(p *v1alpha1.ServicePolicy) []string {
		return slices.Concat(review.Gaps(&p.Spec), review.SlowerCallees(&p.Spec), r.unknownServices(&p.Spec))
	}
	var known []string
	if was, ok := old.(*v1alpha1.ServicePolicy); ok {
		known = notes(was)
	}
	return slices.DeleteFunc(notes(policy), func(note string) bool { return slices.Contains(known, note) })
}

// unknownServices returns a warning for each callee and mirror that no cluster exports. A mistyped callee would otherwise show only in an
// outage: Envoy gets the real one at its first call, as long as a relay answers.
func (r references) unknownServices(policy *v1alpha1.ServicePolicySpec) (warnings []string) {
	check := func(path, service, effect string) {
		if r.exported != nil && !r.exported(service) {
			warnings = append(warnings, fmt.Sprintf("%s: no cluster exports %q yet, so %s: check the name with `pentad service list`", path, service, effect))
		}
	}
	for _, callee := range policy.Calls {
		check("spec.calls", callee, "Envoys can't get it in advance")
	}
	for i, route := range policy.Routes {
		if route.Mirror != nil && route.Mirror.Service != "" {
			check(fmt.Sprintf("spec.routes[%d].mirror.service", i), route.Mirror.Service, "it gets no copies")
		}
	}
	return warnings
}

// suggestions returns the services that a misspelled name may mean.
func (c Config) suggestions(name string) []string {
	if c.Services == nil || c.Exported != nil && c.Exported(name) {
		return nil
	}
	return c.Services()
}

// rendersAlone reports whether object is a policy whose routes depend on no other object.
func rendersAlone(object v1alpha1.Object, declared v1alpha1.Lookup) bool {
	policy, ok := object.(*v1alpha1.ServicePolicy)
	if !ok || policy.Spec.Gateway != nil {
		return false
	}
	for u := range declared.Unitizations() {
		if slices.ContainsFunc(u.Spec.Services, func(b v1alpha1.ServiceBinding) bool { return b.Name == policy.Spec.Service }) {
			return false
		}
	}
	return true
}
