package intent

import (
	"bytes"
	"encoding/binary"
	"os"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers/trafficshift"
	"pentad.dev/pentad/unitization/shift"
	"pentad.dev/pentad/unitization/switchover"
)

// The released build of level 4 wrote the files in testdata/level4. The log has two shifts with every decision, steps, switchovers
// and refusals, and a Registry. Each command follows its length.
func TestALogOfLevel4GivesTheSnapshotOfTheReleasedBuild(t *testing.T) {
	log, err := os.ReadFile("testdata/level4/log")
	want, errSnapshot := os.ReadFile("testdata/level4/snapshot")
	if err != nil || errSnapshot != nil {
		t.Fatal(err, errSnapshot)
	}
	replayed, restored := mustNew(Config{}), mustNew(Config{})
	for index := uint64(1); len(log) > 0; index++ {
		size, n := binary.Uvarint(log)
		replayed.Apply(index, log[n:n+int(size)])
		log = log[n+int(size):]
	}
	if err := restored.Restore(bytes.NewReader(want)); err != nil {
		t.Fatal(err)
	}
	for name, f := range map[string]*FSM{"replayed": replayed, "restored": restored} {
		if !bytes.Equal(save(f), want) {
			t.Errorf("%s: the snapshot differs from the released build's", name)
		}
		if got, want := uint64(f.Feed().Digest()), uint64(0xe9d6619c363558ae); got != want {
			t.Errorf("%s: the feed has the checksum %x, want %x", name, got, want)
		}
	}
}

// acts returns alice's action on the shift "sale".
func (e *estate) acts(action string, body any) *intentpb.Command {
	c := e.command()
	c.Actor = &intentpb.Actor{User: "alice", Groups: []string{"pentad:admins"}}
	c.Operation = &intentpb.Command_Act{Act: &intentpb.Act{
		Kind: v1alpha1.KindTrafficShift, Name: "sale", Uid: string(e.shift("sale").UID), Action: action, Body: toJSON(body),
	}}
	return c
}

// steps returns a step of the shift "sale".
func (e *estate) steps(change func(*v1alpha1.ShiftState), owned ...v1alpha1.Object) *intentpb.Command {
	c, o := e.command(), e.shift("sale")
	stored, _ := e.View().Get(v1alpha1.KindTrafficShift, "sale")
	change(&o.Status.ShiftState)
	u := &intentpb.UpdateStatus{
		Kind: stored.Kind, Name: o.Name, Uid: string(o.UID), ExpectRevision: stored.Revision,
		Status: toJSON(v1alpha1.TrafficShiftStatus{ShiftState: o.Status.ShiftState}),
	}
	for _, object := range owned {
		object.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(o, o.GroupVersionKind())})
		u.Owned = append(u.Owned, &intentpb.Create{Kind: v1alpha1.KindOf(object), Name: object.GetName(), Value: toJSON(e.fresh(object, e.View().Lookup()))})
	}
	c.Operation = &intentpb.Command_UpdateStatus{UpdateStatus: u}
	return c
}

func TestAShiftRunsAlikeBelowAndAtLevel5(t *testing.T) {
	var statuses []string
	for _, level := range []uint32{4, 5} {
		e := withSale(t).raisedTo(level)
		do := func(c *intentpb.Command) {
			t.Helper()
			c = e.View().Compatible(c)
			if _, err := mustNew(Config{Level: 4}).decode(encode(c)); (err == nil) != (level == 4) {
				t.Fatalf("level %d: a build of level 4 says of %v: %v", level, c, err)
			}
			e.must(c)
		}
		do(e.acts(v1alpha1.ShiftApprove, v1alpha1.ShiftDecision{PlanHash: e.shift("sale").Status.PlanHash}))
		do(e.steps(func(s *v1alpha1.ShiftState) { s.Phase = v1alpha1.ShiftPreparing }))
		out := moving("out", ShiftSwitchover(e.View(), shift.Moves(e.shift("sale").Status.Plan, false)))
		do(e.steps(func(s *v1alpha1.ShiftState) { s.Shards.Switchover = "out" }, out))
		if got := e.switchover("out"); got.Phase != switchover.PhaseApproved || got.Approver != "alice (traffic shift sale)" {
			t.Errorf("level %d: got %+v, want it approved by alice", level, got)
		}
		do(e.acts(v1alpha1.ShiftEnd, v1alpha1.ShiftDecision{Reason: "over", Force: true}))
		do(e.steps(func(s *v1alpha1.ShiftState) { s.Phase = v1alpha1.ShiftDone }))
		statuses = append(statuses, string(toJSON(e.shift("sale").Status)))
		e.must(e.remove(v1alpha1.KindTrafficShift, "sale"))
		stored, ok := e.View().Get(v1alpha1.KindSwitchover, "out")
		if !ok || (len(typed(stored).GetOwnerReferences()) == 0) != (level == 5) {
			t.Errorf("level %d: got %+v, want the switchover to stay, and to lose its owner at level 5", level, stored)
		}
	}
	if statuses[0] != statuses[1] {
		t.Errorf("level 4: %s\nlevel 5: %s", statuses[0], statuses[1])
	}
}

