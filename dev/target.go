package dev

import (
	"slices"
	"strings"

	"pentad.dev/pentad/process"
)

// The kinds of targets.
const (
	kindRegion  = "region"
	kindCenter  = "center"
	kindProcess = "process"
)

// target is a region, a center or a process that a command names.
type target struct{ kind, name string }

func (t target) String() string { return t.kind + " " + t.name }

// contains reports whether a process belongs to the target.
func (t target) contains(spec Spec) bool { return slices.Contains(targetsOf(spec), t) }

// targetsOf returns the targets that a process belongs to, the largest first.
func targetsOf(spec Spec) []target {
	return []target{{kindRegion, spec.Region}, {kindCenter, spec.Center}, {kindProcess, spec.Name}}
}

// findTarget returns the target with a name, which may have the form KIND/NAME. The error is a process.UsageError.
func findTarget(specs []Spec, name string) (target, error) {
	var found []target
	var choices []string
	names := map[string][]string{}
	for _, spec := range specs {
		for _, t := range targetsOf(spec) {
			if slices.Contains(names[t.kind], t.name) {
				continue
			}
			names[t.kind] = append(names[t.kind], t.name)
			if full := t.kind + "/" + t.name; name == t.name || name == full {
				found, choices = append(found, t), append(choices, full)
			}
		}
	}
	switch len(found) {
	case 0:
		return target{}, process.Usagef("the estate has no region, center or process %.100q: use one of\n  regions: %s\n  centers: %s\n  processes: %s",
			name, list(names[kindRegion]), list(names[kindCenter]), list(names[kindProcess]))
	case 1:
		return found[0], nil
	}
	return target{}, process.Usagef("%q has several meanings: use %s", name, strings.Join(choices, " or "))
}

func list(names []string) string { return strings.Join(names, ", ") }
