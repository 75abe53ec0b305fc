package recovery

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestAgentsThatOutliveTheWritesDontShortenTheRTO(t *testing.T) {
	stopped := func(ago time.Duration) []metav1.Condition {
		return []metav1.Condition{{Type: v1alpha1.ConditionWritable, Status: metav1.ConditionFalse, LastTransitionTime: metav1.NewTime(noon.Add(-ago))}}
	}
	for name, c := range map[string]struct {
		silent       time.Duration
		store, units []metav1.Condition
		want         string
	}{
		"nothing shows an outage":  {time.Second, nil, nil, "Unknown"},
		"the database died":        {0, stopped(time.Hour), nil, "Missed 1h0m33s"},
		"the instances died":       {0, nil, stopped(time.Minute), "Missed 1m33s"},
		"the agents died later":    {time.Minute, stopped(time.Hour), nil, "Missed 1h0m33s"},
		"everything died together": {time.Minute, stopped(50 * time.Second), nil, "Met 1m3s"},
	} {
		w := measuredWorld(t, disaster, v1alpha1.MeasuredStore{})
		w.settle("run")
		db, _ := w.Lookup.Store("db")
		db.Status.Conditions = c.store
		w.put(&v1alpha1.Unitization{ObjectMeta: named("carts"), Status: v1alpha1.UnitizationStatus{Conditions: c.units}})
		o := w.get("run")
		o.Status.Phase, o.Status.Figures = v1alpha1.RecoveryRunning, v1alpha1.RecoveryFigures{}
		next, _ := Next(w.Estate, o, Seen{Now: noon, LastContact: func([]string) time.Time { return noon.Add(-c.silent) }})
		if got := next.Figures.RTO; judged(got) != c.want {
			t.Errorf("%s: got %+v, want %s", name, got, c.want)
		}
	}
}

func TestAHeartbeatOnItsWayDoesNotHideTheOutage(t *testing.T) {
	for arrives, want := range map[time.Duration]string{time.Second: "Met 3s", 10 * time.Second: "Unknown"} {
		w := measuredWorld(t, disaster, v1alpha1.MeasuredStore{})
		w.settle("run")
		o := w.get("run")
		o.Status.Phase, o.Status.Figures = v1alpha1.RecoveryRunning, v1alpha1.RecoveryFigures{}
		o.Status.Steps[0].EndedAt = stamp(noon.Add(time.Minute))
		next, _ := Next(w.Estate, o, Seen{Now: noon.Add(time.Minute), LastContact: func([]string) time.Time { return noon.Add(arrives) }})
		if got := next.Figures.RTO; judged(got) != want {
			t.Errorf("with a contact %s after the approval: got %+v, want %s", arrives, got, want)
		}
	}
}

func TestARunThatEndsBeforeThePlaceCountsAsSilentGetsItsRTOLater(t *testing.T) {
	w := measuredWorld(t, disaster, v1alpha1.MeasuredStore{})
	w.settle("run")
	o := w.get("run")
	o.Status.Phase, o.Status.Figures = v1alpha1.RecoveryRunning, v1alpha1.RecoveryFigures{}
	for i, want := range []string{"Unknown", "Unknown", "Met 3s", "Met 3s"} {
		next, _ := Next(w.Estate, o, Seen{Now: noon.Add(time.Duration(2*i) * time.Second), LastContact: func([]string) time.Time { return noon }})
		if o.Status = *next; next.Phase != v1alpha1.RecoveryDone || judged(next.Figures.RTO) != want {
			t.Errorf("after %d s: got %s with %+v, want %s", 2*i, next.Phase, next.Figures.RTO, want)
		}
	}
}
