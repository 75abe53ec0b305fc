package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/process/suite"
)

// armedEstate is an estate with a RecoveryPlan that leaves hangzhou.
type armedEstate struct {
	*estate
	rnd *rand.Rand
	// succeeded and failed are the calls that each center reports in a second.
	succeeded, failed atomic.Uint64
}

// withPlan calls test after the plan is approved. With units, the plan moves them and is Ready.
func withPlan(t *testing.T, units bool, spec v1alpha1.RecoveryPlanSpec, test func(*armedEstate)) {
	seed := firstSeed(t)
	synctest.Test(t, func(t *testing.T) {
		e := &armedEstate{estate: newEstate(t, seed, units, plant{newest: true}), rnd: rand.New(rand.NewPCG(seed, 31))}
		ctx, cancel := context.WithCancel(t.Context())
		defer func() {
			cancel()
			e.stop()
			time.Sleep(time.Minute) // the timers of closed connections run out
			if e.stores.judge(e.oracle); t.Failed() || !e.oracle.quiet() {
				t.Errorf("seed %d: %v\n%s", seed, e.oracle.violations, e.journal)
			}
		}()
		go e.hearings.listen(ctx, e.estate)
		e.declare(ctx)
		e.wait("level of plans", func() bool { return v1alpha1.EstateLevel(e.lookup()) >= v1alpha1.RecoveriesLevel })
		spec.Evacuate.Region, spec.FailbackAfter = "hangzhou", &metav1.Duration{Duration: time.Second}
		spec.Stages = []v1alpha1.RecoveryStage{{Steps: []v1alpha1.RecoveryStep{{Name: "drain", Drain: &v1alpha1.DrainStep{}}}}}
		if units {
			spec.Stages = slices.Insert(spec.Stages, 0, v1alpha1.RecoveryStage{Steps: []v1alpha1.RecoveryStep{{Name: "users", Switchover: []string{"users"}}}})
			e.succeeded.Store(1000)
			for _, center := range clusters {
				e.reportCalls(center)
			}
		}
		p, operator := &v1alpha1.RecoveryPlan{ObjectMeta: metav1.ObjectMeta{Name: "leave"}, Spec: spec}, author{e.rnd, e.skew}
		create, approve := operator.create(p, e.lookup()), operator.command()
		approve.Actor, approve.Operation = &intentpb.Actor{User: "ops"}, &intentpb.Command_Act{Act: &intentpb.Act{
			Kind: p.Kind, Name: p.Name, Uid: string(p.UID), Action: v1alpha1.RecoveryApprove, Body: toJSON(v1alpha1.RecoveryDecision{PlanHash: p.Spec.Hash()}),
		}}
		for _, c := range []*intentpb.Command{create, approve} {
			result, _ := e.decide(ctx, func(*life) *intentpb.Command { return c })
			e.check(result.Errors().ToAggregate())
		}
		e.wait("Ready plan", func() bool {
			return !units || meta.IsStatusConditionTrue(e.status().Conditions, v1alpha1.ConditionReady)
		})
		test(e)
	})
}

// reportCalls starts the part of a relay that publishes load.
func (e *armedEstate) reportCalls(center string) {
	id := e.issue(e.authority, identity.RoleRelay, clusterOf(center)+"/one")
	e.addProgram("calls."+center, regions[center], func(p *endpoint, _ string) (func(context.Context) error, error) {
		set, err := feed.OpenSet("", feed.Options{Log: e.log})
		e.check(err)
		writer, servers := load.NewWriter(set.Log(load.FeedID(id.ID().Name, 1)), time.Second), e.peers(center, id)
		for i := range servers {
			servers[i].Service = load.Service
		}
		publisher, err := feed.NewPublisher(feed.PublisherConfig{
			Set: set, One: servers, Heartbeat: load.Heartbeat, Dialer: p.dial, Log: e.log, OnAhead: func(feed.ID, feed.Position) {},
		})
		return func(ctx context.Context) error {
			var group errgroup.Group
			group.Go(func() error { return publisher.Run(ctx) })
			await(ctx, time.Second, func() bool {
				calls := load.Counts{Succeeded: e.succeeded.Load(), Failed: e.failed.Load()}
				calls.Issued = calls.Ended()
				writer.Add([]load.Report{{Service: "orders", Target: load.Target{Center: center}, Counts: calls, Period: load.Period{Every: time.Second}}})
				return writer.Write(load.Status{Center: center, DataPlanes: 1, Reporting: 1}) != nil
			})
			return group.Wait()
		}, err
	}).start()
}

