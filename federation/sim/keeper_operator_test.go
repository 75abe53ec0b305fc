package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/level"
)

// operator returns an author whose commands differ from those of any other call.
func (k *keepers) operator() author {
	var stream uint64
	k.locked(func() {
		k.operators++
		stream = 1000 + k.operators
	})
	return author{rand.New(rand.NewPCG(k.seed, stream)), k.skew}
}

// declare declares the centers, the stores and the unit, and arms the stores.
func (k *keepers) declare(ctx context.Context) {
	await(ctx, 100*time.Millisecond, func() bool {
		l := k.leader()
		return l != nil && l.core.Backend().State().View().Level() >= level.Known
	})

	var objects []v1alpha1.Object
	for _, name := range k.layout.centers {
		objects = append(objects,
			&v1alpha1.Center{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.CenterSpec{Region: regions[name]}},
			&v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: clusterOf(name)}, Spec: v1alpha1.ClusterSpec{Center: name}})
	}
	for _, s := range k.all {
		s.first = &v1alpha1.Store{ObjectMeta: metav1.ObjectMeta{Name: s.name}, Spec: v1alpha1.StoreSpec{
			Primary: firstPrimary, Replication: v1alpha1.ReplicationSynchronous, HoldsPermit: true,
		}}
		s.setMembers(&s.first.Spec, k.members)
		objects = append(objects, s.first)
	}
	if k.shape == twoStores {
		objects = append(objects, &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: v1alpha1.UnitizationSpec{
			Shards: 1,
			Permit: v1alpha1.PermitTerms{Duration: &metav1.Duration{Duration: permitT}},
			Units: []v1alpha1.Unit{{
				Name: "all", Type: v1alpha1.UnitGlobal, Store: "db", AdditionalStores: []string{"other"},
				Cells: []v1alpha1.Cell{{Center: "hz-a"}, {Center: "sh-a", Standby: true}},
			}},
		}})
	}
	if k.shape == keptUnit {
		objects = append(objects, keptUsers())
	}

	for _, object := range objects {
		if result, ok := k.create(ctx, object); ok && !result.OK {
			k.oracle.violated("%s %s is refused: %v", v1alpha1.KindOf(object), object.GetName(), result.Errors().ToAggregate())
		}
	}
	k.act(ctx, v1alpha1.StoreApprove)

	within, cancel := context.WithTimeout(ctx, settles)
	defer cancel()
	if !await(within, time.Second, k.ready) && ctx.Err() == nil {
		k.oracle.violated("the stores don't get ready for a failover: %s", toJSON(k.declared("db")))
	}
}

func (s *store) setMembers(spec *v1alpha1.StoreSpec, centers []string) {
	spec.Members, spec.Failover = nil, &v1alpha1.StoreFailover{WithoutStandby: len(centers) == 2}

	for _, center := range centers {
		ip := s.machines[center].ip
		spec.Members = append(spec.Members, v1alpha1.StoreMember{
			Center: center, Cluster: clusterOf(center), Postgres: &v1alpha1.DatabaseDriver{Address: ip + ":5432", Keeper: ip + ":1"},
		})
	}
}

func (k *keepers) create(ctx context.Context, object v1alpha1.Object) (intent.Result, bool) {
	return k.decide(ctx, func(l *life) *intentpb.Command {
		return k.operator().create(object, l.core.Backend().State().View().Lookup())
	})
}

// act arms or disarms all stores.
func (k *keepers) act(ctx context.Context, action string) {
	for _, s := range k.all {
		k.decide(ctx, func(l *life) *intentpb.Command {
			declared, _ := l.core.Backend().State().View().Lookup().Store(s.name)
			var body v1alpha1.StoreDecision
			if declared != nil && action == v1alpha1.StoreApprove { // a new leader may not have applied its log yet
				body.PlanHash = declared.Spec.FailoverHash()
			}

			act := &intentpb.Act{Kind: v1alpha1.KindStore, Name: s.name, Uid: string(s.first.UID), Action: action, Body: toJSON(body)}
			c := k.operator().command()
			c.Actor, c.Operation = &intentpb.Actor{User: "ops"}, &intentpb.Command_Act{Act: act}
			return c
		})
	}
}

