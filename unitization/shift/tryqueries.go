package shift

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
)

// NotTried is the reason of a query's verdict before the start, until an agent reports a result.
const NotTried = reason.CheckNotTriedText

// tryQuery judges a query before the start. It is good only if every result is, because one center without a result can stop the ramp.
func tryQuery(check v1alpha1.ShiftCheck, readings map[string]reading, gaining []string) Verdict {
	if len(readings) == 0 {
		return Verdict{Unknown, NotTried}
	}
	var values []string
	for _, center := range slices.Sorted(maps.Keys(readings)) {
		r := readings[center]
		if r.problem != "" {
			return Verdict{Unknown, fmt.Sprintf("in %s: %s", center, r.problem)}
		}
		if outside(check, r.value) > 0 {
			return Verdict{Bad, fmt.Sprintf("in %s the query gives %.4g already", center, r.value)}
		}
		values = append(values, fmt.Sprintf("%.4g in %s", r.value, center))
	}
	for _, center := range gaining {
		if _, ok := readings[center]; !ok {
			return Verdict{Unknown, fmt.Sprintf("in %s, which gains load, %s", center, NotTried)}
		}
	}
	return Verdict{Good, "the query gives " + strings.Join(values, ", ")}
}

// gaining returns the centers that get more load at the goal than now.
func (r *run) gaining() (centers []string) {
	now, goal := r.present(), r.atGoal()
	for _, spec := range r.spec.Services {
		for center, gain := range goal[spec.Name].above(now[spec.Name]).sorted() {
			if gain > noShare {
				centers = append(centers, center)
			}
		}
	}
	return centers
}

// tries reports whether agents run a check although the shift hasn't begun.
func tries(o *v1alpha1.TrafficShift, check v1alpha1.ShiftCheck) bool {
	return o.Status.TriesQueries && check.Query != ""
}
