package v1alpha1

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// MaxAdditionalStores is the longest list in additionalStores of a unit.
	MaxAdditionalStores = 31

	// UnusedStoresAnnotation lists Stores, separated by commas, that an update of a Unitization may remove from the
	// additionalStores of units that own shards. With it, an operator confirms that these units no longer write there.
	UnusedStoresAnnotation = "pentad.dev/unused-stores"
)

// AllStores returns the names of the unit's stores in a new slice: Store, and then AdditionalStores. It returns nil
// for a unit without a store.
func (u *Unit) AllStores() []string {
	if u.Store == "" {
		return nil
	}
	return append([]string{u.Store}, u.AdditionalStores...)
}

// HasStore reports whether a Store is one of the unit's stores.
func (u *Unit) HasStore(name string) bool {
	return name != "" && (u.Store == name || slices.Contains(u.AdditionalStores, name))
}

// storePath returns the field that names AllStores()[i] of a unit.
func storePath(unit *field.Path, i int) *field.Path {
	if i == 0 {
		return unit.Child("store")
	}
	return unit.Child("additionalStores").Index(i - 1)
}

func hasAdditionalStores(o Object) bool {
	return slices.ContainsFunc(o.(*Unitization).Spec.Units, func(u Unit) bool { return len(u.AdditionalStores) > 0 })
}

func sameAdditionalStores(a, b *Unit) bool {
	sorted := func(u *Unit) []string { return slices.Sorted(slices.Values(u.AdditionalStores)) }
	return slices.Equal(sorted(a), sorted(b))
}

func validateAdditionalStores(path *field.Path, unit *Unit) field.ErrorList {
	switch {
	case len(unit.AdditionalStores) == 0:
		return nil
	case unit.Type == UnitCity:
		return field.ErrorList{field.Forbidden(path, "must not be set: a City unit owns nothing")}
	case unit.Store == "":
		return field.ErrorList{field.Forbidden(path, "must not be set without store: name the first Store there")}
	}

	seen := map[string]bool{unit.Store: true}
	validate := func(path *field.Path, name string) field.ErrorList {
		if seen[name] {
			return field.ErrorList{duplicate(path, name, "the unit already has this store")}
		}

		seen[name] = true
		return validateLabel(path, name, "payments-rz01")
	}
	return validateItems(path, unit.AdditionalStores, MaxAdditionalStores, validate)
}

// validateStoresKept checks that a unit with shards loses only stores that the annotation lists. Otherwise an old spec,
// or a client that doesn't know the field, would silently take a database out of all later switchovers.
func validateStoresKept(path *field.Path, unitization *Unitization, unit, was *Unit) (errs field.ErrorList) {
	unused := strings.Fields(strings.ReplaceAll(unitization.Annotations[UnusedStoresAnnotation], ",", " "))

	for _, name := range was.AdditionalStores {
		if !unit.HasStore(name) && !slices.Contains(unused, name) {
			errs = append(errs, field.Invalid(path, name, fmt.Sprintf(
				"must stay, because the unit owns shards: if it no longer writes there, set the annotation %s=%s",
				UnusedStoresAnnotation, name)))
		}
	}
	return errs
}
