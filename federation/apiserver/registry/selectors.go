package registry

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/placement"
)

// eachSelector calls visit for every selector of clusters in an Application.
func eachSelector(spec *v1alpha1.ApplicationSpec, visit func(*field.Path, v1alpha1.ClusterSelector)) {
	if spec.Placement != nil {
		visit(specPath.Child("placement"), *spec.Placement)
	}
	for i, o := range spec.Overrides {
		visit(specPath.Child("overrides").Index(i).Child("in"), o.In)
	}
	for i, s := range spec.Rollout.Steps {
		visit(specPath.Child("rollout", "steps").Index(i).Child("in"), s.In)
	}
	shares := func(path *field.Path, all []v1alpha1.ReplicaShare) {
		for i, s := range all {
			visit(path.Child("shares").Index(i).Child("in"), s.In)
		}
	}
	if d := spec.Division; d != nil {
		shares(specPath.Child("division"), d.Shares)
		for i, s := range d.Schedule {
			shares(specPath.Child("division", "schedule").Index(i), s.Shares)
		}
	}
}

// place is a name in a selector, with the word for what it names.
type place struct{ what, name string }

// eachPlace calls visit for every name in the selectors of an Application.
func eachPlace(spec *v1alpha1.ApplicationSpec, visit func(*field.Path, place)) {
	eachSelector(spec, func(path *field.Path, s v1alpha1.ClusterSelector) {
		if s.Unitization != "" {
			visit(path.Child("unitization"), place{"Unitization", s.Unitization})
		}
		list := func(child, what string, names []string) {
			for i, name := range names {
				visit(path.Child(child).Index(i), place{what, name})
			}
		}
		list("units", "unit", s.Units)
		list("cells", "cell", s.Cells)
		list("regions", "region", s.Regions)
		list("centers", "Center", s.Centers)
		list("names", "Cluster of type Kubernetes", s.Names)
	})
}

// everywhere returns a spec whose placement lists everything that is declared, except for the names of Unitizations.
func everywhere(lookup v1alpha1.Lookup) *v1alpha1.ApplicationSpec {
	all := v1alpha1.ClusterSelector{Names: placement.Select(lookup, v1alpha1.ClusterSelector{})}
	for c := range lookup.Centers() {
		all.Centers, all.Regions = append(all.Centers, c.Name), append(all.Regions, c.Spec.Region)
	}
	for u := range lookup.Unitizations() {
		for _, unit := range u.Spec.Units {
			all.Units = append(all.Units, unit.Name)
			for _, c := range unit.Cells {
				all.Cells = append(all.Cells, unit.Name+"."+c.Center)
			}
		}
	}
	return &v1alpha1.ApplicationSpec{Placement: &all}
}

// unknownNames refuses the places and the time zone that don't exist. A place that the previous spec has is accepted, so that the deletion of a
// cluster doesn't stop the next release.
func unknownNames(lookup v1alpha1.Lookup, spec, was *v1alpha1.ApplicationSpec) (errs field.ErrorList) {
	known, names := map[place]bool{}, map[string][]string{}
	add := func(_ *field.Path, p place) {
		if !known[p] {
			known[p], names[p.what] = true, append(names[p.what], p.name)
		}
	}
	eachPlace(everywhere(lookup), add)
	for u := range lookup.Unitizations() {
		add(nil, place{"Unitization", u.Name})
	}
	eachPlace(was, func(_ *field.Path, p place) { known[p] = true })
	eachPlace(spec, func(path *field.Path, p place) {
		if known[p] || len(errs) >= maxErrors {
			return
		}
		err := field.NotFound(path, p.name)
		err.Detail = "must be a declared " + p.what
		if alike := v1alpha1.Alike(p.name, names[p.what]); len(alike) > 0 {
			err.Detail += ", such as " + strings.Join(alike, " or ")
		}
		errs = append(errs, err)
	})
	if d := spec.Division; d != nil {
		if _, err := time.LoadLocation(d.TimeZone); err != nil || d.TimeZone == "Local" {
			errs = append(errs, field.Invalid(specPath.Child("division", "timeZone"), d.TimeZone, "must be the name of a time zone, as in Asia/Shanghai or UTC"))
		}
	}
	return errs
}

// applicationWarnings says why an Application runs nowhere, and names selectors without an effect. Labels may be mistyped, or their clusters join later.
func applicationWarnings(lookup v1alpha1.Lookup, object v1alpha1.Object) (all []string) {
	app, ok := object.(*v1alpha1.Application)
	if !ok {
		return nil
	}
	clusters := placed(lookup, &app.Spec)
	switch {
	case app.Spec.Placement == nil:
		return []string{"spec.placement is not set, so the application runs nowhere yet; `placement: {}` selects every cluster"}
	case len(clusters) == 0:
		return []string{"spec.placement selects no Kubernetes cluster: compare it with `kubectl get clusters --show-labels`"}
	}
	eachSelector(&app.Spec, func(path *field.Path, s v1alpha1.ClusterSelector) {
		if len(all) < maxErrors && !slices.ContainsFunc(placement.Select(lookup, s), func(c string) bool { return slices.Contains(clusters, c) }) {
			all = append(all, fmt.Sprintf("%s selects none of the application's clusters, so it has no effect", path))
		}
	})
	return all
}
