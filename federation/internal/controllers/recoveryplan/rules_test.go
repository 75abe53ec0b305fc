package recoveryplan_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers/recoveryplan"
	"pentad.dev/pentad/federation/internal/reconcile"
)

// restored is a View after a restore from a backup.
type restored struct{ contract.View }

func (restored) Incarnation() string { return "12345" }

func TestARestoreEndsTheApprovalAndTheDrill(t *testing.T) {
	run(t, func(e *estate) {
		e.declare("hz", daily(time.Hour))
		pass(3 * time.Minute)
		p, v := e.plan("hz").DeepCopy(), restored{e.View()}
		result, err := recoveryplan.Kind.Open(e.env).NewReconciler()(e.Context(), contract.Request[*v1alpha1.RecoveryPlan]{View: v, Object: p, Now: time.Now()})
		e.Must(err)
		proposed := &v1alpha1.RecoveryPlan{Status: *result.Status.(*v1alpha1.RecoveryPlanStatus)}
		e.Must(recoveryplan.Kind.Step(v, p, contract.Step[*v1alpha1.RecoveryPlan]{Proposed: proposed}).ToAggregate())
		if s := p.Status; s.Approval != nil || s.NextDrill != nil || s.LastDrill.Result != v1alpha1.DrillFailed || len(result.Owned) > 0 {
			e.Errorf("got %+v and %v", s, result.Owned)
		}
	})
}

func TestAPauseStopsARunThatTheLeaderHasAlreadyDecided(t *testing.T) {
	run(t, func(e *estate) {
		e.declare("hz", triggered(v1alpha1.TriggerRun))
		e.Resign()
		e.kill("hz")
		decide, paused := recoveryplan.Kind.Any().Open(e.env).NewReconciler(), false
		leader := reconcile.Object{Reconciler: func(ctx context.Context, r contract.Request[v1alpha1.Object]) (contract.Result, error) {
			result, err := decide(ctx, r)
			if len(result.Owned) > 0 && !paused {
				paused = true
				e.pause()
			}
			return result, err
		}}
		for range 180 {
			pass(time.Second)
			stored, _ := e.View().Get(v1alpha1.KindRecoveryPlan, "hz")
			leader.Step(e.Context(), reconcile.Config{Propose: e.Propose, Log: slog.New(slog.DiscardHandler)}, e.View(), stored)
		}
		e.want("alice has paused", planned)
	})
}
