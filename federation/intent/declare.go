package intent

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

const (
	// defaultPermit is T for a Unitization that doesn't set it. That only happens if the object was proposed without
	// defaults.
	defaultPermit = 5 * time.Second
	// defaultDeadline is how long after its creation a switchover without a deadline can be approved.
	defaultDeadline = time.Hour
	// termsLevel is the lowest level at which the hash of a Disaster's plan covers what its operator has accepted and confirmed.
	termsLevel = 5
	// degradedLevel is the lowest level at which a store can be degraded.
	degradedLevel = 5
)

// declare lets the rules of a kind that acts admit an object, and updates the ownership with what the object declares.
func (e *entry) declare(object, current *Object) field.ErrorList {
	if k := e.f.acting(object.Kind); k != nil {
		if errs := k.Admit(e.view(), object.decoded, current.Declared(), e.at); len(errs) > 0 {
			return errs
		}
	}
	if declare := behaviourOf(object.Kind).declare; declare != nil {
		return declare(e, object.decoded, current)
	}
	return nil
}

// retire removes a deleted object's part of the ownership.
func (e *entry) retire(current *Object) field.ErrorList {
	if retire := behaviourOf(current.Kind).retire; retire != nil {
		return e.advance(retire(current.Name))
	}
	return nil
}

// declareUnits updates the ownership with a Unitization. An existing map keeps its ranges: applying a spec again
// never moves ownership (rule 22 of ownership).
func (e *entry) declareUnits(o v1alpha1.Object, current *Object) field.ErrorList {
	if e.f.config.broken.has(brokenReapply) && current != nil {
		e.advance(switchover.RetireMap{Unitization: o.GetName()})
	}

	units := o.(*v1alpha1.Unitization)
	if errs := e.advance(declareMap(units)); len(errs) > 0 {
		return errs
	}

	old, _ := current.Declared().(*v1alpha1.Unitization)
	return e.changeStores(units, old)
}

// changeStores updates the ownership with each changed list of several stores. old is nil for a creation.
func (e *entry) changeStores(o, old *v1alpha1.Unitization) (errs field.ErrorList) {
	before := map[string]v1alpha1.Unit{}
	if old != nil {
		for _, unit := range old.Spec.Units {
			before[unit.Name] = unit
		}
	}

	for i, unit := range o.Spec.Units {
		was := before[unit.Name]
		if len(unit.AdditionalStores)+len(was.AdditionalStores) == 0 {
			continue
		}

		added := slices.DeleteFunc(unit.AllStores(), was.HasStore)
		removed := slices.DeleteFunc(was.AllStores(), unit.HasStore)
		if len(added)+len(removed) == 0 {
			continue
		}

		errs = append(errs, e.advance(switchover.ChangeStores{
			Unitization: o.Name,
			Unit:        unit.Name,
			Added:       added,
			Field:       fmt.Sprintf("spec.units[%d].additionalStores", i),
		})...)
	}
	return errs
}

// declareSwitchover plans a new switchover. Its spec can't change later.
func (e *entry) declareSwitchover(o v1alpha1.Object, current *Object) field.ErrorList {
	if current != nil {
		return nil
	}
	return e.plan(o.(*v1alpha1.Switchover))
}

// plan makes a switchover's plan from the present state.
func (e *entry) plan(o *v1alpha1.Switchover) field.ErrorList {
	if errs := e.validateDeadline(o); len(errs) > 0 {
		return errs
	}
	r := request(o)
	r.HashTerms = e.state.members.level >= termsLevel
	plan, problems := switchover.MakePlan(world(e.state.objects, e.state.members.level), e.state.ownership, r)
	if len(problems) > 0 {
		return fieldErrors(problems)
	}
	return e.advance(switchover.Declare{Name: o.Name, UID: string(o.UID), Request: r, Plan: plan})
}

// validateDeadline refuses to create or approve a switchover after its deadline, according to the proposer's clock.
func (e *entry) validateDeadline(o *v1alpha1.Switchover) field.ErrorList {
	deadline := Deadline(o)
	if e.at.Before(deadline) || e.f.config.broken.has(brokenDeadline) {
		return nil
	}
	return field.ErrorList{field.Invalid(field.NewPath("spec", "deadline"), deadline.UTC().Format(timeFormat),
		"must be later than now, "+e.at.UTC().Format(timeFormat)+": the switchover has expired; create another one")}
}

// Deadline returns the time until which a switchover can be approved. At that time it also rolls back by itself,
// unless it has passed its Commit. It is the spec's deadline, or an hour after the creation.
func Deadline(o *v1alpha1.Switchover) time.Time {
	if o.Spec.Deadline != nil {
		return o.Spec.Deadline.Time
	}
	return o.CreationTimestamp.Add(defaultDeadline)
}

// advance applies one event to the ownership, or returns why the event isn't allowed.
func (e *entry) advance(event switchover.Event) field.ErrorList {
	next, problems := e.state.ownership.Apply(event)
	if len(problems) > 0 {
		return fieldErrors(problems)
	}
	e.state.ownership = next
	return nil
}

