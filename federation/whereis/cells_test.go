package whereis

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/survey"
)

// withTwoUnits binds orders to u1 and u2, which both have a cell in a. u1 has another one in b.
func (w *world) withTwoUnits(guard bool) {
	users := &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: v1alpha1.UnitizationSpec{
		Shards: 2, Guard: guard, Isolation: v1alpha1.IsolationKeep, Services: []v1alpha1.ServiceBinding{{Name: "orders"}},
		Units: []v1alpha1.Unit{
			{Name: "u1", Cells: []v1alpha1.Cell{{Center: "a"}, {Center: "b", Standby: true}}},
			{Name: "u2", Cells: []v1alpha1.Cell{{Center: "a"}}},
		},
	}}
	v1alpha1.DefaultUnitization(users)
	w.units = append(w.units, users)

	const open = modelpb.RangeState_RANGE_STATE_OPEN
	w.change(feed.IntentID, w.record(model.KindOwnership, "users", &modelpb.Ownership{
		Unitization: "users", Shards: 2, Epoch: 1, Ranges: []*modelpb.OwnedRange{
			{Unit: "u1", Cells: []string{"u1.a"}, State: open, Since: 1},
			{From: 1, To: 1, Unit: "u2", Cells: []string{"u2.a"}, State: open, Since: 1},
		},
	}))
}

func TestEndpointsInSeveralCellsOrInNoneAreAProblem(t *testing.T) {
	for name, c := range map[string]struct {
		guard   bool
		cluster string
		units   []string
		// want has the states of the endpoints, by address.
		want, reason, message string
	}{
		"one for each cell": {guard: true, cluster: "a", units: []string{"u1", "u2"}, want: "u1=Ready u2=Ready"},
		"no unit, and several cells": {
			guard: true, cluster: "a", units: []string{"u1", ""}, want: "=Ready u1=Ready",
			reason: survey.ReasonNoUnit, message: "endpoints in a have no unit",
		},
		"no unit, and one cell": {guard: true, cluster: "b", units: []string{""}, want: "=Ready"},
		"no unit, and no guard": {cluster: "a", units: []string{""}, want: "=Ready"},
		"a unit of another center": {
			cluster: "b", units: []string{"u1", "u2"}, want: "u1=Ready u2=Unused", reason: survey.ReasonUnitWithoutCell, message: "(u2 in b)",
		},
		"a value that is no name": {
			cluster: "a", units: []string{"U_1"}, want: "U_1=Unused", reason: survey.ReasonUnitWithoutCell, message: "(U_1 in a)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.withTwoUnits(c.guard)
			var endpoints []*modelpb.Endpoint
			for i, unit := range c.units {
				e := at(fmt.Sprint("10.0.0.", i+1), ready)
				e.Details = &modelpb.EndpointDetails{Labels: map[string]string{v1alpha1.LabelUnit: unit}}
				endpoints = append(endpoints, e)
			}
			w.exports(c.cluster, "orders", 1, endpoints...)
			s := ask(t, w, "")

			var states []string
			for _, e := range s.Endpoints {
				states = append(states, e.Unit+"="+e.State)
			}
			slices.Sort(states)
			if got := strings.Join(states, " "); !strings.EqualFold(got, c.want) {
				t.Errorf("got the endpoints %s, want %s", got, c.want)
			}

			got := slices.DeleteFunc(s.Problems, func(p answers.Problem) bool { return p.Reason == answers.NoHealthyEndpoint })
			if c.reason == "" && len(got) > 0 {
				t.Errorf("got %v, want no problem", got)
			}
			if c.reason != "" && (len(got) != 1 || got[0].Reason != c.reason || !strings.Contains(got[0].Message, c.message)) {
				t.Errorf("got %v, want %s with %q", got, c.reason, c.message)
			}
		})
	}
}
