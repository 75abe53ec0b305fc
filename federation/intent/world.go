package intent

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

// World returns the declared objects in the form that plans of switchovers need. All views with the same declarations
// share it, so the caller must not change it.
func World(view View) switchover.World { return world(view.objects, view.members.level) }

// Preview plans a switchover that is about to be created, and returns what is wrong with it. The API server calls it
// before it proposes the switchover. Preview has no clock, so it doesn't check the deadline.
func Preview(view View, o *v1alpha1.Switchover) field.ErrorList {
	_, problems := switchover.MakePlan(World(view), view.ownership, request(o))
	for i, p := range problems {
		if p.EmptyPlan {
			problems[i].Detail = strings.Join(append([]string{p.Detail}, v1alpha1.StoresLeftBehind(&o.Spec, view.Lookup())...), "; ")
		}
	}
	return fieldErrors(problems)
}

// InTheWay returns the aborts without which a switchover has no plan, or none if it has no plan with them either. It considers only planned
// switchovers before their freeze for which yields is true.
func InTheWay(view View, o *v1alpha1.Switchover, yields func(name string) bool) (needed []switchover.Abort) {
	var all []switchover.Abort
	for other := range view.Lookup().Switchovers() {
		if other.Status.Phase == v1alpha1.PhaseApproved && other.Spec.Mode != v1alpha1.SwitchoverDisaster && yields(other.Name) {
			all = append(all, switchover.Abort{Name: other.Name, UID: string(other.UID)})
		}
	}
	possibleBeside := func(kept string) bool {
		state := view.ownership
		for _, abort := range all {
			if abort.Name != kept {
				state, _ = state.Apply(abort) // it is always allowed before the freeze
			}
		}
		_, problems := switchover.MakePlan(World(view), state, request(o))
		return len(problems) == 0
	}
	for _, abort := range all {
		if !possibleBeside(abort.Name) && possibleBeside("") {
			needed = append(needed, abort)
		}
	}
	return needed
}

// lazyWorld is a World that is made at the first use. Each tree of objects refers to the one that matches it.
type lazyWorld struct {
	once  sync.Once
	world switchover.World
}

// worldAfter returns the World of a tree in which object replaces prev. Either may be nil. The World stays the same
// unless the change affects plans.
func (o objects) worldAfter(prev, object *Object) *lazyWorld {
	changed := object
	if changed == nil {
		changed = prev
	}
	same := prev != nil && object != nil && prev.decoded != nil && object.decoded != nil &&
		prev.decoded.GetUID() == object.decoded.GetUID() &&
		prev.decoded.GetGeneration() == object.decoded.GetGeneration() && drainOf(prev.decoded) == drainOf(object.decoded)
	if same || !behaviourOf(changed.Kind).planned {
		return o.world
	}
	return &lazyWorld{}
}

// world returns the World of a tree. It ignores drains below the level that introduced them: older replicas don't
// know them, and all replicas must make the same plan.
func world(o objects, level uint32) switchover.World {
	if o.world == nil { // the zero View
		return switchover.World{}
	}
	o.world.once.Do(func() { o.world.world = makeWorld(o) })
	if level >= v1alpha1.DrainLevel {
		return o.world.world
	}
	w := o.world.world
	w.Centers = maps.Clone(w.Centers)
	for name, c := range w.Centers {
		c.Drained = false
		w.Centers[name] = c
	}
	return w
}

func makeWorld(o objects) switchover.World {
	w := switchover.World{
		Centers:      map[string]switchover.Center{},
		Unitizations: map[string]switchover.Unitization{},
		Stores:       map[string]switchover.StoreBaseline{},
	}
	for c := range o.Centers() {
		_, drained := c.Drained()
		w.Centers[c.Name] = switchover.Center{
			Region: c.Spec.Region, Full: c.Spec.Role == v1alpha1.CenterFull,
			Open: c.Spec.Phase == v1alpha1.CenterOpen || c.Spec.Phase == "", Drained: drained,
		}
	}
	for s := range o.Stores() {
		w.Stores[s.Name] = switchover.StoreBaseline{Primary: s.Spec.Primary, Keepers: s.Spec.HasKeepers()}
	}
	for u := range o.Unitizations() {
		w.Unitizations[u.Name] = declaredUnits(u)
	}
	return w
}

func declaredUnits(o *v1alpha1.Unitization) switchover.Unitization {
	u := switchover.Unitization{Shards: int(o.Spec.Shards)}
	for i := range o.Spec.Units {
		unit := &o.Spec.Units[i]
		d := switchover.Unit{
			Name: unit.Name, Owns: unit.Type != v1alpha1.UnitCity, Baseline: shardsOf(unit), Store: unit.Store,
			AdditionalStores: slices.Sorted(slices.Values(unit.AdditionalStores)),
		}
		for _, c := range unit.Cells {
			d.Cells = append(d.Cells, switchover.Cell{Center: c.Center, Standby: c.Standby})
		}
		u.Units = append(u.Units, d)
	}
	return u
}
