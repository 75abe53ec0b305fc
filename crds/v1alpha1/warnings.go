package v1alpha1

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Warnings returns warnings about a valid object for the operator. old is nil for a creation. services are the names of the
// services that clusters export.
func Warnings(object, old Object, lookup Lookup, services []string) (all []string) {
	if len(object.GetOwnerReferences()) > 0 && (old == nil || len(old.GetOwnerReferences()) == 0) {
		all = append(all, "metadata.ownerReferences: has no effect, unless the owner is of a kind that creates such objects")
	}
	switch o := object.(type) {
	case *Center:
		var regions []string
		for c := range lookup.Centers() {
			if c.Name == o.Name {
				continue
			}
			if c.Spec.Region == o.Spec.Region {
				return all
			}
			regions = append(regions, c.Spec.Region)
		}
		all = append(all, mistyped("spec.region", o.Spec.Region, regions)...)
	case *ServicePolicy:
		all = append(all, mistyped("spec.service", o.Spec.Service, services)...)
	case *Store:
		was, _ := old.(*Store)
		all = append(all, storeWarnings(o, was)...)
	case *Switchover:
		if old == nil {
			all = append(all, StoresLeftBehind(&o.Spec, lookup)...)
		}
		if old == nil && o.Spec.Mode == SwitchoverDrill && !o.Spec.DryRun {
			all = append(all, "spec.mode: Drill moves the writers, as Planned does: to see what would happen, set spec.dryRun: true")
		}
		if was, ok := old.(*Switchover); ok && was.Status.Phase.Ended() {
			all = append(all, RunsOnce(was))
		}
		if old == nil && !o.Spec.DryRun {
			all = append(all, shiftsBeside(lookup)...)
		}
	case *TrafficShift:
		if was, ok := old.(*TrafficShift); ok && was.Status.Phase.Ended() {
			all = append(all, fmt.Sprintf("traffic shift %q has ended (%s), and each runs once: create another one", was.Name, was.Status.Phase))
		}
	}
	return all
}

// shiftsBeside returns a warning about each running shift that a new switchover affects.
func shiftsBeside(lookup Lookup) (all []string) {
	for shift := range ShiftsOf(lookup) {
		switch {
		case shift.Status.Shards.Moved != "":
			all = append(all, fmt.Sprintf("traffic shift %q has moved shards out: if this switchover changes their units, you must move them back "+
				"at the end of the shift", shift.Name))
		case shift.Status.Phase == ShiftPreparing || shift.Status.Phase == ShiftRamping:
			all = append(all, fmt.Sprintf("traffic shift %q is running: its ramp waits while this switchover runs", shift.Name))
		}
	}
	return all
}

// RunsOnce returns a message that says how a switchover ended, and how to start another one like it.
func RunsOnce(s *Switchover) string {
	at := ""
	if n := len(s.Status.History); n > 0 {
		at = " at " + s.Status.History[n-1].Time.UTC().Format("2006-01-02 15:04:05 UTC")
	}
	return fmt.Sprintf("switchover %q ended%s (%s), and each runs once: to move units again, create another one: "+
		"kubectl create -f FILE, with metadata.generateName in place of metadata.name", s.Name, at, s.Status.Phase)
}

// mistyped returns a warning if a name is unknown, but looks almost like a known one.
func mistyped(path, name string, known []string) []string {
	if slices.Contains(known, name) {
		return nil
	}
	alike := Alike(name, known)
	if len(alike) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s: %q is not known yet: did you mean %q?", path, name, alike[0])}
}

// Alike returns the known names that differ from name by a letter or two, the most similar first.
func Alike(name string, known []string) (alike []string) {
	distances, lower, most := map[string]int{}, strings.ToLower(name), min(2, len(name)/3)
	for _, k := range known {
		if d := distance(lower, strings.ToLower(k), most); d <= most {
			distances[k] = d
		}
	}
	return slices.SortedFunc(maps.Keys(distances), func(a, b string) int {
		return cmp.Or(cmp.Compare(distances[a], distances[b]), cmp.Compare(a, b))
	})
}

// distance returns how many letters must be added, removed, changed or swapped with their neighbor to turn a into b (the distance
// of Damerau and Levenshtein). If that is more than most, it returns any number above most.
func distance(a, b string, most int) int {
	if max(len(a), len(b))-min(len(a), len(b)) > most {
		return most + 1
	}
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	if a == "" || b == "" || most == 0 {
		return max(len(a), len(b))
	}
	rest := min(distance(a[1:], b[1:], most-1), distance(a[1:], b, most-1), distance(a, b[1:], most-1))
	if len(a) > 1 && len(b) > 1 && a[0] == b[1] && a[1] == b[0] {
		rest = min(rest, distance(a[2:], b[2:], most-1))
	}
	return 1 + rest
}
