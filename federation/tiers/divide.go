package tiers

import (
	"maps"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Part is the part of some calls that goes to chosen instances. Its weight is relative to those of the other parts.
type Part struct {
	Choice
	Weight uint32
}

// Divide divides calls among the subsets of a split, and the part of each among weighted centers. It uses the first of the splits that
// can take calls, and otherwise the usual instances. reach says how well chosen instances can be reached. The result is never empty.
func Divide(reach func(Choice) Reach, centers map[string]int32, splits ...[]v1alpha1.Subset) []Part {
	for _, split := range append(splits, []v1alpha1.Subset{{}}) {
		for _, centers := range []map[string]int32{centers, {"": 1}} {
			if parts := weigh(reach, split, centers); len(parts) > 0 {
				return parts
			}
		}
	}
	return []Part{{Weight: 1}}
}

// weigh leaves out the choices that can be reached worse than another one, or than the usual instances. So the result may be empty.
func weigh(reach func(Choice) Reach, split []v1alpha1.Subset, centers map[string]int32) (parts []Part) {
	best, choices := min(reach(Choice{}), ReachUnhealthy), make([][]Choice, len(split))
	for i, subset := range split {
		for _, center := range slices.Sorted(maps.Keys(centers)) {
			if subset.Share() > 0 && centers[center] > 0 {
				c := Choice{Labels: subset.Selector(), Center: center}
				choices[i], best = append(choices[i], c), min(best, reach(c))
			}
		}
	}
	const scale = 10_000 // a TrafficShift has weights in 0.01 %
	for i, subset := range split {
		usable, sum := slices.DeleteFunc(choices[i], func(c Choice) bool { return reach(c) > best }), int64(0)
		for _, c := range usable {
			sum += int64(centers[c.Center])
		}
		for _, c := range usable {
			parts = append(parts, Part{c, uint32(max(1, scale*int64(subset.Share())*int64(centers[c.Center])/sum))})
		}
	}
	return parts
}
