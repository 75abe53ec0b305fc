package registry

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/federation/application/placement"
	"pentad.dev/pentad/federation/intent"
)

const (
	// maxApplicationBytes limits all stored Applications and Releases together. Every server has them in memory.
	maxApplicationBytes = 256 << 20
	// maxReleaseContent leaves room for the other fields of a Release.
	maxReleaseContent = intent.MaxValue - 2<<10

	ownManagers = "If two sources apply this Application, each needs its own manager, as in `kubectl apply --server-side --field-manager=pack`"
)

var (
	specPath      = field.NewPath("spec")
	resourcesPath = specPath.Child("resources")
)

// applicationRefusals returns what is known to be wrong with a valid Application before any cluster gets it. It checks only a new or changed spec.
func applicationRefusals(view intent.View, object, old v1alpha1.Object) field.ErrorList {
	app, ok := object.(*v1alpha1.Application)
	if !ok || old != nil && v1alpha1.SpecEqual(app, old) {
		return nil
	}
	was, ok := old.(*v1alpha1.Application)
	if !ok {
		was = &v1alpha1.Application{}
	}
	lookup := view.Lookup()
	content := manifest.Of(app, lookup)
	if errs := slices.Concat(lostFields(&app.Spec, &was.Spec), tooLarge(app, content), noRoom(view.ApplicationBytes(), &app.Spec, &was.Spec)); len(errs) > 0 {
		return errs
	}

	unfit := append(unfitContent(lookup, &app.Spec, content), earlyHooks(v1alpha1.EstateLevel(lookup), content)...)
	if len(unfit) == 0 {
		unfit = unfitForCells(lookup, app, was, content)
	}
	return slices.Concat(unknownNames(lookup, &app.Spec, &was.Spec), unfit, takenResources(view, app, was))
}

// appliedByClient adds the remedy to Kubernetes' error about the size of annotations.
func appliedByClient(object v1alpha1.Object) field.ErrorList {
	annotations := object.GetAnnotations()
	if annotations[corev1.LastAppliedConfigAnnotation] == "" || validation.ValidateAnnotationsSize(annotations) == nil {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("metadata", "annotations").Key(corev1.LastAppliedConfigAnnotation),
		"kubectl's copy of the object doesn't fit in the annotations: use `kubectl apply --server-side`")}
}

// placed returns the clusters that a spec selects.
func placed(lookup v1alpha1.Lookup, spec *v1alpha1.ApplicationSpec) []string {
	if spec.Placement == nil {
		return nil
	}
	return placement.Select(lookup, *spec.Placement)
}

// lostFields refuses what happens when a pipeline and a repository apply their parts as the same field manager: each removes the other's fields.
func lostFields(spec, was *v1alpha1.ApplicationSpec) field.ErrorList {
	switch {
	case len(spec.Resources) == 0 && len(was.Resources) > 0:
		return field.ErrorList{field.Required(resourcesPath, "this change would remove all resources; to do that, delete the Application. "+ownManagers)}
	case spec.Placement == nil && was.Placement != nil:
		return field.ErrorList{field.Required(specPath.Child("placement"),
			"this change would remove the placement; to leave all clusters, delete the Application. "+ownManagers)}
	}
	return nil
}

func sizeOf(value any) int {
	encoded, _ := json.Marshal(value) // it was decoded from JSON
	return len(encoded)
}

// tooLarge refuses an Application that can't be stored, or whose Release can't.
func tooLarge(app *v1alpha1.Application, content manifest.Content) field.ErrorList {
	declared := *app
	declared.Status = v1alpha1.ApplicationStatus{}
	what, size, limit := "the Application has", sizeOf(&declared), intent.MaxValue
	if size <= limit && size > limit/2 { // base64 makes content larger that gzip can't compress
		what, size, limit = "its Release would have", base64.StdEncoding.EncodedLen(len(content.Encode())), maxReleaseContent
	}
	if size <= limit {
		return nil
	}
	message, largest := fmt.Sprintf("%s %d bytes, and at most %d are allowed: split it into several Applications, CRDs first", what, size, limit), 0
	for i, r := range app.Spec.Resources {
		if len(r.Raw) > len(app.Spec.Resources[largest].Raw) {
			largest = i
		}
	}
	if names := app.Spec.ResourceNames(); len(names) > 0 {
		message += fmt.Sprintf(". The largest resource is %s with %d bytes", names[largest].Shown(), len(app.Spec.Resources[largest].Raw))
	}
	return field.ErrorList{field.Forbidden(resourcesPath, message)}
}

