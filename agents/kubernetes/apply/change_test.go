//go:build linux && e2e

package apply

import (
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

var configured = with(deployment, "ports:", "envFrom: [{configMapRef: {name: a}}, {configMapRef: {name: reloaded}}], ports:")

func reloaded(value string) string {
	return configMap(`reloaded, annotations: {pentad.dev/restart: "false"}`, value)
}

func restartsPodsForTheirConfigMaps(r *rig) {
	r.create("helm", configMap("a", "1"), reloaded("1"), configured)
	r.orders[r.name] = application.Order{Adopt: v1alpha1.AdoptIfSame}
	template := func() string { return hash(field(r.get(configured), "spec", "template")) }
	adopted := template()
	for _, step := range []struct {
		used, others string
		restarts     bool
	}{{"1", "1", false}, {"2", "1", true}, {"2", "2", false}, {"3", "2", true}, {"1", "1", true}} {
		before := template()
		r.run(configured, configMap("a", step.used), reloaded(step.others), configMap("unused", step.others))
		if got := template() != before; got != step.restarts {
			r.Errorf("%+v: the pod template has changed: %t", step, got)
		}
	}
	if template() != adopted {
		r.Error("the rollback hasn't restored the adopted pod template")
	}
	r.wantQuietRestart()
}

func movesAKeptObject(r *rig) {
	kept := with(configured, "creationTimestamp: null", `annotations: {pentad.dev/keep: "true"}`)
	v := r.release(kept, configMap("a", "1"), reloaded("1"))
	r.assign(assignment{Run: v, Canary: v}, `"canary":{"health":"Ready"`)
	before := r.get(kept)
	r.run(configMap("a", "1"), reloaded("1"))
	r.awaitField(with(kept, "name: web,", "name: web-canary,"), nil, "kind")
	r.set("taker", application.Order{UID: "taker", Adopt: v1alpha1.AdoptIfSame, Assignment: assignment{Run: r.release(configured)}})
	r.await("taker", `"Ready"`)
	r.awaitField(kept, before.GetUID(), "metadata", "uid")
	r.awaitField(kept, field(before, "spec"), "spec")
}

func changesTheStrategy(r *rig) {
	stateful := with(deployment, "Deployment", "StatefulSet", "web", "db")
	r.run(deployment, stateful)
	next := r.release(with(second, "replicas:", "strategy: {type: Recreate}, replicas:"), with(stateful, "replicas:", "updateStrategy: {type: OnDelete}, replicas:"))
	want := func(ofDeployment, ofStatefulSet string) {
		r.Helper()
		r.awaitField(deployment, ofDeployment, "spec", "strategy", "type")
		r.awaitField(stateful, ofStatefulSet, "spec", "updateStrategy", "type")
	}
	r.assign(assignment{Next: next}, `"Ready"`)
	want("RollingUpdate", "RollingUpdate")
	r.assign(assignment{Run: next}, `"Ready"`)
	want("Recreate", "OnDelete")
	r.run(deployment, stateful)
	want("RollingUpdate", "RollingUpdate")
	r.wantQuietRestart()
}
