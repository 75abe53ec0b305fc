package manifest

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"pgregory.net/rapid"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
)

const shopSpec = `
resources:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: orders, namespace: shop}
  spec: {replicas: 4, template: {spec: {initContainers: [{image: init}], containers: [{image: orders, args: [null]}]}}}
- {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: db}
  spec: {minReplicas: 2, maxReplicas: 9, scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: db}}
- {apiVersion: example.com/v1, kind: Pool, metadata: {name: p, namespace: shop}, spec: {a/b: 3}}
- {apiVersion: v1, kind: Secret, metadata: {name: key, namespace: shop}}
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: sweep, namespace: shop}
  spec: {jobTemplate: {spec: {template: {spec: {containers: [{image: sweep}, {image: orders}]}}}}}
`

func shopContent(t testing.TB, overrides string) Content {
	t.Helper()
	var spec v1alpha1.ApplicationSpec
	if err := yaml.Unmarshal([]byte(shopSpec+"overrides: ["+overrides+"]"), &spec); err != nil {
		t.Fatal(err)
	}
	return New(&spec, []v1alpha1.WorkloadKind{{Group: "example.com", Kind: "Unused"}, {Group: "example.com", Kind: "Pool", Replicas: "/spec/a~1b"}})
}

func TestRenderAppliesOverridesAndThenScales(t *testing.T) {
	c := shopContent(t, `{target: {kind: Deployment}, patch: [{op: replace, path: /spec/replicas, value: 7}]}`)
	scales := func(orders, pool, db, most int32) []v1alpha1.Scale {
		return []v1alpha1.Scale{
			{Workload: "Deployment.apps/shop/orders", Replicas: orders},
			{Workload: "Pool.example.com/shop/p", Replicas: pool},
			{Workload: "StatefulSet.apps/default/db", Replicas: db, Max: most},
		}
	}
	for _, test := range []struct {
		variant v1alpha1.Variant
		want    []v1alpha1.Scale
		objects int
	}{
		{v1alpha1.Variant{Overrides: []int32{0}}, scales(7, 3, 2, 9), 6},
		{v1alpha1.Variant{Overrides: []int32{0}, Scales: scales(1, 2, 3, 5)}, scales(1, 2, 3, 5), 6},
		{v1alpha1.Variant{Scales: scales(1, 2, 3, 1)}, scales(1, 2, 3, 3), 6},
		{v1alpha1.Variant{Scales: scales(0, 0, 0, 0)}, scales(0, 0, 0, 0), 5},
		{v1alpha1.Variant{}, scales(4, 3, 2, 9), 6},
	} {
		objects, err := c.Render(test.variant)
		if got := c.Scales(objects); err != nil || !slices.Equal(got, test.want) || len(objects) != test.objects {
			t.Errorf("%v: got %v, %d objects, %v; want %v, %d objects", test.variant, got, len(objects), err, test.want, test.objects)
		}
		if got, want := Images(objects), []string{"init", "orders", "sweep"}; !slices.Equal(got, want) {
			t.Errorf("got the images %v, want %v", got, want)
		}
	}
	if len(c.Kinds) != 1 {
		t.Errorf("got the kinds %v, want only Pool", c.Kinds)
	}
}

func TestRenderNamesOverrideObjectAndField(t *testing.T) {
	doubling := ""
	for i := range 40 {
		doubling += fmt.Sprintf("{op: copy, from: /spec, path: /spec/c%d},", i)
	}
	for _, test := range []struct{ kind, patch, want string }{
		{"Deployment", `{op: add, path: /x, value: 1}, {op: replace, path: /spec/y, value: 1}`, "Deployment.apps/shop/orders: patch[1] (replace /spec/y): the field doesn't exist"},
		{"Deployment", `{op: add, path: /spec/a/b, value: 1}`, "add the parent first"},
		{"Deployment", `{op: add, path: /metadata/name, value: b}`, "into Deployment.apps/shop/b"},
		{"Deployment", `{op: add, path: /spec/replicas, value: "3"}`, `/spec/replicas is "3"`},
		{"Deployment", `{op: test, path: /spec/template/spec/containers/0/args, value: [1]}`, "patch[0] (test "},
		{"Deployment", doubling, "exceeding the limit"},
		{"Secret", `{op: add, path: /stringData, value: {a: b}}`, "Secret/shop/key has values in stringData"},
		{"Deploymnet", `{op: remove, path: /spec}`, `{"kind":"Deploymnet"} selects no resource`},
	} {
		_, err := shopContent(t, "{target: {kind: "+test.kind+"}, patch: ["+test.patch+"]}").Render(v1alpha1.Variant{Overrides: []int32{0}})
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "spec.overrides[0]: ") || !strings.Contains(got, test.want) {
			t.Errorf("got %s, want %s", got, test.want)
		}
	}
}

func TestOverridesCannotGrowObjectsWithoutLimit(t *testing.T) {
	c := shopContent(t, `{target: {}, patch: [{op: add, path: /a, value: `+strings.Repeat("x", 800_000)+`}, {op: copy, from: /a, path: /b}]}`)
	if _, err := c.Render(v1alpha1.Variant{Overrides: []int32{0}}); !strings.Contains(fmt.Sprint(err), "may produce 8 MiB") {
		t.Errorf("got %v, want the limit", err)
	}
}

func TestContentSurvivesEncodingHoweverItIsSpelled(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		data, _ := json.Marshal(rapid.MapOf(rapid.String(), rapid.Int64()).Draw(t, "data"))
		spelled := func(format string) Content {
			return Content{Resources: []runtime.RawExtension{{Raw: fmt.Appendf(nil, format, data)}}}
		}
		a := spelled(`{"apiVersion":"v1","kind":"K","metadata":{"name":"a"},"data":%s}`)
		b := spelled(`{"data": %s, "metadata": {"name": "\u0061"}, "kind": "K", "apiVersion": "v1"}`)
		decoded, err := Decode(a.Encode(), b.Digest())
		if err != nil {
			t.Fatal(err)
		}
		want, _ := a.Render(v1alpha1.Variant{})
		if got, err := decoded.Render(v1alpha1.Variant{}); err != nil || !reflect.DeepEqual(got, want) || decoded.Digest() != a.Digest() {
			t.Fatalf("got %v, %v, want %v", got, err, want)
		}
	})
}

func compressed(text []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	w.Write(text)
	w.Close()
	return out.Bytes()
}

func TestDecodeRefusesOtherContent(t *testing.T) {
	c := shopContent(t, "")
	for want, content := range map[string][]byte{
		"unexpected EOF":  c.Encode()[:50],
		"has the digest":  Content{}.Encode(),
		"more than 8 MiB": compressed(make([]byte, MaxBytes+1)),
	} {
		if _, err := Decode(content, c.Digest()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func FuzzRender(f *testing.F) {
	f.Add(shopContent(f, `{target: {}, patch: [{op: add, path: /a, value: [1]}, {op: move, from: /a/0, path: /b}]}`).canonical())
	f.Fuzz(func(t *testing.T, text []byte) {
		c, err := Decode(compressed(text), digestOf(text))
		if err != nil {
			return
		}
		declared, _ := c.Render(v1alpha1.Variant{})
		objects, _ := c.Render(v1alpha1.Variant{Overrides: []int32{0}, Scales: c.Scales(declared)})
		for _, object := range objects {
			if object.GetName() == "" || SecretValues(object) != "" {
				t.Errorf("rendered %v", object)
			}
		}
	})
}
