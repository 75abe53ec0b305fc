package registry

import (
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

// policyWarnings returns what a change adds to the conditions Supported and TimeoutsFit of a policy.
func (r references) policyWarnings(object, old v1alpha1.Object) []string {
	policy, ok := object.(*v1alpha1.ServicePolicy)
	if !ok {
		return nil
	}
	review := v1alpha1.NewPolicyReview(r.lookup(), r.planes)
	notes := func(p *v1alpha1.ServicePolicy) []string {
		return slices.Concat(review.Gaps(&p.Spec), review.SlowerCallees(&p.Spec))
	}
	var known []string
	if was, ok := old.(*v1alpha1.ServicePolicy); ok {
		known = notes(was)
	}
	return slices.DeleteFunc(notes(policy), func(note string) bool { return slices.Contains(known, note) })
}

// suggestions returns the services of which a name may be a misspelling.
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
