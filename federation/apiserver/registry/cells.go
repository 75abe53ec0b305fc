package registry

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/federation/application/placement"
)

// unfitForCells refuses an Application that can't be rendered for its cells, or whose spec promises more than its clusters would do.
func unfitForCells(lookup v1alpha1.Lookup, app, was *v1alpha1.Application, content manifest.Content) field.ErrorList {
	annotations := fmt.Sprintf("the annotations %s, %s and %s", manifest.Inject, manifest.PerCell, manifest.RunIn)
	switch level, where := v1alpha1.EstateLevel(lookup), app.Spec.Placement; {
	case content.Cells == nil && content.Annotated():
		return field.ErrorList{field.Forbidden(resourcesPath, fmt.Sprintf(
			"%s need level %d, and the estate has level %d: finish the upgrade first",
			annotations, v1alpha1.CellsLevel, level))}
	case content.Cells != nil && where != nil && !where.HasUnits():
		return field.ErrorList{field.Required(specPath.Child("placement"), annotations+" need cells: set unitization, units or cells")}
	}

	objects, err := content.Render(v1alpha1.Variant{})
	if err != nil { // unfitContent reports it
		return nil
	}
	layout := content.Layout(objects)
	if errs := renamedClaims(lookup, was, objects, layout); len(errs) > 0 || content.Cells == nil {
		return errs
	}

	sites := placement.Sites(placement.Input{Lookup: lookup, Application: &v1alpha1.Application{Spec: app.Spec}})
	for _, cluster := range slices.Sorted(maps.Keys(sites)) {
		v := placement.Variant(lookup, app.Spec.Overrides, cluster, sites[cluster])
		next, err := content.Render(v)
		if err == nil {
			err = checkInjection(lookup, was, cluster, next)
		}
		if err != nil {
			return field.ErrorList{field.Forbidden(resourcesPath, fmt.Sprintf("in cluster %s: %v", cluster, err))}
		}
		if len(layout.PerCell) == 0 {
			continue
		}
		if errs := append(sharedOverrides(&app.Spec, v, objects, layout), partialStep(lookup, &app.Spec, v.Site)...); len(errs) > 0 {
			return errs
		}
	}
	return nil
}

// renamedClaims refuses a change after which a workload would start on empty volumes, because it gains or loses the name of its unit.
// It compares with what the clusters run, so that a spec which never reached them can be corrected.
func renamedClaims(
	lookup v1alpha1.Lookup, was *v1alpha1.Application, objects []*unstructured.Unstructured, layout manifest.Layout,
) field.ErrorList {
	if !slices.ContainsFunc(objects, manifest.OwnsClaims) {
		return nil
	}

	for _, running := range runningContents(lookup, was) {
		before, _ := running.Render(v1alpha1.Variant{}) // content that doesn't render has created nothing
		had := running.Layout(before)
		for i, object := range objects {
			id := manifest.ID(object)
			same := func(o *unstructured.Unstructured) bool { return manifest.ID(o) == id && manifest.OwnsClaims(o) }
			if had.Copies(id) != layout.Copies(id) && slices.ContainsFunc(before, same) {
				return field.ErrorList{field.Forbidden(resourcesPath.Index(i), fmt.Sprintf(
					"%s would get another name, and so start on empty volumes: keep it as it is with the annotation %s: %q, "+
						"or declare a new object with another name, and copy the data", id, manifest.PerCell, fmt.Sprint(had.Copies(id))))}
			}
		}
	}
	return nil
}

// runningContents returns the content of each release that a cluster is told to run.
func runningContents(lookup v1alpha1.Lookup, app *v1alpha1.Application) (all []manifest.Content) {
	seen := map[int64]bool{}
	for _, a := range app.Status.Clusters {
		if a.Run == nil || seen[a.Run.Number] {
			continue
		}
		seen[a.Run.Number] = true

		if release, ok := v1alpha1.Get[*v1alpha1.Release](lookup, v1alpha1.ReleaseName(app.Name, a.Run.Number)); ok {
			if content, err := manifest.Decode(release.Spec.Content, a.Run.Digest); err == nil {
				all = append(all, content)
			}
		}
	}
	return all
}

// sharedOverrides refuses an override for some cells of a cluster that would change an object of all its cells.
func sharedOverrides(
	spec *v1alpha1.ApplicationSpec, v v1alpha1.Variant, objects []*unstructured.Unstructured, layout manifest.Layout,
) field.ErrorList {
	for _, index := range v.Overrides {
		other := slices.IndexFunc(v.Site.Cells, func(c v1alpha1.SiteCell) bool { return !slices.Contains(c.Overrides, index) })
		if other < 0 {
			continue
		}

		for _, object := range objects {
			if id := manifest.ID(object); manifest.Matches(spec.Overrides[index].Target, id) && !layout.Copies(id) {
				return field.ErrorList{field.Forbidden(specPath.Child("overrides").Index(int(index)), fmt.Sprintf(
					"in cluster %s it would also change %s for cell %s, because cells share that object: patch the workload instead, or select by center",
					v.Site.Cluster, id, v.Site.Cell(v.Site.Cells[other].Unit)))}
			}
		}
	}
	return nil
}

// partialStep refuses the step of a cluster if it names only some of the cells that normally serve users there.
func partialStep(lookup v1alpha1.Lookup, spec *v1alpha1.ApplicationSpec, site *v1alpha1.Site) field.ErrorList {
	i := slices.IndexFunc(spec.Rollout.Steps, func(s v1alpha1.RolloutStep) bool {
		return slices.Contains(placement.Select(lookup, s.In), site.Cluster)
	})
	if i < 0 {
		return nil
	}

	for _, c := range site.Cells {
		if !placement.SelectsCell(lookup, spec.Rollout.Steps[i].In, c.Unit, site.Cluster) && !declaredStandby(lookup, site, c) {
			return field.ErrorList{field.Forbidden(specPath.Child("rollout", "steps").Index(i).Child("in"), fmt.Sprintf(
				"this step would also release to cell %s, because cluster %s runs one release at a time: "+
					"add that cell to the step, or select by center",
				site.Cell(c.Unit), site.Cluster))}
		}
	}
	return nil
}

func declaredStandby(lookup v1alpha1.Lookup, site *v1alpha1.Site, c v1alpha1.SiteCell) (standby bool) {
	selector := v1alpha1.ClusterSelector{Unitization: c.Unitization, Cells: []string{site.Cell(c.Unit)}}
	selector.EachCell(lookup, func(unit *v1alpha1.Unit, _ string, _ []string) {
		standby = slices.ContainsFunc(unit.Cells, func(cell v1alpha1.Cell) bool { return cell.Center == site.Center && cell.Standby })
	})
	return standby
}
