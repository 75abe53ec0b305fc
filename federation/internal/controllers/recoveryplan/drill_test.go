package recoveryplan_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
)

const done, planned, aborted = v1alpha1.RecoveryDone, v1alpha1.RecoveryPlanned, v1alpha1.RecoveryAborted

// ask is a step that waits for ten minutes, and then fails. The failback of a drill has it too.
var ask = v1alpha1.RecoveryStep{Name: "go", Approval: &v1alpha1.ApprovalStep{}, Timeout: &metav1.Duration{Duration: 10 * time.Minute}}

// daily is first due two minutes after the test begins.
func daily(stay time.Duration) v1alpha1.RecoveryPlanSpec {
	return v1alpha1.RecoveryPlanSpec{Drill: &v1alpha1.RecoveryDrill{Schedule: "2 8 * * *", TimeZone: "Asia/Shanghai", Stay: &metav1.Duration{Duration: stay}}}
}

func TestADrillRunsOnceWhileLeadersChange(t *testing.T) {
	run(t, func(e *estate) {
		e.declare("hz", daily(time.Minute))
		for range 500 {
			e.elect()
			pass(time.Second)
		}
		runs, s := e.want("is Passed", done, done), e.plan("hz").Status
		if stay := runs[1].Status.StartedAt.Sub(runs[0].Status.EndedAt.Time); stay < time.Minute || runs[0].Status.Approval.By != "ops (drill)" {
			e.Errorf("got a stay of %s, and the approval %+v", stay, runs[0].Status.Approval)
		}
		if s.LastPassed == nil || s.NextDrill.Sub(s.LastDrill.Due.Time) != 24*time.Hour {
			e.Errorf("got %+v, want a passed drill, and the next one tomorrow", s)
		}
	})
}

func TestADrillBeginsLateAfterATimeWithoutALeader(t *testing.T) {
	run(t, func(e *estate) {
		e.declare("hz", daily(0))
		e.Resign()
		pass(48*time.Hour + 11*time.Minute)
		e.elect()
		pass(time.Minute)
		e.want("2000-01-03T00:02:00Z is Passed", done, done)
	})
}

func TestASkippedDrillSaysWhy(t *testing.T) {
	for want, prepare := range map[string]func(*estate){
		"the plan is not Ready":          func(e *estate) { e.red.Store(true) },
		"region hz is silent":            func(e *estate) { e.kill("hz") },
		"agents of region sz are silent": func(e *estate) { e.kill("sz") },
		"alice has paused":               (*estate).pause,
		"center hz is drained":           func(e *estate) { e.start("hz", v1alpha1.SwitchoverPlanned) },
		"no leader":                      func(e *estate) { e.Resign(); pass(13 * time.Minute); e.elect() },
		"approval ended":                 func(e *estate) { e.red.Store(true); pass(3 * time.Minute); e.edit() },
		"by-hand is running": func(e *estate) {
			e.declare("sh", v1alpha1.RecoveryPlanSpec{}, ask)
			e.start("sh", v1alpha1.SwitchoverPlanned)
		},
		"Duplicate": func(e *estate) {
			e.Create("hz-drill-20000101-0002", &v1alpha1.Recovery{Spec: v1alpha1.RecoverySpec{Plan: "hz", Mode: v1alpha1.SwitchoverDrill}})
		},
	} {
		t.Run(want, func(t *testing.T) {
			run(t, func(e *estate) {
				e.declare("hz", daily(0))
				prepare(e)
				pass(13 * time.Minute)
				e.want("is Skipped")
				e.want(want)
			})
		})
	}
}

func TestTwoDrillsThatAreDueTogetherTakeTurns(t *testing.T) {
	run(t, func(e *estate) {
		e.declare("hz", daily(3*time.Minute))
		e.declare("sh", daily(3*time.Minute))
		pass(9 * time.Minute)
		if a, b := e.plan("hz").Status, e.plan("sh").Status; a.LastPassed == nil || b.LastPassed == nil || a.LastPassed.Sub(b.LastPassed.Time).Abs() < 3*time.Minute {
			e.Errorf("got %+v and %+v", a, b)
		}
	})
}

