package shift

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestAReserveCoversTheCentersThatTakeOver(t *testing.T) {
	o := &v1alpha1.TrafficShift{Spec: v1alpha1.TrafficShiftSpec{Services: []v1alpha1.ShiftService{{Name: "orders", Peak: 200}}}}
	home, over, toB := Table{"a": {"a": 1}}, Table{"a": {"b": 1}}, "[{b 220 1}]"
	for name, c := range map[string]struct {
		service Service
		planned string
		want    Answer
	}{
		"warm":         {Service{Usual: over, Centers: map[string]Center{"b": {Ready: 2, Warm: 2}}}, toB, Good},
		"cold":         {Service{Usual: over, Centers: map[string]Center{"b": {Ready: 2, Warm: 1}}}, toB, Unknown},
		"more load":    {Service{Usual: over, Highest: 1000, Centers: map[string]Center{"b": {Ready: 2, Warm: 2}}}, "[{b 1210 1}]", Unknown},
		"no instances": {Service{Usual: home, Centers: map[string]Center{"a": {Clusters: 1}, "b": {Clusters: 1}, "c": {}}}, toB, Unknown},
		"no survivor":  {Service{Usual: home, Centers: map[string]Center{"a": {Clusters: 1}, "b": {}}}, "[]", Unknown},
		"units":        {Service{Usual: over, Owners: []Owner{{1, []string{"a"}}}, Moved: []Owner{{1, []string{"c"}}}}, "[{c 220 1}]", Unknown},
	} {
		c.service.PerInstance = 100
		got, verdict := Reserve(o, Seen{Services: map[string]*Service{"orders": &c.service}}, []string{"a"})
		if fmt.Sprint(got[0].Planned) != c.planned || verdict.Is != c.want {
			t.Errorf("%s: got %v and %v, want %s and %s", name, got[0].Planned, verdict, c.planned, c.want)
		}
	}
}

func TestAReservationPlansLikeAShiftThatPrepares(t *testing.T) {
	o := &v1alpha1.TrafficShift{}
	o.Spec.Services = []v1alpha1.ShiftService{{Name: "orders", Peak: 200}}
	o.Status.Phase = v1alpha1.ShiftPreparing
	gone := []string{"a"}

	var reservation Reservation
	var watch Watch
	answers := map[Answer]bool{}

	for i, demand := range []float64{100, 100, 100, 900, 100, 100, 100, 100, 100, 100, 100} {
		sample := func() Sample {
			return Sample{
				Now:     time.Unix(int64(10*i), 0),
				InForce: func(uint64) bool { return true },
				WarmUp:  map[string]time.Duration{"orders": 15 * time.Second},
				Services: map[string]*Service{"orders": {
					PerInstance: 100,
					Demand:      Amounts{"a": demand},
					Usual:       Table{"a": {"b": 1}},
					Centers:     map[string]Center{"b": {Ready: 3}},
				}},
			}
		}

		got, gotVerdict := reservation.Plan(o.Spec.Services, o.Status.Services, sample(), gone)
		want, wantVerdict := Reserve(o, watch.Observe(o, sample()), gone)
		if !reflect.DeepEqual(got, want) || gotVerdict != wantVerdict {
			t.Fatalf("sample %d: got %v and %v, want %v and %v", i, got, gotVerdict, want, wantVerdict)
		}

		o.Status.Services = got
		answers[gotVerdict.Is] = true
	}

	if !answers[Good] || !answers[Unknown] {
		t.Errorf("got the answers %v, want good and unknown ones", answers)
	}
}
