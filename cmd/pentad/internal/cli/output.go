package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/internal/foundation/printable"
	"pentad.dev/pentad/process"
)

// format is the value of the flag -o.
type format string

const (
	formatText format = "text"
	formatJSON format = "json"
	formatYAML format = "yaml"
)

func (f *format) Type() string   { return "string" }
func (f *format) String() string { return string(*f) }

func (f *format) Set(value string) error {
	switch format(value) {
	case formatText, formatJSON, formatYAML:
		*f = format(value)
		return nil
	}
	return process.Usagef("--output: %q is not text, json or yaml", value)
}

// OutputFlag adds the flag -o. A wrong value is refused before the command runs.
func OutputFlag(cmd *cobra.Command) {
	value := formatText
	cmd.Flags().VarP(&value, "output", "o", "the `format`: text, json or yaml")
}

func formatOf(cmd *cobra.Command) format { return format(cmd.Flags().Lookup("output").Value.String()) }

// IsText reports whether a command with [OutputFlag] prints for people.
func IsText(cmd *cobra.Command) bool { return formatOf(cmd) == formatText }

// Print writes an answer to standard output, in the format that the command's [OutputFlag] names. write writes the format text. YAML has
// the same fields as JSON.
func Print[T any](cmd *cobra.Command, answer T, write func(io.Writer, T) error) error {
	out := cmd.OutOrStdout()
	switch formatOf(cmd) {
	case formatJSON:
		encoder := json.NewEncoder(out)
		encoder.SetIndent("", "  ")
		return encoder.Encode(answer)
	case formatYAML:
		data, err := YAML(answer)
		if err != nil {
			return err
		}
		_, err = out.Write(data)
		return err
	}
	return write(printable.Writer(out), answer)
}

// notInYAML matches the characters that JSON has as they are, and that a YAML parser refuses or takes for the end of a line.
var notInYAML = regexp.MustCompile(`[\x{7f}-\x{9f}\x{feff}\x{fffe}\x{ffff}]`)

// YAML encodes a value by its JSON tags. Unlike yaml.Marshal it accepts any text, such as an error that a registry sent.
func YAML(value any) ([]byte, error) {
	data, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return yaml.JSONToYAML(notInYAML.ReplaceAllFunc(data, func(character []byte) []byte {
		r, _ := utf8.DecodeRune(character)
		return fmt.Appendf(nil, `\u%04x`, r)
	}))
}

// Buffered lets write ignore the errors of its writes.
func Buffered[T any](write func(*bytes.Buffer, T)) func(io.Writer, T) error {
	return func(out io.Writer, answer T) error {
		b := &bytes.Buffer{}
		write(b, answer)
		_, err := b.WriteTo(out)
		return err
	}
}
