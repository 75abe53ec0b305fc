package yamlfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"

	yamlv2 "go.yaml.in/yaml/v2"
	yamlv3 "go.yaml.in/yaml/v3"
)

// Document is a document of a stream, with its first line. An empty document is null.
type Document struct {
	Line int
	JSON json.RawMessage
}

// Documents converts a stream of YAML or JSON documents, such as a Kubernetes manifest, to JSON.
func (b *Budget) Documents(text []byte) ([]Document, error) {
	if err := b.admit(text); err != nil {
		return nil, err
	}

	if documents, ok := b.splitJSON(text); ok {
		return documents, nil
	}
	return b.splitYAML(text)
}

// splitJSON returns false if the text is not a stream of JSON values.
func (b *Budget) splitJSON(text []byte) (documents []Document, ok bool) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	line, counted := 1, 0

	// The estimate doesn't cover a stream of scalars, which has no punctuation.
	for len(documents) <= b.Nodes {
		var raw json.RawMessage
		if err := decoder.Decode(&raw); err == io.EOF {
			b.usedNodes += estimateNodes(text)
			return documents, true
		} else if err != nil {
			break
		}

		start := int(decoder.InputOffset()) - len(raw)
		line += bytes.Count(text[counted:start], []byte("\n"))
		counted = start
		documents = append(documents, Document{line, raw})
	}
	return nil, false
}

// splitYAML uses two parsers, one after the other. Only version 3 tells lines. Version 2 gives the values that kubectl
// sees, such as true for "yes".
func (b *Budget) splitYAML(text []byte) (documents []Document, _ error) {
	for node, err := range b.Trees(text) {
		if err == nil {
			err = checkKeys(node)
		}
		if err != nil {
			return nil, err
		}
		documents = append(documents, Document{Line: node.Content[0].Line})
	}

	decoder := yamlv2.NewDecoder(bytes.NewReader(text))
	for i, document := range documents {
		var value any
		if err := decoder.Decode(&value); err != nil {
			return nil, shorten(err)
		}

		raw, err := json.Marshal(withTextKeys(value))
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", document.Line, err)
		}
		documents[i].JSON = raw
	}
	return documents, nil
}

// checkKeys refuses a key with two values, one of which would be lost. Charts often repeat a label with the same value, which is harmless.
func checkKeys(node *yamlv3.Node) error {
	seen := map[string]*yamlv3.Node{}
	for i, child := range node.Content {
		if node.Kind == yamlv3.MappingNode && i%2 == 0 && child.Tag != "!!merge" {
			first, value := seen[child.Value], node.Content[i+1]
			if child.Kind == yamlv3.MappingNode || child.Kind == yamlv3.SequenceNode {
				return fmt.Errorf("line %d: a key must be text: if this is a template, render it first", child.Line)
			}
			if first != nil && (len(first.Content)+len(value.Content) > 0 || first.Value != value.Value) {
				return fmt.Errorf("line %d: %q already has a value in line %d: remove one, or put a line --- between two objects", child.Line, child.Value, first.Line)
			}
			seen[child.Value] = value
		}
		if err := checkKeys(child); err != nil {
			return err
		}
	}
	return nil
}

// withTextKeys converts YAML's maps to those of JSON.
func withTextKeys(value any) any {
	switch value := value.(type) {
	case []any:
		for i := range value {
			value[i] = withTextKeys(value[i])
		}
	case map[any]any:
		fields := make(map[string]any, len(value))
		for key, field := range value {
			fields[fmt.Sprint(key)] = withTextKeys(field)
		}
		return fields
	}
	return value
}
