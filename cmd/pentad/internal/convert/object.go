package convert

import (
	"encoding/json"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/cmd/pentad/internal/pack"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

// resource is a federated object in Pentad's terms.
type resource struct {
	object    *unstructured.Unstructured
	namespace string // of the federated object, so a Namespace has its own name
	clusters  []string
	overrides []v1alpha1.Override
	division  *v1alpha1.Division
	size      int // of the object and the overrides as JSON
}

func (h *host) resource(f *federated) (*resource, error) {
	p := h.preferenceOf(f)
	clusters, err := h.place(f, p)
	if err != nil {
		return nil, err
	}
	r := &resource{object: f.template(), namespace: f.source.GetNamespace(), clusters: clusters}
	id := manifest.ID(r.object)
	if len(clusters) == 0 {
		h.Warn("%s runs nowhere: KubeFed needs a cluster in both its placement and that of its FederatedNamespace", id)
	}
	switch {
	case pack.MustExist(r.object):
		h.Warn("%s loses its values and overrides: the copies stay in the clusters, and you maintain them there", id)
		return r, nil
	case p != nil:
		r.division = p.division(clusters)
		if err := unstructured.SetNestedField(r.object.Object, p.Total, "spec", "replicas"); err != nil {
			return nil, fmt.Errorf("spec.template: %w", err)
		}
	case f.RetainReplicas:
		unstructured.RemoveNestedField(r.object.Object, "spec", "replicas")
	}
	return r, r.convertOverrides(f)
}

// template returns the object before its overrides. KubeFed ignores a template's annotations and finalizers. Its label stays out, because
// KubeFed removes that from the objects that it gives up.
func (f *federated) template() *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: f.Template}
	object.SetKind(f.config.Target.Kind)
	if object.GetAPIVersion() == "" {
		object.SetAPIVersion(path.Join(f.config.Target.Group, f.config.Target.Version))
	}
	labels := object.GetLabels()
	delete(labels, "kubefed.io/managed")
	delete(object.Object, "metadata")
	delete(object.Object, "status")
	object.SetLabels(labels)
	object.SetName(f.source.GetName())
	if !f.isNamespace() {
		object.SetNamespace(f.source.GetNamespace())
	}
	return object
}

// convertOverrides gives clusters with equal patches one override, and tries each.
func (r *resource) convertOverrides(f *federated) error {
	raw, err := json.Marshal(r.object.Object)
	if err != nil {
		return err
	}
	target := v1alpha1.ResourceSelector{Group: r.object.GroupVersionKind().Group, Kind: r.object.GetKind(), Name: r.object.GetName()}
	content := manifest.Content{Resources: []runtime.RawExtension{{Raw: raw}}}
	seen := map[string]bool{}
	for i, o := range f.Overrides {
		if seen[o.Cluster] {
			return fmt.Errorf("spec.overrides[%d]: cluster %q has two entries, which KubeFed refuses too: merge them", i, o.Cluster)
		}
		seen[o.Cluster] = true
		override := v1alpha1.Override{In: v1alpha1.ClusterSelector{Names: []string{o.Cluster}}, Target: target, Patch: r.patch(o.Patch)}
		content.Overrides = append(content.Overrides, override)
		if len(override.Patch) == 0 || !slices.Contains(r.clusters, o.Cluster) {
			continue
		}
		if _, err := content.Render(v1alpha1.Variant{Overrides: []int32{int32(i)}}); err != nil {
			return fmt.Errorf("cluster %s: %w", o.Cluster, err)
		}
		if same := slices.IndexFunc(r.overrides, func(other v1alpha1.Override) bool { return reflect.DeepEqual(other.Patch, override.Patch) }); same >= 0 {
			r.overrides[same].In.Names = append(r.overrides[same].In.Names, o.Cluster)
		} else {
			r.overrides = append(r.overrides, override)
		}
	}
	overrides, err := json.Marshal(r.overrides)
	r.size = len(raw) + len(overrides)
	return err
}

// patch translates KubeFed's operations to RFC 6902. There "replace" is the default and also creates a field, a missing value is null, and the
// annotations of the running object are there to be added to.
func (r *resource) patch(operations []v1alpha1.PatchOperation) (patch []v1alpha1.PatchOperation) {
	const annotations = "/metadata/annotations"
	empty, annotated := &v1alpha1.JSON{Raw: []byte("{}")}, false
	for _, op := range operations {
		if r.division != nil && op.Path == "/spec/replicas" {
			continue // KubeFed's scheduler wrote it
		}
		if !annotated && strings.HasPrefix(op.Path, annotations+"/") {
			patch = append(patch, v1alpha1.PatchOperation{Op: "add", Path: annotations, Value: empty})
		}
		annotated = annotated || strings.HasPrefix(op.Path, annotations)
		if op.Op == "" || op.Op == "replace" {
			op.Op = "add"
			if _, err := strconv.Atoi(path.Base(op.Path)); err == nil {
				op.Op = "replace" // "add" would insert into a list
			}
		}
		if op.Op == "add" && op.Value == nil { // remove the field, whether it exists or not
			patch = append(patch, v1alpha1.PatchOperation{Op: "add", Path: op.Path, Value: empty})
			op.Op = "remove"
		}
		patch = append(patch, op)
	}
	return patch
}
