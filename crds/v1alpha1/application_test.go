package v1alpha1

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"
)

func TestWrongApplicationsAreRefusedByField(t *testing.T) {
	const secret = "{apiVersion: v1, kind: Secret, metadata: {name: db, namespace: shop}"
	patch := func(target, operation string) string {
		return "overrides: [{in: {}, target: {" + target + "}, patch: [{" + operation + "}]}]"
	}
	for _, c := range []struct{ spec, field, says string }{
		{"resources: [" + secret + ", data: {a: hunter2}}]", "resources[0].data", "Secret shop/db"},
		{"resources: [" + secret + ", stringData: hunter2}]", "resources[0].stringData", "no values"},
		{"resources: [" + secret + "}, " + secret + "}]", "resources[1]", "spec.resources[0] is the same object"},
		{"resources: [{apiVersion: v1, kind: List, items: [" + secret + ", data: {a: hunter2}}]}]", "resources[0].kind", "its items"},
		{"resources: [{apiVersion: v1, kind: Secret, metadata: {name: a, annotations: {" + lastApplied + ": hunter2}}}]",
			"resources[0].metadata.annotations[" + lastApplied + "]", "no values"},
		{"resources: [{apiVersion: batch/v1, kind: Job, metadata: {generateName: a}}]", "resources[0].metadata.name", "Job"},
		{"resources: [{kind: Job, metadata: {name: a}}]", "resources[0].apiVersion", "Job a"},
		{"resources: [hunter2]", "resources[0]", "Kubernetes object"},
		{"resources: [" + strings.Repeat("{},", MaxResources) + "{}]", "resources", "at most 1000"},
		{patch("kind: Secret", "op: add, path: /data, value: {a: hunter2}"), "overrides[0].patch[0].path", "no values"},
		{patch("", "op: add, path: /data/a, value: hunter2") + "\nresources: [" + secret + "}]", "overrides[0].patch[0].path", "no values"},
		{patch("", "op: replace, path: /kind, value: Secret"), "overrides[0].patch[0]", "can't change"},
		{patch("", "op: add, path: spec.replicas, value: 1"), "overrides[0].patch[0].path", "JSON Pointer"},
		{patch("", "op: add, path: /a"), "overrides[0].patch[0].value", "remove"},
		{"placement: {regions: []}", "placement.regions", "every cluster"},
		{"division: {standby: 120%}", "division.standby", "100%"},
		{"division: {shares: [{in: {}, min: 3, max: 2}]}", "division.shares[0].max", "3"},
		{`division: {schedule: [{from: "22:00", to: "06:00", shares: [{in: {}}]}]}`, "division.timeZone", "Asia/Shanghai"},
		{"rollout: {steps: [{in: {}, traffic: [50, 50]}]}", "rollout.steps[0].traffic[1]", "rise"},
		{"rollout: {steps: [{in: {}, partitions: [1, 2]}]}", "rollout.steps[0].partitions[1]", "fall"},
		{"rollout: {checks: [{query: up}]}", "rollout.checks[0].min", "min, max"},
		{"rollout: {deadline: 0s}", "rollout.deadline", "from 1s"},
		{"adopt: always", "adopt", `"Always"`},
	} {
		app := &Application{ObjectMeta: metav1.ObjectMeta{Name: "orders"}}
		if err := yaml.UnmarshalStrict([]byte(c.spec), &app.Spec); err != nil {
			t.Fatalf("%s: %v", c.spec, err)
		}
		errs := Validate(app)
		if got := fmt.Sprint(errs); len(errs) != 1 || errs[0].Field != "spec."+c.field || !strings.Contains(got, c.says) || strings.Contains(got, "hunter2") {
			t.Errorf("%.200s: got %s, want one error about %s with %q and no secret", c.spec, got, c.field, c.says)
		}
	}
}

func withResource(raw string) *Application {
	return &Application{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: ApplicationSpec{Resources: []runtime.RawExtension{{Raw: []byte(raw)}}}}
}

func TestTheSpellingOfAResourceIsNoChange(t *testing.T) {
	was := withResource(`{"a":"\u003c","b":9007199254740993}`)
	if !SpecEqual(was, withResource(`{"b": 9007199254740993, "a": "<"}`)) || SpecEqual(was, withResource(`{"a":"<","b":9007199254740992}`)) {
		t.Error("want equal specs for another spelling, and different ones for another number")
	}
}

func TestAnApplicationIsNotReadyForAnOlderGeneration(t *testing.T) {
	for generation, want := range map[int64]metav1.ConditionStatus{1: metav1.ConditionTrue, 2: metav1.ConditionFalse} {
		app := &Application{ObjectMeta: metav1.ObjectMeta{Generation: generation}}
		app.Status = ApplicationStatus{ObservedGeneration: 1, Conditions: []metav1.Condition{{Type: ConditionReady, Status: metav1.ConditionTrue}}}
		if SetReady(app, time.Time{}); app.Status.Conditions[0].Status != want {
			t.Errorf("generation %d: got %+v, want %s", generation, app.Status.Conditions, want)
		}
	}
}

func TestWorkloadKindsAreCheckedAndNeedLevel5(t *testing.T) {
	e := &Estate{ObjectMeta: metav1.ObjectMeta{Name: EstateName}}
	e.Spec.Workloads = &EstateWorkloads{Kinds: []WorkloadKind{{Group: "apps.kruise.io", Kind: "CloneSet", Partition: ".spec.partition"}}}
	expect(t, Validate(e), mistake{"spec.workloads.kinds[0].partition", ".spec.partition", "JSON Pointer"})
	if got, _ := LevelOf(e); got != 5 {
		t.Errorf("got level %d, want 5", got)
	}
}

// FuzzResource checks that an accepted resource is no Secret with values for a decoder of maps. The seeds repeat and shuffle fields.
func FuzzResource(f *testing.F) {
	parts := []string{`"kind":"Secret"`, `"kind":"ConfigMap"`, `"Kind":"Pod"`, `"data":{"a":"b"}`, `"data":null`, `"d\u0061ta":{"a":"b"}`}
	rnd := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		f.Add(fmt.Sprintf(`{"apiVersion":"v1","metadata":{"name":"a"},%s,%s,%s}`, parts[rnd.IntN(6)], parts[rnd.IntN(6)], parts[rnd.IntN(6)]))
	}
	f.Fuzz(func(t *testing.T, raw string) {
		var object map[string]any
		if len(Validate(withResource(raw))) > 0 || json.Unmarshal([]byte(raw), &object) != nil {
			return
		}
		if data, _ := object["data"].(map[string]any); object["apiVersion"] == "v1" && object["kind"] == "Secret" && len(data) > 0 {
			t.Errorf("accepted %s", raw)
		}
	})
}
