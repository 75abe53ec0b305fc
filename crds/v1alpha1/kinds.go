package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// The kinds of the group.
const (
	KindCenter        = "Center"
	KindCluster       = "Cluster"
	KindServicePolicy = "ServicePolicy"
	KindStore         = "Store"
	KindUnitization   = "Unitization"
	KindSwitchover    = "Switchover"
	KindTrafficShift  = "TrafficShift"
	KindRegistry      = "Registry"
	KindEstate        = "Estate"
)

// Object is a pointer to an object of any kind in the group.
//
// +k8s:deepcopy-gen=false
// +k8s:openapi-gen=false
type Object interface {
	runtime.Object
	metav1.Object
}

// kinds are the descriptions of all kinds. A kind comes after the kinds that it refers to.
var kinds = []Descriptor{
	centerKind, clusterKind, servicePolicyKind, storeKind, unitizationKind, switchoverKind, trafficShiftKind, registryKind, estateKind,
	applicationKind, releaseKind, removalKind, entryKind, recoveryPlanKind, recoveryKind, tenantKind, changeFreezeKind, loadTestKind,
}

// Describe returns the description of a kind, or nil if there is no such kind.
func Describe(kind string) Descriptor {
	for _, d := range kinds {
		if d.Called().Kind == kind {
			return d
		}
	}
	return nil
}

// describe returns the description of an object's kind, or nil if the kind is not in the group.
func describe(object Object) Descriptor {
	for _, d := range kinds {
		if d.has(object) {
			return d
		}
	}
	return nil
}

// Kinds returns the names of all kinds. A kind comes after the kinds that it refers to.
func Kinds() []string {
	var names []string
	for _, d := range kinds {
		names = append(names, d.Called().Kind)
	}
	return names
}

// LevelOfKind returns the lowest level of the estate at which objects of a kind may exist, so that servers of earlier builds never
// get a kind that they don't know.
func LevelOfKind(kind string) uint32 {
	if d := Describe(kind); d != nil {
		return d.level()
	}
	return 1
}

// New returns an empty object of a kind, or nil if there is no such kind.
func New(kind string) Object {
	if d := Describe(kind); d != nil {
		return d.empty()
	}
	return nil
}

// KindOf returns the kind of an object from its Go type, or an empty string if the kind is not in the group.
func KindOf(object Object) string {
	if d := describe(object); d != nil {
		return d.Called().Kind
	}
	return ""
}

// Default sets the fields that an operator may leave out. It is pure, and a second call changes nothing.
func Default(object Object) {
	if d := describe(object); d != nil {
		d.fill(object)
	}
}

// Validate checks the metadata and the spec of a single object, after Default. See ValidateStatus and ValidateReferences for the
// rest.
func Validate(object Object) field.ErrorList {
	if d := describe(object); d != nil {
		return d.validate(object)
	}
	return nil
}

// ValidateUpdate checks that old may change to object. It doesn't repeat the checks of Validate.
func ValidateUpdate(object, old Object) field.ErrorList {
	if d := describe(object); d != nil {
		return d.validateUpdate(object, old)
	}
	return nil
}

// ValidateReferences checks the references between an object and others. Each reference of the object must lead to a declared and
// suitable object, and a change must not break references of other objects. old is nil for a creation.
func ValidateReferences(object, old Object, lookup Lookup) field.ErrorList {
	if d := describe(object); d != nil {
		return d.validateReferences(object, old, lookup)
	}
	return nil
}

// ValidateDelete returns an error if other objects still refer to this one, or if a running switchover still needs it.
func ValidateDelete(object Object, lookup Lookup) field.ErrorList {
	if d := describe(object); d != nil {
		return d.validateDelete(object, lookup)
	}
	return nil
}

// DeriveStatus sets the status of an object to the only valid one, which follows from the object and from the objects that it
// refers to. If a reference leads to no object, the field stays empty. The status of a Store, a Unitization, a Switchover, a
// TrafficShift or an Estate depends on events that only the state machine knows, so DeriveStatus doesn't change it.
func DeriveStatus(object Object, lookup Lookup) {
	if d := describe(object); d != nil {
		d.deriveStatus(object, lookup)
	}
}

// ValidateStatus returns an error for each field of the status that differs from the result of DeriveStatus. For kinds whose status
// DeriveStatus doesn't change, it returns none.
func ValidateStatus(object Object, lookup Lookup) field.ErrorList {
	if d := describe(object); d != nil {
		return d.validateStatus(object, lookup)
	}
	return nil
}

// SpecEqual reports whether the specs of two objects of one kind have the same meaning. An empty list equals a missing one.
func SpecEqual(a, b Object) bool {
	d := describe(a)
	return d != nil && d.specEqual(a, b)
}

// CopySpec sets to.spec to a copy of from.spec. If the objects are of different kinds, it does nothing.
func CopySpec(to, from Object) {
	if d := describe(to); d != nil {
		d.copySpec(to, from)
	}
}

// StatusEqual reports whether two objects of one kind have the same status.
func StatusEqual(a, b Object) bool {
	d := describe(a)
	return d != nil && d.statusEqual(a, b)
}

// CopyStatus sets to.status to a copy of from.status. If the objects are of different kinds, it does nothing.
func CopyStatus(to, from Object) {
	if d := describe(to); d != nil {
		d.copyStatus(to, from)
	}
}
