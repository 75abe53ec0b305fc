package failover_test

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

const (
	green, yellow, red = answers.Green, answers.Yellow, answers.Red
	proposed, running  = v1alpha1.PhasePlanned, v1alpha1.PhaseApproved
	done, aborted      = v1alpha1.PhaseDone, v1alpha1.PhaseAborted
)

func trio() v1alpha1.StoreSpec { return synchronous("hz-a", "sh-a", "hz-b") }

func pair() v1alpha1.StoreSpec {
	spec := synchronous("hz-a", "sh-a")
	spec.Failover.WithoutStandby = true
	return spec
}

// unit creates a unit that is active in hz-a, with a standby cell in sh-a.
func (e *estate) unit(additional ...string) {
	e.Create("users", &v1alpha1.Unitization{Spec: v1alpha1.UnitizationSpec{Shards: 1, Units: []v1alpha1.Unit{{
		Name: "u", Type: v1alpha1.UnitGlobal, Store: "db", AdditionalStores: additional,
		Cells: []v1alpha1.Cell{{Center: "hz-a"}, {Center: "sh-a", Standby: true}},
	}}}})
}

func TestArmingOrdersTheProofThatAFailoverNeeds(t *testing.T) {
	run(t, func(e *estate) {
		e.adopt("db", trio())
		e.want(red, "not armed")
		if e.act(e.store("db"), "ops", v1alpha1.StoreApprove, "another") == nil {
			e.Fatal("another hash has armed the store")
		}

		e.arm("db", "ops")
		e.want(red, "degraded")
		e.resync("db")
		e.want(green, "hz-b takes over")
	})
}

func TestAFailoverRunsOnceAndWaitsUntilTheStoreIsWhole(t *testing.T) {
	run(t, func(e *estate) {
		e.protect("db", trio())
		e.set("hz-a", dead)
		e.elect()
		pass(time.Minute)
		e.want(yellow, "runs", running)

		if sw := e.finish(); sw.Approver != "ops (failover)" || sw.Plan.Stores[0].Target != "hz-b" {
			e.Fatalf("got %+v, want a move within the region under the standing approval", sw)
		}
		e.want(red, "not all members are back", done)

		e.set("hz-a", healthy)
		e.want(green, "hz-a takes over", done)
	})
}

func TestTheFourthFailoverOfAnHourIsOnlyProposed(t *testing.T) {
	run(t, func(e *estate) {
		e.protect("db", trio())
		for range 3 {
			old := e.store("db").Status.Primary
			e.set(old, failed)
			e.finish()
			e.set(old, healthy)
		}

		e.set("hz-b", failed)
		e.want(red, "three times", done, done, done, proposed)
		e.arm("db", "ops")
		e.want(yellow, "runs", done, done, done, aborted, running)
	})
}

func TestNothingMovesWithoutAFailureAndAnApproval(t *testing.T) {
	for name, c := range map[string]struct {
		light, finding string
		fault          func(*estate)
	}{
		"a silent agent":     {red, "is silent", func(e *estate) { e.set("hz-a", silent) }},
		"one witness of two": {red, "is silent", func(e *estate) { e.set("hz-a", silent); e.set("hz-b", cutOff) }},
		"cut-off standbys":   {green, "takes over", func(e *estate) { e.set("sh-a", cutOff); e.set("hz-b", cutOff) }},
		"a dead standby":     {red, "a commit needs 2", func(e *estate) { e.set("sh-a", dead) }},
		"an earlier release": {red, "earlier release", func(e *estate) { e.set("hz-a", older) }},
		"an edit of the terms": {red, "not armed", func(e *estate) {
			e.edit(func(s *v1alpha1.StoreSpec) { s.Failover.To = []string{"sh-a"} })
			e.set("hz-a", dead)
		}},
		"a disarmed store": {red, "not armed", func(e *estate) {
			e.Must(e.act(e.store("db"), "ops", v1alpha1.StoreRevoke, ""))
			e.set("hz-a", dead)
		}},
		"a maintenance": {red, "in maintenance", func(e *estate) {
			e.edit(func(s *v1alpha1.StoreSpec) {
				s.Maintenance = []v1alpha1.MemberMaintenance{{Center: "hz-a", Since: metav1.Now()}}
			})
			e.set("hz-a", dead)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(e *estate) {
				e.protect("db", trio())
				c.fault(e)
				e.want(c.light, c.finding)
			})
		})
	}
}

