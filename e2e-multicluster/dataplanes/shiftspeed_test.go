//go:build linux && e2e

package dataplanes

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// BenchmarkShiftStep is like BenchmarkPolicyChange, for the step of a real TrafficShift that takes all weights back. An operator orders this
// step, so its start is known exactly. The ramp before each step isn't measured, and takes some seconds.
func BenchmarkShiftStep(b *testing.B) {
	f := startFleet(b)
	f.reportOften()
	f.addOthers()
	f.applyPolicies(ordersPolicy("capacity: {callsPerInstance: 1000000, warmUp: 0s}"))
	ways := f.waysWithOthers(usualInHangzhou)
	shifts := f.operator.TrafficShifts()
	shift, err := shifts.Create(f.ctx, &v1alpha1.TrafficShift{ObjectMeta: metav1.ObjectMeta{Name: "sale"}, Spec: v1alpha1.TrafficShiftSpec{
		End: time.Now().Add(2 * time.Hour).Format(time.RFC3339), Services: []v1alpha1.ShiftService{{Name: "orders", Peak: 1000}},
		Weights: map[string]int32{"sh-a": 100}, Ramp: v1alpha1.Ramp{StepPercent: 100, Hold: &metav1.Duration{Duration: time.Second}},
	}}, metav1.CreateOptions{})
	f.must(err)
	_, err = shifts.Approve(f.ctx, shift.Name, shift.Status.PlanHash)
	f.must(err)
	decide := func(action string) {
		_, err := shifts.Decide(f.ctx, shift.Name, action, v1alpha1.ShiftDecision{Force: action == v1alpha1.ShiftRollback})
		f.must(err)
	}
	pushed := f.watchRoutes(watchingStreams)
	await := map[string]func(){"streams": func() {
		for range watchingStreams {
			<-pushed
		}
	}}
	for name, w := range ways {
		await[name] = func() { w.awaitRun(usualInHangzhou) }
	}
	times := &arrivalTimes{}
	for b.Loop() {
		until(b, "the ramp has moved the calls", func() error {
			for _, w := range ways {
				w.call(anyMethod) // the shift needs reports of load
			}
			shift, err := shifts.Get(f.ctx, shift.Name, metav1.GetOptions{})
			if err == nil && (len(shift.Status.Services) == 0 || shift.Status.Services[0].Shares["sh-a"] < v1alpha1.WholeShare/2) {
				err = errors.New(shift.Status.Message)
			}
			return err
		})
		for _, w := range ways {
			w.awaitRun("sh-1 sh-2")
		}
		for quiet := false; !quiet; { // the streams have got the ramp's steps
			select {
			case <-pushed:
			case <-time.After(300 * time.Millisecond):
				quiet = true
			}
		}
		times.measure(func() { decide(v1alpha1.ShiftRollback) }, await)
		decide(v1alpha1.ShiftResume)
	}
	times.report(b)
}

// awaitRun returns when three calls in a row have reached some instances. Fewer could do so by chance, because a shift leaves 1 % in a center.
func (w way) awaitRun(instances string) {
	for run := 0; run < 3; {
		if got, _ := w.call(anyMethod); slices.Contains(strings.Fields(instances), got) {
			run++
			continue
		}
		run = 0
		time.Sleep(time.Millisecond)
	}
}
