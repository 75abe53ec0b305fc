package v1alpha1

import (
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// description has everything that servers, agents, relays and clients need to know about a kind, except its types. Each kind has
// one, in the list kinds. O is a pointer to the type of the kind, S is the type of its spec, and U is the type of its status. A
// function that would do nothing may be nil, unless its comment says that it must be set.
//
// +k8s:deepcopy-gen=false
// +k8s:openapi-gen=false
type description[O Object, S, U any] struct {
	// Names must be set; Short may be empty.
	Names
	// Level is the lowest level of the estate at which objects of the kind may exist. It must be set.
	Level uint32
	// New returns an empty object, and NewList an empty list. Parts returns pointers to the spec and the status of an object, and
	// Common returns pointers to the fields that every status has: the observed generation and the conditions. They must be set.
	New     func() O
	NewList func() runtime.Object
	Parts   func(O) (*S, *U)
	Common  func(*U) (*int64, *[]metav1.Condition)

	// Default sets the fields that an operator may leave out. A second call changes nothing.
	Default func(O)
	// Validate checks the metadata and the spec of a single object. It must be set.
	Validate func(O) field.ErrorList
	// ValidateUpdate checks that an object may change from old to its new form.
	ValidateUpdate func(object, old O) field.ErrorList
	// ValidateReferences checks an object against other objects. old is nil for a creation.
	ValidateReferences func(object, old O, lookup Lookup) field.ErrorList
	// ValidateDelete returns an error if other objects still need this one.
	ValidateDelete func(O, Lookup) field.ErrorList
	// SameSpec reports whether two specs have the same meaning. Nil: compare all fields; an empty list equals a missing one.
	SameSpec func(a, b *S) bool

	// Status returns the only valid status of an object, if it follows from the declared objects. ValidateStatus compares the fields
	// that Common doesn't return. Both are nil if the status depends on events: then the state machine writes it, and the kind has
	// a controller in federation/internal/controllers, or an entry in federation/intent/kinds.go.
	Status         func(O, Lookup) U
	ValidateStatus func(got, want *U) field.ErrorList
	// Ready returns whether an object serves its purpose, and if not, the reason. It must be set.
	Ready func(O) readiness
	// Progress returns the phase of an object, for events and the gauge of phases. It is nil if the kind has only conditions.
	Progress func(O) Progress
	// Reported are the types of the conditions that the leader reports, because they depend on what servers hear from other processes.
	Reported []string
	// Actions are the subresources to which operators post decisions, such as approve. Each function returns an empty body.
	Actions map[string]func() runtime.Object

	// Scope adds what an object controls to a scope. Nil: the object belongs to no Tenant, and is in production.
	Scope func(*Scope, O, Lookup)
	// Feed says whether agents and relays get the labels and the spec of each object. It must be set.
	Feed audience

	// Columns are the columns that kubectl get shows between NAME and AGE. There must be at least one. Wide are the columns that
	// -o wide adds.
	Columns, Wide []column[O]
	// Selectors returns the values of an object for field selectors, without metadata.name.
	Selectors func(O) fields.Set
}

// Names are the names of a kind: Kind is its name in manifests, and kubectl accepts the others.
//
// +k8s:deepcopy-gen=false
// +k8s:openapi-gen=false
type Names struct {
	Kind, Plural, Singular string
	Short                  []string
}

// audience says which processes get the objects of a kind. Zero is not valid, so the author of a kind must choose.
type audience int

const (
	// toAgentsAndRelays: each object is a record in the intent feed.
	toAgentsAndRelays audience = iota + 1
	// toOperators: only the API has the objects.
	toOperators
)

// Descriptor is the description of a kind, as the API server, the state machine and clients use it. Its methods accept only objects
// of that kind. Functions such as Validate and DeriveStatus find the Descriptor of an object by themselves.
//
// +k8s:deepcopy-gen=false
// +k8s:openapi-gen=false
type Descriptor interface {
	// Called returns the names of the kind.
	Called() Names
	// EmptyList returns an empty list.
	EmptyList() runtime.Object
	// InFeed reports whether agents and relays get the labels and the spec of each object, as a record in the intent feed.
	InFeed() bool
	// StatusDerived reports whether DeriveStatus computes the status from the declared objects. Otherwise only the state machine
	// writes it.
	StatusDerived() bool
	// Decisions returns the subresources to which operators post decisions. Each function returns an empty body.
	Decisions() map[string]func() runtime.Object
	// SpecOf and StatusOf return pointers to the spec and the status of an object.
	SpecOf(object Object) any
	StatusOf(object Object) any
	// Headers returns the columns of a table between NAME and AGE. Cells returns their values for an object.
	Headers() []metav1.TableColumnDefinition
	Cells(object Object) []any
	// FieldSet returns the values of an object for field selectors.
	FieldSet(object Object) fields.Set

	level() uint32
	empty() Object
	has(object Object) bool
	fill(object Object)
	validate(object Object) field.ErrorList
	validateUpdate(object, old Object) field.ErrorList
	validateReferences(object, old Object, lookup Lookup) field.ErrorList
	validateDelete(object Object, lookup Lookup) field.ErrorList
	deriveStatus(object Object, lookup Lookup)
	validateStatus(object Object, lookup Lookup) field.ErrorList
	specEqual(a, b Object) bool
	statusEqual(a, b Object) bool
	copySpec(to, from Object)
	copyStatus(to, from Object)
	conditions(object Object) *[]metav1.Condition
	ready(object Object) readiness
	reported() []string
	scope(s *Scope, object Object, lookup Lookup)
	progress(object Object) (Progress, bool)
}

// Called implements Descriptor.
func (d *description[O, S, U]) Called() Names { return d.Names }

// EmptyList implements Descriptor.
func (d *description[O, S, U]) EmptyList() runtime.Object { return d.NewList() }

// InFeed implements Descriptor.
func (d *description[O, S, U]) InFeed() bool { return d.Feed == toAgentsAndRelays }

// StatusDerived implements Descriptor.
func (d *description[O, S, U]) StatusDerived() bool { return d.Status != nil }

// Decisions implements Descriptor.
func (d *description[O, S, U]) Decisions() map[string]func() runtime.Object { return d.Actions }

// SpecOf implements Descriptor.
func (d *description[O, S, U]) SpecOf(object Object) any {
	spec, _ := d.Parts(object.(O))
	return spec
}

// StatusOf implements Descriptor.
func (d *description[O, S, U]) StatusOf(object Object) any {
	_, status := d.Parts(object.(O))
	return status
}

// Headers implements Descriptor.
func (d *description[O, S, U]) Headers() []metav1.TableColumnDefinition {
	var headers []metav1.TableColumnDefinition
	for priority, columns := range [][]column[O]{d.Columns, d.Wide} {
		for _, c := range columns {
			headers = append(headers, metav1.TableColumnDefinition{
				Name: c.name, Type: "string", Description: c.description, Priority: int32(priority),
			})
		}
	}
	return headers
}

// Cells implements Descriptor.
func (d *description[O, S, U]) Cells(object Object) []any {
	var cells []any
	for _, columns := range [][]column[O]{d.Columns, d.Wide} {
		for _, c := range columns {
			cells = append(cells, c.value(object.(O)))
		}
	}
	return cells
}

// FieldSet implements Descriptor.
func (d *description[O, S, U]) FieldSet(object Object) fields.Set {
	set := fields.Set{}
	if d.Selectors != nil {
		set = d.Selectors(object.(O))
	}
	set["metadata.name"] = object.GetName()
	return set
}

func (d *description[O, S, U]) level() uint32 { return d.Level }

func (d *description[O, S, U]) empty() Object { return d.New() }

func (d *description[O, S, U]) has(object Object) bool {
	_, ok := object.(O)
	return ok
}

func (d *description[O, S, U]) fill(object Object) {
	if d.Default != nil {
		d.Default(object.(O))
	}
}

func (d *description[O, S, U]) validate(object Object) field.ErrorList { return d.Validate(object.(O)) }

func (d *description[O, S, U]) validateUpdate(object, old Object) field.ErrorList {
	was, ok := old.(O)
	if !ok || d.ValidateUpdate == nil {
		return nil
	}
	return d.ValidateUpdate(object.(O), was)
}

func (d *description[O, S, U]) validateReferences(object, old Object, lookup Lookup) field.ErrorList {
	if d.ValidateReferences == nil {
		return nil
	}
	was, _ := old.(O)
	return d.ValidateReferences(object.(O), was, lookup)
}

func (d *description[O, S, U]) validateDelete(object Object, lookup Lookup) field.ErrorList {
	if d.ValidateDelete == nil {
		return nil
	}
	return d.ValidateDelete(object.(O), lookup)
}

// deriveStatus sets the derived status, but keeps the conditions that the state machine writes.
func (d *description[O, S, U]) deriveStatus(object Object, lookup Lookup) {
	if d.Status != nil {
		typed := object.(O)
		_, status := d.Parts(typed)
		*status = d.derived(typed, lookup)
	}
}

func (d *description[O, S, U]) derived(object O, lookup Lookup) U {
	_, status := d.Parts(object)
	_, conditions := d.Common(status)
	kept := written(d, *conditions)
	next := d.Status(object, lookup)
	_, conditions = d.Common(&next)
	*conditions = append(*conditions, kept...)
	return next
}

func (d *description[O, S, U]) validateStatus(object Object, lookup Lookup) field.ErrorList {
	if d.Status == nil {
		return nil
	}
	typed := object.(O)
	_, got := d.Parts(typed)
	want := d.derived(typed, lookup)
	path := field.NewPath("status")
	var errs field.ErrorList
	generation, conditions := d.Common(got)
	wantGeneration, wantConditions := d.Common(&want)
	if *generation != *wantGeneration {
		errs = append(errs, field.Invalid(path.Child("observedGeneration"), *generation,
			"must be the object's generation: status is written by Pentad alone"))
	}
	if d.ValidateStatus != nil {
		errs = append(errs, d.ValidateStatus(got, &want)...)
	}
	if len(*conditions)+len(*wantConditions) > 0 && !apiequality.Semantic.DeepEqual(*conditions, *wantConditions) {
		errs = append(errs, field.Invalid(path.Child("conditions"), asJSON(*conditions),
			"must be "+asJSON(*wantConditions)+": status is written by Pentad alone"))
	}
	return errs
}

func (d *description[O, S, U]) conditions(object Object) *[]metav1.Condition {
	_, status := d.Parts(object.(O))
	_, conditions := d.Common(status)
	return conditions
}

func (d *description[O, S, U]) ready(object Object) readiness { return d.Ready(object.(O)) }

func (d *description[O, S, U]) reported() []string { return d.Reported }

func (d *description[O, S, U]) specEqual(a, b Object) bool {
	other, ok := b.(O)
	if !ok {
		return false
	}
	x, _ := d.Parts(a.(O))
	y, _ := d.Parts(other)
	if d.SameSpec != nil {
		return d.SameSpec(x, y)
	}
	return apiequality.Semantic.DeepEqual(x, y)
}

func (d *description[O, S, U]) statusEqual(a, b Object) bool {
	other, ok := b.(O)
	if !ok {
		return false
	}
	_, x := d.Parts(a.(O))
	_, y := d.Parts(other)
	return apiequality.Semantic.DeepEqual(x, y)
}

func (d *description[O, S, U]) copySpec(to, from Object) {
	if source, ok := from.DeepCopyObject().(O); ok {
		into, _ := d.Parts(to.(O))
		spec, _ := d.Parts(source)
		*into = *spec
	}
}

func (d *description[O, S, U]) copyStatus(to, from Object) {
	if source, ok := from.DeepCopyObject().(O); ok {
		_, into := d.Parts(to.(O))
		_, status := d.Parts(source)
		*into = *status
	}
}
