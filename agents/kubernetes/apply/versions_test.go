//go:build linux && e2e

package apply

import (
	"fmt"
	"strings"
	"testing"

	join "pentad.dev/pentad/agents/kubernetes/manifest"
)

// definition returns a CRD whose group is named after the test. Each version has its name, and any other fields.
func (r *rig) definition(kind string, versions ...string) string {
	return fmt.Sprintf(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: %[1]ss.%[2]s.example.org},
spec: {group: %[2]s.example.org, scope: Namespaced, names: {kind: %[3]s, plural: %[1]ss}, versions: [%[4]s]}}`,
		strings.ToLower(kind), r.name, kind, strings.Join(versions, ", "))
}

func version(name string, storage bool, spec string) string {
	return fmt.Sprintf(`{name: %s, served: true, storage: %t, schema: {openAPIV3Schema: {type: object,
properties: {spec: {type: object, properties: {%s}}}}}}`, name, storage, spec)
}

func (r *rig) custom(kind, version, spec string) string {
	return fmt.Sprintf(`{apiVersion: %s.example.org/%s, kind: %s, metadata: {name: a}, spec: {%s}}`, r.name, version, kind, spec)
}

// rollOut gives the orders of a rollout: a dry run beside what runs, and then the release.
func (r *rig) rollOut(documents ...string) {
	r.Helper()
	next := r.release(documents...)
	next.Number = 1
	if run := r.orders[r.name].Run; run != nil {
		next.Number += run.Number
	}
	r.assign(assignment{Run: r.orders[r.name].Run, Next: next}, fmt.Sprintf(`"next":{"number":%d,"health":"Ready"`, next.Number))
	r.assign(assignment{Run: next}, `"health":"Ready"`)
}

func TestNewVersionsOfCRDs(t *testing.T) {
	const size, length = "size: {type: integer}", "length: {type: integer}"
	m := startMember(t)
	must(t, m.Apply(t.Context(), binding("ClusterRoleBinding", "cluster-admin", join.Namespace)))
	for name, test := range map[string]func(*rig){
		"added": func(r *rig) {
			r.rollOut(r.definition("Widget", version("v1", true, size), version("v2", false, size)), r.custom("Widget", "v2", "size: 2"))
		},
		"stored": func(r *rig) {
			r.rollOut(r.definition("Widget", version("v1", false, size), version("v2", true, length)), r.custom("Widget", "v2", "length: 2"))
			r.awaitField(r.custom("Widget", "v2", ""), "map[length:2]", "spec")
			r.writes()
			r.restart()
			r.await(r.name, `"health":"Ready"`)
			r.wantWrites()
		},
		"unserved": func(r *rig) {
			old := with(version("v1", false, size), "served: true", "served: false")
			r.rollOut(r.definition("Widget", old, version("v2", true, size)), r.custom("Widget", "v2", "size: 2"))
			r.rollOut(r.definition("Widget", old, version("v2", true, size)))
			r.wantExisting(false, r.custom("Widget", "v2", ""))
		},
		"dropped": func(r *rig) {
			old := with(version("v1", false, size), "served: true", "served: false")
			r.rollOut(r.definition("Widget", old, version("v2", true, size)))
			r.until(func() error {
				if report := r.report(r.name); len(report.Run.Problems) > 0 {
					return fmt.Errorf("got the problems %v", report.Run.Problems)
				}
				return nil
			})
			r.wantExisting(false, r.custom("Widget", "v2", ""))
		},
		"schema": func(r *rig) {
			r.rollOut(r.definition("Widget", version("v1", true, length)), r.custom("Widget", "v1", "length: 2"))
		},
		"back": func(r *rig) {
			good := r.orders[r.name].Run
			r.rollOut(r.definition("Widget", version("v1", true, size), version("v2", false, length)), r.custom("Widget", "v2", "length: 2"))
			r.assign(assignment{Run: good}, `"health":"Ready"`)
			r.awaitField(r.custom("Widget", "v1", ""), "map[size:1]", "spec")
		},
		"later": func(r *rig) {
			both := r.definition("Widget", version("v1", false, size), version("v2", true, size+", "+length))
			r.rollOut(both, r.custom("Widget", "v1", "size: 1"))
			wrong := r.release(both, r.custom("Widget", "v2", "length: long"))
			r.assign(assignment{Run: r.orders[r.name].Run, Next: wrong}, `"Refused"`, "spec.length")
			r.rollOut(both, r.custom("Widget", "v2", "length: 2"))
			r.rollOut(both, r.custom("Widget", "v2", "size: 3"))
			r.awaitField(r.custom("Widget", "v2", ""), "map[size:3]", "spec")
		},
		"converted": func(r *rig) {
			converted := with(r.definition("Widget", version("v1", true, size), version("v2", false, size)), "scope:",
				`conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1],
clientConfig: {service: {namespace: converted, name: web}}}}, scope:`)
			next := r.release(converted, r.custom("Widget", "v2", "size: 2"), deployment, service)
			next.Number = 2
			r.assign(assignment{Run: r.orders[r.name].Run, Next: next}, `"next":{"number":2,"health":"Ready"`)
			r.assign(assignment{Run: next}, `"Progressing"`, "waits for its conversion webhook", `"wanted":1,"ready":1`)
			if unknown := r.report(r.name).Unknown; unknown != "" {
				r.Errorf("the report is unknown: %s", unknown)
			}
		},
		"type": func(r *rig) {
			r.rollOut(r.definition("Widget", version("v1", true, "size: {type: string}")), r.custom("Widget", "v1", "size: big"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, m, name)
			r.create("test", binding("RoleBinding", "cluster-admin", name))
			r.rollOut(r.definition("Widget", version("v1", true, size)), r.custom("Widget", "v1", "size: 1"))
			test(r)
		})
	}
}