func TestAFailoverThatNeedsAPersonIsProposedAndThenWithdrawn(t *testing.T) {
	asynchronous := func(acceptsLoss bool) v1alpha1.StoreSpec {
		spec := synchronous("hz-a", "sh-a")
		spec.Replication, spec.Failover.AcceptDataLoss = v1alpha1.ReplicationAsynchronous, acceptsLoss
		return spec
	}

	for finding, prepare := range map[string]func(*estate){
		"degraded":        func(e *estate) { e.adopt("db", trio()); e.arm("db", "ops") },
		"hold a permit":   func(e *estate) { e.Create("db", &v1alpha1.Store{Spec: trio()}); e.arm("db", "ops") },
		"withoutStandby":  func(e *estate) { e.protect("db", synchronous("hz-a", "sh-a")) },
		"is Asynchronous": func(e *estate) { e.protect("db", asynchronous(false)) },
		"lossLimit":       func(e *estate) { e.protect("db", asynchronous(true)); e.set("sh-a", behind) },
		"not known to hold": func(e *estate) {
			e.protect("db", trio())
			e.report(&intentpb.StoreReports{Observations: []*intentpb.MemberObservation{
				{Store: "db", Member: "hz-a", Version: e.store("db").SpecVersion(), Unkept: true},
				{Store: "db", Member: "hz-a", Version: e.store("db").SpecVersion(), Open: true, HoldsPermit: true}, // an old report
			}})
		},
		"alice has paused": func(e *estate) {
			e.protect("db", trio())
			pause := map[string]string{v1alpha1.PauseAnnotation: time.Now().UTC().Format(time.RFC3339) + " alice"}
			e.Create(v1alpha1.EstateName, &v1alpha1.Estate{ObjectMeta: metav1.ObjectMeta{Annotations: pause}})
		},
	} {
		t.Run(finding, func(t *testing.T) {
			run(t, func(e *estate) {
				prepare(e)
				e.set("hz-a", dead)
				e.elect()
				pass(time.Minute)
				e.want(red, finding, proposed)

				e.set("hz-a", silent)
				e.want(red, finding, aborted)
			})
		})
	}

	run(t, func(e *estate) {
		e.protect("db", asynchronous(true))
		e.set("hz-a", dead)
		e.finish()
	})
}

func TestAnAbortedFailoverDoesNotRunAgain(t *testing.T) {
	for _, member := range []string{"hz-a", "sh-a"} {
		run(t, func(e *estate) {
			e.protect("db", pair())
			e.set(member, dead)

			sw := e.View().Ownership().Switchovers[e.store("db").Status.Switchover]
			e.Must(e.Do(&intentpb.Command{Operation: &intentpb.Command_Abort{Abort: &intentpb.Abort{Switchover: sw.Name, Uid: sw.UID}}}))
			pass(time.Minute)
			e.want(red, "was aborted", aborted)
		})
	}
}

func TestAPairThatRunsAloneNeverFailsOverByItself(t *testing.T) {
	run(t, func(e *estate) {
		e.protect("db", pair())
		e.set("sh-a", dead)
		e.finish()
		if got := e.store("db").Status; got.Primary != "hz-a" || !got.WithoutStandby {
			e.Fatalf("got %+v, want hz-a without a standby", got)
		}

		e.set("sh-a", healthy)
		e.set("hz-a", dead)
		e.want(red, "degraded", done, proposed)
	})
}

func TestAPairGivesItsStandbyTimeAfterAMaintenanceOrAStall(t *testing.T) {
	for _, begin := range []func(*estate){
		func(e *estate) { e.faults.Store("db/hz-a", stalled) },
		func(e *estate) {
			e.edit(func(s *v1alpha1.StoreSpec) {
				s.Maintenance = []v1alpha1.MemberMaintenance{{Center: "sh-a", Since: metav1.Now()}}
			})
			e.set("sh-a", dead)
			e.edit(func(s *v1alpha1.StoreSpec) { s.Maintenance = nil })
		},
	} {
		run(t, func(e *estate) {
			e.protect("db", pair())
			begin(e)

			pass(8 * time.Second)
			if name := e.store("db").Status.Switchover; name != "" {
				e.Fatalf("%s has begun too early", name)
			}
			pass(4 * time.Second)
			e.want(yellow, "runs", running)
		})
	}
}

