package status

import (
	"fmt"
	"io"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
)

// writeStoresVerdict writes in one line whether the stores with keepers could change sides.
func writeStoresVerdict(out io.Writer, all []page) {
	knows := bestInformed(all)
	if knows == nil || len(knows.Stores) == 0 {
		return
	}
	var red []string
	yellow := 0
	for _, s := range knows.Stores {
		if len(s.Red) > 0 {
			red = append(red, s.Name)
		} else if s.Yellow > 0 {
			yellow++
		}
	}
	counts := fmt.Sprintf("%d green, %d yellow", len(knows.Stores)-yellow-len(red), yellow)
	if len(red) == 0 {
		plain.Line(out, "prechecks of stores: %s, none red", counts)
		return
	}
	plain.Line(out, "prechecks of stores: %s, %d RED: %s", counts, len(red), plain.Few(red, shownLeft))
}
