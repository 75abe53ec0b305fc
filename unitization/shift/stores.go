package shift

import (
	"cmp"
	"fmt"
	"slices"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

// Store is what a server knows about a store whose primary the shift moves.
type Store struct {
	// Elastic says that the target is the Store's elastic member.
	Elastic bool
	// Progress describes the copy at the target. It is empty without keepers, and while the target is the primary.
	Progress string
	// Out and Back are why the primary can't move to the target or home. Retire is why the other members can't do without the target.
	Out, Back, Retire string
	// Absent describes each full member that doesn't follow the primary.
	Absent []string
}

// Primaries returns the moves of primaries in a shift's next switchover. A primary that another switchover has moved stays where it is.
func Primaries(o *v1alpha1.TrafficShift, s switchover.State) (moves []v1alpha1.PlannedStore) {
	for _, p := range o.Status.StorePlan {
		if o.Status.Shards.Moved != "" {
			p.Primary, p.ToPrimary = p.ToPrimary, p.Primary
		}
		if store := s.Stores[p.Store]; store != nil && store.Primary == p.Primary {
			moves = append(moves, p)
		}
	}
	return moves
}

// owned returns the ownership of a store. It is empty if the Store was deleted.
func (r *run) owned(p v1alpha1.PlannedStore) *switchover.Store {
	return cmp.Or(r.seen.Ownership.Stores[p.Store], &switchover.Store{})
}

// storesUnready returns why a primary can't move out now, or an empty string.
func (r *run) storesUnready() string {
	for _, p := range r.shift.Status.StorePlan {
		why := r.seen.Stores[p.Store].Out
		switch store := r.owned(p); {
		case store.Primary != p.Primary && store.Primary != p.ToPrimary:
			why = fmt.Sprintf("its primary is not in %s, where the approved plan found it: move it there, or end this shift and create another one", p.Primary)
		case store.Degraded != "":
			why = cmp.Or(why, "its primary has not proved its replication yet, after "+store.Degraded)
		}
		if why != "" {
			return fmt.Sprintf("store %s can't move to %s: %s", p.Store, p.ToPrimary, why)
		}
	}
	return ""
}

// join makes the next elastic member a full one.
func (r *run) join() Decision {
	for _, p := range r.shift.Status.StorePlan {
		switch {
		case !r.seen.Stores[p.Store].Elastic:
		case !slices.Contains(r.state.Joined, p.Store):
			r.state.Joined = append(r.state.Joined, p.Store)
			return r.commit(r.state.Phase, fmt.Sprintf("member %s has its copy, and joins store %s", p.ToPrimary, p.Store))
		case !slices.Contains(r.owned(p).Members, p.ToPrimary): // an admin has removed it, and declared it again
			return r.retire(p)
		}
	}
	return Decision{}
}

func (r *run) retire(p v1alpha1.PlannedStore) Decision {
	r.state.Joined = slices.DeleteFunc(r.state.Joined, func(name string) bool { return name == p.Store })
	if !r.seen.Stores[p.Store].Elastic {
		return r.commit(r.state.Phase, fmt.Sprintf("store %s has no elastic member in %s any more", p.Store, p.ToPrimary))
	}
	return r.commit(r.state.Phase, fmt.Sprintf("member %s of store %s is retired", p.ToPrimary, p.Store))
}

// storesStuck returns why a primary can't move back now, or an empty string.
func (r *run) storesStuck() string {
	for _, p := range Primaries(r.shift, r.seen.Ownership) {
		if why := r.seen.Stores[p.Store].Back; why != "" {
			return fmt.Sprintf("store %s can't move back to %s: %s. Repair that, or %s", p.Store, p.ToPrimary, why, r.moveByHand(p))
		}
	}
	return ""
}

func (r *run) moveByHand(p v1alpha1.PlannedStore) string {
	return fmt.Sprintf("move the primary with `pentad store move %s --to CENTER`, or leave it with `pentad shift end %s --force`", p.Store, r.shift.Name)
}

// releaseStores retires the elastic members after the shards are back. The result is zero if the shift may end.
func (r *run) releaseStores() Decision {
	var first string
	for _, p := range r.shift.Status.StorePlan {
		store, seen, joined := r.owned(p), r.seen.Stores[p.Store], slices.Contains(r.state.Joined, p.Store)
		var why string
		switch {
		case store.Primary == p.ToPrimary:
			why = fmt.Sprintf("the primary of store %s is still in %s: %s", p.Store, p.ToPrimary, r.moveByHand(p))
		case joined && (store.Lock != "" || store.Restored):
			why = fmt.Sprintf("member %s of store %s stays until the store is open", p.ToPrimary, p.Store)
		case joined && seen.Elastic && seen.Retire != "":
			why = fmt.Sprintf("member %s of store %s stays: %s. Repair that, or run `pentad shift end %s --force`", p.ToPrimary, p.Store, seen.Retire, r.shift.Name)
		case joined:
			return r.retire(p)
		case seen.Elastic && store.Degraded != "" && !r.overdue():
			why = fmt.Sprintf("the primary of store %s has not proved its replication yet: see `pentad store show %[1]s`", p.Store)
		}
		first = cmp.Or(first, why)
	}
	if r.state.Forced {
		return Decision{}
	}
	return waits(first)
}

// storesLeft describes what an ending shift leaves other than it has found it.
func (r *run) storesLeft() (all []string) {
	for _, p := range r.shift.Status.StorePlan {
		store := r.owned(p)
		if store.Primary != p.Primary && store.Primary != "" {
			all = append(all, fmt.Sprintf("the primary of store %s stays in %s", p.Store, store.Primary))
		}
		if slices.Contains(r.state.Joined, p.Store) {
			all = append(all, fmt.Sprintf("member %s counts for the commits of store %s until an admin removes its spec.elasticMember", p.ToPrimary, p.Store))
		}
		if store.Degraded != "" {
			all = append(all, "store "+p.Store+" is degraded")
		}
	}
	return all
}

// explainStores adds the primaries to a plan, with the progress of their copies.
func (r *run) explainStores(out *answers.Shift) {
	phase, shards := r.state.Phase, r.state.Shards
	for _, p := range r.shift.Status.StorePlan {
		seen, line := r.seen.Stores[p.Store], fmt.Sprintf("the primary of store %s: from %s to %s", p.Store, p.Primary, p.ToPrimary)
		if now := r.owned(p).Primary; now != "" && now != p.Primary {
			line += "; it is in " + now + " now"
		}
		if seen.Progress != "" {
			line += "; " + seen.Progress
		}
		out.Moves = append(out.Moves, line)
		if shards.Moved != "" && shards.Switchover == "" {
			for _, why := range seen.Absent {
				out.Warnings = append(out.Warnings, fmt.Sprintf("store %s lacks a member: %s", p.Store, why))
			}
		}
		if seen.Elastic && phase == v1alpha1.ShiftPlanned {
			out.Warnings = append(out.Warnings, fmt.Sprintf("applications need the address of %s before the start, "+
				"unless they connect through a sidecar: see `pentad store dsn %s`", p.ToPrimary, p.Store))
		}
	}
	if why := r.storesUnready(); why != "" && shards.Moved+shards.Switchover == "" && phase != v1alpha1.ShiftReturning && !phase.Ended() {
		out.Problems = append(out.Problems, answers.ShiftProblem{Field: "spec.moves", Message: why})
	}
}