func TestAClosedPrimaryDoesNotGoOnAlone(t *testing.T) {
	run(t, func(e *estate) {
		e.protect("db", pair())
		e.set("hz-a", closed)
		e.set("sh-a", dead)
		e.want(red, "sh-a is down")
	})
}

func TestShardsFollowOnlyToAnotherRegionWithInstances(t *testing.T) {
	for _, c := range []struct {
		spec     v1alpha1.StoreSpec
		unserved bool
		want     string
	}{
		{trio(), false, "u.hz-a"},
		{pair(), false, "u.sh-a"},
		{pair(), true, "u.hz-a"},
	} {
		run(t, func(e *estate) {
			e.unserved.Store(c.unserved)
			e.protect("db", c.spec)
			e.unit()
			e.set("hz-a", dead)

			if got := e.finish().Plan.Moves[0].ToCells; !slices.Equal(got, []string{c.want}) {
				e.Errorf("got the cells %v, want %s", got, c.want)
			}
		})
	}
}

func TestStoresOfAUnitShareASwitchoverOnlyIfTheyFailTogether(t *testing.T) {
	for second, want := range map[fault]string{dead: "sh-a", healthy: "hz-a"} {
		run(t, func(e *estate) {
			e.protect("db", pair())
			e.protect("other", pair())
			e.unit("other")

			e.faults.Store("db/hz-a", dead)
			pass(time.Second)
			e.faults.Store("other/hz-a", second)
			pass(10 * time.Second)

			cells, got := e.finish().Plan.Moves[0].ToCells, e.store("other").Status
			if got.Primary != want || cells[0] != "u."+want || got.Failover.AwaitsMembers != (second == dead) {
				e.Errorf("got the cells %v and %+v, want both in %s", cells, got, want)
			}
			e.want(red, "", done)
		})
	}
}

func TestATriggerWaitsForTheFailoverOfAPairAndThenMovesItsUnit(t *testing.T) {
	run(t, func(e *estate) {
		e.unserved.Store(true) // only the plan would start instances
		e.protect("db", pair())
		e.unit()

		e.Create("hz", &v1alpha1.RecoveryPlan{Spec: v1alpha1.RecoveryPlanSpec{
			Evacuate: v1alpha1.Evacuation{Region: "hz"},
			Trigger:  &v1alpha1.RecoveryTrigger{Action: v1alpha1.TriggerRun, SilentFor: &metav1.Duration{Duration: time.Minute}},
			Stages:   []v1alpha1.RecoveryStage{{Steps: []v1alpha1.RecoveryStep{{Name: "users", Switchover: []string{"users"}}}}},
		}})
		plan, _ := v1alpha1.Get[*v1alpha1.RecoveryPlan](e.View().Lookup(), "hz")
		e.Must(e.act(plan, "ops", v1alpha1.RecoveryApprove, plan.Status.PlanHash))
		pass(10 * time.Second)

		e.died.Store("hz", time.Now())
		e.set("hz-a", dead)
		pass(100 * time.Second)
		e.want(yellow, "runs", running)
		e.finish()

		if got := e.finish().Plan; got.Moves[0].ToCells[0] != "u.sh-a" || !got.Stores[0].WithoutStandby {
			e.Errorf("got the plan %+v, want the unit in sh-a, and its store without a standby", got)
		}
	})
}

func TestIsolationKeepMayUseAStoreWhoseMembersPromise(t *testing.T) {
	run(t, func(e *estate) {
		e.adopt("db", pair())
		e.unit()

		u, _ := e.View().Lookup().Unitization("users")
		keep := u.DeepCopy()
		keep.Spec.Isolation = v1alpha1.IsolationKeep
		e.Must(v1alpha1.ValidateReferences(keep, u, e.View().Lookup()).ToAggregate())
	})
}
