package v1alpha1

import (
	"cmp"
	"slices"
)

// Scope is what an object controls. It decides the object's Tenant and its environments.
//
// +k8s:deepcopy-gen=false
// +k8s:openapi-gen=false
type Scope struct {
	// Keys are the namespaces, services, stores and clusters, each once. Clusters come last.
	Keys []TenantKey
	// Shared describes a part that no Tenant can list, such as a whole region. It is empty if there is none.
	Shared string
	// MaySpan says that the object may span environments, as an evacuation does. It follows the rules of the strictest one.
	MaySpan bool
	// environments are the environments that don't follow from Keys.
	environments []string
}

// ScopeOf returns what an object controls. It is pure, and also accepts an invalid object.
func ScopeOf(object Object, lookup Lookup) (s Scope) {
	if d := describe(object); d != nil {
		d.scope(&s, object, lookup)
	}
	slices.SortFunc(s.Keys, func(a, b TenantKey) int { return cmp.Or(cmp.Compare(b.Type, a.Type), cmp.Compare(a.Name, b.Name)) })
	s.Keys = slices.Compact(s.Keys)
	return s
}

func (d *description[O, S, U]) scope(s *Scope, object Object, lookup Lookup) {
	if d.Scope != nil {
		d.Scope(s, object.(O), lookup)
	}
}

// Owners returns the Tenant that lists the whole scope, or two while one takes over from the other. Clusters are shared, so a scope that has
// nothing else has no owner.
func (s Scope) Owners(lookup Lookup) (owners []*Tenant) {
	if s.Shared != "" || len(s.Keys) == 0 || s.Keys[0].Type == KeyCluster {
		return nil
	}
	for t := range TenantsWith(lookup, s.Keys[0]) {
		if len(s.Keys) == 1 || len(s.Outside(t)) == 0 {
			owners = append(owners, t)
		}
	}
	return owners
}

// Outside returns the keys that a Tenant doesn't list.
func (s Scope) Outside(t *Tenant) []TenantKey {
	listed := t.Listed()
	return slices.DeleteFunc(slices.Clone(s.Keys), func(key TenantKey) bool { return slices.Contains(listed, key) })
}

// FirstTenant returns the first of TenantsWith, or nil.
func FirstTenant(lookup Lookup, key TenantKey) *Tenant {
	for t := range TenantsWith(lookup, key) {
		return t
	}
	return nil
}

// Environment returns the environment of the Tenants that list the key, or Production if none does.
func (k TenantKey) Environment(lookup Lookup) string {
	if t := FirstTenant(lookup, k); t != nil {
		return t.Spec.Environment
	}
	return Production
}

// EnvironmentsOf returns the environments of an object, sorted. An empty scope is in Production, so there is at least one.
func EnvironmentsOf(object Object, lookup Lookup) []string {
	s := ScopeOf(object, lookup)
	all := slices.Clone(s.environments)
	for _, key := range s.Keys {
		all = append(all, key.Environment(lookup))
	}
	if len(all) == 0 {
		return []string{Production}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
