package apiserver

import (
	"net/http"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	twoUnits = `{apiVersion: pentad.dev/v1alpha1, kind: Unitization, metadata: {name: users}, spec: {shards: 2, guard: true,
  key: {header: x-user, function: Modulo},
  units: [{name: rz01, shards: [{from: 0, to: 0}], cells: [{center: hz-a}]},
    {name: rz02, shards: [{from: 1, to: 1}], cells: [{center: hz-a}]}]}}`
	cellResources = `resources: [{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}},
  {apiVersion: apps/v1, kind: Deployment, metadata: {name: web, annotations: {pentad.dev/run: active}},
    spec: {template: {spec: {containers: []}}}}]`
)

func TestApplicationsThatDoNotFitTheirCellsAreRefused(t *testing.T) {
	t.Parallel()
	withUnits := func(level uint32) *served {
		_, s := withClustersAt(t, level)
		s.do(t, admins(), "PATCH", api+"unitizations/users?fieldManager=test", asApply, twoUnits).mustPass(t)
		return s
	}
	byUnits := "placement: {unitization: users}, " + cellResources

	s := withUnits(v1alpha1.ApplicationsLevel)
	if a := s.applyApplication(t, "web", byUnits); !a.says(http.StatusUnprocessableEntity, "spec.resources", "need level 6") {
		t.Errorf("at level 5: got %s, want a refusal", a.body)
	}

	s = withUnits(v1alpha1.CellsLevel)
	perCell := "perCell: true, " + byUnits
	forOneUnit := ", overrides: [{in: {units: [rz01]}, target: {name: settings}, patch: [{op: add, path: /data, value: {a: b}}]}]"
	for spec, want := range map[string][]string{
		"perCell: true, placement: {}":                               {"spec.perCell", "needs cells"},
		"placement: {}, " + cellResources:                            {"spec.placement", "pentad.dev/run", "unitization"},
		strings.Replace(byUnits, "active", "Active", 1):              {"spec.resources", `"Active"`, `"active"`},
		perCell + forOneUnit:                                         {"spec.overrides[0]", "ConfigMap//settings", "rz02.hz-a"},
		perCell + ", rollout: {steps: [{in: {cells: [rz01.hz-a]}}]}": {"spec.rollout.steps[0].in", "rz02.hz-a"},
	} {
		if a := s.applyApplication(t, "web", spec); !a.says(http.StatusUnprocessableEntity, want[0], want[1:]...) {
			t.Errorf("%s: got %s, want %q", spec, a.body, want)
		}
	}
	s.applyApplication(t, "web", perCell+strings.Replace(forOneUnit, "settings", "web", 1)).mustPass(t)
}
