package server

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/wait"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/unitization/switchover"
)

// scaledUnits adds a Kubernetes cluster to each center of units, and runs the Application orders with 8 replicas in the active cell of rz01.
// A script writes the reports of these clusters.
type scaledUnits struct {
	*units
	// started limits the ready pods outside hz-a.
	started atomic.Int32
	// lacksSecret makes the clusters outside hz-a report a missing Secret.
	lacksSecret atomic.Bool
}

func ordersImage(tag string) []runtime.RawExtension {
	return []runtime.RawExtension{{Raw: fmt.Appendf(nil, `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"orders","namespace":"shop"},
"spec":{"replicas":8,"template":{"spec":{"containers":[{"name":"orders","image":"orders:%s"}]}}}}`, tag)}}
}

func newScaledUnits(t *testing.T, servers int) *scaledUnits {
	t.Helper()
	u := &scaledUnits{units: newUnits(t, servers, unitsOptions{})}
	for _, s := range u.servers {
		eventually(t, "level 5", patient, func() bool { return s.machine.Level() >= 5 })
	}
	u.runOrders("hz-a", true)
	for _, name := range centers() {
		create(t, u.api.Clusters(), &v1alpha1.Cluster{ObjectMeta: named(name), Spec: v1alpha1.ClusterSpec{Center: name, Type: v1alpha1.ClusterKubernetes}})
		u.script(name)
	}
	create(t, u.api.Applications().Resource, &v1alpha1.Application{ObjectMeta: named("orders"), Spec: v1alpha1.ApplicationSpec{
		Placement: &v1alpha1.ClusterSelector{Units: []string{"rz01"}}, Division: &v1alpha1.Division{Standby: new(intstr.FromInt32(0))}, Resources: ordersImage("1"),
	}})
	u.assigns("8 0 0")
	return u
}

func (u *scaledUnits) script(name string) {
	set, err := feed.OpenSet("", feed.Options{})
	check(u.t, err)
	log := set.Log(model.ReportsFeed(name))
	_, err = log.Begin(1<<50, nil)
	check(u.t, err)
	config := feed.PublisherConfig{Set: set, OnAhead: func(feed.ID, feed.Position) {}}
	for _, c := range u.configs {
		config.One = append(config.One, feed.Peer{Name: c.Name, Address: c.Listen.GRPC, TLS: u.source(identity.RoleAgent, name).Client(identity.RoleServer)})
	}
	publisher, err := feed.NewPublisher(config)
	check(u.t, err)
	u.runs("publisher", publisher.Run)
	u.runs("reports", func(ctx context.Context) error {
		return wait.PollUntilContextCancel(ctx, 200*time.Millisecond, true, func(ctx context.Context) (bool, error) {
			app, err := u.api.Applications().Get(ctx, "orders", metav1.GetOptions{})
			if err != nil {
				return false, nil // it doesn't exist yet, or the leader changes
			}
			for _, a := range app.Status.Clusters {
				if a.Cluster == name {
					value, _ := json.Marshal(u.reportFor(app, a))
					_, err = log.Commit(feed.Change{Kind: application.KindReport, Key: app.Name, Value: value})
				}
			}
			return false, err
		})
	})
}

func (u *scaledUnits) reportFor(app *v1alpha1.Application, a v1alpha1.Assignment) application.Report {
	r := application.Report{UID: string(app.UID), Order: application.OrderOf(app, a).Hash(), Services: []string{"orders"}}
	if a.Run != nil {
		pods := application.Workload{Name: a.Run.Scales[0].Workload, Wanted: a.Run.Scales[0].Replicas, Ready: a.Run.Scales[0].Replicas}
		r.Run = &application.Outcome{ReleaseRef: a.Run.ReleaseRef, Health: application.Ready}
		if started := u.started.Load(); a.Cluster != "hz-a" && started < pods.Wanted {
			pods.Ready, r.Run.Health = started, application.Progressing
		}
		if a.Cluster != "hz-a" && u.lacksSecret.Load() {
			problem := application.Problem{Object: pods.Name, Message: "needs the Secret password"}
			r.Run.Findings = []application.Finding{{Problem: problem, Kind: application.Missing}}
		}
		r.Run.Workloads, r.Pull = []application.Workload{pods}, &application.Outcome{ReleaseRef: a.Run.ReleaseRef, Health: application.Ready}
	}
	if a.Next != nil {
		r.Next = &application.Outcome{ReleaseRef: a.Next.ReleaseRef, Health: application.Ready}
		r.Pull = r.Next
	}
	return r
}

