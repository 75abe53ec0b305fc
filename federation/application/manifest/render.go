package manifest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"sort"

	jsonpatch "github.com/evanphx/json-patch/v5"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// maxCopied limits what the operations "copy" of one patch add to an object. Each of them can double it.
	maxCopied = 1 << 20
	// maxPatched limits the time of one Render: the bytes of object and patch, summed over each use of an override.
	maxPatched = 32 << 20
)

// Render returns new objects in the declared order, with the variant's overrides and then its scales. The empty variant gives the resources as
// declared. A workload or autoscaler without a namespace gets "default", so that its ID is the same at servers and agents.
//
// A scale sets the workload's replicas, and the minimum and maximum of its autoscaler. With no replicas, the autoscaler is left out.
// A scale for a workload that the content doesn't have is ignored.
//
// With Content.Cells and a site, some workloads are replaced by a copy for each cell,
// and those whose turn it isn't are stopped or left out.
func (c Content) Render(v v1alpha1.Variant) ([]*unstructured.Unstructured, error) {
	objects, err := c.patched(v.Overrides)
	if err != nil {
		return nil, err
	}
	if c.Cells == nil || v.Site == nil {
		return c.resize(objects, v.Scales)
	}

	if objects, err = c.atSite(objects, v.Site); err != nil {
		return nil, err
	}
	objects, stopped := c.takeTurns(objects, v.Site)
	return c.resize(objects, append(stopped, v.Scales...))
}

// patched returns an object for each resource, with some overrides.
func (c Content) patched(overrides []int32) ([]*unstructured.Unstructured, error) {
	r := rendering{content: c}
	seen := map[string]int{}
	for i, resource := range c.Resources {
		object, err := c.object(resource.Raw)
		if err != nil {
			return nil, fmt.Errorf("spec.resources[%d]: %w", i, err)
		}
		id := ID(object)
		if first, ok := seen[id]; ok {
			return nil, fmt.Errorf("spec.resources[%d]: %s is also spec.resources[%d]; remove one", i, id, first)
		}
		seen[id] = i
		r.objects, r.ids, r.texts = append(r.objects, object), append(r.ids, id), append(r.texts, resource.Raw)
		r.size += len(resource.Raw)
	}
	for _, i := range overrides {
		if i < 0 || int(i) >= len(c.Overrides) {
			return nil, fmt.Errorf("spec.overrides[%d] doesn't exist: the release has %d overrides", i, len(c.Overrides))
		}
		if err := r.override(c.Overrides[i]); err != nil {
			return nil, fmt.Errorf("spec.overrides[%d]: %w", i, err)
		}
	}
	return r.objects, nil
}

// object parses and checks a resource, before or after a patch.
func (c Content) object(text []byte) (*unstructured.Unstructured, error) {
	object, err := parse(text)
	if err != nil {
		return nil, err
	}
	if kind := object.GroupVersionKind(); kind.Version == "" || kind.Kind == "" || object.GetName() == "" {
		return nil, errors.New("an object needs apiVersion, kind and metadata.name")
	}
	if field := SecretValues(object); field != "" {
		return nil, fmt.Errorf("%s has values in %s; remove them, and create the Secret in each cluster", ID(object), field)
	}
	for _, path := range c.replicaPaths(object) {
		if object.GetNamespace() == "" {
			object.SetNamespace(metav1.NamespaceDefault)
		}
		if _, err := replicasAt(object, path); err != nil {
			return nil, fmt.Errorf("%s: %w", ID(object), err)
		}
	}
	if err := c.checkHook(object); err != nil {
		return nil, fmt.Errorf("%s: %w", ID(object), err)
	}
	if bytes.Contains(text, []byte(Local)) {
		if err := checkLocal(object); err != nil {
			return nil, fmt.Errorf("%s: %w", ID(object), err)
		}
	}
	if c.Cells != nil {
		if err := c.checkAnnotations(object); err != nil {
			return nil, fmt.Errorf("%s: %w", ID(object), err)
		}
	}
	return object, nil
}

// rendering has the resources between two overrides. Its slices have the indexes of Content.Resources.
type rendering struct {
	content Content
	objects []*unstructured.Unstructured
	ids     []string
	texts   [][]byte
	size    int // of all texts
	patched int // see maxPatched
}

func (r *rendering) override(o v1alpha1.Override) error {
	encoded, err := json.Marshal(o.Patch)
	if err != nil {
		return err
	}
	patch, err := jsonpatch.DecodePatch(encoded)
	if err != nil {
		return fmt.Errorf("patch: %w", err)
	}
	matched := false
	for i, id := range r.ids {
		if !Matches(o.Target, id) {
			continue
		}
		matched = true
		text, err := applyPatch(patch, r.texts[i])
		if err != nil {
			return fmt.Errorf("%s: %w", id, explainPatch(o.Patch, patch, r.texts[i], err))
		}
		r.size += len(text) - len(r.texts[i])
		r.patched += len(text) + len(encoded)
		if r.size > MaxBytes || r.patched > maxPatched {
			return fmt.Errorf("%s: the overrides of one cluster may produce %d MiB and process %d MiB; narrow their targets", id, MaxBytes>>20, maxPatched>>20)
		}
		object, err := r.content.object(text)
		if err != nil {
			return fmt.Errorf("after the patch of %s: %w", id, err)
		}
		if ID(object) != id {
			return fmt.Errorf("the patch turns %s into %s; it must keep group, kind, metadata.namespace and metadata.name", id, ID(object))
		}
		if key := changedAnnotation(r.objects[i], object); key != "" && r.content.Cells != nil {
			return fmt.Errorf("the patch changes the annotation %s of %s; set it in the resource, because all clusters must agree on it", key, id)
		}
		if changesHook(r.objects[i], object) {
			return fmt.Errorf("the patch adds or removes the annotation %s of %s; do that in the resource", HookEvents, id)
		}
		r.objects[i], r.texts[i] = object, text
	}
	if !matched {
		target, _ := json.Marshal(o.Target)
		return fmt.Errorf("target %s selects no resource; correct it or remove the override", target)
	}
	return nil
}

func applyPatch(patch jsonpatch.Patch, text []byte) (patched []byte, err error) {
	// The library dereferences nil for some operations on null, such as a test of [null]. A user's patch must not end a server.
	defer func() {
		if recover() != nil {
			err = errors.New("the operation isn't supported for this value")
		}
	}()
	return patch.ApplyWithOptions(text, &jsonpatch.ApplyOptions{AccumulatedCopySizeLimit: maxCopied})
}

// explainPatch names the operation that failed with err. The library doesn't, so it looks for the shortest beginning of the patch that fails.
func explainPatch(operations []v1alpha1.PatchOperation, patch jsonpatch.Patch, text []byte, err error) error {
	i := sort.Search(len(patch), func(i int) bool {
		_, err := applyPatch(patch[:i+1], text)
		return err != nil
	})
	if i == len(patch) {
		return err
	}
	op := operations[i]
	switch missing := errors.Is(err, jsonpatch.ErrMissing); {
	case missing && op.Op == "add":
		err = errors.New("the field's parent doesn't exist; add the parent first")
	case missing && op.From == "":
		err = errors.New(`the field doesn't exist; correct the path, or create the field with "add"`)
	}
	return fmt.Errorf("patch[%d] (%s %s): %w", i, op.Op, op.Path, err)
}
