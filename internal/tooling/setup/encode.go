package setup

import (
	"encoding/json"
	"maps"

	"sigs.k8s.io/yaml"
)

// encodeYAML writes a value without its empty fields, so that a reader sees only what was chosen.
func encodeYAML(value any) ([]byte, error) {
	data, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}

	var tree any
	if err := json.Unmarshal(data, &tree); err != nil {
		return nil, err
	}
	prune(tree)
	return yaml.Marshal(tree)
}

// prune removes the empty fields below a node, and reports whether the node itself is empty.
func prune(node any) (empty bool) {
	switch node := node.(type) {
	case map[string]any:
		maps.DeleteFunc(node, func(_ string, value any) bool { return prune(value) })
		return len(node) == 0
	case []any:
		for _, item := range node {
			prune(item)
		}
		return false
	}
	return node == nil || node == ""
}
