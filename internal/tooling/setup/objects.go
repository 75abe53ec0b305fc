package setup

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// portName is the name of each service's only port.
const portName = "http"

// Objects returns all objects with their defaults, in an order in which they can be declared.
func (l *Layout) Objects() (all []v1alpha1.Object) {
	add := func(name string, o v1alpha1.Object) {
		o.SetName(name)
		o.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(v1alpha1.KindOf(o)))
		v1alpha1.Default(o)
		all = append(all, o)
	}

	for _, region := range sorted(l.Regions) {
		add(region, l.center(region))
	}
	for _, machine := range l.History.Machines {
		if l.isCluster(machine) {
			add(machine, l.cluster(machine))
		}
	}
	for _, name := range l.History.Databases {
		add(name, l.store(name))
		if len(l.applicationsOf(name)) > 0 {
			add(name, l.unitization(name))
		}
	}
	for _, name := range l.History.Applications {
		if l.Applications[name].Host != "" {
			add(name, l.policy(name))
		}
	}
	for _, region := range l.plannedRegions() {
		add(PlanName(region), l.plan(region))
	}
	return all
}

// PlanName returns the name of the RecoveryPlan that leaves a region.
func PlanName(region string) string { return "leave-" + region }

// Plans returns the names of all RecoveryPlans.
func (l *Layout) Plans() (names []string) {
	for _, region := range l.plannedRegions() {
		names = append(names, PlanName(region))
	}
	return names
}

func (l *Layout) center(region string) *v1alpha1.Center {
	role := v1alpha1.CenterFull
	if l.Regions[region].Arbiter {
		role = v1alpha1.CenterArbiter
	}
	return &v1alpha1.Center{Spec: v1alpha1.CenterSpec{Region: region, Role: role}}
}

func (l *Layout) cluster(machine string) *v1alpha1.Cluster {
	c := &v1alpha1.Cluster{Spec: v1alpha1.ClusterSpec{Center: l.RegionOf(machine), Type: v1alpha1.ClusterVM}}
	if l.hasGateway(machine) {
		c.Annotations = map[string]string{v1alpha1.GatewayAnnotation: "true"}
	}
	return c
}

func (l *Layout) store(name string) *v1alpha1.Store {
	db := l.Databases[name]
	spec := v1alpha1.StoreSpec{
		Primary:     l.RegionOf(db.Primary),
		Replication: v1alpha1.ReplicationSynchronous,
		HoldsPermit: true,
		Failover:    &v1alpha1.StoreFailover{WithoutStandby: len(db.Standbys) == 1},
	}

	for _, machine := range db.members() {
		member := v1alpha1.StoreMember{Center: l.RegionOf(machine), Cluster: machine}
		driver := &v1alpha1.DatabaseDriver{Address: l.at(machine, db.port()), Keeper: l.at(machine, l.keeperPort(name))}
		if db.Type == Postgres {
			member.Postgres = driver
		} else {
			member.MySQL = driver
		}
		spec.Members = append(spec.Members, member)
	}
	return &v1alpha1.Store{Spec: spec}
}

// unitization has one unit. Its type is Sharded even with one shard, so that a key changes nothing else.
func (l *Layout) unitization(database string) *v1alpha1.Unitization {
	spec := v1alpha1.UnitizationSpec{Shards: 1, Isolation: v1alpha1.IsolationKeep, Guard: true, Hold: &v1alpha1.HoldTerms{}}
	if key := l.Databases[database].Key; key != nil {
		spec.Shards, spec.Key, spec.KeySources = key.Shards, new(key.ShardingKey), key.Sources
	}

	unit := v1alpha1.Unit{Name: database, Store: database, Shards: []v1alpha1.ShardRange{{From: 0, To: spec.Shards - 1}}}
	for i, region := range l.cellRegions(database) {
		unit.Cells = append(unit.Cells, v1alpha1.Cell{Center: region, Standby: i > 0})
	}
	spec.Units = []v1alpha1.Unit{unit}

	for _, name := range l.applicationsOf(database) {
		if app := l.Applications[name]; app.Port != 0 {
			spec.Services = append(spec.Services, v1alpha1.ServiceBinding{Name: name, Reads: app.Reads})
		}
	}
	return &v1alpha1.Unitization{Spec: spec}
}

