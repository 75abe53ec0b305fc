//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"strings"
	"text/tabwriter"
)

// stepCalls has the calls during one step of a test, as "answered/made" for the name of each caller.
type stepCalls struct {
	during string
	calls  map[string]string
}

// logTable logs what settle has counted, with a row for each caller and a column for each step.
func (e *estate) logTable() {
	e.Helper()
	var text strings.Builder
	for i, step := range e.steps {
		fmt.Fprintf(&text, "%d: %s\n", i+1, step.during)
	}
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for i := range e.steps {
		fmt.Fprint(table, "\t", i+1)
	}
	for _, c := range e.callers {
		fmt.Fprint(table, "\n", c.name)
		for _, step := range e.steps {
			fmt.Fprint(table, "\t", step.calls[c.name])
		}
	}
	fmt.Fprintln(table)
	_ = table.Flush()
	e.Logf("calls that were answered, and all calls, while\n%s", &text)
}
