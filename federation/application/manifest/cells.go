package manifest

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/crds/v1alpha1"
)

// CopyOf is the annotation of a cell's copy that has the name of the declared object.
const CopyOf = "pentad.dev/copy-of"

const kindVerticalAutoscaler = "VerticalPodAutoscaler.autoscaling.k8s.io"

// maxPrefixName limits the names of CronJobs and StatefulSets. Their controllers add 11 characters, and use the result as a label's value.
const maxPrefixName = 52

// CellID returns the ID of the copy that a unit's cells get of the object with this ID.
func CellID(id, unit string) string {
	kind, _, _ := strings.Cut(id, "/")
	start := strings.LastIndex(id, "/") + 1
	return id[:start] + cellName(kind, id[start:], unit)
}

// cellName returns NAME-UNIT, or the start of it with a hash if that is too long.
func cellName(kind, name, unit string) string {
	limit := validation.LabelValueMaxLength
	if kind == kindCronJob || kind == "StatefulSet.apps" {
		limit = maxPrefixName
	}

	whole := name + "-" + unit
	if len(whole) <= limit {
		return whole
	}
	suffix := fmt.Sprintf("-%08x", uint32(xxhash.Sum64String(whole)))
	return strings.TrimRight(whole[:limit-len(suffix)], ".-") + suffix
}

// unitOf returns the unit of a cell's copy, or "" for any other object.
func unitOf(object *unstructured.Unstructured) string {
	if object.GetAnnotations()[CopyOf] == "" {
		return ""
	}
	return object.GetLabels()[v1alpha1.LabelUnit]
}

// copied returns the placed IDs of the objects that each cell has for itself: workloads, their autoscalers, and some claims.
func (c Content) copied(objects []*unstructured.Unstructured) map[string]bool {
	ids := map[string]bool{}
	for _, object := range objects {
		asked := Annotation(object, PerCell)
		if asked == "true" || Injected(object) || c.Cells.All && asked == "" && len(PodTemplates(object)) > 0 {
			ids[placedID(object)] = true
		}
	}

	for _, object := range objects {
		if _, target := scaleTarget(object); ids[target] {
			ids[placedID(object)] = true
		}
	}
	return ids
}

// scaleTarget returns the field by which an autoscaler names its workload, and that workload's placed ID. It knows the autoscalers of
// Kubernetes and KEDA. KEDA's default is a Deployment.
func scaleTarget(object *unstructured.Unstructured) (reference map[string]any, id string) {
	field := "scaleTargetRef"
	if kindOf(object) == kindVerticalAutoscaler {
		field = "targetRef"
	}
	found := mapsAt(object.Object, "spec", field)
	if len(found) != 1 {
		return nil, ""
	}

	text := func(key, otherwise string) string {
		if value, _ := found[0][key].(string); value != "" {
			return value
		}
		return otherwise
	}
	kind := schema.FromAPIVersionAndKind(text("apiVersion", "apps/v1"), text("kind", "Deployment")).GroupKind()
	return found[0], idBeside(object, kind.String(), text("name", ""))
}

// idBeside returns the placed ID of an object in the namespace of another one.
func idBeside(other *unstructured.Unstructured, kind string, name any) string {
	return strings.Replace(fmt.Sprintf("%s/%s/%v", kind, other.GetNamespace(), name), "//", "/default/", 1)
}

// atSite replaces each object that cells don't share by its copies. objects has an element for each resource.
func (c Content) atSite(objects []*unstructured.Unstructured, site *v1alpha1.Site) ([]*unstructured.Unstructured, error) {
	copied := c.copied(objects)
	if err := errors.Join(checkClaims(objects, copied, site), checkAutoscalers(objects)); err != nil {
		return nil, err
	}

	copies, size := make([][]*unstructured.Unstructured, len(objects)), 0
	for _, cell := range site.Cells {
		if len(copied) == 0 {
			break
		}
		own, err := c.patched(cell.Overrides)
		if err != nil {
			return nil, fmt.Errorf("cell %s: %w", site.Cell(cell.Unit), err)
		}

		for i, object := range own {
			if !copied[placedID(object)] {
				continue
			}
			giveToCell(object, copied, site, cell.Unit)
			copies[i] = append(copies[i], object)

			text, _ := json.Marshal(object.Object) // it was decoded from JSON
			if size += len(text); size > MaxBytes {
				return nil, fmt.Errorf("the copies for the cells of cluster %s have more than %d MiB; split the Application",
					site.Cluster, MaxBytes>>20)
			}
		}
	}

	var all []*unstructured.Unstructured
	for i, object := range objects {
		if !copied[placedID(object)] {
			all = append(all, object)
		}
		all = append(all, copies[i]...)
	}
	if err := checkNames(all); err != nil {
		return nil, err
	}
	return all, c.inject(all, site)
}

