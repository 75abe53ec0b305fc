package intent

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/unitization/shift"
	"pentad.dev/pentad/unitization/switchover"
)

func sale(name string) *v1alpha1.TrafficShift {
	o := &v1alpha1.TrafficShift{Spec: v1alpha1.TrafficShiftSpec{
		End: time.Unix(epoch, 0).Add(time.Hour).UTC().Format(time.RFC3339), Services: []v1alpha1.ShiftService{{Name: "search", Peak: 1000}},
		Weights: map[string]int32{"hz-a": 50, "sh-a": 50},
		Moves:   []v1alpha1.Move{{Unitization: "users", Unit: "rz01", Shards: []v1alpha1.ShardRange{{From: 3, To: 4}}, ToCenters: []string{"sh-a"}}},
	}}
	o.Name = name
	return o
}

// withSale returns an estate with the planned shift "sale".
func withSale(t *testing.T) *estate {
	t.Helper()
	e := withUnits(t, Config{}).raisedTo(v1alpha1.ShiftsLevel)
	search := policy("search", "search")
	search.Spec.Capacity = &v1alpha1.Capacity{CallsPerInstance: 100}
	e.add(search)
	e.add(sale("sale"))
	return e
}

// withRunningSale returns an estate in which that shift has begun.
func withRunningSale(t *testing.T) *estate {
	t.Helper()
	e := withSale(t)
	e.must(e.decision("sale", v1alpha1.ShiftApprove))
	e.must(e.stepOf("sale", func(s *v1alpha1.ShiftState) {
		s.Phase, s.Services = v1alpha1.ShiftPreparing, []v1alpha1.ShiftedService{{Name: "search"}}
	}, nil))
	return e
}

func (e *estate) shift(name string) *v1alpha1.TrafficShift {
	stored, _ := e.View().Get(v1alpha1.KindTrafficShift, name)
	return typed(stored).(*v1alpha1.TrafficShift)
}

func (e *estate) decision(name, action string) *intentpb.Command {
	c, o := e.command(), e.shift(name)
	c.Operation = &intentpb.Command_DecideShift{DecideShift: &intentpb.DecideShift{
		Shift: name, Uid: string(o.UID), Action: action, PlanHash: o.Status.PlanHash, By: "alice",
	}}
	return c
}

// stepOf returns a step that changes the state of a shift. With moves, it also starts the switchover that the state names.
func (e *estate) stepOf(name string, change func(*v1alpha1.ShiftState), moves []v1alpha1.Move) *intentpb.Command {
	c, o := e.command(), e.shift(name)
	next := o.Status.ShiftState.DeepCopy()
	change(next)
	var created *v1alpha1.Switchover
	if moves != nil {
		created = e.fresh(moving(next.Shards.Switchover, ShiftSwitchover(e.View(), moves)), e.View().Lookup()).(*v1alpha1.Switchover)
	}
	step, err := EncodeStep(o, next, created)
	if err != nil {
		e.t.Fatal(err)
	}
	c.Operation = &intentpb.Command_StepShift{StepShift: step}
	return c
}

func halves(s *v1alpha1.ShiftState) {
	s.Phase, s.Services[0].Table = v1alpha1.ShiftRamping, []v1alpha1.ShiftRow{{From: "*", To: map[string]int32{"hz-a": 5000, "sh-a": 5000}}}
}

func TestTheFeedHasAShiftWhileItRunsAlsoAfterASnapshot(t *testing.T) {
	if _, ok := withSale(t).Feed().Get(model.KindShift, "sale"); ok {
		t.Error("the feed has a shift that has not begun")
	}
	e := withRunningSale(t)
	e.must(e.stepOf("sale", halves, nil))
	restored := mustNew(Config{})
	if err := restored.Restore(bytes.NewReader(save(e.FSM))); err != nil {
		t.Fatal(err)
	}
	for _, f := range []*FSM{e.FSM, restored} {
		record, ok := f.Feed().Get(model.KindShift, "sale")
		if !ok {
			t.Fatal("the feed lacks the running shift")
		}
		if got, err := model.DecodeShift("sale", record.Value); err != nil || got.GetServices()[0].GetTable()[0].GetTo()["sh-a"] != 5000 {
			t.Errorf("got %v, %v, want the table", got, err)
		}
	}
	e.refused(t, e.remove(v1alpha1.KindTrafficShift, "sale"), "metadata.name", "pentad shift end sale")
	e.must(e.decision("sale", v1alpha1.ShiftEnd))
	e.must(e.stepOf("sale", func(s *v1alpha1.ShiftState) { s.Services[0].Table = nil }, nil))
	e.must(e.stepOf("sale", func(s *v1alpha1.ShiftState) { s.Phase, s.Services = v1alpha1.ShiftDone, nil }, nil))
	if _, ok := e.Feed().Get(model.KindShift, "sale"); ok {
		t.Error("the feed has a shift that has ended")
	}
	e.must(e.remove(v1alpha1.KindTrafficShift, "sale"))
}

