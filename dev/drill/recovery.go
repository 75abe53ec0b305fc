package drill

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/dev/sample/record"
)

// unitsStep is the step of the drill's plan that moves all Unitizations.
const unitsStep = "units"

// createRecovery creates a run, and before the first run also its plan. An object may exist from an attempt whose answer was lost.
func (d *Drill) createRecovery(ctx context.Context, o *v1alpha1.Recovery) error {
	if len(d.recoveries) == 0 {
		all, err := d.client.Unitizations().List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		units, drain := v1alpha1.RecoveryStep{Name: unitsStep}, v1alpha1.RecoveryStep{Name: "traffic", Drain: &v1alpha1.DrainStep{}}
		for _, u := range all.Items {
			units.Switchover = append(units.Switchover, u.Name)
		}
		plan := &v1alpha1.RecoveryPlan{ObjectMeta: metav1.ObjectMeta{Name: o.Spec.Plan}, Spec: v1alpha1.RecoveryPlanSpec{
			Evacuate:      v1alpha1.Evacuation{Region: d.victim()},
			Objectives:    v1alpha1.Objectives{RTO: &metav1.Duration{Duration: 30 * time.Second}, RPO: &metav1.Duration{}},
			Stages:        []v1alpha1.RecoveryStage{{Steps: []v1alpha1.RecoveryStep{units}}, {Steps: []v1alpha1.RecoveryStep{drain}}},
			FailbackAfter: &metav1.Duration{Duration: time.Second},
		}}
		if _, err := d.client.RecoveryPlans().Create(ctx, plan, metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
			return err
		}
	}
	if _, err := d.client.Recoveries().Create(ctx, o, metav1.CreateOptions{}); !apierrors.IsAlreadyExists(err) {
		return err
	}
	return nil
}

// runPlan creates a Recovery, approves it, and waits until it is done. The record has its switchover under the name of the Recovery.
func (d *Drill) runPlan(ctx context.Context, name string, spec v1alpha1.RecoverySpec) error {
	spec.Plan, spec.Reason = "leave-"+d.victim(), fmt.Sprintf("the step %q of pentad drill", d.recorder.step())
	o := &v1alpha1.Recovery{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}
	if err := d.persist(ctx, plannedIn, func(ctx context.Context) error { return d.createRecovery(ctx, o) }); err != nil {
		return fmt.Errorf("create recovery %s: %w", name, err)
	}
	d.recoveries = append(d.recoveries, o)
	run := oracle.Switchover{Name: name, Step: d.recorder.step(), Disaster: spec.Mode == v1alpha1.SwitchoverDisaster, Approved: record.Now()}
	defer func() { d.recorder.switchedOver(run) }()
	d.recorder.mark(report.MarkPolicy, "", name+" approved")
	if err := d.driveRecovery(ctx, o, func() bool { return o.Status.Step(unitsStep).Object != "" }); err != nil {
		return err
	}
	units := o.Status.Step(unitsStep)
	if spec.Failback { // the new owners must not write while the run waits for the region
		run.Approved = record.Now().Add(-time.Since(units.StartedAt.Time))
	}
	d.notePlan(&run, units.Plan)
	if err := d.followSwitchover(ctx, units.Object, &run); err != nil {
		return err
	}
	if err := d.driveRecovery(ctx, o, func() bool { return o.Status.Phase == v1alpha1.RecoveryDone }); err != nil {
		return err
	}
	figures := o.Status.Figures
	run.Claim = claimOf(o)
	if run.Disaster {
		d.recorder.expect("recovery "+name+" has measured its RTO", figures.RTO.Value != nil, figures.RTO.Message)
	}
	return nil
}

// driveRecovery reads a run into o until reached returns true. It approves a run that waits for its first approval.
func (d *Drill) driveRecovery(ctx context.Context, o *v1alpha1.Recovery, reached func() bool) error {
	err := d.persist(ctx, endsIn, func(ctx context.Context) error {
		read, err := d.client.Recoveries().Get(ctx, o.Name, metav1.GetOptions{})
		if err == nil && read.Status.Phase == v1alpha1.RecoveryPlanned {
			read, err = d.client.Recoveries().Decide(ctx, o.Name, v1alpha1.RecoveryApprove, v1alpha1.RecoveryDecision{PlanHash: read.Status.PlanHash})
		}
		if err != nil {
			return err
		}
		if *o = *read; !reached() {
			return errors.New(o.Status.Message)
		}
		return nil
	})
	if err != nil {
		// Otherwise the run could move shards during a later step, and the record would lack that switchover.
		_, abortErr := d.client.Recoveries().Decide(ctx, o.Name, v1alpha1.RecoveryAbort, v1alpha1.RecoveryDecision{Reason: "the drill has stopped waiting"})
		return errors.Join(fmt.Errorf("recovery %s is %s: %w", o.Name, o.Status.Phase, err), abortErr)
	}
	return nil
}

func claimed(f v1alpha1.Figure) time.Duration {
	if f.Value == nil {
		return -1
	}
	return f.Value.Duration
}
