package status

import (
	"io"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
)

// writeChangeControl names the active freezes, the broken glasses, the rules that are not in force, and the approvals
// that wait for a second person.
func writeChangeControl(out io.Writer, pages []page) {
	knows := bestInformed(pages)
	if knows == nil {
		return
	}
	for _, freeze := range knows.Changes.Freezes {
		plain.Line(out, "%s", freeze)
	}
	for _, g := range knows.Changes.BreakGlass {
		ends := "until"
		if !time.Now().Before(g.Until.Time) {
			ends = "ended at"
		}
		plain.Line(out, "BREAK-GLASS by %s %s %s: %s", g.User, ends, plain.Date(g.Until.Time), g.Reason)
	}
	for _, problem := range knows.Changes.Problems() {
		plain.Line(out, "%s", problem)
	}
	for _, first := range knows.Changes.Waiting {
		plain.Line(out, "%s", first)
	}
}
