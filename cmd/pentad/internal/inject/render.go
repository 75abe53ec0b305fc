package inject

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/cmd/pentad/internal/pack"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/inject"
	"pentad.dev/pentad/federation/application/manifest"
)

// resourcePath is how package manifest names a resource in its errors.
var resourcePath = regexp.MustCompile(`spec\.resources\[(\d+)\]`)

// render returns the objects for a target in the order of the documents.
func render(documents []pack.Document, to target, warn func(string, ...any)) ([]*unstructured.Unstructured, error) {
	if err := check(documents, to, warn); err != nil {
		return nil, err
	}

	content := manifest.Content{Cells: &to.cells}
	var sources []string
	for _, d := range documents {
		if passes(d) {
			continue
		}
		raw, err := json.Marshal(to.placed(d).Object)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", d.Source, err)
		}
		content.Resources, sources = append(content.Resources, runtime.RawExtension{Raw: raw}), append(sources, d.Source)
	}

	rendered, err := content.Render(v1alpha1.Variant{Site: &to.site})
	if err != nil {
		return nil, errors.New(resourcePath.ReplaceAllStringFunc(err.Error(), func(path string) string {
			if i, err := strconv.Atoi(resourcePath.FindStringSubmatch(path)[1]); err == nil && i < len(sources) {
				return sources[i]
			}
			return path
		}))
	}

	byID := map[string]*unstructured.Unstructured{}
	for _, object := range rendered {
		byID[manifest.ID(object)] = object
	}

	var all []*unstructured.Unstructured
	for _, d := range documents {
		if passes(d) {
			all = append(all, d.Unstructured)
			continue
		}
		for _, object := range to.renderedFor(d, byID) {
			object.SetNamespace(d.GetNamespace()) // Helm and Argo CD choose it later
			warnOfGap(d, object, warn)
			all = append(all, object)
		}
	}
	return all, nil
}

// passes reports whether an object is of a sort that Applications refuse, and that injection doesn't depend on.
func passes(d pack.Document) bool {
	return d.GetName() == "" || manifest.SecretValues(d.Unstructured) != ""
}

// placed returns a copy of an object that has a namespace.
func (t target) placed(d pack.Document) *unstructured.Unstructured {
	object := d.DeepCopy()
	object.SetNamespace(cmp.Or(d.GetNamespace(), t.namespace, metav1.NamespaceDefault))
	return object
}

// renderedFor returns what a document has become: itself, or a copy for each cell.
func (t target) renderedFor(d pack.Document, byID map[string]*unstructured.Unstructured) (objects []*unstructured.Unstructured) {
	id := manifest.ID(t.placed(d))
	if object := byID[id]; object != nil && object.GetAnnotations()[manifest.CopyOf] == "" {
		return append(objects, object)
	}

	for _, cell := range t.site.Cells {
		objects = append(objects, byID[manifest.CellID(id, cell.Unit)])
	}
	return objects
}

// check refuses what would only work with Pentad's orders, and what can't be understood.
func check(documents []pack.Document, to target, warn func(string, ...any)) error {
	var with, without string
	for _, d := range documents {
		id, injected, run := d.Source+": "+manifest.ID(d.Unstructured), manifest.Injected(d.Unstructured), manifest.RunOf(d.Unstructured)
		declared := manifest.Annotation(d.Unstructured, manifest.RunIn) != ""

		switch {
		case d.GetAnnotations()[manifest.CopyOf] != "":
			return fmt.Errorf("%s is a cell's copy already: give this command the original objects, not its own output", id)
		case injected && to.cells.SidecarImage == "" && manifest.Annotation(d.Unstructured, inject.SidecarImage) == "":
			return fmt.Errorf("%s needs the sidecar's image: name it with --sidecar-image, or in spec.workloads.sidecarImage of the Estate", id)
		case injected && d.GetName() == "":
			return fmt.Errorf("%s needs metadata.name to be injected: replace generateName", id)
		case !injected && declared && slices.Contains([]manifest.Run{manifest.RunActive, manifest.RunSingle}, run):
			return fmt.Errorf(`%s has %s: %s, but without an Application only the sidecar can see to that: add the annotation %s: "true"`,
				id, manifest.RunIn, run, manifest.Inject)
		case !injected && run == manifest.RunSingle:
			warn(`%s runs in every cluster that gets it: add the annotation %s: "true" to run it in one`, id, manifest.Inject)
		case injected && run != manifest.RunEverywhere && d.GetKind() == "Job":
			warn("%s waits in a standby cell until that is active, and so does a sync that waits for it", id)
		}

		if injected || d.GetKind() == "Service" {
			if d.GetNamespace() == "" {
				without = id
			} else {
				with = id
			}
		}
	}

	if with != "" && without != "" && to.namespace == "" {
		return fmt.Errorf("%s has a namespace, and %s has none: name that one's namespace with --namespace", with, without)
	}
	if !slices.ContainsFunc(documents, func(d pack.Document) bool { return manifest.Injected(d.Unstructured) }) {
		warn(`no workload has the annotation %s: "true", so none gets the sidecar`, manifest.Inject)
	}
	return nil
}

// warnOfGap warns of a Service that would no longer lead to the pods that run now.
func warnOfGap(d pack.Document, rendered *unstructured.Unstructured, warn func(string, ...any)) {
	if manifest.NamesNewPort(rendered) {
		warn("%s: the Service %s leads to a port without a name. If its pods run without the sidecar now, it loses them at once: "+
			"name the container's port, and deploy that first", d.Source, d.GetName())
	}
}
