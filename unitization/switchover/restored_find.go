package switchover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Found returns the stores of a restored state whose primary can be chosen now. The value is true if all members have reported. The
// leader gives the others some time.
func (s State) Found() (stores map[string]bool) {
	if s.Restored == nil {
		return nil
	}
	stores = map[string]bool{}
	for name, r := range s.Restored.Recoveries {
		if r.Phase != PhaseFencing {
			continue
		}
		if target, _ := (&draft{State: s}).found(name); target != "" {
			stores[name] = len(r.Reports) == len(s.Stores[name].Members)
		}
	}
	return stores
}

// found chooses the member that takes a store's writes from now on, or explains why that is not possible yet.
//
// Each member closes: it reports that itself, or its permit ends, if it holds one. If a store is synchronous and its members hold
// permits, or if it elects its own leader, a majority knows every acknowledged write. For every other store, all members must report,
// since a silent one may have been the primary. Then the highest position decides, as in every switchover. Tokens don't decide: the token
// of a member says only which order reached it last, and a fence also reaches members that lack writes. Among the members with the
// highest position, the last primary is preferred, then the primary in the restored state.
func (d *draft) found(name string) (target, why string) {
	store, r := d.Stores[name], d.recovery(name)
	silent := silentMembers(store.Members, r.Reports)
	tooFew := 2*len(r.Reports) <= len(store.Members)
	byPermit := store.Guaranteed() && store.PermitCloses() && (tooFew || store.promisesEnded(r.Reports))
	majority := byPermit || store.quorumCloses() || d.broken.has(brokenFoundByMajority)
	switch {
	case d.broken.has(brokenFoundUnfenced):
		return store.Primary, ""
	case len(silent) == 0:
	case !majority:
		return "", fmt.Sprintf("it waits until %s reported that it is closed, since it may have been the primary",
			list(silent))
	case tooFew:
		return "", fmt.Sprintf("it waits until a majority of the members has reported that they are closed; no report from %s",
			list(silent))
	}
	best := highest(r.Reports)
	holds := func(member string) bool {
		report, ok := r.Reports[member]
		return ok && report.Position.Compare(best) == 0
	}
	last := lastPrimary(r.Reports)
	switch {
	case d.broken.has(brokenBackupTrusted):
		return store.Primary, ""
	case d.broken.has(brokenTokenTrusted):
		return slices.MaxFunc(slices.Sorted(maps.Keys(r.Reports)), func(a, b string) int {
			return cmp.Or(cmp.Compare(r.Reports[a].Before, r.Reports[b].Before),
				r.Reports[a].Position.Compare(r.Reports[b].Position))
		}), ""
	case last != "" && !holds(last):
		return "", fmt.Sprintf("%s was the last primary, but other members have later writes than it: their data has "+
			"diverged", last)
	case last != "":
		return last, ""
	case holds(store.Primary):
		return store.Primary, ""
	}
	return store.Members[slices.IndexFunc(store.Members, holds)], ""
}

// lastPrimary returns the member that was the primary with the highest token before it was closed. It is empty if no member reports
// that it was the primary.
func lastPrimary(reports map[string]Report) string {
	last := ""
	for member, report := range sorted(reports) {
		if !report.Primary {
			continue
		}
		have := reports[last]
		if last == "" || report.Before > have.Before ||
			report.Before == have.Before && report.Position.Compare(have.Position) > 0 {
			last = member
		}
	}
	return last
}

// Reconciling explains in sentences what a restored state waits for, and what an operator can do. It returns none if there is
// nothing to reconcile.
func (s State) Reconciling() []string {
	if s.Restored == nil {
		return nil
	}
	if !s.Restored.Waited {
		return []string{fmt.Sprintf("The estate was restored from an older state. No unit takes writes until the leader "+
			"has waited %s, the longest time for which an earlier permit may be valid.", s.Restored.Wait)}
	}
	var said []string
	d := &draft{State: s}
	for name, r := range sorted(s.Restored.Recoveries) {
		said = append(said, fmt.Sprintf("Store %s: %s", name, d.recovering(name, r)))
	}
	for name, m := range sorted(s.Maps) {
		var shards []string
		for _, r := range m.Ranges {
			if r.restored() {
				shards = append(shards, fmt.Sprintf("%s (unit %s, cells %s)", span(r.From, r.To), r.Unit, list(r.Cells)))
			}
		}
		if len(shards) > 0 {
			said = append(said, fmt.Sprintf("Unitization %s: shards %s refuse writes, because they were restored from a backup. "+
				"If their unit has a store, they open together with it. If not, they may have been moved after the backup: "+
				"declare where they belong with a switchover in mode Disaster, also if they stay where they are.",
				name, strings.Join(shards, "; ")))
		}
	}
	return said
}

func (d *draft) recovering(name string, r *Recovery) string {
	const byHand = " If that is impossible, choose the primary with a switchover in mode Disaster, and confirm in its " +
		"spec.oldPrimaries that every other member is powered off."
	switch r.Phase {
	case PhaseCommitted:
		return fmt.Sprintf("%s has all writes and becomes the primary; it waits for the report of this member.",
			r.Plan.Stores[0].Target)
	case PhaseOpened:
		return fmt.Sprintf("it is open; it waits until %s has reported this.", r.Plan.Stores[0].Target)
	}
	target, why := d.found(name)
	if target != "" {
		return fmt.Sprintf("%s has all writes; the leader makes it the primary next.", target)
	}
	return why + "." + byHand
}
