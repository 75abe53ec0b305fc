//go:build planted

package guard

import "fmt"

// Plant breaks a rule on purpose. No released program contains it. Only simulations that show which planted bugs they find are
// built with its tag.
func (c *Config) Plant(rule string) {
	planted, ok := map[string]breakage{
		"brokenForever":           brokenForever,
		"brokenCountsFromAnswer":  brokenCountsFromAnswer,
		"brokenMonotonicOnly":     brokenMonotonicOnly,
		"brokenClosedWithFlights": brokenClosedWithFlights,
		"brokenCountsAfterCheck":  brokenCountsAfterCheck,
		"brokenGoesBack":          brokenGoesBack,
		"brokenFirstShard":        brokenFirstShard,
		"brokenUndeclaredReads":   brokenUndeclaredReads,
		"brokenStreamStart":       brokenStreamStart,
		"brokenAnyCell":           brokenAnyCell,
		"brokenKeepStops":         brokenKeepStops,
	}[rule]
	if !ok {
		panic(fmt.Sprintf("guard: no rule %q", rule))
	}
	c.broken |= planted
}
