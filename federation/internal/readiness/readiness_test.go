package readiness

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/recovery"
	"pentad.dev/pentad/unitization/switchover"
)

type step = v1alpha1.RecoveryStep

var intoHangzhou = load.Key{Service: "catalog", From: "sh", Center: "hz"}

func TestEachFaultGivesItsFindingAndDecidesTheLight(t *testing.T) {
	for _, c := range []struct {
		light, check, text string
		fault              func(*estate)
	}{
		{green, "quorum", "2 of 3 voters", func(*estate) {}},
		{red, "quorum", "contact with sz", func(e *estate) { e.Voters[2].Up = false }},
		{red, "quorum", "run a majority", func(e *estate) { e.Voters[2].Region = "hz" }},
		{unknown, "quorum", "no leader", func(e *estate) { e.Leaderless = true }},

		{red, "coverage", "unitization carts", func(e *estate) { e.units("carts", time.Second) }},
		{red, "coverage", "store billing", func(e *estate) { e.store("billing", centers...) }},
		{red, "coverage", "unitization users", func(e *estate) { e.plan.Spec.Stages[0].Steps[0].Modes = []v1alpha1.SwitchoverMode{"Planned"} }},
		{red, "coverage", "no declared Center", func(e *estate) { e.plan.Spec.Evacuate.Region = "gone" }},
		{red, "steps", "step users", func(e *estate) { e.World.Centers["sh"] = switchover.Center{Region: "sh", Full: true} }},
		{red, "steps", "no Unitization gone", func(e *estate) { e.first(step{Switchover: []string{"gone"}}) }},
		{red, "steps", "no Store gone", func(e *estate) { e.first(step{Stores: []string{"gone"}}) }},
		{red, "steps", "no Application gone", func(e *estate) { e.first(step{Scale: []v1alpha1.ScaleTarget{{Application: "gone"}}}) }},
		{red, "steps", "spec.capacity", func(e *estate) {
			e.first(step{Shift: &v1alpha1.ShiftStep{Services: []v1alpha1.ShiftService{{Name: "a"}}}})
		}},
		{red, "steps", "the hook in-hz", func(e *estate) { e.first(step{Hook: "in-hz"}) }},
		{red, "steps", "silent agent of cluster sz", func(e *estate) { e.first(step{Hook: "in-sz"}); e.silent = "sz" }},

		{yellow, "otherState", "Pentad doesn't move it", func(e *estate) { e.plan.Spec.OtherState = []v1alpha1.OtherState{{Name: "uploads"}} }},
		{yellow, "otherState", "no step calls the hook in-sz in this mode", func(e *estate) {
			e.first(step{Hook: "in-sz", Modes: []v1alpha1.SwitchoverMode{"Planned"}})
			e.plan.Spec.OtherState = []v1alpha1.OtherState{{Name: "uploads", Hook: "in-sz"}}
		}},

		{yellow, "jobs", "sweep would keep running", func(e *estate) {
			e.Overlapping = func([]v1alpha1.PlannedMove) map[string][]string { return map[string][]string{"shop": {"sweep"}} }
		}},

		{red, "stores", "check disk", func(e *estate) { e.fails(1, "disk") }},
		{red, "stores", "1 of 3 members would remain", func(e *estate) { e.fails(2, fence.CheckServer) }},
		{red, "stores", "1 of 2 members would remain", func(e *estate) { e.store("pair", "sh", "hz") }},
		{red, "stores", "next primary sh", func(e *estate) { e.useWebhooks(); e.silent = "sh" }},
		{yellow, "stores", "--without-standby pair", func(e *estate) { e.store("pair", "hz", "sh"); e.first(step{Stores: []string{"pair"}}) }},
		{yellow, "stores", "powered off", func(e *estate) { e.Stores[0].Store.Spec.HoldsPermit = false }},
		{yellow, "rto", "step users is not measured", func(e *estate) { // the store has left without its unit, and no step is red
			e.lags(0)
			store := e.Stores[0].Store
			store.Status.Primary = "sh"
			e.Ownership.Stores[store.Name].Primary = "sh"
			e.Ownership.Stores[store.Name].Synchronous = false
			e.Stores[0].Members[0].Findings, e.Stores[0].Members[1].Findings = e.Stores[0].Members[1].Findings, e.Stores[0].Members[0].Findings
		}},
		{green, "rpo", "expected 700ms", func(e *estate) { e.lags(700) }},
		{red, "rpo", "1.5s behind", func(e *estate) { e.lags(1500) }},
		{red, "rpo", "objective is 0s", func(e *estate) { e.lags(0); e.plan.Spec.Objectives.RPO = seconds(0) }},
		{unknown, "rpo", "replication fails at hz", func(e *estate) { e.fails(0, fence.CheckReplication) }},
		{unknown, "rpo", "no report of a working primary", func(e *estate) { e.Stores[0].Members[0].Findings = nil }},
		{unknown, "rpo", "no keeper", func(e *estate) { e.lags(0); e.useWebhooks() }},
		{yellow, "rpo", "declared Synchronous", (*estate).useWebhooks},

		{green, "rto", "expected 5s", func(*estate) {}},
		{green, "rto", "expected 3s", func(e *estate) {
			e.last.Status.Switchovers = []v1alpha1.SwitchoverRecord{{SwitchoverStatus: v1alpha1.SwitchoverStatus{WaitedOut: true}}}
		}},
		{green, "rto", "expected 16s", func(e *estate) { // each of two stages waits for the longest permit
			e.units("carts", 7*time.Second)
			e.first(step{Name: "carts", Switchover: []string{"carts"}}, step{Name: "hook", Hook: "in-sh"})
			e.drill(time.Second)
		}},
		{yellow, "rto", "step hook is not measured", func(e *estate) { e.first(step{Name: "hook", Hook: "in-sh"}) }},
		{yellow, "rto", "waits for a person", func(e *estate) { e.first(step{Approval: &v1alpha1.ApprovalStep{}}) }},
		{yellow, "rto", "1m2s exceed", func(e *estate) { e.drill(time.Minute) }},
		{red, "rto", "1m10s until the trigger", func(e *estate) { e.plan.Spec.Trigger = &v1alpha1.RecoveryTrigger{SilentFor: seconds(60)} }},

		{red, "capacity", "cell users.sh", func(e *estate) { e.cell.Light = red }},
		{red, "capacity", "30 of 130 calls/s", func(e *estate) { *e.cell.Load = 130 }},
		{red, "capacity", "110 of 310 calls/s", func(e *estate) { e.calls(intoHangzhou, 300) }},
		{yellow, "capacity", "until the run has started more", func(e *estate) {
			e.calls(intoHangzhou, 300)
			e.put(&v1alpha1.Application{ObjectMeta: named("catalog"), Spec: v1alpha1.ApplicationSpec{Division: &v1alpha1.Division{}}})
			e.first(step{Scale: []v1alpha1.ScaleTarget{{Application: "catalog"}}})
		}},
		{yellow, "capacity", "not known for catalog", func(e *estate) { e.services["catalog"].Policy = nil }},

		{red, "calls", "run it outside", func(e *estate) { e.runs("catalog", "hz"); e.calls(intoHangzhou, 1) }},
		{red, "calls", "callers in sh", func(e *estate) { e.runs("catalog", "hz", "sz").Clusters[1].Silent = true; e.calls(intoHangzhou, 1) }},
		{red, "calls", "reach its other instances", func(e *estate) { e.runs("catalog", "hz", "sz").Clusters[1].Network = "far"; e.calls(intoHangzhou, 1) }},
		{yellow, "calls", "callers that move away", func(e *estate) { e.runs("catalog", "hz") }},
		{yellow, "calls", "sh to hz", func(e *estate) { e.calls(intoHangzhou, 1) }},
		{green, "calls", "sh to other.sz", func(e *estate) {
			e.World.Centers["sz"] = e.World.Centers["sh"]
			e.calls(load.Key{Service: "orders", From: "sh", Center: "sz", Unit: "other"}, 1)
		}},
		{yellow, "calls", "no cluster exports", func(e *estate) { clear(e.loads); clear(e.services); clear(e.live.Relays) }},
		{unknown, "calls", "can't be seen", func(e *estate) { clear(e.loads); clear(e.services); e.silent = "hz" }},
		{yellow, "calls", "calls from sz", func(e *estate) { delete(e.live.Relays, "sz") }},
		{unknown, "calls", "no relay outside", func(e *estate) { e.live.Relays = map[string]time.Duration{"hz": 0} }},
		{unknown, "calls", "a relay is silent", func(e *estate) { e.live.Why = "a relay is silent" }},
		{unknown, "calls", "no data plane", func(e *estate) { clear(e.loads) }},

		{red, "entries", "replace 192.0.2.1", func(e *estate) { e.entry.Spec.Addresses[1].Center = "hz"; slices.Reverse(e.entry.Spec.Addresses) }},
		{red, "entries", "replace 2001:db8::1", func(e *estate) { e.entry.Spec.Addresses[0].IP = "2001:db8::1" }},
		{red, "entries", "no live address", func(e *estate) { e.entry.Status.Addresses[0].Health = v1alpha1.AddressDead }},
		{red, "entries", "DNS key", func(e *estate) { e.entry.Spec.ExternalDNS = "hz" }},
		{red, "entries", "present answer", func(e *estate) { e.entry.Status.WrittenAt = nil }},
		{yellow, "entries", "not Ready", func(e *estate) { e.entry.Status.Conditions = nil }},
		{red, "entries", "accept updates: primary", nameServersIn("hz", "sh")},
		{red, "entries", "all its name servers", func(e *estate) { nameServersIn("hz", "hz")(e); e.entry.Spec.Addresses[0].Center = "sh" }},
		{unknown, "entries", "may run in", nameServersIn("", "sh")},
		{unknown, "entries", "may run in", nameServersIn("deleted", "sh")},
		{yellow, "entries", "dies too: secondary", nameServersIn(v1alpha1.ExternalNameServer, "")},
		{unknown, "entries", "too few agents", func(e *estate) { e.entry.Status.Addresses = nil }},

		{yellow, "drill", "passed yet", func(e *estate) { e.plan.Status.LastPassed = nil }},
		{yellow, "drill", "until the next one", func(e *estate) { e.plan.Status.LastPassed, e.plan.Spec.Drill = nil, &v1alpha1.RecoveryDrill{} }},
		{yellow, "drill", "only a person", func(e *estate) {
			e.lags(0)
			e.plan.Spec.Trigger = &v1alpha1.RecoveryTrigger{Action: v1alpha1.TriggerRun}
		}},
		{yellow, "drill", "90 days", func(e *estate) { e.Now = noon.AddDate(1, 0, 0) }},
		{yellow, "drill", "Failed", func(e *estate) { e.plan.Status.LastDrill = &v1alpha1.DrillRecord{Result: v1alpha1.DrillFailed} }},
		{yellow, "drill", "standing approval", func(e *estate) { e.plan.Spec.Drill = &v1alpha1.RecoveryDrill{} }},
		{yellow, "drill", "won't fire again", func(e *estate) {
			e.plan.Spec.Trigger, e.plan.Status.Fired = &v1alpha1.RecoveryTrigger{}, &v1alpha1.TriggerRecord{}
			e.plan.Status.Approval = &v1alpha1.Approval{PlanHash: e.plan.Status.PlanHash}
		}},
	} {
		t.Run(c.check+" "+c.text, func(t *testing.T) {
			e := newEstate(t)
			c.fault(e)
			got := e.check()
			if got.Light != c.light || !slices.ContainsFunc(got.Findings, func(f answers.PlanFinding) bool {
				return f.Light == c.light && f.Check == c.check && strings.Contains(fmt.Sprint(f), c.text) && (f.Remedy == "") == (f.Light == green)
			}) {
				t.Errorf("got %v, want %s", got.Findings, c.light)
			}
			want := map[string]string{red: "False", unknown: "Unknown", yellow: "True", green: "True"}[c.light]
			if ready := Condition(got); string(ready.Status) != want {
				t.Errorf("got %+v, want %s", ready, want)
			}
		})
	}
}