// assigns waits until release 1 is good, and the clusters are told to run these numbers of replicas.
func (u *scaledUnits) assigns(want string) (app *v1alpha1.Application) {
	u.t.Helper()
	comes(u.t, "the replicas "+want, func() (err error) {
		if app, err = u.api.Applications().Get(u.t.Context(), "orders", metav1.GetOptions{}); err != nil {
			return err
		}
		var got []string
		for _, a := range app.Status.Clusters {
			if a.Run != nil {
				got = append(got, fmt.Sprint(a.Run.Scales[0].Replicas))
			}
		}
		if strings.Join(got, " ") != want || app.Status.LastGood.Number != 1 {
			return fmt.Errorf("got %v in phase %s: %s", got, app.Status.Phase, app.Status.Message)
		}
		return nil
	})
	return app
}

func (u *scaledUnits) explains(name, want string) (e *answers.Explanation) {
	u.t.Helper()
	comes(u.t, want, func() (err error) {
		if e, err = u.api.ExplainSwitchover(u.t.Context(), name); err == nil && !strings.Contains(fmt.Sprintf("%s %+v", e.Waiting, e.Workloads), want) {
			return fmt.Errorf("got %+v", e)
		}
		return err
	})
	return e
}

func TestAPlannedMoveScalesItsTargetFromZeroBeforeItFreezes(t *testing.T) {
	t.Parallel()
	u := newScaledUnits(t, 3)
	s := u.plan("out", moveTo(v1alpha1.SwitchoverPlanned, "sh-a"))
	if e := u.explains("out", "0 of 8 replicas"); e.Targets[0].Light != answers.Yellow || e.Workloads[0].Release != 1 || e.Workloads[0].Cells[0] != "rz01.sh-a" {
		t.Errorf("got %+v, want a yellow target with release 1", e)
	}
	u.approve(s)
	u.assigns("8 8 0")
	u.started.Store(7)
	u.explains("out", "in cluster sh-a: 7 of 8 replicas")
	leader := u.leader()
	u.stop(leader)
	u.leader()
	u.start(leader)
	u.stays("out", switchover.PhaseApproved, 2*time.Second)
	u.started.Store(8)
	u.explains("out", "although its pods are ready")
	u.runOrders("sh-a", true)
	u.reaches("out", switchover.PhaseDone, patient)
	if got := u.read("out").Status; got.Phase != v1alpha1.PhaseDone {
		t.Errorf("got %+v, want Done", got)
	}
	u.assigns("8 8 0")
}

func TestAMissingSecretStopsAPlannedMoveButNoDisaster(t *testing.T) {
	t.Parallel()
	u := newScaledUnits(t, 1)
	u.lacksSecret.Store(true)
	s := u.plan("out", moveTo(v1alpha1.SwitchoverPlanned, "sh-a"))
	if e := u.explains("out", "needs the Secret password"); e.Targets[0].Light != answers.Red {
		t.Errorf("got %+v, want a red target", e.Targets)
	}
	_, err := u.api.Switchovers().Approve(t.Context(), s.Name, s.Status.PlanHash)
	if !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "application orders can't start pods in cluster sh-a") {
		t.Errorf("got %v, want a refusal that names the application and the cluster", err)
	}

	u.approve(u.plan("lost", moveTo(v1alpha1.SwitchoverDisaster, "sh-a")))
	u.reaches("lost", switchover.PhaseDone, patient)
	u.assigns("8 8 0")
}