func TestADrillThatIsDueDuringTheLastOneIsSkipped(t *testing.T) {
	run(t, func(e *estate) {
		spec := daily(3 * time.Minute)
		spec.Drill.Schedule = "2,3 8 * * *"
		e.declare("hz", spec)
		pass(10 * time.Minute)
		e.want("00:03:00Z was skipped, because this one had not ended", done, done)
	})
}

func TestAFailedStepStartsTheFailback(t *testing.T) {
	run(t, func(e *estate) {
		e.declare("hz", daily(time.Hour), ask)
		pass(11 * time.Minute)
		e.want("it leaves", v1alpha1.RecoveryHeld)
		pass(2 * time.Minute)
		back := e.want("it returns", v1alpha1.RecoverySuperseded, v1alpha1.RecoveryHeld)[1]
		e.Must(e.decide(back, v1alpha1.RecoveryApprove, v1alpha1.RecoveryDecision{PlanHash: back.Status.PlanHash, Step: "go"}))
		e.want("is Failed: its failback is done, but step go", v1alpha1.RecoverySuperseded, done)
	})
}

func TestADrillDoesNotUndoADisaster(t *testing.T) {
	for _, region := range []string{"hz", "sh"} {
		run(t, func(e *estate) {
			e.declare("hz", daily(5*time.Minute))
			e.declare("sh", v1alpha1.RecoveryPlanSpec{})
			pass(3 * time.Minute)
			e.start(region, v1alpha1.SwitchoverDisaster)
			pass(10 * time.Minute)
			e.want("is Failed: recovery by-hand has taken over", done)
		})
	}
}

func TestAnEditedPlanFailsBackOnlyAfterItsApproval(t *testing.T) {
	run(t, func(e *estate) {
		e.declare("hz", daily(5*time.Minute))
		pass(3 * time.Minute)
		reviewed := v1alpha1.RecoveryDecision{PlanHash: e.plan("hz").Status.PlanHash}
		e.edit()
		if err := e.decide(e.plan("hz"), v1alpha1.RecoveryApprove, reviewed); err == nil || !strings.Contains(err.Error(), "planHash") {
			e.Fatalf("got %v for the hash of the old spec", err)
		}
		pass(10 * time.Minute)
		e.want("its failback has lost the approval", done)
		e.arm("hz")
		pass(time.Minute)
		e.want("is Passed", done, done)
	})
}

func TestOnlyALongFreezeStopsADrill(t *testing.T) {
	run(t, func(e *estate) {
		var failed atomic.Uint64
		began, spec := time.Now(), daily(time.Hour)
		spec.Drill.Checks = []v1alpha1.ShiftCheck{{MaxErrorPercent: &v1alpha1.Decimal{Text: "2"}}}
		e.env.AllLoads = func() (map[string]load.Load, string) {
			calls := load.Counts{Succeeded: uint64(time.Since(began).Milliseconds()), Failed: failed.Load()}
			calls.Issued = calls.Ended()
			return map[string]load.Load{"orders": {Known: true, Totals: map[load.Key]load.Counts{{Center: "sh"}: calls}}}, ""
		}
		e.elect()
		e.declare("hz", spec, e.store(v1alpha1.StoreSpec{}))
		pass(2*time.Minute + 15*time.Second)
		e.want("it leaves", v1alpha1.RecoveryRunning)
		failed.Add(5000)
		pass(30 * time.Second)
		e.want("it leaves", v1alpha1.RecoveryRunning)
		failed.Add(5000)
		pass(5 * time.Second)
		if d := e.plan("hz").Status.LastDrill; d.Failback == "" || !strings.Contains(d.Stopped, "a check was bad") {
			e.Errorf("got %+v, want a failback", d)
		}
	})
}
