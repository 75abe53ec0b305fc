package recovery

import (
	"iter"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

var (
	noon    = time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)
	centers = []string{"hz", "sh", "sz"}

	users    = v1alpha1.RecoveryStep{Name: "users", Switchover: []string{"users"}}
	carts    = v1alpha1.RecoveryStep{Name: "carts", Switchover: []string{"carts"}}
	billing  = v1alpha1.RecoveryStep{Name: "billing", Stores: []string{"billing"}}
	drain    = v1alpha1.RecoveryStep{Name: "drain", Drain: &v1alpha1.DrainStep{}}
	hook     = v1alpha1.RecoveryStep{Name: "hook", Hook: "queues"}
	scale    = v1alpha1.RecoveryStep{Name: "scale", Scale: []v1alpha1.ScaleTarget{{Name: "orders", Peak: 1}}}
	approval = v1alpha1.RecoveryStep{Name: "go", Approval: &v1alpha1.ApprovalStep{}}
)

type stage = []v1alpha1.RecoveryStep

// objects is a Lookup. Its objects are replaced, never changed.
type objects struct {
	v1alpha1.Lookup
	all []v1alpha1.Object
}

func (l objects) Objects(like v1alpha1.Object) iter.Seq[v1alpha1.Object] {
	return func(yield func(v1alpha1.Object) bool) {
		for _, o := range l.all {
			if reflect.TypeOf(o) == reflect.TypeOf(like) && !yield(o) {
				return
			}
		}
	}
}

func (l objects) Centers() iter.Seq[*v1alpha1.Center] { return v1alpha1.List[*v1alpha1.Center](l) }

func (l objects) Store(name string) (*v1alpha1.Store, bool) {
	return v1alpha1.Get[*v1alpha1.Store](l, name)
}

// world joins runs with the real state machine of switchovers, and with the members of the store db. Copies of it are independent.
type world struct {
	Estate
	fail   func(format string, args ...any)
	stages []stage
	// answer is what hooks and scale steps report, and red what prechecks do.
	answer v1alpha1.StepPhase
	red    string
	// notServing is what the programs of each move report.
	notServing string
	// open says which members of db take writes, in the order of centers.
	open [3]bool
	// dead is a center that is cut off. Until its permits end, its member and its cells take the writes that they took before.
	dead  string
	stale []string
}

func named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name, CreationTimestamp: metav1.NewTime(noon)}
}

// newWorld has a region for each center. users has the store db, and carts has none. Both are in hz.
func newWorld(t testing.TB, stages ...stage) *world {
	w := &world{fail: t.Fatalf, stages: stages, answer: v1alpha1.StepRunning, open: [3]bool{true}}
	w.Lookup, w.World = objects{}, switchover.World{
		Centers: map[string]switchover.Center{}, Unitizations: map[string]switchover.Unitization{}, Stores: map[string]switchover.StoreBaseline{},
	}
	for _, c := range centers {
		w.World.Centers[c] = switchover.Center{Region: c, Full: true, Open: true}
		w.put(&v1alpha1.Center{ObjectMeta: named(c), Spec: v1alpha1.CenterSpec{Region: c}})
		w.apply(switchover.OpenSession{Session: switchover.Session{ID: c, Name: c, Cluster: c, Center: c, Holder: switchover.Relay}})
	}
	w.declareStore("db", true)
	w.declareUnits("users", "db")
	w.declareUnits("carts", "")
	return w
}

func (w *world) declareStore(name string, synchronous bool) {
	w.World.Stores[name] = switchover.StoreBaseline{Primary: "hz", Keepers: true}
	members := []v1alpha1.StoreMember{{Center: "hz"}, {Center: "sz"}, {Center: "sh"}}
	w.put(&v1alpha1.Store{ObjectMeta: named(name), Spec: v1alpha1.StoreSpec{Primary: "hz", Members: members}})
	w.apply(switchover.DeclareStore{Store: name, Members: centers, Primary: "hz", Synchronous: synchronous, HoldsPermit: true})
}

func (w *world) declareUnits(name, store string) {
	w.World.Unitizations[name] = switchover.Unitization{Shards: 1, Units: []switchover.Unit{{
		Name: name, Owns: true, Store: store, Baseline: []switchover.Shards{{}},
		Cells: []switchover.Cell{{Center: "hz"}, {Center: "sh", Standby: true}, {Center: "sz", Standby: true}},
	}}}
	w.apply(switchover.DeclareMap{Unitization: name, Shards: 1, Permit: time.Second, Baseline: []switchover.Range{{Unit: name, Cells: []string{name + ".hz"}}}})
}

