package v1alpha1

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// KindTenant is the name of the kind Tenant.
	KindTenant = "Tenant"
	// TenantsLevel is the level of the estate from which Tenants, ChangeFreezes and second approvals exist.
	TenantsLevel = 5
	// Production is the environment of everything that no Tenant lists.
	Production = "production"
	// MaxTenantNames limits each list of names in a Tenant.
	MaxTenantNames = 1000
)

// Tenant is a team in one environment. An object belongs to the Tenant that lists everything that the object controls.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Tenant struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by an admin.
	Spec TenantSpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status TenantStatus `json:"status,omitempty"`
}

// TenantList is a list of Tenants.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type TenantList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Tenant `json:"items"`
}

// TenantStatus is the observed part of a Tenant.
type TenantStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions has Ready.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// TenantSpec says what a team owns, and who belongs to it.
type TenantSpec struct {
	// environment is a DNS label, such as production or staging. No object may span two environments.
	// +optional
	// +default="production"
	Environment string `json:"environment,omitempty"`
	// namespaces are the tenant's namespaces, with their services. The namespace is the part after the last dot of a service's name.
	// +optional
	// +listType=set
	Namespaces []string `json:"namespaces,omitempty"`
	// services are the tenant's services without a namespace.
	// +optional
	// +listType=set
	Services []string `json:"services,omitempty"`
	// stores are the Stores that the tenant's units may use, and whose primaries its operators may move.
	// +optional
	// +listType=set
	Stores []string `json:"stores,omitempty"`
	// clusters are the Clusters in which the tenant's Applications may run. Tenants of one environment may share them.
	// +optional
	// +listType=set
	Clusters []string `json:"clusters,omitempty"`
	// members gives groups their roles for the tenant's objects.
	// +optional
	// +listType=map
	// +listMapKey=group
	Members []Member `json:"members,omitempty"`
	// takesOverFrom names a Tenant of the same environment whose namespaces, services and stores this one may list too. Both own them until the
	// other one drops them, so they keep their environment during the move.
	// +optional
	TakesOverFrom string `json:"takesOverFrom,omitempty"`
}

