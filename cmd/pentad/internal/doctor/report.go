package doctor

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
)

// ErrUnknown means that no check failed, but some could not be made.
var ErrUnknown = exit.Errorf(exit.Unknown, "some checks could not be made")

type result string

const (
	passed  result = "ok"
	warning result = "warning"
	unknown result = "unknown"
	failed  result = "failed"
)

// results returns all results, the worst last.
func results() []result { return []result{passed, warning, unknown, failed} }

// shown limits the names in one message.
const shown = 8

type finding struct {
	Check   string `json:"check"`
	Subject string `json:"subject"`
	Result  result `json:"result"`
	Message string `json:"message"`
	Remedy  string `json:"remedy,omitempty"`
}

type report struct {
	// Result is the worst of the findings.
	Result   result    `json:"result"`
	Findings []finding `json:"findings"`
	// NotChecked lists what this command doesn't check.
	NotChecked []string `json:"notChecked"`
}

// topic adds the findings of one check of one subject to a report.
type topic struct {
	report         *report
	check, subject string
}

func (r *report) on(check, subject string) topic { return topic{r, check, subject} }

func (t topic) ok(format string, args ...any) { t.add(passed, fmt.Sprintf(format, args...), "") }

func (t topic) add(is result, message, remedy string) {
	r, f := t.report, finding{t.check, t.subject, is, message, remedy}
	if !slices.Contains(r.Findings, f) { // servers report many things alike
		r.Findings = append(r.Findings, f)
	}
	if slices.Index(results(), is) > slices.Index(results(), r.Result) {
		r.Result = is
	}
}

// see names a section of the troubleshooting guide.
func see(anchor string) string { return "see docs/troubleshooting.md#" + anchor }

func (r *report) err() error {
	switch r.Result {
	case failed:
		return errors.New("some checks failed")
	case unknown:
		return ErrUnknown
	}
	return nil
}

// writeReport writes the worst findings last, where they stay on the screen.
func writeReport(out io.Writer, r *report) error {
	count := map[result]int{}
	for _, is := range results() {
		for _, f := range r.Findings {
			if f.Result != is {
				continue
			}
			count[is]++
			plain.Line(out, "%-8s %-13s %s: %s", f.Result, f.Check, f.Subject, f.Message)
			if f.Remedy != "" {
				plain.Line(out, "%22s %s", "=>", f.Remedy)
			}
		}
	}
	fmt.Fprintln(out)
	for _, what := range r.NotChecked {
		plain.Line(out, "not checked: %s", what)
	}
	_, err := fmt.Fprintf(out, "%d failed, %d unknown, %d with a warning, %d ok\n", count[failed], count[unknown], count[warning], count[passed])
	return err
}
