package status

import (
	"fmt"
	"io"
	"strings"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/internal/foundation/elide"
)

// writeOutages writes which users can't write and which services fail, since when, and what to do.
func writeOutages(out io.Writer, found answers.Outages, now time.Time) {
	users := overview.UsersOf(found)
	if found.Unknown != "" {
		plain.Line(out, "users: UNKNOWN, because %s", found.Unknown)
	} else if len(found.List) == 0 {
		plain.Line(out, "users: no outage%s", evidenceOf(found))
	}
	writeOutageGroup(out, "DATA AT RISK", users.TwoWriters, now)
	writeOutageGroup(out, "USERS CAN'T WRITE", users.Down, now)
	writeOutageGroup(out, "UNKNOWN whether users can write", users.Unknown, now)
	writeOutageGroup(out, "SERVICES IN TROUBLE", users.Services, now)
	for _, unseen := range found.Unseen {
		plain.Line(out, "%s", unseen)
	}
	if len(found.Vacant) > 0 {
		plain.Line(out, "services without any instance: %s", plain.Few(found.Vacant, shownLeft))
	}
}

// evidenceOf says what the absence of outages rests on.
func evidenceOf(found answers.Outages) string {
	parts := overview.Evidence(found)
	if overview.CallsUnknown(found) {
		return " is known: " + strings.Join(parts, ", ") + "; whether calls fail is unknown, because " + found.CallsUnknown
	}
	return ": " + strings.Join(parts, ", ")
}

// writeOutageGroup writes a heading, a line for each outage, and each remedy once.
func writeOutageGroup(out io.Writer, heading string, g overview.Group, now time.Time) {
	if len(g.Outages) == 0 {
		return
	}
	plain.Line(out, "%s since %s (%s ago):", heading, g.Since.UTC().Format(time.DateTime+" UTC"), max(0, now.Sub(g.Since)).Round(time.Second))
	for _, o := range g.Outages {
		plain.Line(out, "  - %s: %s", o.Subject(), o.Message)
	}
	if g.More > 0 {
		fmt.Fprintf(out, "  - %s: -o json lists all\n", elide.More(g.More))
	}
	for _, remedy := range g.Remedies {
		plain.Line(out, "  => %s", remedy)
	}
}