func (w *world) put(o v1alpha1.Object) {
	all := slices.Clone(w.Lookup.(objects).all)
	i := slices.IndexFunc(all, func(had v1alpha1.Object) bool { return had.GetName() == o.GetName() })
	if i < 0 {
		i, all = len(all), append(all, nil)
	}
	all[i] = o
	w.Lookup = objects{all: all}
}

func (w *world) get(name string) *v1alpha1.Recovery {
	o, _ := v1alpha1.Get[*v1alpha1.Recovery](w.Lookup, name)
	return o
}

func (w *world) apply(e switchover.Event) {
	var problems []switchover.Problem
	if w.Ownership, problems = w.Ownership.Apply(e); len(problems) > 0 {
		w.fail("%T%+[1]v is refused: %v", e, problems)
	}
}

func (w *world) setDrain(center string, d *v1alpha1.Drain) {
	o := &v1alpha1.Center{ObjectMeta: named(center), Spec: v1alpha1.CenterSpec{Region: center}}
	if d != nil {
		o.Annotations = map[string]string{v1alpha1.DrainAnnotation: d.String()}
	}
	w.put(o)
	w.World.Centers = maps.Clone(w.World.Centers)
	w.World.Centers[center] = switchover.Center{Region: center, Full: true, Open: true, Drained: d != nil}
}

// plan creates a run. Each plan has the name of the region that it leaves.
func (w *world) plan(name string, spec v1alpha1.RecoverySpec) *v1alpha1.Recovery {
	plan := &v1alpha1.RecoveryPlanSpec{Evacuate: v1alpha1.Evacuation{Region: spec.Plan}}
	for _, steps := range w.stages {
		plan.Stages = append(plan.Stages, v1alpha1.RecoveryStage{Steps: steps})
	}
	w.put(&v1alpha1.Recovery{ObjectMeta: named(name), Spec: spec, Status: Plan(w.Estate, plan, &spec)})
	return w.get(name)
}

func (w *world) start(name string, spec v1alpha1.RecoverySpec) {
	w.plan(name, spec)
	w.must(name, v1alpha1.RecoveryApprove, "")
}

func (w *world) must(name, action, step string) {
	d := v1alpha1.DecisionRecord{Action: action, Step: step}
	if action == v1alpha1.RecoveryApprove {
		d.PlanHash = w.get(name).Status.PlanHash
	}
	if err := w.decide(name, d); err != nil {
		w.fail("%s %s: %v", action, name, err)
	}
}

func (w *world) decide(name string, d v1alpha1.DecisionRecord) error {
	o := w.get(name).DeepCopy()
	d.By, d.At = "ops", *stamp(noon)
	if err := Decide(w.Estate, o, d); err != nil {
		return err
	}
	w.commit(o)
	return nil
}

func (w *world) commit(o *v1alpha1.Recovery) {
	f := EffectsOf(w.Estate, o, w.get(o.Name), noon)
	for _, abort := range f.Aborts {
		w.apply(abort)
	}
	for center, d := range f.Drains {
		w.setDrain(center, d)
	}
	for _, other := range append(f.Runs, o) {
		w.put(other)
	}
}

// proposal is what a leader has made of one revision of a run.
type proposal struct {
	of      *v1alpha1.Recovery
	status  *v1alpha1.RecoveryStatus
	created []v1alpha1.Object
}

func (w *world) propose(o *v1alpha1.Recovery, now time.Time) proposal {
	status, created := Next(w.Estate, o, Seen{
		Now: now, Precheck: func(*v1alpha1.Switchover) string { return w.red },
		NotServing:  func(plan []v1alpha1.PlannedMove) string { return map[bool]string{true: w.notServing}[len(plan) > 0] },
		LastContact: func([]string) time.Time { return noon.Add(-time.Minute) },
		Observe: func(_ *v1alpha1.Recovery, s *step) v1alpha1.StepState {
			if s.Type() == v1alpha1.StepRejoin && w.dead != o.Spec.Plan {
				return v1alpha1.StepState{Phase: v1alpha1.StepDone}
			}
			return v1alpha1.StepState{Phase: w.answer, Message: "as reported"}
		},
	})
	return proposal{o, status, created}
}

