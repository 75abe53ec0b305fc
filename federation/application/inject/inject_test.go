package inject_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/inject"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/internal/foundation/yamlfile"
)

var update = flag.Bool("update", false, "write the golden files")

// siteWith returns a site whose units each have a store of their own.
func siteWith(units ...string) *v1alpha1.Site {
	site := &v1alpha1.Site{Cluster: "hz-a-k8s", Region: "hangzhou", Center: "hz-a"}
	for _, unit := range units {
		site.Cells = append(site.Cells, v1alpha1.SiteCell{Unit: unit, Stores: []string{"orders-" + unit}, Active: true, Chosen: true})
	}
	return site
}

func contentOf(text string) (manifest.Content, error) {
	content := manifest.Content{Cells: &manifest.Cells{SidecarImage: "pentad:1", EnvoyImage: "envoy:1"}}
	documents, err := yamlfile.Default().Documents([]byte(text))
	for _, d := range documents {
		content.Resources = append(content.Resources, runtime.RawExtension{Raw: d.JSON})
	}
	return content, err
}

func render(text string, site *v1alpha1.Site) ([]*unstructured.Unstructured, error) {
	content, err := contentOf(text)
	if err != nil {
		return nil, err
	}
	return content.Render(v1alpha1.Variant{Site: site})
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func input(name string) string { return string(must(os.ReadFile("testdata/in/" + name + ".yaml"))) }

// A change of these files restarts every injected pod when its agent is upgraded.
func TestGoldenFiles(t *testing.T) {
	for _, path := range must(filepath.Glob("testdata/in/*.yaml")) {
		var got []byte
		for _, object := range must(render(string(must(os.ReadFile(path))), siteWith("rz01"))) {
			got = fmt.Appendf(got, "---\n%s", must(yaml.Marshal(object.Object)))
		}

		golden := filepath.Join("testdata/out", filepath.Base(path))
		if *update {
			must(0, os.WriteFile(golden, got, 0o644))
		}
		if !bytes.Equal(got, must(os.ReadFile(golden))) {
			t.Errorf("%s differs from what is rendered now:\n%s", golden, got)
		}
	}
}

func TestAMoveChangesNoPodTemplate(t *testing.T) {
	standby := siteWith("rz01", "rz02")
	standby.Cells[0].Active, standby.Cells[0].Chosen = false, false

	for _, name := range []string{"service", "numbers", "single"} {
		if !reflect.DeepEqual(must(render(input(name), standby)), must(render(input(name), siteWith("rz01", "rz02")))) {
			t.Errorf("%s differs in a standby", name)
		}
	}
}

func TestStoresGetPortsByTheirOrder(t *testing.T) {
	site := siteWith("rz01")
	site.Cells[0].Stores = []string{"z", "a", "m"}
	text := strings.Replace(input("service"), "annotations: {", `annotations: {pentad.dev/store-port: "5432, 6379", `, 1)

	got := fmt.Sprint(manifest.Containers(must(render(text, site))[0])[0]["command"])
	if want := `[{"name":"z","port":5432},{"name":"a","port":6379},{"name":"m","port":6380}]`; !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

const bare = `
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: old, namespace: shop}
spec:
  template:
    metadata: {labels: {app: orders}}
    spec: {containers: [{name: old, ports: [{name: http, containerPort: 8080}]}]}
`

const secondService = `
---
apiVersion: v1
kind: Service
metadata: {name: public, namespace: shop}
spec: {selector: {app: orders}, ports: [{port: 8080}]}
`

const export = `
---
{apiVersion: multicluster.x-k8s.io/v1beta1, kind: ServiceExport, metadata: {name: public, namespace: shop}}
`

func TestAmbiguityAndConflictsAreRefusedWithARemedy(t *testing.T) {
	service, single := input("service"), input("single")
	with := func(text string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }
	annotated := func(text, annotations string) string {
		return with(text, "annotations: {", "annotations: {"+annotations+", ")
	}
	inPod := func(text, field string) string {
		return with(text, "      containers:", "      "+field+"\n      containers:")
	}
	alone, _, _ := strings.Cut(service, "---")
	injected := with(bare, "name: old, namespace: shop", `name: old, namespace: shop, annotations: {pentad.dev/inject: "true"}`)

	for _, c := range []struct{ text, want string }{
		{service + bare, "also to Deployment.apps/shop/old, which has no guard"},
		{service + with(bare, "name: http", "name: other"), ""},
		{with(service, "targetPort: http", "targetPort: 8080") + with(injected, "name: http", "name: other"), "different names"},
		{service + secondService, "the Services orders and public both lead to its pods"},
		{service + secondService + export, ""},
		{annotated(service, "pentad.dev/service: public") + secondService, ""},
		{with(service, "targetPort: http}", "targetPort: http}, {name: b, port: 81}"), "lead to the ports 8080, 81"},
		{with(service, "targetPort: http}", "targetPort: http}, {name: b, port: 81, protocol: UDP}"), ""},
		{alone, "no Service among these objects leads to the pods"},
		{annotated(alone, "pentad.dev/port: none"), ""},
		{annotated(alone, "pentad.dev/port: http"), "name the Service in the annotation pentad.dev/service"},
		{annotated(alone, "pentad.dev/port: http, pentad.dev/service: orders"), ""},
		{annotated(service, "pentad.dev/port: web"), `the port "web" isn't a TCP port`},
		{annotated(service, "pentad.dev/port: 8080"), "in quotes"},
		{annotated(service, `pentad.dev/store-port: "8080"`), "the pod uses the port 8080, which store orders-rz01"},
		{annotated(service, `pentad.dev/store-port: "15501"`), "which the sidecar needs"},
		{annotated(service, `pentad.dev/store-port: "80"`), "from 1024 to 65535"},
		{annotated(service, `pentad.dev/store-port: "5432,5432"`), "a different port"},
		{annotated(service, "pentad.dev/service: orders.shop"), "without its namespace"},
		{annotated(service, "pentad.dev/envoy: 'yes'"), `must be "calls" or "access"`},
		{annotated(service, "pentad.dev/sidecar-image: a b"), "must be the name of an image"},
		{annotated(service, `pentad.dev/sidecar-resources: '{"limits": {"memory": "1e999999999"}}'`), "must be JSON such as"},
		{annotated(service, "pentad.dev/container: web"), "has no such container"},
		{annotated(service, "pentad.dev/run: active"), "has no command"},
		{with(service, "8080", "15500"), "the pod uses the port 15500"},
		{with(service, "8080}", "8080, hostPort: 80}"), "remove hostPort"},
		{with(service, "targetPort: http", "targetPort: http, appProtocol: https"), `the appProtocol "https"`},
		{with(service, "path: /healthz", "scheme: HTTPS"), "a probe with the scheme HTTPS"},
		{with(service, "{port: http}", "{port: web}"), `has the port "web", which the pod doesn't declare`},
		{with(service, "name: migrate", "name: pentad"), "a container named pentad already"},
		{with(service, "args: [", "volumeMounts: [{mountPath: /.pentad/x}], args: ["), "choose another mountPath"},
		{with(service, "containerPort: 8080", "containerPort: x"), "containerPort"},
		{inPod(service, "hostNetwork: true"), "remove hostNetwork"},
		{inPod(service, "os: {name: windows}"), "needs Linux"},
		{inPod(service, "volumes: [{name: pentad-data}]"), "rename the volume"},
		{inPod(service, "shareProcessNamespace: true"), ""},
		{inPod(single, "shareProcessNamespace: true"), "could outlive their container"},
		{inPod(single, "hostPID: true"), "could outlive their container"},
		{with(single, ", pentad.dev/container: git", ""), "only one of its 2 containers"},
		{with(single, "args: [web]", "lifecycle: {postStart: {exec: {command: [x]}}}"), "lifecycle.postStart"},
		{annotated(single, "pentad.dev/envoy: access"), "pass requests to each other without Envoy"},
		{annotated(input("jobs"), "pentad.dev/envoy: access"), "no Service leads to the pods"},
		{with(input("jobs"), "      template:\n", "      parallelism: 2\n      template:\n"), "remove parallelism"},
		{with(service, "initContainers:\n", "initContainers:\n"+strings.Repeat("      - {name: a}\n", inject.MaxContainers)), "at most 64"},
		{with(service, "ports: [{name: http, containerPort", "ports: ["+strings.Repeat("{}, ", inject.MaxPorts)+"{containerPort"), "at most 100"},
	} {
		_, err := render(c.text, siteWith("rz01", "rz02"))
		if c.want == "" && err != nil || c.want != "" && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("got %v, want %q, for\n%s", err, c.want, c.text)
		}
	}
}

func TestAMissingImageNamesTheFieldOfTheEstate(t *testing.T) {
	content := must(contentOf(input("numbers")))
	content.Cells = &manifest.Cells{}

	_, err := content.Render(v1alpha1.Variant{Site: siteWith("rz01")})
	for _, want := range []string{"StatefulSet.apps/default/carts: ", "spec.workloads.sidecarImage", "spec.workloads.envoyImage"} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTheWorkloadsOfAClusterAreLimited(t *testing.T) {
	var units []string
	for i := range inject.MaxWorkloads + 1 {
		units = append(units, fmt.Sprint("u", i))
	}
	if _, err := render(input("service"), siteWith(units...)); !strings.Contains(fmt.Sprint(err), "split the Application") {
		t.Errorf("got %v", err)
	}
}

func TestInjectionIsNotTurnedOnIfTheServiceWouldLoseItsPods(t *testing.T) {
	named := strings.NewReplacer("port: http", "port: 8080", "targetPort: http", "targetPort: 8080").Replace(input("service"))
	unnamed := strings.Replace(named, "name: http, containerPort", "containerPort", 1)
	off := func(text string) string { return strings.Replace(text, `"true"`, `"false"`, 1) }

	for i, c := range []struct {
		before, after string
		refused       bool
	}{
		{"", unnamed, false},
		{off(unnamed), unnamed, true},
		{off(unnamed), named, true},
		{off(unnamed), off(named), false},
		{off(named), named, false},
		{unnamed, unnamed, false},
		{unnamed, off(unnamed), false},
	} {
		err := manifest.CheckInjection(must(render(c.before, siteWith("rz01"))), must(render(c.after, siteWith("rz01"))))
		if (err != nil) != c.refused {
			t.Errorf("case %d: got %v", i, err)
		}
	}
}