func TestWrongStepsAndActionsChangeNothing(t *testing.T) {
	e := withRunningSale(t)
	e.refused(t, e.acts(v1alpha1.ShiftEnd, v1alpha1.ShiftDecision{}), "kind", "needs level 5")
	e.raisedTo(contract.Level)
	stale := e.steps(halves)
	e.must(e.steps(halves))
	revision := e.Revision()
	if got := e.do(stale); !got.LostRace() {
		t.Errorf("a step from an older revision: got %+v, want a lost race", got)
	}
	e.refused(t, e.acts("explode", v1alpha1.ShiftDecision{}), "action", `"rollback"`)
	e.refused(t, e.acts(v1alpha1.ShiftEnd, map[string]int{"froce": 1}), "body", "froce")
	e.refused(t, e.acts(v1alpha1.ShiftResume, v1alpha1.ShiftDecision{Force: true}), "force", "only rollback and end")
	e.refused(t, e.steps(halves, policy("p", "p")), "state", "must create")
	center := e.steps(halves)
	center.GetUpdateStatus().Kind, center.GetUpdateStatus().Name = v1alpha1.KindCenter, "hz-a"
	e.refused(t, center, "kind", "a kind that acts")
	e.must(e.acts(v1alpha1.ShiftResume, v1alpha1.ShiftDecision{}))
	if got := e.Revision(); got != revision {
		t.Errorf("got revision %d, want %d", got, revision)
	}
}

// The kind in this test has the types of a TrafficShift, and owns policies.
func TestOwnedObjectsComeWithAStepAndGoWithTheirOwner(t *testing.T) {
	kind := contract.Kind[*v1alpha1.TrafficShift]{
		Admit: trafficshift.Kind.Admit, Owns: map[string]contract.Fate{v1alpha1.KindServicePolicy: contract.Deleted},
		Step: func(contract.View, *v1alpha1.TrafficShift, contract.Step[*v1alpha1.TrafficShift]) field.ErrorList {
			return nil
		},
	}
	e := withSale(t).raisedTo(contract.Level)
	e.config.acting = []*contract.Any{kind.Any()}
	same := func(*v1alpha1.ShiftState) {}
	has := func(name string) bool {
		_, stored := e.View().Get(v1alpha1.KindServicePolicy, name)
		if _, inFeed := e.Feed().Get(v1alpha1.KindServicePolicy, name); inFeed != stored {
			t.Errorf("policy %s: stored: %t, in the feed: %t", name, stored, inFeed)
		}
		return stored
	}
	e.refused(t, e.steps(same, cluster("c", "hz-a")), "owned.kind", "ServicePolicy")
	e.refused(t, e.steps(same, policy("a", "a"), policy("a", "b")), "servicepolicy", "")
	foreign := e.steps(same, policy("a", "a"))
	foreign.GetUpdateStatus().Owned[0].Value = toJSON(e.fresh(policy("a", "a"), e.View().Lookup()))
	e.refused(t, foreign, "metadata.ownerReferences", "must name the owner")
	if has("a") {
		t.Fatal("a refused step has left an object")
	}
	held := policy("b", "b")
	held.Finalizers = []string{"example.com/hold"}
	e.must(e.steps(same, policy("a", "a"), held))
	e.refused(t, e.remove(v1alpha1.KindTrafficShift, "sale"), "metadata.name", "has finalizers")
	if !has("a") || !has("b") {
		t.Fatal("the owned objects are missing")
	}
	e.must(e.edit(v1alpha1.KindServicePolicy, "b", func(o v1alpha1.Object) { o.SetFinalizers(nil) }))
	e.must(e.remove(v1alpha1.KindTrafficShift, "sale"))
	if has("a") || has("b") || !has("search") {
		t.Errorf("a: %t, b: %t, search: %t; want only search, which has no owner", has("a"), has("b"), has("search"))
	}
}
