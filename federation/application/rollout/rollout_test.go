package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

type step = v1alpha1.RolloutStep

// is checks the phase, and the releases that the agents have applied.
func (e *estate) is(phase v1alpha1.ApplicationPhase, releases string) *estate {
	e.t.Helper()
	var all []string
	for _, s := range e.sites {
		all = append(all, join("+", cmp.Or(releaseOf(s.order.Run).Digest, "-"), releaseOf(s.order.Canary).Digest))
	}
	e.require(e.app.Status.Phase == phase && strings.Join(all, " ") == releases, fmt.Sprintf("%s with %s, got %s", phase, releases, all))
	return e
}

// says checks which condition alone is True, and its message.
func (e *estate) says(condition, text string) *estate {
	e.t.Helper()
	for _, c := range e.app.Status.Conditions {
		e.require((c.Type == condition) == (c.Status == "True"), "only "+condition+" is True")
	}
	e.require(strings.Contains(meta.FindStatusCondition(e.app.Status.Conditions, condition).Message, text), text)
	return e
}

func (e *estate) must(action string) *estate {
	e.t.Helper()
	err := e.decide(action)
	e.require(err == nil, fmt.Sprintf("%s, got %v", action, err))
	return e
}

func (e *estate) doing(activity string) bool {
	return e.app.Status.Rollout != nil && e.app.Status.Rollout.Activity == activity
}

func (e *estate) reach(activity string) *estate {
	return e.until(func() bool { return e.doing(activity) })
}

func TestEachKindOfBadReleaseStopsAndSaysWhy(t *testing.T) {
	for _, c := range []struct {
		digest         string
		phase          v1alpha1.ApplicationPhase
		releases, text string
	}{
		{erring, "RolledBack", "v1 v1", "a check has failed: errors"},
		{crashing, "RolledBack", "v1 v1", "not ready within 1m0s: a: release 2"},
		{failing, "RolledBack", "v1 v1", "is Bad: a: Failed"},
		{refused, "Checking", "v1 v1", "b: dry run: Refused: Deployment.apps/shop/orders: spec.template"},
		{unpullable, "Paused", "v1 v1", "a: image pull"},
		{unmeasured, "Paused", "unmeasured v1", "the checks have no result"},
	} {
		e := running(t, "ab", step{In: in("a")}).declare(c.digest).settle().is(c.phase, c.releases).says(Stalled, c.text)
		e.declare("v1").settle().is("RolledOut", "v1 v1").says("Ready", "release 1 is ready in a, b")
		e.declare("v3").settle().says("Ready", "release 3")
	}
}