func TestAMoveReturnsItsTargetToTheLastGoodRelease(t *testing.T) {
	t.Parallel()
	u := newScaledUnits(t, 1)
	comes(t, "the new release", func() error {
		app := u.assigns("8 0 0")
		app.Spec.Resources = ordersImage("2")
		app.Spec.Rollout.Steps = []v1alpha1.RolloutStep{{In: v1alpha1.ClusterSelector{Names: []string{"sh-a"}}}, {Approval: true}}
		_, err := u.api.Applications().Update(t.Context(), app, metav1.UpdateOptions{})
		return err
	})
	s := u.plan("out", moveTo(v1alpha1.SwitchoverPlanned, "sh-a"))
	u.explains("out", "Release:2 LastGood:1")
	u.approve(s)
	u.explains("out", "Release:1 LastGood:1")
	_, err := u.api.Switchovers().Abort(t.Context(), "out", "it takes too long")
	check(t, err)
	u.assigns("8 0 0")
}

func TestADisasterGoesBeforeAMoveThatWaitsForReplicas(t *testing.T) {
	t.Parallel()
	for _, prepared := range []bool{false, true} {
		t.Run(fmt.Sprint("prepared=", prepared), func(t *testing.T) {
			u := newScaledUnits(t, 1)
			spec := moveTo(v1alpha1.SwitchoverDisaster, "sz-a")
			if prepared {
				u.plan("lost", spec)
			}
			u.begin("out", evacuate(v1alpha1.SwitchoverPlanned, "hz-a"))
			u.explains("out", "It waits for its target cells")
			_, err := u.api.Switchovers().Create(t.Context(), &v1alpha1.Switchover{ObjectMeta: named("try"), Spec: spec},
				metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
			if !apierrors.IsInvalid(err) || u.phase("out") != switchover.PhaseApproved {
				t.Fatalf("a dry run: got %v and phase %s, want it to abort nothing", err, u.phase("out"))
			}
			if !prepared {
				u.plan("lost", spec)
			}
			u.approve(u.read("lost"))
			u.explains("out", "the Disaster lost goes first")
			u.reaches("lost", switchover.PhaseDone, patient)
			u.assigns("8 0 8")
		})
	}
}

func TestAShiftScalesTheTargetsOfItsMovesAndWarnsOfItsWeights(t *testing.T) {
	t.Parallel()
	u := newScaledUnits(t, 1)
	create(t, u.api.ServicePolicies(), &v1alpha1.ServicePolicy{ObjectMeta: named("orders"), Spec: v1alpha1.ServicePolicySpec{
		Service: "orders", Capacity: &v1alpha1.Capacity{CallsPerInstance: 100},
	}})
	s := create(t, u.api.TrafficShifts().Resource, &v1alpha1.TrafficShift{ObjectMeta: named("sale"), Spec: v1alpha1.TrafficShiftSpec{
		End: time.Now().Add(time.Hour).UTC().Format(time.RFC3339), Services: []v1alpha1.ShiftService{{Name: "orders", Peak: 10}},
		Moves: []v1alpha1.Move{{Unitization: "users", Unit: "rz01", ToCenters: []string{"sh-a"}}}, Weights: map[string]int32{"hz-a": 50, "sh-a": 50},
	}})
	got, err := u.api.TrafficShifts().Explain(t.Context(), "sale")
	check(t, err)
	if !strings.Contains(fmt.Sprint(got.Problems), "0 of 8 replicas") || !strings.Contains(fmt.Sprint(got.Warnings), "don't scale application orders") {
		t.Errorf("got %+v and %q, want the missing replicas, and a warning about the weights", got.Problems, got.Warnings)
	}
	_, err = u.api.TrafficShifts().Approve(t.Context(), "sale", s.Status.PlanHash)
	check(t, err)
	u.assigns("8 8 0")
}
