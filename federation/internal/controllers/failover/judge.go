package failover

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/unitization/switchover"
)

// verdict is what the failover of one store does now, or would do if its primary failed.
type verdict struct {
	store *v1alpha1.Store
	// cause describes the failure. It is empty if there is none.
	cause string
	// fresh says that no keeper has measured how long the failure has lasted.
	fresh bool
	// move has no Target if no member could take over, not even with a person's approval.
	move switchover.StoreMove
	// obstacle says why the move can't run by itself.
	obstacle string
}

func (d verdict) runs() bool { return d.cause != "" && d.obstacle == "" }

// judge decides about a store with spec.failover. It does no I/O and reads no clock.
func judge(v contract.View, e stores.Evidence, now time.Time) verdict {
	s, _ := v.Lookup().Store(e.Store.Name)
	d := verdict{store: s, cause: stores.PrimaryFailure(e), move: switchover.StoreMove{
		Store:          s.Name,
		Primary:        s.Status.Primary,
		WithoutStandby: len(e.Members) == 2 && e.Store.Spec.NeedsAllMembers(),
	}}

	if lost, lasted := stores.StandbyFailure(e); d.cause == "" && lost != "" {
		d.cause, d.fresh, d.move.Target = lost, !lasted, d.move.Primary
		d.obstacle = needsPerson(v, s, d.move, now)
		return d
	}

	d.move.Target, d.obstacle = choose(v, s, e)
	if d.move.Target != "" {
		d.obstacle = cmp.Or(needsPerson(v, s, d.move, now), d.obstacle)
	}
	if d.cause == "" {
		d.obstacle = cmp.Or(d.obstacle, stores.Unwatched(e))
	}
	return d
}

// choose returns the best member that is fit to take over. If there is none, it returns the best that is up, and why
// each is unfit.
func choose(v contract.View, s *v1alpha1.Store, e stores.Evidence) (target, obstacle string) {
	var reasons []string
	for _, center := range candidates(v, s) {
		if c := v.World().Centers[center]; !c.Open || c.Drained {
			reasons = append(reasons, "the center "+center+" is drained or not open")
			continue
		}

		why := stores.Unfit(e, center)
		if why == "" {
			return center, ""
		}
		reasons = append(reasons, why)
		if target == "" && slices.Contains(stores.Up(e), center) {
			target = center
		}
	}

	if len(reasons) == 0 {
		return "", "spec.failover.to names no member but the primary: add one"
	}
	return target, strings.Join(slices.Compact(reasons), "; ")
}

// candidates returns the allowed targets, the best first.
func candidates(v contract.View, s *v1alpha1.Store) []string {
	var active []string
	for _, u := range unitsOf(v, s.Name) {
		active = append(active, u.active...)
	}

	distance := func(center string) (d int) {
		if regionOf(v, center) != regionOf(v, s.Status.Primary) && !ignoresRegions.Active() {
			d += 2
		}
		if !slices.Contains(active, center) {
			d++
		}
		return d
	}

	all := slices.DeleteFunc(allowedTargets(s), func(center string) bool { return center == s.Status.Primary })
	slices.SortStableFunc(all, func(a, b string) int { return distance(a) - distance(b) })
	return all
}

func regionOf(v contract.View, center string) string { return v.World().Centers[center].Region }
