package manifest

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
)

func contentWith(t *testing.T, resources ...string) Content {
	t.Helper()
	var spec v1alpha1.ApplicationSpec
	if err := yaml.Unmarshal([]byte("resources: ["+strings.Join(resources, ", ")+"]"), &spec); err != nil {
		t.Fatal(err)
	}
	return New(&spec, nil)
}

func TestAWorkloadWithAServiceIsACallee(t *testing.T) {
	const remote = Local + `: "false"`
	for name, c := range map[string]struct{ kind, annotations, spec, service, selector, address, want string }{
		"plain name":        {want: "called"},
		"other pods":        {selector: "app: db, tier: replica"},
		"other namespace":   {service: "namespace: other"},
		"remote Service":    {service: "annotations: {" + remote + "}"},
		"remote workload":   {annotations: remote},
		"name of the set":   {address: "db.default.svc.clusterset.local:5432"},
		"xDS":               {address: "xds:///db.default:5432"},
		"a similar name":    {address: "cache-db.default.svc.clusterset.local", want: "called"},
		"recreated":         {spec: "strategy: {type: Recreate},", want: "single"},
		"recreated twice":   {spec: "replicas: 2, strategy: {type: Recreate},", want: "called"},
		"StatefulSet":       {kind: "StatefulSet", want: "single"},
		"movable":           {kind: "StatefulSet", annotations: Movable + `: "true"`, want: "called"},
		"a mistyped answer": {service: "annotations: {" + Local + ": nope}", want: "refused"},
	} {
		content := contentWith(t,
			fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: web},
  spec: {template: {spec: {containers: [{args: [%q]}]}}}}`, c.address),
			fmt.Sprintf(`{apiVersion: apps/v1, kind: %s, metadata: {name: db, annotations: {%s}},
  spec: {%s template: {metadata: {labels: {app: db}}, spec: {containers: []}}}}`, cmp.Or(c.kind, "Deployment"), c.annotations, c.spec),
			fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {name: db, %s},
  spec: {selector: {%s}}}`, c.service, cmp.Or(c.selector, "app: db")))

		got := ""
		objects, err := content.Render(v1alpha1.Variant{})
		for _, callee := range content.Layout(objects).Callees {
			got += map[bool]string{false: "called", true: "single"}[callee.Single]
		}
		if err != nil {
			got = "refused"
		}
		if got != c.want {
			t.Errorf("%s: got %q (%v), want %q", name, got, err, c.want)
		}
	}
}

func TestAReservationRaisesTheMinimumOfTheReleasesAutoscalers(t *testing.T) {
	const web = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}}`
	const hpa = `{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web},
  spec: {maxReplicas: 9, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}}`
	const keda = `{apiVersion: keda.sh/v1alpha1, kind: ScaledObject, metadata: {name: web},
  spec: {idleReplicaCount: 0, minReplicaCount: 2, maxReplicaCount: 9, scaleTargetRef: {name: web}}}`

	for reserved, want := range map[int32]int64{8: 8, 12: 9} {
		for autoscaler, field := range map[string]string{hpa: "minReplicas", keda: "minReplicaCount"} {
			content := contentWith(t, web, autoscaler)
			declared, _ := content.Render(v1alpha1.Variant{})
			scales := content.Scales(declared)
			scales[0].Reserved = reserved

			objects, err := content.Render(v1alpha1.Variant{Scales: scales})
			if err != nil {
				t.Fatal(err)
			}
			spec, _, _ := unstructured.NestedMap(objects[1].Object, "spec")
			if spec[field] != want || spec["idleReplicaCount"] != nil || objects[0].GetAnnotations()[Reserved] != fmt.Sprint(reserved) {
				t.Errorf("%d reserved: got %v and %v, want the minimum %d", reserved, objects[0], spec, want)
			}
		}
	}
}
