package pack

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"

	yamlv2 "go.yaml.in/yaml/v2"
	yamlv3 "go.yaml.in/yaml/v3"
	kjson "sigs.k8s.io/json"

	"pentad.dev/pentad/process"
)

// rawDocument is a document as JSON, with its first line.
type rawDocument struct {
	line int
	text json.RawMessage
}

// parse calls add for each document of a JSON or YAML stream.
func parse(text []byte, add func(line int, value any) error) error {
	documents, err := splitJSON(text)
	if err != nil {
		documents, err = splitYAML(text)
	}
	if err != nil {
		return explain(text, err)
	}
	for _, d := range documents {
		var value any
		duplicates, err := kjson.UnmarshalStrict(d.text, &value)
		if err = errors.Join(append(duplicates, err)...); err == nil {
			err = add(d.line, value)
		}
		if err != nil {
			return explain(text, fmt.Errorf("line %d: %w", d.line, err))
		}
	}
	return nil
}

var (
	slashComment = regexp.MustCompile(`(?m)^[ \t]*//`)
	tabIndent    = regexp.MustCompile(`(?m)^ *\t+[\w-]`)
)

// explain adds a likely cause that the parsers don't name.
func explain(text []byte, err error) error {
	err = process.ExplainYAML(text, err)
	line := func(at []int) int { return 1 + bytes.Count(text[:at[0]], []byte("\n")) }
	if at := slashComment.FindIndex(text); at != nil {
		return fmt.Errorf("%w (line %d begins with //, which is no comment in JSON or YAML)", err, line(at))
	}
	if at := tabIndent.FindIndex(text); at != nil {
		return fmt.Errorf("%w (line %d is indented with a tab, but YAML needs spaces)", err, line(at))
	}
	return err
}

func splitJSON(text []byte) (documents []rawDocument, err error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	line, counted := 1, 0
	for {
		var raw json.RawMessage
		if err := decoder.Decode(&raw); err == io.EOF {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		start := int(decoder.InputOffset()) - len(raw)
		line, counted = line+bytes.Count(text[counted:start], []byte("\n")), start
		documents = append(documents, rawDocument{line, raw})
	}
}

// splitYAML reads the text with two parsers. Version 2 gives the values that kubectl sees, such as true for "yes". Only version 3 tells lines.
func splitYAML(text []byte) (documents []rawDocument, err error) {
	values, nodes := yamlv2.NewDecoder(bytes.NewReader(text)), yamlv3.NewDecoder(bytes.NewReader(text))
	left := maxInput
	for {
		var node yamlv3.Node
		if err := nodes.Decode(&node); err == io.EOF {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		if err := checkKeys(&node); err != nil {
			return nil, err
		}
		var value any
		if err := values.Decode(&value); err != nil {
			return nil, err
		}
		line := node.Content[0].Line
		if value = withTextKeys(value, &left); left < 0 {
			return nil, fmt.Errorf("line %d: aliases expand the input to more than %d MiB: use fewer", line, maxInput>>20)
		}
		raw, err := json.Marshal(value)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
		documents = append(documents, rawDocument{line, raw})
	}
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

// withTextKeys converts YAML's maps to those of JSON, and subtracts the bytes of all texts from left.
func withTextKeys(value any, left *int) any {
	switch value := value.(type) {
	case string:
		*left -= len(value)
	case []any:
		for i := range value {
			value[i] = withTextKeys(value[i], left)
		}
	case map[any]any:
		fields := map[string]any{}
		for key, field := range value {
			if key = withTextKeys(key, left); *left >= 0 {
				fields[fmt.Sprint(key)] = withTextKeys(field, left)
			}
		}
		return fields
	}
	return value
}
