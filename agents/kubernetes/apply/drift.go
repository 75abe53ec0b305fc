package apply

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kjson "k8s.io/apimachinery/pkg/util/json"

	"pentad.dev/pentad/federation/application"
)

// maxCorrections limits how often the agent changes one field back. The count starts again after forgetCorrections without drift.
const maxCorrections, forgetCorrections = 5, time.Hour

// fieldSet is a set of managed fields, in the format that metav1.FieldsV1 documents.
type fieldSet map[string]any

func (s fieldSet) child(key string) fieldSet {
	child, _ := s[key].(map[string]any)
	return child
}

func (s fieldSet) has(keys []string) bool {
	for _, key := range keys {
		s = s.child(key)
	}
	return s != nil
}

func fieldKeys(path []string) (keys []string) {
	for _, name := range path {
		keys = append(keys, "f:"+name)
	}
	return keys
}

// ownedFields returns the fields that a manager has applied and still owns.
func ownedFields(live *unstructured.Unstructured, name string) fieldSet {
	for _, e := range items(live, "metadata", "managedFields") {
		if text(e, "manager") == name && text(e, "operation") == "Apply" {
			return fieldSet(e.Object).child("fieldsV1")
		}
	}
	return nil
}

// drift is a field that another client has changed. The manager is empty if the field was removed.
type drift struct{ field, manager string }

// drifts returns the wanted fields that the agent no longer owns. Whoever changes or removes a field takes it from its owners,
// so this needs no request, and no knowledge of defaults or of how the API server spells values.
func (o *object) drifts() (found []drift) {
	if o.live == nil {
		return []drift{{field: "the object"}}
	}
	wanted := maps.Clone(o.wanted.Object)
	delete(wanted, "apiVersion")
	delete(wanted, "kind")
	wanted["metadata"] = map[string]any{"labels": field(o.wanted, "metadata", "labels"), "annotations": field(o.wanted, "metadata", "annotations")}
	for _, keys := range lost(wanted, o.live.Object, ownedFields(o.live, manager), nil) {
		var names []string
		for _, key := range keys {
			names = append(names, key[2:])
		}
		d := drift{field: strings.Join(names, ".")}
		for _, e := range items(o.live, "metadata", "managedFields") {
			if name := text(e, "manager"); name != manager && fieldSet(e.Object).child("fieldsV1").has(keys) {
				d.manager = name
			}
		}
		found = append(found, d)
	}
	return found
}

// lost returns the paths of the values in wanted that owned lacks. Inside lists, live is nil.
func lost(wanted, live any, owned fieldSet, path []string) (paths [][]string) {
	path = slices.Clip(path)
	whole := owned != nil && len(owned) == 0
	switch wanted := wanted.(type) {
	case nil:
	case map[string]any:
		// An atomic map looks like a map without a schema that has lost all its fields. The values tell them apart.
		if whole && (live == nil || contains(live, wanted)) {
			return nil
		}
		fields, _ := live.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(wanted)) {
			paths = append(paths, lost(wanted[name], fields[name], owned.child("f:"+name), append(path, "f:"+name))...)
		}
	case []any:
		if !whole && len(owned) < len(wanted) { // one key must not stand for two items
			return [][]string{path}
		}
		for i := 0; i < len(wanted) && !whole; i++ {
			paths = append(paths, lostItem(wanted[i], owned, path)...)
		}
	default:
		if owned == nil {
			paths = append(paths, path)
		}
	}
	return paths
}

// lostItem is lost for an item of a list. Several keys may fit an item that leaves a part of its key to a default, such as a port's protocol.
func lostItem(item any, owned fieldSet, path []string) [][]string {
	paths := [][]string{path}
	given, _ := item.(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(owned)) {
		var value any
		if len(key) < 2 || kjson.Unmarshal([]byte(key[2:]), &value) != nil {
			continue
		}
		if fields, ok := value.(map[string]any); ok {
			maps.DeleteFunc(fields, func(name string, _ any) bool { return given[name] == nil })
		}
		if contains(item, value) {
			if paths = lost(item, nil, owned.child(key), append(path, key)); paths == nil {
				break
			}
		}
	}
	return paths
}

// contains reports whether whole has all values of part. The API server omits empty values.
func contains(whole, part any) bool {
	switch part := part.(type) {
	case map[string]any:
		fields, _ := whole.(map[string]any)
		for name, value := range part {
			if !contains(fields[name], value) {
				return false
			}
		}
		return true
	case []any:
		list, _ := whole.([]any)
		return slices.EqualFunc(list, part, contains)
	}
	return part == nil || part == whole || whole == nil && reflect.ValueOf(part).IsZero()
}

// mayCorrect returns an error once a field has been changed back too often.
func (h *history) mayCorrect(d drift, now time.Time) error {
	if now.Sub(h.drifted) > forgetCorrections {
		clear(h.corrections)
	}
	h.drifted = now
	if h.corrections[d.field] < maxCorrections {
		return nil
	}
	cause := "another client keeps removing it"
	if d.manager != "" {
		cause = "the field manager " + d.manager + " keeps changing it"
	}
	return refused("the agent has restored %s %d times and has stopped: %s. Take it out of the release, or stop that client and then "+
		"set and remove the annotation %s, or restart the agent", d.field, maxCorrections, cause, application.HandsOff)
}
