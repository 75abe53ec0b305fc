package process

import (
	"bytes"
	stdjson "encoding/json"
	"errors"
	"fmt"
	"net"
	"strings"

	"sigs.k8s.io/json"

	"pentad.dev/pentad/internal/foundation/yamlfile"
)

// UsageError is a mistake of the user, such as a wrong flag, file or folder. Nothing was started or changed, and the command exits
// with status 2.
type UsageError struct{ Err error }

func (e *UsageError) Error() string { return e.Err.Error() }
func (e *UsageError) Unwrap() error { return e.Err }

// Usagef returns a UsageError with a formatted message.
func Usagef(format string, args ...any) error { return &UsageError{fmt.Errorf(format, args...)} }

// Validator is a configuration that can check itself. Its errors name the field and the value.
type Validator interface{ Validate() error }

// LoadConfig reads a YAML or JSON file strictly into config. It refuses unknown and repeated fields, fields in the wrong case, and
// a second document. Every error is a UsageError.
func LoadConfig(path string, config Validator) error {
	data, err := yamlfile.Read(path)
	if err != nil {
		return &UsageError{err}
	}
	return ParseConfig(path, data, config)
}

// ParseConfig is LoadConfig for the content of a file. path is only used in messages.
func ParseConfig(path string, data []byte, config Validator) error {
	text, err := yamlfile.Default().StrictJSON(data)
	if err != nil {
		return Usagef("%s: %w", path, ExplainYAML(data, err))
	}
	if line := secondDocument(data); line > 0 {
		return Usagef("%s: line %d begins a second YAML document: put all fields into one document, or move the second one to another file", path, line)
	}
	strict, err := json.UnmarshalStrict(text, config)
	var typed *stdjson.UnmarshalTypeError
	if errors.As(err, &typed) && typed.Field != "" {
		err = FieldError{typed.Field, wrongType(typed)}
	} else if at := wrongField(text, config, err); at != "" {
		err = fmt.Errorf("%s: %w", at, err)
	}
	if err := errors.Join(append(strict, err)...); err != nil {
		return Usagef("%s: %w", path, err)
	}
	if err := config.Validate(); err != nil {
		return Usagef("%s: %w", path, err)
	}
	return nil
}

// ExplainYAML returns a parser's error about data. It adds the line of a likely cause that comes from copying a web page, because parsers name
// neither.
func ExplainYAML(data []byte, err error) error {
	if _, limit := errors.AsType[*yamlfile.LimitError](err); limit {
		return err
	}

	message, number := strings.TrimPrefix(strings.TrimPrefix(err.Error(), "error converting YAML to JSON: "), "yaml: "), 0
	for line := range bytes.Lines(data) {
		switch number++; {
		case bytes.HasPrefix(line, []byte("```")):
			return fmt.Errorf("%s (line %d is a code fence of Markdown: remove it)", message, number)
		case bytes.ContainsRune(line, '\u00a0'):
			return fmt.Errorf("%s (line %d has a no-break space, U+00A0: replace it by a plain space)", message, number)
		}
	}
	return errors.New(message)
}

// secondDocument returns the line at which a second YAML document begins, or 0 if there is none. An empty document doesn't count.
func secondDocument(data []byte) int {
	first := true
	for document, err := range yamlfile.Default().Trees(data) {
		// A document that exceeds a limit has content too.
		parsed := err == nil || document != nil && len(document.Content) > 0
		if !first && parsed && document.Content[0].Tag != "!!null" {
			return document.Line
		}
		first = false
	}
	return 0
}

// Required returns an error if the value of a field is empty.
func Required(field, value string) error {
	if value == "" {
		return fmt.Errorf("%s: must not be empty", field)
	}
	return nil
}

// Address returns an error if the value of a field is not host:port.
func Address(field, value string) error {
	host, port, err := net.SplitHostPort(value)
	if err != nil || host == "" || port == "" {
		return fmt.Errorf("%s: %q is not host:port", field, value)
	}
	return nil
}
