package status

import (
	"fmt"
	"io"
	"strings"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/server"
)

// shownLeft is the length of lists of units, services and policies.
const shownLeft = 10

// bestInformed returns the status of the leader, or else of the server with the newest state. Nil: no server answered.
func bestInformed(all []page) *server.Status { return serverPages(all).Best() }

// writeShifts writes the traffic shifts that are approved and have not ended.
func writeShifts(out io.Writer, all []page) {
	knows := bestInformed(all)
	if knows == nil || len(knows.Shifts) == 0 {
		return
	}
	fmt.Fprintln(out, "\ntraffic shifts (see pentad shift explain NAME):")
	for _, s := range knows.Shifts {
		phase := string(s.Phase)
		if s.Drops {
			phase += ", drops calls"
		}
		fmt.Fprintf(out, "  - %s (%s): %s\n", s.Name, phase, strings.Map(plain.Printed, s.Message))
	}
}