func TestTheOrdersOfAStep(t *testing.T) {
	for want, s := range map[string]step{
		"v1, v1 pull, v2":                       {},
		"v1, v1 pull, v2 from 3, v2 from 1, v2": {Partitions: []int32{3, 1}},
		"v1, v1 pull, v1 1:0%, v1 1:5%, v1 3:5%, v1 3:25%, v2 3:25%, v2 3:0%, v2": {Traffic: []int32{5, 25}},
		"v1, v1 pull, v1 10:0%, v1 10:100%, v2 10:100%, v2 10:0%, v2":             {Traffic: []int32{0, 100}},
	} {
		s.In = in("a")
		e := running(t, "a", s).declare("v2")
		var got []string
		e.until(func() bool {
			a := e.has("a")
			text := a.Run.Digest
			if a.Pull {
				text += " pull"
			}
			if a.Partition > 0 {
				text += fmt.Sprint(" from ", a.Partition)
			}
			if a.Canary != nil {
				text += fmt.Sprintf(" %d:%d%%", sizeOf(a.Canary), a.Weight)
			}
			got = append(got, text)
			return e.app.Status.LastGood.Number == 2
		})
		if got := strings.Join(slices.Compact(got), ", "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestOnlyStandbysPullImagesThatRunAlready(t *testing.T) {
	e := running(t, "ab")
	e.site("b").Standby = true
	e.declare(resized).settle().is("RolledOut", "resized resized")
	e.require(e.site("a").pulled == "" && e.has("b").Pull, "a pull in b only")
}

func TestACanaryFollowsTheAutoscalerAndKeepsItUp(t *testing.T) {
	e := running(t, "a", step{In: in("a"), Traffic: []int32{50}, Soak: lasting(2)})
	e.site("a").autoscaled = 60
	e.declare("v2").reach(soaking)
	e.require(sizeOf(e.has("a").Canary) == 30 && sizeOf(e.has("a").Run) == 30, "half of 60 pods, also as the minimum")
	e.settle().require(sizeOf(e.has("a").Run) == replicas, "the declared minimum")
}

func TestTrafficStagesThatCannotRunAreNamed(t *testing.T) {
	canary := step{In: in("a"), Traffic: []int32{50}}
	adopted, first := running(t, "a", canary), empty(t, "a")
	adopted.site("a").untracked, first.app.Spec.Rollout.Steps = true, []step{canary}
	recreated := running(t, "a", canary)
	recreated.recreates = true
	for _, e := range []*estate{adopted, first, recreated} {
		e.clone().declare(erring).settle().says(Stalled, "a check has failed")
		e.declare("v2").settle().is("RolledOut", "v2")
		e.require(strings.Contains(fmt.Sprint(e.messages), "traffic stages were skipped in a"), "a message")
	}
	e := running(t, "a", canary)
	e.noRelay = true
	e.declare("v2").settle().is("Paused", "v1").says(Stalled, "need a relay")
}

func TestLateRelaysDoNotHideACanaryThatIsNotReady(t *testing.T) {
	e := running(t, "a", step{In: in("a"), Traffic: []int32{50}}).declare(crashing)
	e.until(func() bool { return e.has("a").Canary != nil })
	e.noRelay = true
	e.settle().says(Stalled, "not ready within 1m0s: a: canary")
}

func TestDecisionsOfOperators(t *testing.T) {
	e := running(t, "ab", step{In: in("a")}, step{In: in("b"), Approval: true})
	for _, action := range []string{"approve", "pause", "resume", "rollback", "retry", "confirm"} {
		e.require(e.decide(action) != nil, "a refusal of "+action)
	}
	e.declare("v2").settle().is("RollingOut", "v2 v1").says(Reconciling, "pentad app approve orders")
	e.must("pause").must("approve").settle().is("Paused", "v2 v1").says(Stalled, "pause by alice")
	e.must("resume").settle().is("RolledOut", "v2 v2")
	e.must("rollback").must("rollback").settle().is("RolledBack", "v1 v1").says(Stalled, "rollback by alice")
	e.must("retry").settle().is("RollingOut", "v2 v1")
	e.must("rollback").declare(refused).settle().is("Checking", "v1 v1")
}

func TestAnEmptyStepKeepsItsApproval(t *testing.T) {
	e := running(t, "a", step{In: in("x"), Approval: true}).declare("v2").settle().is("RollingOut", "v1")
	e.says(Reconciling, "step 1 has no cluster").must("approve").settle().is("RolledOut", "v2")
}

func TestWithoutAGoodReleaseARollbackRemovesNothing(t *testing.T) {
	empty(t, "a").declare(crashing).settle().is("RolledBack", "crashing").says(Stalled, "no good release")
}

func TestASoakStartsAgainUnlessItWasWatchedWithReadyPods(t *testing.T) {
	flap := func(e *estate) {
		e.site("a").dead = true
		e.round()
		e.site("a").dead = false
		e.round()
	}
	for name, c := range map[string]struct {
		disturb func(*estate)
		again   bool
	}{
		"new leader": {func(e *estate) { e.watch = Watch{} }, true},
		"dead pod":   {flap, true},
		"added pod":  {func(e *estate) { e.site("a").autoscaled = 20; flap(e) }, false},
	} {
		e := running(t, "a", step{In: in("a"), Soak: lasting(20)}).declare("v2")
		e.until(func() bool { return e.watch.clock.soaked == 15*tick })
		c.disturb(e)
		from := e.world.Now
		e.until(func() bool { return e.app.Status.LastGood.Number == 2 })
		if took := e.world.Now.Sub(from); took >= 20*tick != c.again {
			t.Errorf("%s: the rest of the soak took %s", name, took)
		}
	}
}

func TestSilentAndNewClusters(t *testing.T) {
	e := running(t, "abc", step{In: in("a", "b")})
	e.site("b").silence(true)
	e.site("c").silence(true)
	e.declare("v2").settle().is("Paused", "v2 v1 v1").says(Stalled, "c: the cluster is silent")
	e.require(slices.Equal(e.app.Status.Rollout.Steps[0].Skipped, []string{"b"}), "b is skipped")
	e.sites = append(e.sites, site{name: "d", Cluster: Cluster{Placed: true, Heard: true}})
	e.settle().is("Paused", "v2 v1 v1 v1").site("c").silence(false)
	e.must("resume").settle().is("RolledOut", "v2 v1 v2 v2").says(Reconciling, "b: the cluster is silent").site("b").silence(false)
	e.settle().is("RolledOut", "v2 v2 v2 v2").require(e.site("b").pulled == "v2", "a pull before catching up")
	e.site("b").silence(true)
	e.site("b").share = 1
	e.must("rollback").settle().require(e.has("b").Run.Digest == "v1", "no order for a Bad release")
}

func TestAClusterThatReturnsAtTheEndOfItsStepCatchesUp(t *testing.T) {
	e := running(t, "ab", step{In: in("a", "b"), Traffic: []int32{50}, Soak: lasting(2)})
	e.site("b").silence(true)
	e.declare("v2").reach(draining).site("b").silence(false)
	e.settle().is("RolledOut", "v2 v2")
}

func TestOnlyACurrentReportIsEvidence(t *testing.T) {
	for want, spoil := range map[string]func(*site){
		"silent":            func(s *site) { s.Heard = false },
		"kubernetes.deploy": func(s *site) { s.Report = nil },
		"hasn't answered":   func(s *site) { s.Report.UID = "earlier" },
		"latest order":      func(s *site) { s.Report.Order = "earlier" },
		"no API server":     func(s *site) { s.Report.Unknown = "no API server" },
		"no result":         func(s *site) { s.Report.Run = &application.Outcome{Health: application.Ready} },
	} {
		e := running(t, "a")
		spoil(e.site("a"))
		e.lead()
		e.says(Reconciling, want).require(e.app.Status.Conditions[0].Status == "Unknown", "Ready is Unknown")
	}
}

func TestAClusterWithoutItsAPIServerIsSkipped(t *testing.T) {
	e := running(t, "ab")
	e.site("b").Report.Unknown = "no API server"
	e.declare("v2").settle().is("RolledOut", "v2 v1").says(Reconciling, "b: no API server")
}

func TestASwitchoverHoldsTheRolloutAndScalesTheGoodRelease(t *testing.T) {
	e := running(t, "abc", step{In: in("a", "b"), Soak: lasting(2)}).declare("v2").reach(soaking)
	e.move(true)
	e.site("a").share = 40
	e.settle().is("RollingOut", "v1 v2 v1").says(Reconciling, "to-a").require(sizeOf(e.has("a").Run) == 40, "40 replicas")
	e.move(false)
	e.settle().is("RolledOut", "v2 v2 v2")
}

func TestLeavingClusters(t *testing.T) {
	e := running(t, "ab")
	e.site("a").Placed, e.site("b").dead = false, true
	e.work(e.site("b"))
	e.settle().is("RolledOut", "v1 v1").says(Stalled, "b must be ready first").site("b").dead = false
	e.settle().is("RolledOut", "- v1").require(len(e.app.Status.Clusters) == 1, "no Assignment for a")
	e.site("a").Placed, e.site("b").Placed = true, false
	e.settle().is("RolledOut", "v1 v1").says(Stalled, "would leave b").must("confirm").settle().is("RolledOut", "v1 -")
	e.declare("").settle().is("RolledOut", "v1 -").says(Stalled, "spec.resources is empty").must("confirm").settle().is("RolledOut", "- -")

	e = running(t, "abc")
	e.site("a").Placed, e.site("b").Placed = false, false
	e.settle().is("RolledOut", "v1 v1 v1").says(Stalled, "would leave a, b")
	e.site("a").Placed, e.site("b").Placed = true, true
	e.settle().says("Ready", "a, b, c")
	e.world.Withdrawals.Stopped, e.site("a").Placed = true, false
	e.settle().says(Stalled, "would leave a")
}

func TestARefusedRemovalIsNamed(t *testing.T) {
	e := running(t, "ab")
	e.site("a").Placed = false
	report := e.until(func() bool { return e.has("a").Remove }).site("a").Report
	report.Removed, report.Run = false, &application.Outcome{Health: application.Refused, Problems: []application.Problem{{Object: workload, Message: "forbidden"}}}
	e.lead()
	e.says(Stalled, workload+": forbidden")
}

func TestARestoreChangesNoClusterWithoutAPerson(t *testing.T) {
	e := running(t, "ab", step{In: in("a")})
	e.world.Incarnation = "2"
	backup := e.settle().says("Ready", "release 1").app
	e.declare("v2").settle()
	e.app, e.watch, e.world.Incarnation, e.world.Digest = backup, Watch{}, "3", "v1"
	e.settle().is("RolledOut", "v2 v2").says(Stalled, "restored from a backup")
	e.clone().must("confirm").settle().is("RolledOut", "v1 v1")
	e.declare("v2").require(e.decide("confirm") != nil, "no confirmation of the old Assignments")
	e.settle().is("Checking", "v2 v2").must("confirm").until(func() bool {
		e.require(releaseOf(e.has("b").Run).Digest != "v1", "no detour through the old release")
		return e.app.Status.Phase == v1alpha1.ApplicationRolledOut
	})
}

func TestIllegalStepsAreRefused(t *testing.T) {
	type status = v1alpha1.ApplicationStatus
	e := running(t, "ab", step{In: in("a"), Traffic: []int32{50}, Soak: lasting(2)}, step{In: in("b"), Approval: true})
	old := &e.declare("v2").reach(soaking).app.Status
	for want, change := range map[string]func(*status){
		"after a restore":    func(s *status) { s.Incarnation = "2" },
		"confirms":           func(s *status) { s.Confirmed = []string{"a"} },
		"next number":        func(s *status) { s.Releases += 2 },
		"its last step":      func(s *status) { s.LastGood = s.Release },
		"either good or Bad": func(s *status) { s.Rollout = nil },
		"one after another":  func(s *status) { s.Rollout.Step = 2 },
		"fixed":              func(s *status) { s.Rollout.Steps[1].Approval = false },
		"approves":           func(s *status) { s.Rollout.Step = 1 },
		"sorted":             func(s *status) { slices.Reverse(s.Clusters) },
		"the cluster's step": func(s *status) { s.Clusters[1].Run.ReleaseRef = s.Release },
		"its pods already":   func(s *status) { s.Clusters[0].Weight, s.Clusters[0].Canary.Scales = 100, nil },
		"lose its weight":    func(s *status) { s.Clusters[0].Weight, s.Clusters[0].Canary = 0, nil },
		"a confirmation":     func(s *status) { s.Clusters[1].Remove, s.Unconfirmed = true, []string{"b"} },
	} {
		next := old.DeepCopy()
		change(next)
		if err := Legal(old, next, "1"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
