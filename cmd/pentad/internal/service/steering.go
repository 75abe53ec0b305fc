package service

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// steeringText says which TrafficShift steers a service, and which calls it drops. It is empty without a shift.
func steeringText(s *answers.Service) string {
	if s.Steering == nil {
		return ""
	}
	text := s.Steering.Shift + " chooses the center, before the policy"
	switch {
	case len(s.Steering.Rows) == 0:
		text = s.Steering.Shift + " runs, and has no weights now"
	case s.Unitization != "":
		text = s.Steering.Shift + " chooses among the active cells of each unit"
	}
	var drops []string
	for _, importance := range slices.Backward(slices.Sorted(maps.Keys(s.Steering.Drops))) {
		drops = append(drops, fmt.Sprintf("%v%% of importance %d", s.Steering.Drops[importance], importance))
	}
	if len(drops) > 0 {
		text += "; callers drop " + strings.Join(drops, ", ")
	}
	return text + ": pentad shift explain " + s.Steering.Shift
}

// writeSteering writes the table of the shift.
func writeSteering(out io.Writer, s *answers.Service) error {
	if s.Steering == nil {
		return nil
	}
	var rows, others [][]string
	for _, from := range slices.Sorted(maps.Keys(s.Steering.Rows)) {
		var parts []string
		for _, to := range slices.Sorted(maps.Keys(s.Steering.Rows[from])) {
			parts = append(parts, fmt.Sprintf("%s %v%%", to, s.Steering.Rows[from][to]))
		}
		if from == v1alpha1.OtherCenters {
			others = [][]string{{"other centers", strings.Join(parts, ", ")}}
		} else {
			rows = append(rows, []string{from, strings.Join(parts, ", ")})
		}
	}
	return plain.Section(out, []string{"SHIFTED FROM", "TO CENTERS"}, append(rows, others...))
}
