package tutorials

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// step is a command with the lines that its output must have.
type step struct {
	command string
	want    []string
}

// parse returns the steps of a page.
func parse(page string) ([]step, error) {
	var steps []step
	for _, block := range regexp.MustCompile("(?ms)^```console\n(.*?)\n```$").FindAllStringSubmatch(page, -1) {
		for i, line := range strings.Split(block[1], "\n") {
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				steps = append(steps, step{command: command})
			} else if i == 0 {
				return nil, fmt.Errorf("a console block begins with %q: must begin with a command", line)
			} else {
				last := &steps[len(steps)-1]
				last.want = append(last.want, line)
			}
		}
	}
	if len(steps) == 0 {
		return nil, errors.New("the page has no console block")
	}
	return steps, nil
}

// check returns an error if a line is missing from the output.
func (s step) check(output string) error {
	squeeze := func(line string) string { return strings.Join(strings.Fields(line), " ") }
	lines := strings.Split(output, "\n")
	for _, want := range s.want {
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(squeeze(want)), `\.\.\.`, ".*") + "$")
		i := slices.IndexFunc(lines, func(line string) bool { return pattern.MatchString(squeeze(line)) })
		if i < 0 {
			return fmt.Errorf("the output lacks the line %q", want)
		}
		lines = lines[i+1:]
	}
	return nil
}

func TestAnOutputMustHaveThePromisedLinesInOrder(t *testing.T) {
	steps, err := parse("text\n```console\n$ one\na  ... c\nd\n$ two\n```\n")
	if err != nil || len(steps) != 2 {
		t.Fatalf("got %v and error %v, want two steps", steps, err)
	}
	for output, want := range map[string]bool{"x\na b   c\ny\nd\n": true, "d\na b c\n": false, "a b c\nd e\n": false, "": false} {
		if err := steps[0].check(output); (err == nil) != want {
			t.Errorf("%q: got the error %v, want a match: %t", output, err, want)
		}
	}
}