// policy lets through what the application has got before it had a gateway.
func (l *Layout) policy(name string) *v1alpha1.ServicePolicy {
	gateway := &v1alpha1.GatewayRoutes{
		Hosts:               []string{l.Applications[name].Host},
		Port:                portName,
		AllowEscapedSlashes: true,
		AllowUnderscores:    true,
	}
	return &v1alpha1.ServicePolicy{Spec: v1alpha1.ServicePolicySpec{Service: name, Gateway: gateway}}
}

// databasesIn returns the databases that have a member or an application in a region.
func (l *Layout) databasesIn(region string) []string {
	return slices.DeleteFunc(slices.Clone(l.History.Databases), func(name string) bool {
		return !slices.Contains(l.regionsOf(l.Databases[name].members()), region) && !slices.Contains(l.cellRegions(name), region)
	})
}

// plannedRegions returns the regions that have something to move.
func (l *Layout) plannedRegions() []string {
	return slices.DeleteFunc(sorted(l.Regions), func(region string) bool { return len(l.databasesIn(region)) == 0 })
}

func (l *Layout) plan(region string) *v1alpha1.RecoveryPlan {
	spec := v1alpha1.RecoveryPlanSpec{
		Evacuate:   v1alpha1.Evacuation{Region: region},
		Objectives: v1alpha1.Objectives{RPO: &metav1.Duration{}},
		Trigger:    &v1alpha1.RecoveryTrigger{SilentFor: &metav1.Duration{Duration: time.Minute}, Action: v1alpha1.TriggerRun},
	}

	move := v1alpha1.RecoveryStep{Name: "move"}
	var before, after []v1alpha1.RecoveryStep
	for _, database := range l.databasesIn(region) {
		applications := l.applicationsOf(database)
		if len(applications) == 0 {
			move.Stores = append(move.Stores, database)
			continue
		}

		move.Switchover = append(move.Switchover, database)
		for _, name := range applications {
			spec.OtherState = append(spec.OtherState, l.otherState(name)...)
		}
	}

	// A hook runs on both sides of the move. The second call copies what was written during the first, and a failback reverses them.
	planned := []v1alpha1.SwitchoverMode{v1alpha1.SwitchoverPlanned, v1alpha1.SwitchoverDrill}
	for _, state := range spec.OtherState {
		if state.Hook != "" {
			before = append(before, v1alpha1.RecoveryStep{Name: "before-" + state.Hook, Hook: state.Hook, Modes: planned})
			after = append(after, v1alpha1.RecoveryStep{Name: "after-" + state.Hook, Hook: state.Hook})
		}
	}

	for _, steps := range [][]v1alpha1.RecoveryStep{before, {move}, after} {
		if len(steps) > 0 {
			spec.Stages = append(spec.Stages, v1alpha1.RecoveryStage{Steps: steps})
		}
	}
	return &v1alpha1.RecoveryPlan{Spec: spec}
}

func (l *Layout) otherState(application string) (all []v1alpha1.OtherState) {
	declared := l.Applications[application].State
	if declared == nil {
		return []v1alpha1.OtherState{{Name: application + ": any files that it keeps (the setup file doesn't say)"}}
	}

	for i, state := range *declared {
		other := v1alpha1.OtherState{Name: application + ": " + state.Name}
		if state.Hook != "" {
			other.Hook = hookName(application, i)
		}
		all = append(all, other)
	}
	return all
}

func hookName(application string, index int) string {
	return fmt.Sprintf("copy-%s-%d", application, index+1)
}

// ObjectsYAML returns the objects as a file for kubectl.
func (l *Layout) ObjectsYAML() (text []byte, err error) {
	for _, o := range l.Objects() {
		document, err := encodeYAML(o)
		if err != nil {
			return nil, err
		}
		text = append(append(text, "---\n"...), document...)
	}
	return text, nil
}
