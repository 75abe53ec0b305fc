package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"

	yamlv3 "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"
)

// Trees returns the node of each document. An error ends the sequence.
func (b *Budget) Trees(data []byte) iter.Seq2[*yamlv3.Node, error] {
	return func(yield func(*yamlv3.Node, error) bool) {
		if err := b.admit(data); err != nil {
			yield(nil, err)
			return
		}

		decoder := yamlv3.NewDecoder(bytes.NewReader(data))
		for {
			document := &yamlv3.Node{}
			err := decoder.Decode(document)
			if errors.Is(err, io.EOF) {
				return
			}
			if err == nil {
				err = b.spend(document.Content[0], nil, 0)
			}
			if !yield(document, err) || err != nil {
				return
			}
		}
	}
}

// Check returns nil if a Kubernetes library can decode the first document within the budget.
func (b *Budget) Check(data []byte) error {
	var err error
	for _, err = range b.Trees(data) {
		break
	}

	// Those libraries use version 2 of the parser, which accepts slightly more. Without aliases it is safe to let it try.
	mayHaveAliases := bytes.ContainsRune(data, '&') && bytes.ContainsRune(data, '*')
	if _, limit := errors.AsType[*LimitError](err); limit || mayHaveAliases {
		return err
	}
	return nil
}

// Unmarshal decodes the first document by the JSON tags of a value, as kubectl does.
func (b *Budget) Unmarshal(data []byte, into any) error {
	if err := b.Check(data); err != nil {
		return err
	}
	return shorten(yaml.Unmarshal(data, into))
}

// UnmarshalStrict is like Unmarshal, but refuses unknown and repeated fields.
func (b *Budget) UnmarshalStrict(data []byte, into any) error {
	if err := b.Check(data); err != nil {
		return err
	}
	return shorten(yaml.UnmarshalStrict(data, into))
}

// StrictJSON converts the first document to JSON, and refuses repeated keys.
func (b *Budget) StrictJSON(data []byte) ([]byte, error) {
	if err := b.Check(data); err != nil {
		return nil, err
	}

	text, err := yaml.YAMLToJSONStrict(data)
	return text, shorten(err)
}

// shorten cuts an error of the library, which lists every repeated key and may quote whole values.
func shorten(err error) error {
	const limit = 2000
	if err == nil || len(err.Error()) <= limit {
		return err
	}
	return fmt.Errorf("%.*s (and more)", limit, err.Error())
}

// Value decodes a document of Trees by the rules of YAML 1.2, in which "yes" is a string. It refuses repeated keys.
func Value(document *yamlv3.Node) (any, error) {
	if err := checkMaps(document); err != nil {
		return nil, err
	}

	var value any
	err := document.Decode(&value)
	return value, shorten(err)
}

// maxKeys limits a map for Value.
const maxKeys = 2000

// checkMaps protects version 3 of the library, which compares all pairs of keys, and keeps an error for each equal pair.
func checkMaps(node *yamlv3.Node) error {
	if node.Kind == yamlv3.MappingNode {
		if keys := len(node.Content) / 2; keys > maxKeys {
			return exceeds("line %d: a map has %d keys, and the limit is %d: if it should be a list, begin each item with -",
				node.Line, keys, maxKeys)
		}

		lines := map[string]int{}
		for i := 0; i < len(node.Content); i += 2 {
			key := node.Content[i]
			if line, repeated := lines[key.Value]; repeated {
				return fmt.Errorf("line %d: mapping key %.100q already defined at line %d: remove one", key.Line, key.Value, line)
			}
			lines[key.Value] = key.Line
		}
	}

	for _, child := range node.Content {
		if err := checkMaps(child); err != nil {
			return err
		}
	}
	return nil
}
