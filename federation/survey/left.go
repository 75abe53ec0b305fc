package survey

import (
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/answers"
)

// Left describes what stays in centers that are drained, or that would be.
type Left = answers.DrainOutlook

// Left returns what would stay in some centers if all of them were drained. They must be among the centers given to
// New.
func (s *Survey) Left(centers []string) Left {
	left := Left{Centers: centers}
	for _, name := range s.catalog.Names() {
		service, _ := s.catalog.Service(name)
		if service.Units != nil || !slices.ContainsFunc(centers, func(c string) bool { return runsIn(service, c) }) {
			continue
		}
		var stranded []string
		for _, from := range s.callers {
			if seen := service.SeenFrom(from.Network); from.Serves(seen) && !from.ServesWithout(seen, centers) {
				stranded = append(stranded, from.Center)
			}
		}
		if len(stranded) == 0 {
			left.Moved++
			continue
		}
		slices.Sort(stranded)
		stranded = slices.Compact(stranded)
		left.Services = append(left.Services, fmt.Sprintf("service %s: callers in %s find no healthy endpoint elsewhere", name,
			strings.Join(stranded, ", ")))
	}
	left.Units = s.units(centers)
	return left
}

func (s *Survey) drained(center string) bool {
	c, ok := s.declared.Center(center)
	if !ok {
		return false
	}
	_, drained := c.Drained()
	return drained
}

// units returns the units whose active cells are all in the centers, and the stores with their primary there.
func (s *Survey) units(centers []string) (all []string) {
	for u := range s.declared.Unitizations() {
		shards := map[string]int32{}
		for _, r := range u.Status.Ranges {
			there, elsewhere := false, false
			for _, cell := range r.Cells {
				_, center, _ := strings.Cut(cell, ".")
				there = there || slices.Contains(centers, center)
				elsewhere = elsewhere || !slices.Contains(centers, center) && !s.drained(center)
			}
			if there && !elsewhere {
				shards[r.Unit] += r.To - r.From + 1
			}
		}
		for _, unit := range u.Spec.Units {
			if n := shards[unit.Name]; n > 0 {
				all = append(all, fmt.Sprintf("unit %s of unitization %s: %d shards", unit.Name, u.Name, n))
			}
		}
	}
	for store := range s.declared.Stores() {
		if slices.Contains(centers, store.Status.Primary) {
			all = append(all, fmt.Sprintf("store %s: its primary is in %s", store.Name, store.Status.Primary))
		}
	}
	return all
}
