package v1alpha1

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestRecoveryKindsAreRefusedByField(t *testing.T) {
	const (
		step  = "spec.stages[0].steps[0]"
		plan  = "evacuate: {region: hangzhou}, stages: [{steps: [{name: a, drain: {}}]}], "
		entry = "names: [shop.example.com], addresses: [{center: hz-a, ip: 192.0.2.1}], "
	)
	steps := func(list string) string { return "evacuate: {region: hangzhou}, stages: [{steps: [" + list + "]}]" }
	for _, c := range []struct{ kind, spec, field, text string }{
		{KindRecoveryPlan, steps("{name: a}"), step, "exactly one of"},
		{KindRecoveryPlan, steps("{name: a, switchover: []}"), step, "exactly one of"},
		{KindRecoveryPlan, steps("{name: a, hook: b, drain: {}}"), step, "drain, hook"},
		{KindRecoveryPlan, steps("{name: pentad-a, hook: b}"), step + ".name", "must not begin"},
		{KindRecoveryPlan, steps("{name: a, hook: b}, {name: a, hook: c}"), "spec.stages[0].steps[1].name", "its own name"},
		{KindRecoveryPlan, steps("{name: a, switchover: [b], onFailure: Continue}"), step + ".onFailure", "must be Hold"},
		{KindRecoveryPlan, steps("{name: a, switchover: [nobody]}"), step + ".switchover[0]", "declared Unitization"},
		{KindRecoveryPlan, steps("{name: a, hook: b, timeout: 0s}"), step + ".timeout", "from 1s"},
		{KindRecoveryPlan, steps("{name: a, shift: {services: [{name: b, peak: 1}], weights: {hz-a: 100}}}"), step + ".shift.weights[hz-a]", "outside"},
		{KindRecoveryPlan, steps(strings.Repeat("{name: a},", MaxRecoverySteps+1)), "spec.stages[0].steps", "at most 128"},
		{KindRecoveryPlan, plan + "trigger: {silentFor: 59s}", "spec.trigger.silentFor", "from 1m"},
		{KindRecoveryPlan, plan + "drill: {}", "spec.drill.schedule", "cron"},
		{KindRecoveryPlan, plan + "otherState: [{name: ' '}]", "spec.otherState[0].name", "in one line"},
		{KindRecoveryPlan, plan + `otherState: [{name: "a\nb"}]`, "spec.otherState[0].name", "in one line"},
		{KindRecoveryPlan, plan + "otherState: [{name: " + strings.Repeat("a", 257) + "}]", "spec.otherState[0].name", "256"},
		{KindRecoveryPlan, plan + "otherState: [{name: a}, {name: a}]", "spec.otherState[1]", "Duplicate"},
		{KindRecoveryPlan, steps("{name: a, hook: b}") + ", otherState: [{name: a, hook: b}, {name: b, hook: c}]",
			"spec.otherState[1].hook", "no step calls this hook"},
		{KindRecovery, "plan: a, mode: Planned, acceptDataLoss: true", "spec.acceptDataLoss", "only a Disaster"},
		{KindRecovery, "plan: a, mode: Disaster, failback: true", "spec.mode", "use Planned"},
		{KindSwitchover, "mode: Planned, stores: [{store: a, toPrimary: b}], unitizations: [c]", "spec.unitizations", "limits evacuate"},
		{KindEntry, entry, "spec.externalDNS", "exactly one"},
		{KindEntry, entry + "externalDNS: a, ttl: 1500ms", "spec.ttl", "whole seconds"},
		{KindEntry, entry + "dns: {zone: ample.com, servers: [a], key: k}", "spec.names[0]", "in the zone"},
		{KindEntry, entry + "dns: {zone: com, servers: [a], centers: {b: hz-a}, key: k}", "spec.dns.centers", "one of spec.dns.servers"},
		{KindEntry, entry + "dns: {zone: com, servers: [a, b], centers: {a: External, b: external}, key: k}", "spec.dns.centers[b]", "or External"},
		{KindEntry, entry + `dns: {zone: com, servers: ["::1", "[::1]:53", "a:53", "a:0"], key: k}`, "spec.dns.servers[3]", "port"},
	} {
		object := New(c.kind)
		if err := yaml.UnmarshalStrict([]byte("{metadata: {name: a}, spec: {"+c.spec+"}}"), object); err != nil {
			t.Fatal(err)
		}
		Default(object)
		errs := Validate(object)
		if len(errs) == 0 {
			errs = ValidateReferences(object, nil, estate())
		}
		if len(errs) != 1 || errs[0].Field != c.field || !strings.Contains(errs[0].Error(), c.text) {
			t.Errorf("%.200s: got %v, want an error for %s with %q", c.spec, errs, c.field, c.text)
		}
	}
}

func TestRecoveryDecisionsNeedTheirFields(t *testing.T) {
	for action, want := range map[string]string{RecoveryApprove: "planHash", RecoveryRetry: "step reason", RecoverySkip: "step reason", RecoveryAbort: "reason"} {
		var got []string
		for _, err := range ValidateAction(action, &RecoveryDecision{}) {
			got = append(got, err.Field)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("an empty %s lacks %q, want %q", action, got, want)
		}
	}
}