func TestIllegalStepsAreRefused(t *testing.T) {
	planned := withSale(t)
	planned.refused(t, planned.stepOf("sale", func(s *v1alpha1.ShiftState) { s.Phase = v1alpha1.ShiftPreparing }, nil), "state", "can't follow Planned")
	e := withRunningSale(t)
	stale := e.stepOf("sale", halves, nil)
	e.must(e.stepOf("sale", halves, nil))
	e.refused(t, stale, "sequence", "must be")
	for want, change := range map[string]func(*v1alpha1.ShiftState){
		"must sum to":          func(s *v1alpha1.ShiftState) { s.Services[0].Table[0].To["hz-a"] = 1 },
		"can't follow Ramping": func(s *v1alpha1.ShiftState) { s.Phase = v1alpha1.ShiftDone },
		"can't be dropped": func(s *v1alpha1.ShiftState) {
			s.Services[0].Dropped = []v1alpha1.DroppedShare{{Importance: 1, Share: 1}}
		},
		"not in spec.services": func(s *v1alpha1.ShiftState) { s.Services[0].Name = "orders" },
		"shards can't move":    func(s *v1alpha1.ShiftState) { s.Shards.Switchover = "sale-1-out" },
	} {
		e.refused(t, e.stepOf("sale", change, nil), "state", want)
	}
}

func TestAShiftMovesOnlyItsApprovedShardsAndNoPrimary(t *testing.T) {
	e := withRunningSale(t)
	start := func(name string) func(*v1alpha1.ShiftState) {
		return func(s *v1alpha1.ShiftState) { s.Shards.Switchover = name }
	}
	plan := e.shift("sale").Status.Plan
	more := shift.Moves(plan, false)
	more[0].Shards[0].From = 0
	e.refused(t, e.stepOf("sale", start("out"), more), "switchover", "exactly the shards")
	if e.View().Ownership().Switchovers["out"] != nil {
		t.Fatal("a refused step has left its switchover")
	}
	e.must(e.stepOf("sale", start("out"), shift.Moves(plan, false)))
	if got := e.switchover("out"); got.Phase != switchover.PhaseApproved || !strings.HasPrefix(got.Approver, "alice") || len(got.Plan.Stores) > 0 {
		t.Fatalf("got %+v, want it approved by alice, without stores", got)
	}
	e.drive("out", switchover.PhaseDone)
	e.must(e.stepOf("sale", func(s *v1alpha1.ShiftState) { s.Shards = v1alpha1.ShiftedShards{Moved: "x"} }, nil))
	e.must(e.decision("sale", v1alpha1.ShiftEnd))
	e.refused(t, e.stepOf("sale", func(s *v1alpha1.ShiftState) { s.Phase, s.Services = v1alpha1.ShiftDone, nil }, nil), "state", "everything must be back")
	e.must(e.stepOf("sale", start("back"), shift.Moves(plan, true)))
	e.drive("back", switchover.PhaseDone)
	for _, r := range e.View().Ownership().Maps["users"].Ranges {
		if r.Unit == "rz01" && strings.Join(r.Cells, " ") != "rz01.hz-a rz01.hz-b" {
			t.Errorf("shards %d to %d are in %v, want them back", r.From, r.To, r.Cells)
		}
	}
}

func TestAnApprovalIsRefusedIfTheShardsHaveMovedSinceThePlan(t *testing.T) {
	e := withSale(t)
	e.add(moving("first", v1alpha1.SwitchoverSpec{
		Mode: v1alpha1.SwitchoverPlanned, Moves: []v1alpha1.Move{{Unitization: "users", Unit: "rz01", ToCenters: []string{"hz-a"}}},
	}))
	e.drive("first", switchover.PhaseDone)
	e.refused(t, e.decision("sale", v1alpha1.ShiftApprove), "planHash", "create it again")
}

func TestAShiftBeginsOnlyWhenTheOneBeforeHasReturnedTheService(t *testing.T) {
	e := withRunningSale(t)
	e.must(e.decision("sale", v1alpha1.ShiftEnd))
	e.add(sale("next"))
	e.must(e.decision("next", v1alpha1.ShiftApprove))
	e.refused(t, e.stepOf("next", func(s *v1alpha1.ShiftState) { s.Phase = v1alpha1.ShiftPreparing }, nil), "state", "traffic shift sale moves")
}

// FuzzStepShift checks that no state stops a replica, and that relays accept the record of every accepted one.
func FuzzStepShift(f *testing.F) {
	f.Add([]byte(`{"phase":"Ramping","services":[{"name":"search","table":[{"from":"*","to":{"hz-a":10000}}],"dropped":[{"importance":4,"share":5}]}]}`))
	f.Add([]byte(`{"phase":"Preparing","services":[{"name":"stock","planned":[{"center":"hz-a","callsPerSecond":5,"clusters":1}]}],"shards":{"switchover":"x"}}`))
	f.Add([]byte(`{"phase":"Preparing","services":[{"name":"No Name"}]}`))
	f.Fuzz(func(t *testing.T, state []byte) {
		e := withRunningSale(t)
		c := e.stepOf("sale", halves, nil)
		if c.GetStepShift().State = state; checkCommand(c) != nil || !e.do(c).OK {
			return
		}
		record, _ := e.Feed().Get(model.KindShift, "sale")
		if _, err := model.DecodeShift("sale", record.Value); err != nil {
			t.Error(err)
		}
	})
}
