// Package transcript reads the console blocks of a page of the manual, and compares outputs with them.
package transcript

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Step is a command with the lines that its output must have.
type Step struct {
	Command string
	Want    []string
}

// Parse returns the steps of a page.
func Parse(page string) ([]Step, error) {
	var steps []Step
	for _, block := range regexp.MustCompile("(?ms)^```console\n(.*?)\n```$").FindAllStringSubmatch(page, -1) {
		for i, line := range strings.Split(block[1], "\n") {
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				steps = append(steps, Step{Command: command})
			} else if i == 0 {
				return nil, fmt.Errorf("a console block begins with %q: must begin with a command", line)
			} else if last := &steps[len(steps)-1]; strings.HasSuffix(last.Command, `\`) {
				last.Command += "\n" + line
			} else {
				last.Want = append(last.Want, line)
			}
		}
	}
	if len(steps) == 0 {
		return nil, errors.New("the page has no console block")
	}
	return steps, nil
}

// Check returns an error if a line is missing from the output. The number of spaces doesn't matter, and "..." matches any text.
func (s Step) Check(output string) error {
	squeeze := func(line string) string { return strings.Join(strings.Fields(line), " ") }
	lines := strings.Split(output, "\n")
	for _, want := range s.Want {
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(squeeze(want)), `\.\.\.`, ".*") + "$")
		i := slices.IndexFunc(lines, func(line string) bool { return pattern.MatchString(squeeze(line)) })
		if i < 0 {
			return fmt.Errorf("the output lacks the line %q", want)
		}
		lines = lines[i+1:]
	}
	return nil
}