// giveToCell turns an object into the copy of a cell. A field of a wrong type stays, for the API server to refuse.
func giveToCell(object *unstructured.Unstructured, copied map[string]bool, site *v1alpha1.Site, unit string) {
	set := func(in map[string]any, value string, path ...string) { _ = setField(in, value, path...) }
	rename := func(reference map[string]any, field, id string) {
		if copied[id] {
			kind, _, _ := strings.Cut(id, "/")
			reference[field] = cellName(kind, fmt.Sprint(reference[field]), unit)
		}
	}

	reference, target := scaleTarget(object)
	rename(reference, "name", target)

	for _, template := range PodTemplates(object) {
		set(template, unit, "metadata", "labels", v1alpha1.LabelUnit)
		for _, claim := range mapsAt(template, "spec", "volumes", "persistentVolumeClaim") {
			rename(claim, "claimName", idBeside(object, kindClaim, claim["claimName"]))
		}
	}
	for _, container := range Containers(object) {
		prependEnv(container, "PENTAD_CELL", site.Cell(unit))
		prependEnv(container, "PENTAD_UNIT", unit)
	}

	if selector := mapsAt(object.Object, "spec", "selector"); len(selector) == 1 && kindOf(object) == "ReplicationController" {
		set(selector[0], unit, v1alpha1.LabelUnit)
	} else if len(selector) == 1 && len(PodTemplates(object)) > 0 {
		set(selector[0], unit, "matchLabels", v1alpha1.LabelUnit)
	}

	set(object.Object, unit, "metadata", "labels", v1alpha1.LabelUnit)
	set(object.Object, object.GetName(), "metadata", "annotations", CopyOf)
	object.SetName(cellName(kindOf(object), object.GetName(), unit))
}

// setField is like unstructured.SetNestedField, but also replaces a null on the way, as charts write it for an empty map.
func setField(in map[string]any, value any, path ...string) error {
	for i := 1; i < len(path); i++ {
		if parent, found, _ := unstructured.NestedFieldNoCopy(in, path[:i]...); found && parent == nil {
			unstructured.RemoveNestedField(in, path[:i]...)
		}
	}
	return unstructured.SetNestedField(in, value, path...)
}

// prependEnv puts a variable first, so that later ones can use it as $(NAME). It replaces a declared one.
func prependEnv(container map[string]any, name, value string) {
	env, _ := container["env"].([]any)
	env = slices.DeleteFunc(env, func(item any) bool {
		variable, _ := item.(map[string]any)
		return variable["name"] == name
	})
	container["env"] = slices.Insert(env, 0, any(map[string]any{"name": name, "value": value}))
}

func checkNames(objects []*unstructured.Unstructured) error {
	seen := map[string]bool{}
	for _, object := range objects {
		if seen[placedID(object)] {
			return fmt.Errorf("%s is the name of a cell's copy, and also of another object; rename one of the resources", ID(object))
		}
		seen[placedID(object)] = true
	}
	return nil
}

// checkClaims refuses a claim that several cells would write to by accident, and one that a shared workload wouldn't find.
func checkClaims(objects []*unstructured.Unstructured, copied map[string]bool, site *v1alpha1.Site) error {
	exclusive := map[string]bool{}
	for _, object := range objects {
		modes, _, _ := unstructured.NestedStringSlice(object.Object, "spec", "accessModes")
		exclusive[placedID(object)] = !slices.Contains(modes, "ReadWriteMany") && !slices.Contains(modes, "ReadOnlyMany")
	}

	for _, object := range objects {
		for _, pod := range PodSpecs(object) {
			for _, claim := range mapsAt(pod, "volumes", "persistentVolumeClaim") {
				switch id, own := idBeside(object, kindClaim, claim["claimName"]), copied[placedID(object)]; {
				case copied[id] && !own:
					return fmt.Errorf(`%s uses %s, which each cell has for itself; give the workload the annotation %s: "true" too`,
						ID(object), id, PerCell)
				case own && !copied[id] && exclusive[id] && len(site.Cells) > 1:
					return fmt.Errorf(`the %d cells of cluster %s would share %s through %s; give the claim the annotation %s: "true"`,
						len(site.Cells), site.Cluster, id, ID(object), PerCell)
				}
			}
		}
	}
	return nil
}