func (e *armedEstate) lookup() v1alpha1.Lookup {
	var l *life
	ctx, cancel := context.WithTimeout(e.t.Context(), settles)
	defer cancel()
	if !await(ctx, 100*time.Millisecond, func() bool { l = e.leader(); return l != nil }) {
		e.t.Fatal("there is no leader")
	}
	return l.core.Backend().State().View().Lookup()
}

func (e *armedEstate) status() (s v1alpha1.RecoveryPlanStatus) {
	if p, ok := v1alpha1.Get[*v1alpha1.RecoveryPlan](e.lookup(), "leave"); ok {
		s = p.Status
	}
	return s
}

func (e *armedEstate) runs() []*v1alpha1.Recovery {
	return slices.Collect(v1alpha1.List[*v1alpha1.Recovery](e.lookup()))
}

func (e *armedEstate) wait(what string, ok func() bool) {
	e.t.Helper()
	ctx, cancel := context.WithTimeout(e.t.Context(), 3*time.Minute)
	defer cancel()
	if !await(ctx, 200*time.Millisecond, ok) {
		e.t.Fatalf("no %s: %s\n%s", what, toJSON(e.status()), toJSON(e.runs()))
	}
}

func (e *armedEstate) says(text string) {
	e.t.Helper()
	e.wait(text, func() bool { return strings.Contains(e.status().Message, text) })
}

func (e *armedEstate) leadFrom(name string) {
	e.wait("leader "+name, func() bool {
		l := e.leader()
		if l != nil && l.name != name {
			_ = l.core.Node().TransferLeadership(e.t.Context(), name) // it is tried again
		}
		return l != nil && l.name == name
	})
}

// writesAt checks the primary of the store, and that all shards take writes.
func (e *armedEstate) writesAt(want string) {
	e.t.Helper()
	if store, _ := e.lookup().Store("db"); store.Status.Primary != want {
		e.t.Fatalf("the primary is in %s, want %s", store.Status.Primary, want)
	}
	e.opened()
}

func TestDrillsLeaveAndReturnByThemselves(t *testing.T) {
	suite.Long(t)
	drill := &v1alpha1.RecoveryDrill{
		Schedule: "* * * * *", Stay: &metav1.Duration{Duration: 70 * time.Second}, Checks: []v1alpha1.ShiftCheck{{MaxErrorPercent: &v1alpha1.Decimal{Text: "2"}}},
	}
	withPlan(t, true, v1alpha1.RecoveryPlanSpec{Drill: drill}, func(e *armedEstate) {
		for i, c := range []struct {
			want   string
			happen func()
		}{
			{"is Passed", func() { e.happen(e.t.Context(), fault{Kind: kill, On: "leader", To: "sz-a", For: 5 * time.Second}) }},
			{"is Failed: its failback is done, but a check was bad", func() { e.failed.Store(500) }},
			{"is Failed: its failback is done, but a check had no result", func() { e.powerOff("calls.") }},
		} {
			e.says("it stays away")
			e.writesAt("sh-a")
			c.happen()
			e.says(c.want)
			if got := len(e.runs()); got != 2*(i+1) {
				e.t.Fatalf("got %d runs after %d drills", got, i+1)
			}
			e.failed.Store(0)
			e.writesAt("hz-a")
		}
	})
}