func fieldErrors(problems []switchover.Problem) field.ErrorList {
	var errs field.ErrorList
	for _, p := range problems {
		value := p.Value
		if named, ok := value.(fmt.Stringer); ok { // a phase, a mode or a duration: show it in readable form
			value = named.String()
		}
		errs = append(errs, &field.Error{
			Type: field.ErrorTypeInvalid, Field: p.Field, BadValue: value, Detail: p.Detail,
		})
	}
	return errs
}

func declareStore(o *v1alpha1.Store, level uint32) switchover.DeclareStore {
	d := switchover.DeclareStore{
		Store: o.Name, Primary: o.Spec.Primary, HoldsPermit: o.Spec.HoldsPermit,
		Synchronous: o.Spec.Replication == v1alpha1.ReplicationSynchronous,
		Elects:      o.Spec.Driver() == v1alpha1.DriverQuorum,
		Provable:    level >= degradedLevel && o.Spec.CanRunWithoutStandby(),
	}
	for _, m := range o.InForce().Spec.Members {
		d.Members = append(d.Members, m.Center)
	}
	for _, m := range o.Spec.Maintenance {
		d.Maintenance = append(d.Maintenance, m.Center)
	}
	slices.Sort(d.Members)
	slices.Sort(d.Maintenance)
	return d
}

func declareMap(o *v1alpha1.Unitization) switchover.DeclareMap {
	d := switchover.DeclareMap{
		Unitization: o.Name, Shards: int(o.Spec.Shards), Permit: defaultPermit,
		Keep: o.Spec.Isolation == v1alpha1.IsolationKeep, Baseline: baseline(o),
	}
	if t := o.Spec.Permit.Duration; t != nil {
		d.Permit = t.Duration
	}
	return d
}

// baseline returns the map that a spec declares, sorted. Adjacent ranges of one unit are merged.
func baseline(o *v1alpha1.Unitization) []switchover.Range {
	var ranges []switchover.Range
	for i := range o.Spec.Units {
		unit := &o.Spec.Units[i]
		var cells []string
		for _, c := range unit.Cells {
			if !c.Standby {
				cells = append(cells, switchover.CellName(unit.Name, c.Center))
			}
		}
		slices.Sort(cells)
		for _, r := range shardsOf(unit) {
			ranges = append(ranges, switchover.Range{From: r.From, To: r.To, Unit: unit.Name, Cells: cells})
		}
	}
	slices.SortFunc(ranges, func(a, b switchover.Range) int { return cmp.Compare(a.From, b.From) })
	merged := ranges[:0]
	for _, r := range ranges {
		if n := len(merged); n > 0 && merged[n-1].Unit == r.Unit && merged[n-1].To+1 == r.From {
			merged[n-1].To = r.To
			continue
		}
		merged = append(merged, r)
	}
	return merged
}

// shardsOf returns the shards that a unit owns at the baseline.
func shardsOf(unit *v1alpha1.Unit) []switchover.Shards {
	switch unit.Type {
	case v1alpha1.UnitCity:
		return nil
	case v1alpha1.UnitGlobal:
		return []switchover.Shards{{From: 0, To: 0}}
	}
	return shards(unit.Shards)
}

func shards(ranges []v1alpha1.ShardRange) []switchover.Shards {
	var out []switchover.Shards
	for _, r := range ranges {
		out = append(out, switchover.Shards{From: int(r.From), To: int(r.To)})
	}
	return out
}

// request converts a switchover's spec into a request to the state machine of switchovers.
func request(o *v1alpha1.Switchover) switchover.Request {
	r := switchover.Request{
		Mode: switchover.Planned, ToBaseline: o.Spec.ReturnToBaseline, Unitizations: slices.Clone(o.Spec.Unitizations),
		AcceptDataLoss: o.Spec.AcceptDataLoss, Supersedes: o.Spec.Supersedes, WithoutStandby: slices.Clone(o.Spec.WithoutStandby),
	}
	if o.Spec.Mode == v1alpha1.SwitchoverDisaster {
		r.Mode = switchover.Disaster
	}
	if evacuate := o.Spec.Evacuate; evacuate != nil {
		r.EvacuateRegion, r.EvacuateCenter = evacuate.Region, evacuate.Center
	}
	for _, m := range o.Spec.Moves {
		r.Moves = append(r.Moves, switchover.MoveRequest{
			Unitization: m.Unitization, Unit: m.Unit, ToUnit: m.ToUnit, Shards: shards(m.Shards),
			ToCenters: slices.Clone(m.ToCenters), ToPrimary: m.ToPrimary,
		})
	}
	for _, s := range o.Spec.Stores {
		r.Stores = append(r.Stores, switchover.StoreRequest(s))
	}
	for _, p := range o.Spec.OldPrimaries {
		if r.Facts == nil {
			r.Facts = map[string]switchover.Fact{}
		}
		switch p.Fact {
		case v1alpha1.OldPrimaryPoweredOff:
			r.Facts[p.Store] = switchover.PoweredOff
		case v1alpha1.OldPrimaryBreakGlass:
			r.Facts[p.Store] = switchover.BreakGlass
		}
	}
	return r
}
