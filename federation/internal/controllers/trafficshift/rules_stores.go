package trafficshift

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
)

// storesOf returns the names of the stores of a move's unit.
func storesOf(declared v1alpha1.Lookup, move v1alpha1.Move) []string {
	if units, ok := declared.Unitization(move.Unitization); ok {
		for _, unit := range units.Spec.Units {
			if unit.Name == move.Unit {
				return unit.AllStores()
			}
		}
	}
	return nil
}

// planStores returns the primaries that move with the shards of a plan, sorted by store, or what is wrong with the moves.
func planStores(v contract.View, moves []v1alpha1.Move, shards []v1alpha1.PlannedMove) (plan []v1alpha1.PlannedStore, errs field.ErrorList) {
	targets := map[string]string{}
	for i, move := range moves {
		path, to := field.NewPath("spec", "moves").Index(i).Child("toPrimary"), move.ToPrimary
		ofMove := func(m v1alpha1.PlannedMove) bool { return m.Unitization == move.Unitization && m.Unit == move.Unit }

		for _, name := range storesOf(v.Lookup(), move) {
			store, ok := v.Lookup().Store(name)
			if !ok || to == "" || targets[name] == to {
				continue
			}

			why := unfit(v.Lookup(), store, to)
			switch {
			case targets[name] != "":
				why = fmt.Sprintf("an earlier move takes the primary of store %s to %s: name one center",
					name, targets[name])
			case !slices.ContainsFunc(shards, ofMove):
				why = "a primary moves only together with shards, and these are in toCenters already: " +
					"use `pentad store move`"
			}

			targets[name] = to
			if why != "" {
				errs = append(errs, field.Invalid(path, to, why))
			} else if store.Status.Primary != to {
				plan = append(plan, v1alpha1.PlannedStore{Store: name, Primary: store.Status.Primary, ToPrimary: to})
			}
		}
	}
	slices.SortFunc(plan, func(a, b v1alpha1.PlannedStore) int { return cmp.Compare(a.Store, b.Store) })
	return plan, errs
}

// withoutKept returns a plan without the shards that are only frozen, because their store moves.
func withoutKept(plan []v1alpha1.PlannedMove) []v1alpha1.PlannedMove {
	return slices.DeleteFunc(slices.Clone(plan), func(m v1alpha1.PlannedMove) bool { return m.Unit == m.ToUnit && slices.Equal(m.Cells, m.ToCells) })
}

// unfit says why the declared objects allow no move of a store's primary to a center, or returns an empty string. A further member changes
// the majority. The store must still survive the loss of each center and region that it survives as declared.
func unfit(declared v1alpha1.Lookup, store *v1alpha1.Store, to string) string {
	home, joined := &store.Spec, &store.Joined().Spec
	center, ok := declared.Center(to)
	if !ok || !slices.ContainsFunc(joined.Members, func(m v1alpha1.StoreMember) bool { return m.Center == to }) {
		return fmt.Sprintf("store %s has no member in %s: an admin can declare one as its spec.elasticMember", store.Name, to)
	}
	if !home.IsElastic(to) || home.Replication != v1alpha1.ReplicationSynchronous {
		return ""
	}
	near := 0
	for _, m := range home.Members {
		if c, ok := declared.Center(m.Center); ok && c.Spec.Region == center.Spec.Region {
			near++
		}
	}
	// The loss of another place leaves one member more than before, and a commit needs at most one more.
	was, needs := home.AcknowledgementsNeeded()+1, joined.AcknowledgementsNeeded()+1
	const remedy = "put the elastic member into another region, or add members elsewhere"
	switch left := len(home.Members) - near; {
	case len(home.Members) < needs:
		return fmt.Sprintf("each commit of store %s would wait for %s, so its loss would stop the writes: add a member first", store.Name, to)
	case left >= was && left < needs:
		return fmt.Sprintf("store %s survives the loss of region %s now, but then a commit would need %d members, and %d would be left: %s",
			store.Name, center.Spec.Region, needs, left, remedy)
	case near < was && near+1 >= needs:
		return fmt.Sprintf("store %s would acknowledge writes that only region %s has: %s", store.Name, center.Spec.Region, remedy)
	}
	return ""
}

// joins returns the Stores whose elastic members join (true) or retire (false) between two states of a shift.
func joins(v contract.View, plan []v1alpha1.PlannedStore, old, next *v1alpha1.ShiftState) map[string]bool {
	all := map[string]bool{}
	for _, p := range plan {
		store, ok := v.Lookup().Store(p.Store)
		if is := slices.Contains(next.Joined, p.Store); ok && store.Spec.IsElastic(p.ToPrimary) && is != slices.Contains(old.Joined, p.Store) {
			all[p.Store] = is
		}
	}
	return all
}

// checkJoins returns an error unless the members of each store can change as a step says.
func checkJoins(v contract.View, o *v1alpha1.TrafficShift, next *v1alpha1.ShiftState) error {
	all := joins(v, o.Status.StorePlan, &o.Status.ShiftState, next)
	for _, p := range o.Status.StorePlan {
		joined, changes := all[p.Store]
		declared, _ := v.Lookup().Store(p.Store)
		switch store := v.Ownership().Stores[p.Store]; {
		case !changes:
		case store.Lock != "" || store.Restored:
			return fmt.Errorf("the members of store %s can't change while a switchover or a restore has closed it", p.Store)
		case !joined && store.Primary == p.ToPrimary:
			return fmt.Errorf("member %s is the primary of store %s, so it can't retire", p.ToPrimary, p.Store)
		case joined && (next.Phase != v1alpha1.ShiftPreparing || store.Degraded != "" || unfit(v.Lookup(), declared, p.ToPrimary) != ""):
			return fmt.Errorf("member %s can join store %s only before the ramp, and only if the store keeps its replication", p.ToPrimary, p.Store)
		}
	}
	return nil
}

func effects(v contract.View, o, old *v1alpha1.TrafficShift, _ time.Time) contract.Effects {
	return contract.Effects{Joins: joins(v, o.Status.StorePlan, &old.Status.ShiftState, &o.Status.ShiftState)}
}