// noRoom refuses new content while the servers store too much. Smaller content, and changes of placement, division and rollout, stay possible.
func noRoom(stored int, spec, was *v1alpha1.ApplicationSpec) field.ErrorList {
	now, before := manifest.New(spec, nil), manifest.New(was, nil)
	if stored <= maxApplicationBytes || sizeOf(now) < sizeOf(before) || now.Digest() == before.Digest() {
		return nil
	}
	return field.ErrorList{field.Forbidden(resourcesPath, fmt.Sprintf("Applications and Releases take %d bytes, and at most %d MiB are allowed: "+
		"delete those that you don't need; `kubectl get releases -o wide` shows their sizes", stored, maxApplicationBytes>>20))}
}

// unfitContent renders the content as each selected cluster would get it.
func unfitContent(lookup v1alpha1.Lookup, spec *v1alpha1.ApplicationSpec, content manifest.Content) (errs field.ErrorList) {
	if len(spec.Resources) == 0 { // another field manager applies them later
		return nil
	}
	objects, err := content.Render(v1alpha1.Variant{})
	if err != nil {
		return field.ErrorList{field.Forbidden(resourcesPath, err.Error())}
	}
	path, overrides := specPath.Child("overrides"), map[string][]int32{}
	for i, o := range spec.Overrides {
		if !slices.ContainsFunc(objects, func(object *unstructured.Unstructured) bool { return manifest.Matches(o.Target, manifest.ID(object)) }) {
			errs = append(errs, field.Invalid(path.Index(i).Child("target"), o.Target, "selects no resource: correct it, or remove the override"))
		}
		for _, cluster := range placement.Select(lookup, o.In) {
			overrides[cluster] = append(overrides[cluster], int32(i))
		}
	}
	if len(errs) > 0 {
		return errs
	}
	rendered := map[string]bool{}
	for _, cluster := range placed(lookup, spec) {
		if key := fmt.Sprint(overrides[cluster]); len(overrides[cluster]) > 0 && !rendered[key] && len(errs) < maxErrors {
			rendered[key] = true
			if _, err := content.Render(v1alpha1.Variant{Overrides: overrides[cluster]}); err != nil {
				errs = append(errs, field.Forbidden(path, fmt.Sprintf("in cluster %s: %v", cluster, err)))
			}
		}
	}
	return errs
}

// takenResources refuses a resource that another Application declares for one of the same clusters. Namespaces and Secrets may be shared: agents never
// delete them. An overlap that exists already, as after a change of a Cluster's labels, is left to the agents, so that it doesn't block its own repair.
func takenResources(view intent.View, app, was *v1alpha1.Application) (errs field.ErrorList) {
	lookup := view.Lookup()
	clusters, before, theirs := placed(lookup, &app.Spec), placed(lookup, &was.Spec), map[string][]string{}
	for i, resource := range app.Spec.ResourceNames() {
		if resource.Group == "" && (resource.Kind == "Namespace" || resource.Kind == "Secret") {
			continue
		}
		all := slices.Collect(view.Declaring(resource))
		had := slices.ContainsFunc(all, func(other *v1alpha1.Application) bool { return other.Name == app.Name })
		for _, other := range all {
			if _, known := theirs[other.Name]; !known && other.Name != app.Name {
				theirs[other.Name] = placed(lookup, &other.Spec)
			}
			for _, cluster := range theirs[other.Name] {
				if slices.Contains(clusters, cluster) && (!had || !slices.Contains(before, cluster)) {
					errs = append(errs, field.Invalid(resourcesPath.Index(i), resource.Shown(), fmt.Sprintf(
						"in cluster %s it belongs to Application %q: remove it from one of the two, or place them in different clusters. "+
							`To move it, first release it there with the annotation pentad.dev/keep: "true", or it is deleted`, cluster, other.Name)))
					break
				}
			}
		}
	}
	return errs
}
