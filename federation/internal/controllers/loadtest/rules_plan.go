package loadtest

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
)

// plan is what the declared objects say about a test.
type plan struct {
	chain []string
	// units has the Unitization of each service of the chain that has one.
	units    map[string]*v1alpha1.Unitization
	hash     string
	warnings []string
	// errs say why the test isn't safe.
	errs field.ErrorList
}

func makePlan(lookup v1alpha1.Lookup, spec *v1alpha1.LoadTestSpec) plan {
	p := plan{chain: spec.Chain(lookup), units: map[string]*v1alpha1.Unitization{}}
	if len(p.chain) > v1alpha1.MaxChain {
		return plan{errs: field.ErrorList{field.Forbidden(field.NewPath("spec", "services"),
			fmt.Sprintf("these services and their calls reach more than %d services: test fewer at once", v1alpha1.MaxChain))}}
	}
	covered := []any{spec, p.chain}
	for u := range lookup.Unitizations() {
		before := len(p.units)
		for _, bound := range u.Spec.Services {
			if slices.Contains(p.chain, bound.Name) {
				p.units[bound.Name] = u
				covered = append(covered, bound)
			}
		}
		if len(p.units) > before {
			covered = append(covered, u.Name, u.Spec.Guard, u.Spec.ReservedKeys, p.checkShadows(lookup, u))
		}
	}
	for _, service := range p.chain {
		p.checkService(service, slices.Contains(spec.Unguarded, service))
	}
	encoded, _ := json.Marshal(covered) // these values were decoded from JSON
	p.hash = fmt.Sprintf("%.16x", sha256.Sum256(encoded))
	return p
}

// checkShadows returns the shadows of each unit, and warns of missing ones.
func (p *plan) checkShadows(lookup v1alpha1.Lookup, u *v1alpha1.Unitization) map[string]*v1alpha1.StoreShadow {
	shadows := map[string]*v1alpha1.StoreShadow{}
	var without []string
	needs := "a Store with spec.shadow"

	for _, unit := range u.Spec.Units {
		complete := unit.Store != ""
		for _, name := range unit.AllStores() {
			switch store, ok := lookup.Store(name); {
			case !ok || store.Spec.Shadow == nil:
				complete = false
			case name == unit.Store:
				shadows[unit.Name] = store.Spec.Shadow
			default:
				shadows[unit.Name+"/"+name] = store.Spec.Shadow
			}
		}

		if !complete && unit.Type != v1alpha1.UnitCity {
			if len(unit.AdditionalStores) > 0 {
				needs = "spec.shadow in all its Stores"
			}
			without = append(without, unit.Name)
		}
	}
	if len(without) > 0 && u.Spec.Guard {
		p.warnings = append(p.warnings, fmt.Sprintf(
			"guards refuse marked writes in %d of the units of %s, such as %s: each needs %s",
			len(without), u.Name, without[0], needs))
	}
	return shadows
}

func (p *plan) checkService(name string, listed bool) {
	u := p.units[name]
	switch guarded := u != nil && u.Spec.Guard && u.Spec.Key != nil; {
	case guarded && u.Spec.ReservedKeys == nil:
		p.errs = append(p.errs, field.Invalid(field.NewPath("spec", "services"), name,
			"this service of the chain has no keys for tests: set spec.reservedKeys in Unitization "+u.Name))
	case guarded:
	case listed:
		p.warnings = append(p.warnings, "service "+name+" has no guards or no sharding key, so it must keep test data out of real stores by itself")
	default:
		p.errs = append(p.errs, field.Required(field.NewPath("spec", "unguarded"), "service "+name+" of the chain has no guards or no sharding key, "+
			"so test data could reach its real store: list it here if it writes nothing, or keeps test data apart by itself"))
	}
}
