package main

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/stores"
)

// shownRed limits the red checks of one store in the status.
const shownRed = 3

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

// writeRedChecks writes the red checks of stores, with their remedies.
func writeRedChecks(out io.Writer, all []page) {
	knows := bestInformed(all)
	if knows == nil {
		return
	}
	shown := 0
	for _, s := range knows.Stores {
		if len(s.Red) == 0 {
			continue
		}
		if shown == 0 {
			fmt.Fprintln(out, "\nred checks of stores (see pentad store show NAME):")
		}
		if shown++; shown > shownLeft {
			fmt.Fprintln(out, "  - and more: see pentad store list")
			return
		}
		for _, line := range s.Red[:min(len(s.Red), shownRed)] {
			plain.Line(out, "  - store %s, %s", s.Name, line)
		}
		if more := len(s.Red) - shownRed; more > 0 {
			plain.Line(out, "  - store %s has %d more", s.Name, more)
		}
	}
}

// writeMaintenances writes the members of stores that are in maintenance, or should be.
func writeMaintenances(out io.Writer, all []page) {
	knows := bestInformed(all)
	if knows == nil {
		return
	}
	shown := 0
	for _, s := range knows.Stores {
		for _, member := range slices.Sorted(maps.Keys(s.Maintenance)) {
			if shown == 0 {
				fmt.Fprintln(out, "\nmaintenance of stores (see pentad store maintenance):")
			}
			if shown++; shown > shownLeft {
				fmt.Fprintln(out, "  - and more: see pentad store list")
				return
			}
			plain.Line(out, "  - store %s, member %s %s", s.Name, member, stores.DescribeMaintenance(s.Maintenance[member]))
		}
	}
}