// order gives an operator's order. The operator gives up if the servers don't answer soon, and never repairs anything.
func (k *keepers) order(ctx context.Context, f fault) (undo func()) {
	soon := func(do func(context.Context)) {
		within, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		do(within)
	}
	arm := func(ctx context.Context) { k.act(ctx, v1alpha1.StoreApprove) }

	switch f.Kind {
	case armAgain:
		soon(arm)
	case disarm:
		soon(func(ctx context.Context) { k.act(ctx, v1alpha1.StoreRevoke) })
		return func() { soon(arm) }
	case editMembers, swapStandby:
		soon(func(ctx context.Context) { k.edit(ctx, f) })
		soon(arm)
	default:
		soon(func(ctx context.Context) { k.move(ctx, f) })
	}
	return func() {}
}

// edit removes a standby of three members. It gives a pair the third member, beside the standby or in its place.
func (k *keepers) edit(ctx context.Context, f fault) {
	l, s := k.leader(), k.all[0]
	if l == nil || len(k.layout.centers) < 3 {
		return
	}

	view := l.core.Backend().State().View()
	stored, ok := view.Get(v1alpha1.KindStore, s.name)
	if !ok {
		return
	}

	edited := new(v1alpha1.Store)
	k.check(json.Unmarshal(stored.Value, edited))
	centers := slices.Clone(k.layout.centers)
	if len(edited.Spec.Members) == 3 || f.Kind == swapStandby {
		centers = slices.DeleteFunc(centers, func(center string) bool { return center == f.On })
	}
	s.setMembers(&edited.Spec, centers)
	edited.Generation++
	v1alpha1.Default(edited)

	if result, _ := k.decide(ctx, func(*life) *intentpb.Command { return k.operator().update(edited, stored.Revision) }); result.OK {
		k.oracle.count("keepers: edits of the members")
	}
}

// move creates and approves a switchover of the store, or of the unit.
func (k *keepers) move(ctx context.Context, f fault) {
	declared := k.declared("db")
	if declared == nil {
		return
	}

	s := &v1alpha1.Switchover{Spec: v1alpha1.SwitchoverSpec{Mode: planned}}
	s.Name = fmt.Sprint("move-", k.operator().rnd.Uint32())
	if f.Kind != plannedMove {
		s.Spec.Mode = disaster
	}
	if f.Kind == forcedMove {
		s.Name, s.Spec.AcceptDataLoss = consenting+s.Name, true
	}
	if f.Kind == forcedMove || f.Kind == disasterMove && len(declared.Spec.Members) == 2 {
		s.Spec.WithoutStandby = k.layout.stores
	}

	// If an edit has removed the target, the operator takes a standby that the primary may not know.
	members := declared.Spec.Members
	if !slices.ContainsFunc(members, func(m v1alpha1.StoreMember) bool { return m.Center == f.On }) {
		f.On = members[slices.IndexFunc(members, func(m v1alpha1.StoreMember) bool { return m.Center != declared.Status.Primary })].Center
	}

	if k.shape == twoStores {
		s.Spec.Moves = []v1alpha1.Move{{Unitization: "users", Unit: "all", ToCenters: []string{f.On}, ToPrimary: f.On}}
	} else {
		s.Spec.Stores = []v1alpha1.StoreTarget{{Store: "db", ToPrimary: f.On}}
	}

	result, _ := k.create(ctx, s)
	if result.OK {
		k.check(json.Unmarshal(result.Current.Value, s))
		result, _ = k.decide(ctx, func(*life) *intentpb.Command {
			c := k.operator().command()
			c.Operation = &intentpb.Command_Approve{Approve: &intentpb.Approve{
				Switchover: s.Name, Uid: string(s.UID), PlanHash: s.Status.PlanHash, Approver: "ops",
			}}
			return c
		})
	}

	if !result.OK {
		k.log.Info("simulation: the switchover has not begun", "error", result.Errors().ToAggregate())
		k.oracle.count("keepers: moves refused")
		return
	}
	k.oracle.count("keepers: moves begun, " + string(s.Spec.Mode))
}
