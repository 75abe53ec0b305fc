//go:build linux && e2e

package apply

import (
	"fmt"
	"reflect"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

// edit changes one field, as kubectl edit does.
func (r *rig) edit(document, path string, value any) {
	r.Helper()
	u, patch := r.object(document), fmt.Appendf(nil, `[{"op": "add", "path": %q, "value": %v}]`, path, value)
	options := metav1.PatchOptions{FieldManager: "kubectl-edit"}
	_, err := clientOf(r.admin, u).Patch(r.Context(), u.GetName(), types.JSONPatchType, patch, options)
	must(r, err)
}

func repairsEditedKeys(r *rig) {
	const container = "/spec/template/spec/containers/0"
	single := `{apiVersion: v1, kind: Service, metadata: {name: single}, spec: {type: NodePort, ports: [{port: 80}]}}`
	workload := with(cold, "{containerPort: 80}]",
		"{containerPort: 80}, {name: admin, containerPort: 90}], volumeMounts: [{name: a, mountPath: /a}]",
		"hostNetwork: false", "volumes: [{name: a, emptyDir: {}}], hostAliases: [{ip: 192.0.2.1, hostnames: [a]}]")
	r.run(service, single, workload)
	r.edit(workload, container+"/env/-", `{"name": "ADDED", "value": "by somebody else"}`)

	for _, c := range []struct {
		document, path string
		value          any
	}{
		{service, "/spec/ports/0/port", 54},
		{service, "/spec/ports/1/protocol", `"SCTP"`},
		{single, "/spec/ports/0/port", 81},
		{workload, container + "/ports/0/containerPort", 81},
		{workload, container + "/ports/1/containerPort", 91},
		{workload, container + "/env/0/name", `"OTHER"`},
		{workload, container + "/env/1/name", `"OTHER"`},
		{workload, container + "/volumeMounts/0/mountPath", `"/b"`},
		{workload, "/spec/template/spec/hostAliases/0/ip", `"192.0.2.2"`},
	} {
		want := field(r.get(c.document), "spec")
		r.edit(c.document, c.path, c.value)
		r.until(func() error {
			if got := field(r.get(c.document), "spec"); !reflect.DeepEqual(got, want) {
				return fmt.Errorf("after an edit of %s: got %v, want %v: %+v", c.path, got, want, r.report(r.name).Run)
			}
			return nil
		})
		r.awaitOwned(c.document)
	}

	r.patch(single, `spec: {ports: [{name: other, port: 82}]}`)
	r.awaitOwned(single)

	// The repaired entries belong to the release again, so the next one can drop them.
	r.run(with(service, "{name: a, port: 53}, ", ""), cold)
	if ports := items(r.get(service), "spec", "ports"); len(ports) != 1 {
		r.Errorf("got the ports %v, want one", ports)
	}
	if c := items(r.get(cold), "spec", "template", "spec", "containers")[0]; len(items(c, "ports")) != 1 || len(items(c, "env")) != 3 {
		r.Errorf("got %v, want one port, and the variable that was added", c)
	}
}

// awaitOwned waits until the agent owns all that the document declares.
func (r *rig) awaitOwned(document string) {
	r.Helper()
	r.until(func() error {
		live := r.get(document)
		owned := ownedFields(live, manager).child("f:spec")
		if paths := lost(field(r.object(document), "spec"), field(live, "spec"), owned, nil); len(paths) > 0 {
			return fmt.Errorf("the agent doesn't own %v", paths)
		}
		return nil
	})
}

func releasesOverAnEditedPort(r *rig) {
	r.run(service)
	r.assign(assignment{})
	r.edit(service, "/spec/ports/0/port", 54)
	next := r.release(with(service, "{name: a, port: 53}", "{name: a, port: 55}"))
	r.assign(assignment{Next: next}, `"Ready"`)
	r.assign(assignment{Run: next}, `"Ready"`)
	r.awaitOwned(with(service, "{name: a, port: 53}", "{name: a, port: 55}"))

	theirs := with(service, "name: web", "name: theirs")
	r.create("helm", with(theirs, "{name: a, port: 53}", "{name: a, port: 56}"))
	r.orders[r.name] = application.Order{Adopt: v1alpha1.AdoptIfSame}
	r.assign(assignment{Run: r.release(theirs)}, `"Refused"`)
	r.orders[r.name] = application.Order{Adopt: v1alpha1.AdoptAlways}
	r.run(theirs)
	if ports := items(r.get(theirs), "spec", "ports"); len(ports) != 2 || number(ports[0], 0, "port") != 53 {
		r.Errorf("got the ports %v, want those of the release", ports)
	}
}
