package reader

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/agents/internal/mismatch"
	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/process/backoff"
)

// surveyEvery is how often an adapter looks outside a layout that has no service.
const surveyEvery = time.Minute

// noteOther remembers the name of a service that the spec doesn't import.
func (c *core) noteOther(native string) {
	if _, known := c.others[native]; !known && len(c.others) < c.limits.services {
		c.others[strings.Clone(native)] = struct{}{}
	}
}

// findsNothing reports whether the layout has no service at all.
func (c *core) findsNothing() bool { return len(c.services)+len(c.others) == 0 }

// mismatch says which settings match nothing, and what is there. It is never empty if the feed has no endpoint.
func (c *core) mismatch(status Status) string {
	if c.findsNothing() {
		return cmp.Or(c.survey, "the registry has no instance in this layout: if it should, check spec.addresses and "+c.mapping.section)
	}
	parts := slices.DeleteFunc([]string{c.patterns.Explain(c.services, c.others), c.unmatchedConditions()}, func(s string) bool { return s == "" })
	if c.unchecked > 0 {
		parts = append(parts, fmt.Sprintf("spec.import.healthChecks: %d of the instances get no check: add their addresses to the agent's registries.allow", c.unchecked))
	}
	if len(parts) > 0 || c.endpoints > 0 {
		return strings.Join(parts, "; ")
	}
	if len(status.Examples) > 0 {
		return "all instances are left out, for example in " + status.Examples[0]
	}
	return "the registry has no instance that this cluster can import"
}

// unmatchedConditions explains the cluster's conditions that select nothing, if the registry has instances that they refuse.
func (c *core) unmatchedConditions() string {
	unmatched := slices.Clone(c.mapping.networks)
	refused := map[string]bool{}
	for _, s := range c.services {
		for _, e := range s.entries {
			if len(unmatched) == 0 && c.endpoints > 0 {
				return ""
			}
			if e.use == elsewhere {
				refused[e.traits.Value().fault] = true
			}
			unmatched = slices.DeleteFunc(unmatched, func(p netip.Prefix) bool { return p.Contains(e.at.Addr()) })
		}
	}
	if len(refused) == 0 || len(unmatched) == 0 && c.endpoints > 0 {
		return ""
	}
	var conditions []string
	wanted := ""
	for _, key := range c.mapping.metadataKeys {
		wanted = key + "=" + c.mapping.metadata[key]
		conditions = append(conditions, fmt.Sprintf("the metadata %.100q", wanted))
	}
	if len(unmatched) > 0 {
		wanted, conditions = unmatched[0].String(), append(conditions, fmt.Sprintf("an address in the networks %v", unmatched))
	}
	return fmt.Sprintf("spec.import.clusters: no instance has %s, and the other instances have %s",
		strings.Join(conditions, " and "), mismatch.Nearest(wanted, maps.Keys(refused)))
}

// survey asks the adapter what the registry has, whenever the layout has no service.
func (w *watch) survey(ctx context.Context, surveyor mismatch.Surveyor) {
	select {
	case <-ctx.Done():
	case <-w.answered:
	}
	for ; ctx.Err() == nil; backoff.Sleep(ctx, jitter(w.run.cfg.Pace.Of(surveyEvery))) {
		text, needed := "", false
		if w.ifLive(func(c *core) { needed = c.findsNothing() }); needed {
			bounded, cancel := context.WithTimeout(ctx, readWithin)
			if registry.Guard(func() (err error) { text, err = surveyor.Survey(bounded); return err }) != nil {
				text = "" // the agent needs no right to look outside its layout
			}
			cancel()
		}
		w.ifLive(func(c *core) { c.survey = text })
	}
}
