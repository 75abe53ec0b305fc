package v1alpha1

import "slices"

// This file has the scopes of the kinds. Each method adds to the scope.

func (s *Scope) add(keyType string, names ...string) {
	for _, name := range names {
		if name != "" {
			s.Keys = append(s.Keys, TenantKey{keyType, name})
		}
	}
}

func (s *Scope) addService(name string) {
	key := serviceKey(name)
	s.add(key.Type, key.Name)
}

// addShared adds something that concerns all tenants, and so also production.
func (s *Scope) addShared(what string) { s.Shared, s.environments = what, []string{Production} }

func (s *Scope) addStore(store *Store, _ Lookup) {
	s.add(KeyStore, store.Name)
	for _, member := range store.Spec.AllMembers() {
		s.add(KeyCluster, member.Cluster)
	}
}

func (s *Scope) addRegistry(r *Registry, lookup Lookup) {
	for c := range lookup.Clusters() {
		if r.Spec.ImportsInto(c.Name) || r.Spec.ExportsFrom(c.Name) {
			s.add(KeyCluster, c.Name)
		}
	}
}

// addUnitization leaves out the clusters of cells: a cell only chooses among the endpoints of the unitization's own services.
func (s *Scope) addUnitization(u *Unitization, _ Lookup) {
	for _, service := range u.Spec.Services {
		s.addService(service.Name)
	}
	for _, unit := range u.Spec.Units {
		s.add(KeyStore, unit.AllStores()...)
	}
}

// addMoved adds Unitizations whose shards move.
func (s *Scope) addMoved(lookup Lookup, names ...string) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if u, ok := lookup.Unitization(name); ok {
			before := len(s.Keys)
			if s.addUnitization(u, lookup); len(s.Keys) == before {
				s.addShared("Unitization " + name)
			}
		}
	}
}

func (s *Scope) addMoves(lookup Lookup, moves []Move, plan []PlannedMove, stores []PlannedStore) {
	var names []string
	for _, move := range moves {
		names = append(names, move.Unitization)
	}
	for _, move := range plan {
		names = append(names, move.Unitization)
	}
	s.addMoved(lookup, names...)
	for _, store := range stores {
		s.add(KeyStore, store.Store)
	}
}

// addSwitchover adds what the spec names and what the plan moves. A new Switchover has no plan yet.
func (s *Scope) addSwitchover(o *Switchover, lookup Lookup) {
	spec := &o.Spec
	wide := spec.Evacuate != nil || spec.ReturnToBaseline
	s.MaySpan = wide || spec.Mode == SwitchoverDisaster
	if wide && len(spec.Unitizations) == 0 {
		s.addShared("all Unitizations, because spec.unitizations is empty")
	}
	s.addMoved(lookup, spec.Unitizations...)
	s.addMoves(lookup, spec.Moves, o.Status.Plan, o.Status.StorePlan)
	s.add(KeyStore, spec.WithoutStandby...)
	for _, store := range spec.Stores {
		s.addMovedStore(lookup, store.Store)
	}
	s.addSuperseded(lookup, spec.Supersedes)
}

// addMovedStore adds a store and the Unitization that uses it, whose shards are frozen while the primary moves.
func (s *Scope) addMovedStore(lookup Lookup, name string) {
	s.add(KeyStore, name)
	for u := range lookup.Unitizations() {
		if slices.ContainsFunc(u.Spec.Units, func(unit Unit) bool { return unit.HasStore(name) }) {
			s.addUnitization(u, lookup)
		}
	}
}

func (s *Scope) addSuperseded(lookup Lookup, name string) {
	if other, ok := Get[*Switchover](lookup, name); ok {
		s.addMoves(lookup, nil, other.Status.Plan, other.Status.StorePlan)
	}
}

func (s *Scope) addShift(shift *TrafficShift, lookup Lookup) {
	for _, service := range shift.Spec.Services {
		s.addService(service.Name)
	}
	s.addMoves(lookup, shift.Spec.Moves, shift.Status.Plan, nil)
}

func (s *Scope) addApplication(app *Application, lookup Lookup) {
	for _, r := range app.Spec.ResourceNames() {
		switch {
		case r.Group == "" && r.Kind == "Namespace": // its labels decide what pods may do to their nodes
			s.add(KeyNamespace, r.Name)
			s.Shared = r.Shown() + ", which is cluster-wide"
		case r.Namespace == "": // it may be cluster-scoped, and has the environment of the clusters
			s.Shared = r.Shown() + ", which has no namespace"
		default: // agents refuse a cluster-wide object that names a namespace
			s.add(KeyNamespace, r.Namespace)
		}
	}
	if app.Spec.Placement != nil {
		s.add(KeyCluster, app.Spec.Placement.Select(lookup)...)
	}
}

func (s *Scope) addApplicationNamed(lookup Lookup, name string) {
	if app, ok := Get[*Application](lookup, name); ok {
		s.addApplication(app, lookup)
	}
}

func (s *Scope) addRemoval(r *Removal, _ Lookup) {
	s.add(KeyNamespace, r.Spec.Namespaces...)
	s.add(KeyCluster, slices.Concat(r.Status.Waiting, r.Status.Removing)...)
}

func (s *Scope) addRecoveryPlan(plan *RecoveryPlan, lookup Lookup) {
	s.MaySpan = true
	for _, stage := range plan.Spec.Stages {
		for i := range stage.Steps {
			s.addStep(&stage.Steps[i], lookup)
		}
	}
}

// addRecovery uses the run's own copy of the steps once it has one, because the plan may change.
func (s *Scope) addRecovery(r *Recovery, lookup Lookup) {
	s.MaySpan = true
	if plan, ok := Get[*RecoveryPlan](lookup, r.Spec.Plan); ok && len(r.Status.Steps) == 0 {
		s.addRecoveryPlan(plan, lookup)
	}
	for i := range r.Status.Steps {
		step := &r.Status.Steps[i]
		s.addStep(&step.RecoveryStep, lookup)
		s.addMoves(lookup, nil, step.Plan, step.StorePlan)
		s.addSuperseded(lookup, step.Supersedes)
	}
}

func (s *Scope) addStep(step *RecoveryStep, lookup Lookup) {
	s.addMoved(lookup, step.Switchover...)
	s.add(KeyStore, step.Stores...)
	for _, target := range step.Scale {
		s.addService(target.Name)
		s.addApplicationNamed(lookup, target.Application)
	}
	switch {
	case step.Drain != nil:
		s.addShared("the centers that step " + step.Name + " drains")
	case step.Hook != "":
		s.addShared("the hook of step " + step.Name)
	case step.Shift != nil:
		for _, service := range step.Shift.Services {
			s.addService(service.Name)
		}
	}
}
