package vm

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
)

// tree is a part of the file: a map, a list, a scalar, or nothing. Its methods check it strictly. They add every mistake to errs,
// with the path, the value and what would be right, so that the user can correct all of them at once.
type tree struct {
	path  *field.Path
	value any
	errs  *field.ErrorList
}

// decode reads one YAML or JSON document. Its errors are about the syntax, and name the line.
func decode(data []byte) (any, error) {
	document, err := decodeNode(data)
	if err != nil {
		return nil, err
	}
	value, err := yamlfile.Value(document)
	if err != nil {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "yaml: "))
	}
	return value, nil
}

func decodeNode(data []byte) (*yaml.Node, error) {
	var document *yaml.Node
	for next, err := range yamlfile.Large().Trees(data) {
		if document != nil {
			return nil, errors.New("the file has more than one YAML document: write all services into one")
		}
		if err != nil {
			return nil, process.ExplainYAML(data, err)
		}
		document = next
	}
	if document == nil {
		return nil, errors.New("the file is empty: to have no services, write services: []")
	}

	keepZeros(document)
	return document, nil
}

// keepZeros turns numbers with a leading zero into strings, so that they are refused. YAML 1.1 reads 010333 as octal, which is
// 4315; that is never the port that the user means.
func keepZeros(n *yaml.Node) {
	if n.Kind == yaml.ScalarNode && (n.Tag == "!!int" || n.Tag == "!!float") && leadingZero(n.Value) {
		n.Tag = "!!str"
	}
	for _, part := range n.Content {
		keepZeros(part)
	}
}

// leadingZero reports whether text is a decimal number with a leading zero.
func leadingZero(text string) bool {
	digits := strings.TrimLeft(text, "+-")
	return len(digits) > 1 && digits[0] == '0' && strings.Trim(digits, "0123456789_") == ""
}

func (t tree) refuse(want string) {
	*t.errs = append(*t.errs, field.Invalid(t.path, show(t.value), want))
}

// show returns a value as an error message shows it. A long value is cut.
func show(value any) any {
	switch value.(type) {
	case string, int, int64, uint64, float64, bool:
		return value
	}
	text, err := json.Marshal(value)
	if err != nil {
		text = fmt.Append(nil, value)
	}
	if len(text) > 60 {
		text = append(text[:60:60], "..."...)
	}
	return string(text)
}

// fields checks that t is a map that has only known fields, and returns it. False: it is not a map.
func (t tree) fields(known ...string) (map[string]any, bool) {
	have, ok := t.value.(map[string]any)
	if !ok {
		t.refuse("must be a map with the fields " + strings.Join(known, ", "))
		return nil, false
	}
	for _, name := range slices.Sorted(maps.Keys(have)) {
		if !slices.Contains(known, name) {
			at := t.child(name)
			*t.errs = append(*t.errs, field.Invalid(at.path, show(at.value),
				"unknown field; known fields: "+strings.Join(known, ", ")))
		}
	}
	return have, true
}

// child returns the field of a map with this name. Its value is nil if the field is missing.
func (t tree) child(name string) tree {
	have, _ := t.value.(map[string]any)
	path := field.NewPath(name)
	if t.path != nil {
		path = t.path.Child(name)
	}
	return tree{path, have[name], t.errs}
}

// list returns the items of a list. A missing list is an error, because a file that was cut off must not count as an empty list.
func (t tree) list() []tree {
	items, ok := t.value.([]any)
	if !ok {
		if t.value == nil {
			*t.errs = append(*t.errs, field.Required(t.path, "write [] for an empty list"))
		} else {
			t.refuse("must be a list")
		}
		return nil
	}
	trees := make([]tree, len(items))
	for i, item := range items {
		trees[i] = tree{t.path.Index(i), item, t.errs}
	}
	return trees
}

// text returns a string, or absent if there is no value.
func (t tree) text(absent string) string {
	if t.value == nil {
		return absent
	}
	s, ok := t.value.(string)
	if !ok {
		t.refuse("must be a string: put it in quotes")
	}
	return s
}

// texts returns a map of strings, or nil if there is no value.
func (t tree) texts() map[string]string {
	if t.value == nil {
		return nil
	}
	have, ok := t.value.(map[string]any)
	if !ok {
		t.refuse("must be a map of strings")
	}
	texts := make(map[string]string, len(have))
	for _, name := range slices.Sorted(maps.Keys(have)) {
		texts[name] = tree{t.path.Key(name), have[name], t.errs}.text("")
	}
	return texts
}

// name returns a string, which is required and must be valid.
func (t tree) name(validate func(*field.Path, string) field.ErrorList) string {
	s := t.text("")
	if _, isText := t.value.(string); isText || t.value == nil {
		*t.errs = append(*t.errs, validate(t.path, s)...)
	}
	return s
}

// number returns a whole number from low to high, or absent if there is no value.
func (t tree) number(low, high, absent int) int {
	if t.value == nil {
		return absent
	}
	n, ok := t.value.(int)
	if !ok || n < low || n > high {
		want := fmt.Sprintf("must be a whole number from %d to %d", low, high)
		if text, _ := t.value.(string); leadingZero(text) {
			want += ", without a leading zero"
		} else if _, isFloat := t.value.(float64); isFloat {
			want += ", without a decimal point or an exponent"
		}
		t.refuse(want)
		return absent
	}
	return n
}

// duration returns a duration from low to high, or absent if there is no value.
func (t tree) duration(low, high, absent time.Duration) time.Duration {
	if t.value == nil {
		return absent
	}
	s, _ := t.value.(string)
	d, err := time.ParseDuration(s)
	if err != nil || d < low || d > high {
		t.refuse(fmt.Sprintf("must be a duration from %s to %s, such as 1s or 500ms", low, high))
		return absent
	}
	return d
}

// choice returns the value for one of the words. If there is no value, it uses the word absent.
func choice[T any](t tree, absent string, words map[string]T) T {
	word := t.text(absent)
	if value, ok := words[word]; ok {
		return value
	}
	var zero T
	if _, isText := t.value.(string); isText || t.value == nil {
		*t.errs = append(*t.errs, field.NotSupported(t.path, word, slices.Sorted(maps.Keys(words))))
	}
	return zero
}
