package apply

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	kjson "k8s.io/apimachinery/pkg/util/json"

	"pentad.dev/pentad/crds/v1alpha1"
)

// repairManager makes the patches that precede an apply. It must own nothing afterwards, or later releases couldn't remove those fields.
const repairManager = "pentad-repair"

// edit is an entry of a live list that another client has made out of a wanted one, by changing its key.
// To an apply it is somebody else's entry, so the wanted one would be added beside it.
type edit struct {
	wanted, live map[string]any
	keys         []string
}

// edits returns the edited entries of a live object. They are parts of the two objects, not copies.
// Unless the action is a correction, the wanted entry may be new. Then only ports count that can't exist beside it.
func (o *object) edits(wanted, live *unstructured.Unstructured) []edit {
	var others []fieldSet
	for _, e := range items(live, "metadata", "managedFields") {
		if text(e, "manager") != manager {
			others = append(others, fieldSet(e.Object).child("fieldsV1").child("f:spec"))
		}
	}
	return o.editsBelow("spec", field(wanted, "spec"), field(live, "spec"), others)
}

// editsBelow compares the values of a field. others has what each other field manager owns of it.
func (o *object) editsBelow(name string, wanted, live any, others []fieldSet) (found []edit) {
	below := func(key func(fieldSet) string) (sets []fieldSet) {
		for _, s := range others {
			if child := s.child(key(s)); child != nil {
				sets = append(sets, child)
			}
		}
		return sets
	}

	if fields, ok := wanted.(map[string]any); ok && len(others) > 0 {
		liveFields, _ := live.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			found = append(found, o.editsBelow(name, fields[name], liveFields[name], below(func(fieldSet) string { return "f:" + name }))...)
		}
		return found
	}

	keys := listKeys(others)
	if len(keys) == 0 || name == "volumes" { // mounts may name the edited volume, and the apply restores them
		return nil
	}
	lost, strangers := entries(wanted), []map[string]any{}
	for _, entry := range entries(live) {
		owners := below(func(s fieldSet) string { return keyOf(s, entry) })
		if i := slices.IndexFunc(lost, func(w map[string]any) bool { return sameKey(w, entry, keys) }); i >= 0 {
			found = append(found, o.editsBelow(name, lost[i], entry, owners)...)
			lost = slices.Delete(lost, i, i+1)
		} else if slices.ContainsFunc(owners, func(s fieldSet) bool { return s.child(".") != nil || len(s) == 0 }) {
			strangers = append(strangers, entry)
		}
	}

	for _, entry := range lost {
		if i := slices.IndexFunc(strangers, func(s map[string]any) bool { return o.stemsFrom(name, edit{entry, s, keys}) }); i >= 0 {
			found = append(found, edit{entry, strangers[i], keys})
			strangers = slices.Delete(strangers, i, i+1)
		}
	}
	return found
}

// stemsFrom reports whether another client's entry in a list has taken the place of a wanted entry that is gone.
func (o *object) stemsFrom(list string, e edit) bool {
	same := func(name string) bool {
		return e.wanted[name] != nil && e.wanted[name] != "" && contains(e.live[name], e.wanted[name])
	}
	unnamed := func(entry map[string]any) bool { return entry["name"] == nil || entry["name"] == "" }
	switch {
	case list == "ports" && (same("name") || same("nodePort") || same("hostPort") || o.is("Service") && unnamed(e.wanted)):
		return true
	case o.action != correct:
		return false
	case list == "ports":
		return unnamed(e.wanted) && unnamed(e.live)
	case same("image"), !slices.Contains(e.keys, "name") && same("name"):
		return true
	}

	rest := maps.Clone(e.wanted)
	maps.DeleteFunc(rest, func(name string, _ any) bool { return slices.Contains(e.keys, name) })
	return contains(e.live, rest) && len(e.live) <= len(e.wanted) && (e.live["valueFrom"] == nil) == (rest["valueFrom"] == nil)
}

func entries(list any) (all []map[string]any) {
	for _, item := range items(&unstructured.Unstructured{Object: map[string]any{"list": list}}, "list") {
		all = append(all, item.Object)
	}
	return all
}

// parseKey returns the fields that identify an entry of a list in a fieldSet, or nil.
func parseKey(key string) (fields map[string]any) {
	if encoded, ok := strings.CutPrefix(key, "k:"); ok {
		_ = kjson.Unmarshal([]byte(encoded), &fields) // the API server has written it
	}
	return fields
}

// listKeys returns the names of the fields that identify the entries of a list.
func listKeys(sets []fieldSet) (names []string) {
	for _, s := range sets {
		for key := range s {
			names = slices.AppendSeq(names, maps.Keys(parseKey(key)))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// keyOf returns the key of a live entry in a set, or "".
func keyOf(s fieldSet, entry map[string]any) string {
	for key := range s {
		if fields := parseKey(key); fields != nil && contains(entry, fields) {
			return key
		}
	}
	return ""
}

// sameKey compares the keys of two entries. The wanted one may leave a part of its key to a default.
func sameKey(wanted, live map[string]any, keys []string) bool {
	return !slices.ContainsFunc(keys, func(name string) bool {
		if name == "protocol" && wanted[name] == nil {
			return cmp.Or(live[name], any("TCP")) != "TCP"
		}
		return !contains(live[name], wanted[name])
	})
}

// keepEditedKeys lets a dry run pass that precedes repair, by giving its entries the edited keys.
func (p *pass) keepEditedKeys(o *object, body *unstructured.Unstructured) {
	if o.action == adopt && p.order.Adopt != v1alpha1.AdoptAlways {
		return
	}

	for _, e := range o.edits(body, o.live) {
		for _, name := range e.keys {
			e.wanted[name] = e.live[name]
		}
	}
}

// repair puts the wanted entries in the place of the edited ones, so that the apply finds them.
func (p *pass) repair(o *object) error {
	if o.live == nil || o.action == adopt { // an adoption takes the entries over, and the apply removes them
		return nil
	}

	repaired := o.live.DeepCopy()
	edits := o.edits(o.wanted, repaired)
	for _, e := range edits {
		clear(e.live)
		maps.Copy(e.live, e.wanted)
	}
	if len(edits) > 0 {
		result, err := p.merge(o, map[string]any{"spec": field(repaired, "spec")}, nil)
		if err != nil {
			return err
		}
		o.live = result
	}
	return p.disownRepairs(o)
}

// merge sends a merge patch as repairManager, unless another client has changed the object first.
func (p *pass) merge(o *object, fields map[string]any, dryRun []string) (*unstructured.Unstructured, error) {
	set(&unstructured.Unstructured{Object: fields}, o.live.GetResourceVersion(), "metadata", "resourceVersion")
	patch, err := json.Marshal(fields)
	if err != nil {
		return nil, err
	}

	options := metav1.PatchOptions{FieldManager: repairManager, DryRun: dryRun, FieldValidation: metav1.FieldValidationStrict}
	return p.client(o).Patch(p.as(o.namespace), o.name, types.MergePatchType, patch, options)
}

// disownRepairs removes repairManager from the managed fields.
func (p *pass) disownRepairs(o *object) error {
	all := o.live.GetManagedFields()
	kept := slices.DeleteFunc(slices.Clone(all), func(e metav1.ManagedFieldsEntry) bool { return e.Manager == repairManager })
	if len(kept) == len(all) {
		return nil
	}

	if len(kept) == 0 { // the API server ignores an empty list
		kept = []metav1.ManagedFieldsEntry{{}}
	}
	return p.patchMetadata(o, map[string]any{"managedFields": kept})
}