func TestAFigureWithoutEvidenceHasAReasonAndNoValue(t *testing.T) {
	e := newEstate(t)
	e.useWebhooks()
	e.plan.Spec.Stages = nil
	got := e.check()
	if got.RPO.Expected != nil || got.RPO.Basis != "no keeper reports on its replication (store users)" {
		t.Errorf("got the RPO %+v", got.RPO)
	}
	if got.RTO.Expected != nil || got.RTO.Basis != "a check is red, no step would move shards or stores" {
		t.Errorf("got the RTO %+v", got.RTO)
	}
}

func TestARareCallKeepsADependencyRedForAnHour(t *testing.T) {
	e := newEstate(t)
	e.runs("catalog", "hz")
	for range 2 {
		e.calls(intoHangzhou, 0)
		for i, want := range []string{red, red, yellow} {
			if got := e.check(); got.Light != want {
				t.Errorf("after %d minutes: got %v, want %s", 40*i, got.Findings, want)
			}
			e.Now = e.Now.Add(40 * time.Minute)
		}
	}
}

func TestMeasurementsDontChangeTheCondition(t *testing.T) {
	e := newEstate(t)
	e.lags(1500)
	e.calls(intoHangzhou, 300)
	want := Condition(e.check())
	e.lags(1600)
	e.calls(intoHangzhou, 400)
	if got := Condition(e.check()); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestManyYellowFindingsDontHideARedOne(t *testing.T) {
	e := newEstate(t)
	for i := range maxFindings + 7 {
		e.calls(load.Key{Service: fmt.Sprint("a", i), From: "sh", Center: "hz"}, 1)
	}
	e.runs("catalog", "hz")
	e.calls(intoHangzhou, 1)
	if got := e.check().Findings; got[0].Subject != "service catalog" || !strings.Contains(fmt.Sprint(got), "7 more findings") {
		t.Errorf("got %v", got)
	}
}

func TestTheAdviceFollowsThePlanAndItsRun(t *testing.T) {
	e := newEstate(t)
	advises := func(want string, dead ...string) {
		t.Helper()
		if got, _ := Advice(e.Estate, dead); !strings.HasSuffix(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	advises("", "sh")
	advises("", "hz", "sh")
	advises("`pentad recovery start leave --mode Disaster`", "hz")
	e.lags(0)
	advises("--accept-data-loss`", "hz")
	e.last.Spec.Mode, e.last.Status.Phase = v1alpha1.SwitchoverDisaster, v1alpha1.RecoveryPlanned
	advises("`pentad recovery approve out`", "hz")
	e.last.Status.Phase = v1alpha1.RecoveryHeld
	advises("`pentad recovery explain out`", "hz")
	e.last.Status.Phase = v1alpha1.RecoveryAborted
	e.store("billing", centers...)
	advises("doesn't move store billing", "hz")
	e.plan.Spec.Stages = nil
	advises("", "hz")
}

func TestTheAdviceSkipsAProposalThatLacksAStandby(t *testing.T) {
	e := newEstate(t)
	e.store("pair", "hz", "sh")
	e.first(step{Name: "pair", Stores: []string{"pair"}})
	e.last.Spec.Mode = v1alpha1.SwitchoverDisaster
	for want, without := range map[string][]string{"--without-standby pair`": nil, "approve out`": {"pair"}} {
		e.last.Spec.WithoutStandby = without
		e.last.Status = recovery.Plan(e.Estate, &e.plan.Spec, &e.last.Spec)
		if got, _ := Advice(e.Estate, []string{"hz"}); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// BenchmarkCheck surveys 1,000 called services, and checks 100 plans. Each moves 50 Unitizations with a store each.
func BenchmarkCheck(b *testing.B) {
	e := newEstate(b)
	for i := range 1000 {
		name := fmt.Sprint("s", i)
		e.runs(name, centers...)
		for _, center := range centers {
			e.calls(load.Key{Service: name, From: center, Center: center}, 1)
		}
		if stage := &e.plan.Spec.Stages[0]; i < 49 {
			e.units(name, time.Second)
			stage.Steps = append(stage.Steps, step{Name: name, Switchover: []string{name}})
		}
	}
	for b.Loop() {
		e.check()
		for range 99 {
			Check(e.Facts, e.plan)
		}
	}
	b.ReportMetric(100*b.Elapsed().Minutes()/float64(b.N), "%core")
}
