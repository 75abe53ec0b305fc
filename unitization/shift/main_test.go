package shift

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/suite"
)

func TestMain(m *testing.M) { suite.SingleThreadedPackage(m) }

var start = time.Date(2027, 11, 10, 12, 0, 0, 0, time.UTC)

// approved returns an approved shift of the service catalog, which begins at start.
func approved(peak int64, weights map[string]int32, stepPercent int32, hold, lasts time.Duration) *v1alpha1.TrafficShift {
	o := &v1alpha1.TrafficShift{Spec: v1alpha1.TrafficShiftSpec{
		Start: start.Format(time.RFC3339), End: start.Add(lasts).Format(time.RFC3339), Weights: weights,
		Services: []v1alpha1.ShiftService{{Name: "catalog", Peak: peak, Mix: []v1alpha1.ImportancePercent{
			{Importance: 1, Percent: 40}, {Importance: 2, Percent: 20}, {Importance: 3, Percent: 20}, {Importance: 4, Percent: 20},
		}}},
		Ramp:   v1alpha1.Ramp{StepPercent: stepPercent, Hold: &metav1.Duration{Duration: hold}},
		Checks: []v1alpha1.ShiftCheck{{MaxErrorPercent: &v1alpha1.Decimal{Text: "1"}}},
	}}
	o.Name, o.Status.Phase = "sale", v1alpha1.ShiftScheduled
	return o
}

// usualOf returns where calls go without a shift: to the caller's center, else to its region, else anywhere.
func usualOf(centers map[string]Center) Table {
	usual := Table{}
	for from, at := range centers {
		own, region, all := Amounts{}, Amounts{}, Amounts{}
		for to, c := range centers {
			if c.Ready == 0 {
				continue
			}
			if all[to] = float64(c.Ready); c.Region == at.Region {
				region[to] = all[to]
			}
			if to == from {
				own[to] = 1
			}
		}
		for _, row := range []Amounts{all, region, own} {
			if len(row) > 0 {
				usual[from] = row.shares()
			}
		}
	}
	return usual
}

// decide is Next with some rules broken.
func decide(o *v1alpha1.TrafficShift, seen Seen, broken breakage) Decision {
	r := newRun(o, seen)
	r.broken = broken
	return r.next()
}

func catalogOf(s *v1alpha1.ShiftState) v1alpha1.ShiftedService {
	for _, service := range s.Services {
		if service.Name == "catalog" {
			return service
		}
	}
	return v1alpha1.ShiftedService{}
}
