package pack

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"

	kjson "sigs.k8s.io/json"

	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
)

// parse calls add for each document of a JSON or YAML stream.
func parse(budget *yamlfile.Budget, text []byte, add func(line int, value any) error) error {
	documents, err := budget.Documents(text)
	if err != nil {
		return explain(text, err)
	}
	for _, d := range documents {
		var value any
		duplicates, err := kjson.UnmarshalStrict(d.JSON, &value)
		if err = errors.Join(append(duplicates, err)...); err == nil {
			err = add(d.Line, value)
		}
		if err != nil {
			return explain(text, fmt.Errorf("line %d: %w", d.Line, err))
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
	if _, limit := errors.AsType[*yamlfile.LimitError](err); limit {
		return err
	}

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
