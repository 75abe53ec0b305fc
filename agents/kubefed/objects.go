package kubefed

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"

	"pentad.dev/pentad/process"
)

// Objects returns the objects that [Access.Read] reads, with all their fields. They include the values of FederatedSecrets.
func (a *Access) Objects(ctx context.Context, namespace string) ([]*unstructured.Unstructured, error) {
	r, err := a.reader(ctx, namespace)
	if err != nil {
		return nil, err
	}
	r.keep = true
	host, err := r.host(ctx)
	if err != nil {
		return nil, err
	}
	if host.Preferences.More || slices.ContainsFunc(host.Types, func(t Type) bool { return t.Objects.More }) {
		return nil, process.Usagef("KubeFed at %s has more than %d objects of one type: save each namespace to a file, and use -f", r.server, MaxObjects)
	}
	var objects []*unstructured.Unstructured
	for _, text := range r.answers {
		var answer map[string]any
		if err := json.Unmarshal(text, &answer); err != nil {
			return nil, fmt.Errorf("read an answer of %s: %w", r.server, err)
		}
		items, isList := answer["items"].([]any)
		if !isList {
			items = []any{answer}
		}
		for _, item := range items {
			fields, _ := item.(map[string]any)
			objects = append(objects, &unstructured.Unstructured{Object: fields})
		}
	}
	return objects, nil
}
