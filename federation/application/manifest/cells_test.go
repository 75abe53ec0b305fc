package manifest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"pgregory.net/rapid"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	webYAML = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, annotations: {A: a}},
  spec: {replicas: 1, selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}, annotations: {B: b}},
    spec: {containers: [{name: web, env: [{name: DB, value: $(PENTAD_UNIT)}]}]}}}}`
	cronYAML = `{apiVersion: batch/v1, kind: CronJob, metadata: {name: sweep, annotations: {A: a}},
  spec: {jobTemplate: {spec: {template: {metadata: null, spec: {containers: [{name: sweep}]}}}}}}`
	serviceYAML = `{apiVersion: v1, kind: Service, metadata: {name: web, annotations: {A: a}}, spec: {selector: {app: web}}}`
	claimYAML   = `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, annotations: {A: a}},
  spec: {accessModes: [ReadWriteOnce]}}`
)

func annotate(document, annotation string) string {
	return strings.Replace(document, "A: a", annotation, 1)
}

func mounting(document string) string {
	return strings.Replace(document, "containers:", "volumes: [{name: d, persistentVolumeClaim: {claimName: data}}], containers:", 1)
}

func forCells(t testing.TB, all bool, overrides string, documents ...string) Content {
	t.Helper()
	var spec v1alpha1.ApplicationSpec
	if err := yaml.Unmarshal([]byte("{overrides: ["+overrides+"], resources: ["+strings.Join(documents, ",")+"]}"), &spec); err != nil {
		t.Fatal(err)
	}

	c := New(&spec, nil)
	c.Cells = &Cells{All: all}
	return c
}

// twoCells has an active cell of the unit a, and a standby cell of the unit b.
func twoCells(chosen bool) *v1alpha1.Site {
	return &v1alpha1.Site{Cluster: "k", Center: "hz", Cells: []v1alpha1.SiteCell{{Unit: "a", Active: true, Chosen: chosen}, {Unit: "b"}}}
}

// outline returns the names of the objects, with the replicas of workloads.
func outline(t *testing.T, c Content, v v1alpha1.Variant) (string, []*unstructured.Unstructured) {
	t.Helper()
	objects, err := c.Render(v)
	if err != nil {
		t.Fatal(err)
	}

	var names []string
	for _, o := range objects {
		name := o.GetName()
		if n, ok, _ := unstructured.NestedInt64(o.Object, "spec", "replicas"); ok {
			name += fmt.Sprint("*", n)
		}
		names = append(names, name)
	}
	return strings.Join(names, " "), objects
}

func TestEachCellGetsItsOwnWorkloadsAndAutoscalers(t *testing.T) {
	c := forCells(t, true, `{target: {kind: Deployment}, patch: [{op: replace, path: /spec/replicas, value: 7}]}`,
		serviceYAML, mounting(webYAML), annotate(claimYAML, `pentad.dev/per-cell: "true"`),
		`{apiVersion: keda.sh/v1alpha1, kind: ScaledObject, metadata: {name: keda}, spec: {scaleTargetRef: {name: web}}}`,
		annotate(strings.ReplaceAll(webYAML, "web", "cache"), `pentad.dev/per-cell: "false"`))
	site := twoCells(true)
	site.Cells[1].Overrides = []int32{0}

	scales := []v1alpha1.Scale{{Workload: "Deployment.apps/default/web-a", Replicas: 3}}
	got, objects := outline(t, c, v1alpha1.Variant{Site: site, Scales: scales})
	if want := "web web-a*3 web-b*7 data-a data-b keda-a keda-b cache*1"; got != want {
		t.Fatalf("got %q, want %q", got, want)
	}

	for i, parts := range map[int][]string{
		2: {"matchLabels:map[app:web pentad.dev/unit:b]", "labels:map[app:web pentad.dev/unit:b]", "claimName:data-b",
			"env:[map[name:PENTAD_UNIT value:b] map[name:PENTAD_CELL value:b.hz] map[name:DB"},
		6: {"scaleTargetRef:map[name:web-b]"},
	} {
		for _, want := range parts {
			if got := fmt.Sprint(objects[i].Object["spec"]); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s in it", objects[i].GetName(), got, want)
			}
		}
	}
}

func TestAWorkloadRunsOnlyWhereItHasTheTurn(t *testing.T) {
	for _, c := range []struct {
		document, run string
		all, chosen   bool
		want, off     string
	}{
		{cronYAML, "", true, true, "sweep-a", "sweep-b[b]"},
		{cronYAML, "", true, false, "", "sweep-a[a]sweep-b[b]"},
		{cronYAML, "", false, true, "sweep", ""},
		{cronYAML, "", false, false, "", "sweep[a b]"},
		{cronYAML, "active", true, false, "sweep-a", "sweep-b[]"},
		{cronYAML, "everywhere", true, false, "sweep-a sweep-b", ""},
		{webYAML, "", true, false, "web-a*1 web-b*1", ""},
		{webYAML, "active", true, false, "web-a*1 web-b*0", "web-b[]"},
		{webYAML, "single", true, false, "web-a*0 web-b*0", "web-a[a]web-b[b]"},
	} {
		if c.run != "" {
			c.document = annotate(c.document, "pentad.dev/run: "+c.run)
		}
		content, v := forCells(t, c.all, "", c.document), v1alpha1.Variant{Site: twoCells(c.chosen)}

		got, _ := outline(t, content, v)
		all, err := content.OffTurn(v)
		var off string
		for _, o := range all {
			off += fmt.Sprint(o.Object.GetName(), o.Units)
		}
		if got != c.want || off != c.off || err != nil {
			t.Errorf("%+v: got %q, and %q off turn (%v)", c, got, off, err)
		}
	}
}

func TestASingleWorkloadHasNoSecondPodInItsCluster(t *testing.T) {
	const single = "pentad.dev/run: single"
	c := forCells(t, false, "", strings.Replace(webYAML, "B: b", single, 1), annotate(cronYAML, single))
	_, objects := outline(t, c, v1alpha1.Variant{Site: twoCells(true)})

	for i, want := range []string{"strategy:map[type:Recreate]", "concurrencyPolicy:Forbid"} {
		if got := fmt.Sprint(objects[i].Object); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s in it", got, want)
		}
	}
	if got := Canary(objects, objects); len(got) > 0 {
		t.Errorf("got the canary %v, want none", got)
	}
}

func TestWhatCannotBeRenderedForCellsIsRefused(t *testing.T) {
	for want, c := range map[string]Content{
		`"everywhere", "active", "single"`: forCells(t, false, "", annotate(webYAML, "pentad.dev/run: once")),
		"in quotes":                        forCells(t, false, "", annotate(webYAML, "pentad.dev/per-cell: true")),
		"move it to the workload":          forCells(t, false, "", annotate(serviceYAML, "pentad.dev/run: single")),
		"differs between": forCells(t, false, "",
			strings.Replace(annotate(webYAML, "pentad.dev/run: single"), "B: b", "pentad.dev/run: active", 1)),
		"several pods": forCells(t, false, "",
			strings.Replace(annotate(webYAML, "pentad.dev/run: single"), "replicas: 1", "replicas: 2", 1)),
		"remove that": forCells(t, false, "", annotate(webYAML, "pentad.dev/run: single"),
			`{apiVersion: keda.sh/v1alpha1, kind: ScaledObject, metadata: {name: keda}, spec: {scaleTargetRef: {name: web}}}`),
		"would share":      forCells(t, true, "", mounting(webYAML), claimYAML),
		"has for itself":   forCells(t, false, "", mounting(webYAML), annotate(claimYAML, `pentad.dev/per-cell: "true"`)),
		"rename one":       forCells(t, true, "", webYAML, annotate(strings.ReplaceAll(webYAML, "web", "web-a"), `pentad.dev/per-cell: "false"`)),
		"must agree on it": forCells(t, true, `{patch: [{op: add, path: /metadata/annotations/pentad.dev~1run, value: active}]}`, webYAML),
	} {
		v := v1alpha1.Variant{Site: twoCells(true)}
		if len(c.Overrides) > 0 {
			v.Overrides = []int32{0}
		}
		if _, err := c.Render(v); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestTheNamesOfCopiesAreValidAndDiffer(t *testing.T) {
	label := rapid.StringMatching(`[a-z]([-a-z0-9]{0,61}[a-z0-9])?`)
	rapid.Check(t, func(t *rapid.T) {
		name, units := label.Draw(t, "name"), rapid.SliceOfNDistinct(label, 2, 2, rapid.ID).Draw(t, "units")
		first, second := cellName(kindCronJob, name, units[0]), cellName(kindCronJob, name, units[1])
		if first == second || len(first) > maxPrefixName || strings.HasSuffix(first, "-") {
			t.Fatalf("got %q and %q", first, second)
		}
	})
}

func FuzzRenderForCells(f *testing.F) {
	for _, document := range []string{mounting(webYAML), cronYAML, annotate(webYAML, "pentad.dev/run: single")} {
		text, _ := yaml.YAMLToJSON([]byte(document))
		f.Add(text)
	}

	f.Fuzz(func(t *testing.T, resource []byte) {
		c := forCells(t, true, "", claimYAML)
		c.Resources = slices.Repeat(c.Resources, 2)
		c.Resources[1].Raw = resource

		objects, _ := c.Render(v1alpha1.Variant{Site: twoCells(true)})
		if err := checkNames(objects); err != nil {
			t.Error(err)
		}
	})
}
