package whereis

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
)

// Index keeps the Summary of every service, and computes one again only after something that it rests on has changed. The zero value is
// ready to use. It is not safe for concurrent use.
type Index struct {
	touched map[string]bool
	byName  map[string]*answers.Summary
	// sorted is nil after a service was added or removed.
	sorted []*answers.Summary
	// last and specs are from the last Update.
	last  Estate
	specs map[[2]string]any
}

// Touch notes that the catalog may have changed for a service. Pass it to catalog.OnTouch while the catalog is empty.
func (x *Index) Touch(service string) {
	if x.touched == nil {
		x.touched, x.byName = map[string]bool{}, map[string]*answers.Summary{}
	}
	x.touched[service] = true
}

// Update returns the services that clusters export or objects name, sorted by name. The result is valid until the next Update.
func (x *Index) Update(e *Estate) []*answers.Summary {
	x.touchChanged(e)
	for name := range x.touched {
		summary, old := e.Summary(name), x.byName[name]
		exists := len(summary.Clusters) > 0 || summary.Policy != "" || summary.Unitization != "" ||
			slices.ContainsFunc(e.refused[name], func(r catalog.Rejection) bool { return r.Kind == model.KindService })
		switch {
		case exists && old != nil:
			*old = summary
		case exists:
			x.byName[name], x.sorted = &summary, nil
		case old != nil:
			delete(x.byName, name)
			x.sorted = nil
		}
	}
	clear(x.touched)
	if x.sorted == nil {
		x.sorted = slices.SortedFunc(maps.Values(x.byName), func(a, b *answers.Summary) int { return cmp.Compare(a.Name, b.Name) })
	}
	return x.sorted
}

// touchChanged touches the services for which something outside the catalog has changed.
func (x *Index) touchChanged(e *Estate) {
	differences(x.last.Failing, e.Failing, x.Touch)
	differences(x.last.Vacant, e.Vacant, x.Touch)
	differences(x.last.reported, e.reported, x.Touch)
	differences(x.last.refused, e.refused, x.Touch)
	differences(x.last.policies, e.policies, x.Touch)
	differences(x.last.bound, e.bound, x.Touch)
	failed := map[string]bool{}
	differences(x.last.Clusters, e.Clusters, func(cluster string) {
		if !maps.Equal(x.last.Clusters[cluster].Failures, e.Clusters[cluster].Failures) {
			failed[cluster] = true
		}
	})
	specs := specsOf(e.Declared)
	if all := !reflect.DeepEqual(specs, x.specs); all || len(failed) > 0 {
		for name, s := range x.byName {
			if all || slices.ContainsFunc(s.Clusters, func(cluster string) bool { return failed[cluster] }) {
				x.Touch(name)
			}
		}
	}
	x.last, x.specs = *e, specs
}

// specsOf returns the parts of declared objects that any summary may rest on, by kind and name.
func specsOf(declared v1alpha1.Lookup) map[[2]string]any {
	specs := map[[2]string]any{}
	for c := range declared.Centers() {
		specs[[2]string{v1alpha1.KindCenter, c.Name}] = c.Spec.Region
	}
	for c := range declared.Clusters() {
		specs[[2]string{v1alpha1.KindCluster, c.Name}] = [2]string{c.Spec.Center, c.Spec.Network}
	}
	for u := range declared.Unitizations() {
		specs[[2]string{v1alpha1.KindUnitization, u.Name}] = u.Spec
		for _, unit := range u.Spec.Units {
			for _, name := range unit.AllStores() {
				if store, ok := declared.Store(name); ok {
					specs[[2]string{v1alpha1.KindStore, name}] = store.Spec.HoldsPermit
				}
			}
		}
	}
	return specs
}

// differences calls f with each key whose value differs between two maps.
func differences[V any](before, after map[string]V, f func(key string)) {
	for key, value := range after {
		if !reflect.DeepEqual(before[key], value) {
			f(key)
		}
	}
	for key := range before {
		if _, ok := after[key]; !ok {
			f(key)
		}
	}
}