// deliver does with a proposal what the replicated state machine does. It returns why it is refused.
func (w *world) deliver(p proposal) string {
	if w.get(p.of.Name) != p.of {
		return "the run has changed"
	}
	next, o := *w, p.of.DeepCopy()
	var names []string
	for _, c := range p.created {
		names = append(names, c.GetName())
	}
	if err := Accept(w.Estate, o, Proposal(p.status), names); err != nil {
		return err.Error()
	}
	for _, c := range p.created {
		sw := *c.(*v1alpha1.Switchover)
		plan, problems := switchover.MakePlan(next.World, next.Ownership, request(&sw.Spec))
		if sw.Status.Plan, sw.Status.StorePlan = shown(plan); len(problems) > 0 || !Covers(p.of, &sw) || len(v1alpha1.Validate(&sw)) > 0 {
			return sw.Name + " is not valid, or not approved"
		}
		next.apply(switchover.Declare{Name: sw.Name, UID: sw.Name, Request: request(&sw.Spec), Plan: plan})
		next.apply(switchover.Approve{Name: sw.Name, UID: sw.Name, Hash: plan.Hash(), Plan: plan, Approver: "ops"})
	}
	next.commit(o)
	*w = next
	return ""
}

// lead makes one step of a run, and reports whether there was one.
func (w *world) lead(name string, now time.Time) bool {
	p := w.propose(w.get(name), now)
	if apiequality.Semantic.DeepEqual(p.status, &p.of.Status) {
		return false
	}
	if why := w.deliver(p); why != "" {
		w.fail("a fresh proposal is refused: %s", why)
	}
	return true
}

type event struct {
	name string
	do   func(*world)
}

// progress returns what the leader, relays and members can do for switchovers.
func (w *world) progress() (all []event) {
	for _, sw := range (&run{estate: w.Estate}).running() {
		add := func(e switchover.Event) {
			all = append(all, event{sw.Name + " " + reflect.TypeOf(e).Name(), func(w *world) { w.apply(e) }})
		}
		switch sw.Phase {
		case switchover.PhaseApproved:
			add(switchover.Freeze{Name: sw.Name, UID: sw.UID})
		case switchover.PhaseCaughtUp:
			add(switchover.Commit{Name: sw.Name, UID: sw.UID})
		case switchover.PhaseOpened:
			if len(sw.Reports) == len(sw.Plan.Stores) {
				add(switchover.Converged{Name: sw.Name, UID: sw.UID})
			}
		case switchover.PhaseFrozen, switchover.PhaseFencing:
			if sw.Mode == switchover.Disaster && !sw.WaitedOut {
				all = append(all, event{sw.Name + " permits end", func(w *world) {
					if w.stale = nil; w.dead != "" {
						w.open[slices.Index(centers, w.dead)] = false
					}
					w.apply(switchover.WaitedOut{Name: sw.Name, UID: sw.UID, Freeze: sw.Freeze})
				}})
			}
			for _, m := range sw.Plan.Moves {
				if c := switchover.CellCenter(m.Cells[0]); c != w.dead && !sw.Acked[c] && sw.Phase == switchover.PhaseFrozen {
					add(switchover.AckFreeze{Session: c, Freeze: sw.Freeze})
				}
			}
		}
	}
	for _, store := range sorted(w.Ownership.Stores) {
		order := w.Ownership.Stores[store].Order
		for i, c := range centers {
			if order == nil || c == w.dead || order.Member != "" && order.Member != c {
				continue
			}
			sw := w.Ownership.Switchovers[order.Switchover]
			if _, reported := sw.Reports[store][c]; !reported && sw.Phase != switchover.PhaseSuperseded {
				all = append(all, event{c + " follows its order", func(w *world) {
					if store == "db" {
						w.open[i] = order.Action == switchover.Open || order.Action == switchover.Unfence
					}
					w.apply(switchover.StoreReported{Store: store, Member: c, UID: order.UID, Report: switchover.Report{Step: order.Step, Token: order.Token}})
				}})
				break
			}
		}
	}
	return all
}

// settle lets a run go on until nothing happens any more.
func (w *world) settle(name string) *v1alpha1.RecoveryStatus {
	for range 1000 {
		if all := w.progress(); len(all) > 0 {
			all[0].do(w)
		} else if !w.lead(name, noon) {
			return &w.get(name).Status
		}
	}
	w.fail("run %s never rests", name)
	return nil
}

func (w *world) owner(unitization string) (center string, frozen bool) {
	r := w.Ownership.Maps[unitization].Ranges[0]
	return switchover.CellCenter(r.Cells[0]), r.Frozen
}
