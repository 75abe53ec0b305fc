//go:build e2e

package versions

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// sale is the name of the TrafficShift that runs during an upgrade.
const sale = "sale"

// beginShift approves a TrafficShift, which then waits for instances that never come.
func (e *estate) beginShift() {
	e.Helper()
	c, meta := e.client(), metav1.ObjectMeta{Name: sale}
	_, err := c.ServicePolicies().Create(e.Context(), &v1alpha1.ServicePolicy{ObjectMeta: meta, Spec: v1alpha1.ServicePolicySpec{
		Service: "search", Capacity: &v1alpha1.Capacity{CallsPerInstance: 100},
	}}, metav1.CreateOptions{})
	e.must(err)
	_, err = c.TrafficShifts().Create(e.Context(), &v1alpha1.TrafficShift{ObjectMeta: meta, Spec: v1alpha1.TrafficShiftSpec{
		End: time.Now().Add(time.Hour).UTC().Format(time.RFC3339), Weights: map[string]int32{"hz-a": 100},
		Services: []v1alpha1.ShiftService{{Name: "search", Peak: 10}},
	}}, metav1.CreateOptions{})
	e.must(err)
	e.until("approve the shift", func(ctx context.Context) error {
		plan, err := c.TrafficShifts().Explain(ctx, sale)
		if err == nil {
			_, err = c.TrafficShifts().Approve(ctx, sale, plan.PlanHash)
		}
		return err
	})
	e.shiftReaches(v1alpha1.ShiftPreparing)
}

// endShift ends the shift with the command of the released build.
func (e *estate) endShift() {
	e.Helper()
	e.shiftReaches(v1alpha1.ShiftPreparing)
	e.released.pentad(e.T, "shift", "end", sale, "--force", "--kubeconfig", e.site.Kubeconfig())
	e.shiftReaches(v1alpha1.ShiftDone)
}

func (e *estate) shiftReaches(phase v1alpha1.ShiftPhase) {
	e.Helper()
	shifts := e.client().TrafficShifts()
	e.until("the shift is "+string(phase), func(ctx context.Context) error {
		s, err := shifts.Get(ctx, sale, metav1.GetOptions{})
		if err == nil && s.Status.Phase != phase {
			err = fmt.Errorf("it is %s: %s", s.Status.Phase, s.Status.Message)
		}
		return err
	})
}
