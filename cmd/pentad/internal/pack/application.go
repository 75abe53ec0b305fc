package pack

import (
	"encoding/json"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/process"
)

// maxResourceBytes leaves some of an Application's 1 MiB to its other fields.
const maxResourceBytes = 1000 << 10

// Application returns an Application with the objects as its resources, as YAML. It refuses what servers would refuse in any estate. The YAML has
// no empty fields, because server-side apply would make its manager their owner.
func Application(name string, spec v1alpha1.ApplicationSpec, objects []*unstructured.Unstructured) ([]byte, error) {
	size, largest := 0, 0
	for i, object := range objects {
		raw, err := json.Marshal(object.Object)
		if err != nil {
			return nil, process.Usagef("%s: %w", manifest.ID(object), err)
		}
		spec.Resources = append(spec.Resources, runtime.RawExtension{Raw: raw})
		if size += len(raw); len(raw) > len(spec.Resources[largest].Raw) {
			largest = i
		}
	}
	if size > maxResourceBytes || len(objects) > v1alpha1.MaxResources {
		return nil, process.Usagef("%d objects with %d KiB exceed an Application's limit of %d objects and %d KiB: split them into several Applications, "+
			"CRDs first. The largest is %s with %d KiB", len(objects), size>>10, v1alpha1.MaxResources, maxResourceBytes>>10,
			manifest.ID(objects[largest]), len(spec.Resources[largest].Raw)>>10)
	}
	app := &v1alpha1.Application{Spec: spec}
	app.Name = name
	var problems []error
	for _, wrong := range v1alpha1.ValidateApplication(app) {
		var i int
		if _, err := fmt.Sscanf(wrong.Field, "spec.resources[%d]", &i); err == nil {
			wrong.Field = manifest.ID(objects[i]) + ": " + wrong.Field
		}
		problems = append(problems, wrong)
	}
	if len(problems) > 0 {
		return nil, Refuse(problems)
	}
	if _, err := manifest.New(&spec, nil).Render(v1alpha1.Variant{}); err != nil {
		return nil, process.Usagef("%w", err)
	}
	return cli.YAML(map[string]any{
		"apiVersion": v1alpha1.GroupVersion.String(), "kind": v1alpha1.KindApplication, "metadata": map[string]any{"name": name}, "spec": spec,
	})
}