// tenantKind describes the kind Tenant. What it lists needn't exist, so that a new cluster or store is in its environment from the start.
var tenantKind = &description[*Tenant, TenantSpec, TenantStatus]{
	Names:   Names{Kind: KindTenant, Plural: "tenants", Singular: "tenant"},
	Level:   TenantsLevel,
	New:     func() *Tenant { return &Tenant{} },
	NewList: func() runtime.Object { return &TenantList{} },
	Parts:   func(t *Tenant) (*TenantSpec, *TenantStatus) { return &t.Spec, &t.Status },
	Common:  func(s *TenantStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Default:            func(t *Tenant) { t.Spec.Environment = cmp.Or(t.Spec.Environment, Production) },
	Validate:           validateTenant,
	ValidateReferences: validateTenantReferences,

	Status: func(t *Tenant, _ Lookup) TenantStatus { return TenantStatus{ObservedGeneration: t.Generation} },
	Ready:  func(*Tenant) readiness { return ready("InForce", "its members have their roles") },

	Scope: func(s *Scope, t *Tenant, _ Lookup) { s.environments = []string{t.Spec.Environment} },
	Feed:  toOperators,

	Columns: []column[*Tenant]{
		{"Environment", "The environment of all that it lists.", func(t *Tenant) any { return t.Spec.Environment }},
		{"Namespaces", "Its namespaces.", func(t *Tenant) any { return few(t.Spec.Namespaces, strings.Clone) }},
		{"Services", "Its services without a namespace.", func(t *Tenant) any { return few(t.Spec.Services, strings.Clone) }},
		{"Members", "The groups with a role.", func(t *Tenant) any { return few(t.Spec.Members, func(m Member) string { return m.Group }) }},
	},
	Selectors: func(t *Tenant) fields.Set { return fields.Set{"spec.environment": t.Spec.Environment} },
}

func validateTenant(t *Tenant) field.ErrorList {
	path, spec := field.NewPath("spec"), &t.Spec
	errs := slices.Concat(validateMeta(t, apivalidation.NameIsDNSLabel), validateEnvironment(path.Child("environment"), spec.Environment),
		validateDistinct(path.Child("namespaces"), spec.Namespaces, MaxTenantNames, validateObjectName),
		validateDistinct(path.Child("services"), spec.Services, MaxTenantNames, validateTenantService),
		validateDistinct(path.Child("stores"), spec.Stores, MaxTenantNames, validateObjectName),
		validateDistinct(path.Child("clusters"), spec.Clusters, MaxTenantNames, validateObjectName),
		validateRoles(path.Child("members"), spec.Members, RoleViewer, RoleEditor, RoleOperator, RoleResponder))
	if spec.TakesOverFrom != "" {
		errs = append(errs, validateLabel(path.Child("takesOverFrom"), spec.TakesOverFrom, "shop")...)
	}
	return errs
}

func validateEnvironment(path *field.Path, name string) field.ErrorList {
	return validateLabel(path, name, Production)
}

func validateTenantService(path *field.Path, name string) field.ErrorList {
	if key := serviceKey(name); key.Type == KeyNamespace {
		return field.ErrorList{field.Invalid(path, name, fmt.Sprintf("must have no dot: list its namespace %q in spec.namespaces", key.Name))}
	}
	return validateSubdomain(path, name, "orders")
}

// validateTenantReferences checks that a name has one environment, and one Tenant unless it is a cluster.
func validateTenantReferences(t, _ *Tenant, lookup Lookup) (errs field.ErrorList) {
	for _, key := range t.Listed() {
		path := field.NewPath("spec", key.Type+"s")
		for other := range TenantsWith(lookup, key) {
			switch {
			case other.Name == t.Name:
				continue
			case other.Spec.Environment != t.Spec.Environment:
				errs = append(errs, field.Invalid(path, key.Name, fmt.Sprintf("Tenant %q lists it in environment %s, and a %s has one environment: "+
					"remove it from one of the two", other.Name, other.Spec.Environment, key.Type)))
			case key.Type != KeyCluster && t.Spec.TakesOverFrom != other.Name && other.Spec.TakesOverFrom != t.Name:
				errs = append(errs, field.Invalid(path, key.Name, fmt.Sprintf("belongs to Tenant %q: remove it there, or set spec.takesOverFrom", other.Name)))
			}
			if key.Type == KeyCluster { // all others have the same environment
				break
			}
		}
	}
	return errs
}

// TenantKey is something that a Tenant lists.
//
// +k8s:deepcopy-gen=false
// +k8s:openapi-gen=false
type TenantKey struct {
	// Type is one of the constants below, or a Role. For a role, Name is a group.
	Type, Name string
}

// The types of the things that Tenants list.
const (
	KeyNamespace = "namespace"
	KeyService   = "service"
	KeyStore     = "store"
	KeyCluster   = "cluster"
)

// String returns the key as messages name it.
func (k TenantKey) String() string { return fmt.Sprintf("%s %q", k.Type, k.Name) }

func serviceKey(service string) TenantKey {
	if dot := strings.LastIndexByte(service, '.'); dot >= 0 {
		return TenantKey{KeyNamespace, service[dot+1:]}
	}
	return TenantKey{KeyService, service}
}

func keysOf(keyType string, names ...string) (keys []TenantKey) {
	for _, name := range names {
		keys = append(keys, TenantKey{keyType, name})
	}
	return keys
}

// Listed returns the tenant's namespaces, services, stores and clusters.
func (t *Tenant) Listed() []TenantKey {
	return slices.Concat(keysOf(KeyNamespace, t.Spec.Namespaces...), keysOf(KeyService, t.Spec.Services...),
		keysOf(KeyStore, t.Spec.Stores...), keysOf(KeyCluster, t.Spec.Clusters...))
}

// Keys returns all keys by which TenantsWith finds the tenant. A key may be repeated.
func (t *Tenant) Keys() []TenantKey {
	keys := t.Listed()
	for _, m := range t.Spec.Members {
		for _, role := range append([]Role{RoleViewer}, m.Roles...) {
			keys = append(keys, TenantKey{string(role), m.Group})
		}
	}
	return keys
}

// TenantsWith returns the Tenants that have a key, sorted by name. The Lookups of servers have an index for it. With others it searches List.
func TenantsWith(lookup Lookup, key TenantKey) iter.Seq[*Tenant] {
	if indexed, ok := lookup.(interface {
		TenantsWith(key TenantKey) iter.Seq[*Tenant]
	}); ok {
		return indexed.TenantsWith(key)
	}
	return slices.Values(slices.DeleteFunc(slices.Collect(List[*Tenant](lookup)), func(t *Tenant) bool { return !slices.Contains(t.Keys(), key) }))
}
