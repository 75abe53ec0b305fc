package load

import (
	"fmt"
	"slices"
	"strings"
)

// maxUnmatched limits each list of names in a relay's record, and maxShown the names in a message.
const maxUnmatched, maxShown = 100, 3

// Unmatched names the data planes that use a relay for only one purpose.
type Unmatched struct {
	// Served only get their clusters from the relay, and Reporting only report to it.
	Served, Reporting []string
}

// firstNames returns the names that a record keeps: shortened, sorted, and at most maxUnmatched.
func firstNames(all []string) (names []string) {
	for _, name := range all {
		names = append(names, strings.ToValidUTF8(name[:min(len(name), maxName)], ""))
	}
	slices.Sort(names)
	return names[:min(len(names), maxUnmatched)]
}

// missing returns the end of a sentence that names data planes of a center that report to no relay. It is empty if no name is certain.
func (s *sums) missing(center string) string {
	var names []string
	var reporting [][]string
	for _, r := range s.relays {
		if u := r.status.Unmatched; u != nil {
			if reporting = append(reporting, u.Reporting); r.status.Center == center {
				names = append(names, u.Served...)
			}
		}
	}
	slices.Sort(names)
	var shown []string
	for _, name := range slices.Compact(names) {
		if slices.ContainsFunc(reporting, func(list []string) bool {
			at, found := slices.BinarySearch(list, name)
			return found || at == maxUnmatched // a full list says nothing about later names
		}) {
			continue
		}
		if len(shown) == maxShown {
			shown = append(shown, "and others")
			break
		}
		shown = append(shown, fmt.Sprintf("%q", name))
	}
	if len(shown) == 0 {
		return ""
	}
	return ": reports are missing from " + strings.Join(shown, ", ")
}
