package convert

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/cmd/pentad/internal/pack"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

const (
	system     = "kube-federation-system"
	everywhere = "placement: {clusterSelector: {}}"
	clusters   = `
- {apiVersion: core.kubefed.io/v1beta1, kind: KubeFedCluster, metadata: {name: cluster1, labels: {tier: gold}}}
- {apiVersion: core.kubefed.io/v1beta1, kind: KubeFedCluster, metadata: {name: cluster2, labels: {tier: gold}}}
- {apiVersion: core.kubefed.io/v1beta1, kind: KubeFedCluster, metadata: {name: cluster3}}`
)

var shop = fed("Namespace", "shop", "shop", everywhere)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fed(kind, namespace, name, spec string) string {
	return fmt.Sprintf("\n---\n{apiVersion: types.kubefed.io/v1beta1, kind: Federated%s, metadata: {namespace: %q, name: %s}, spec: {%s}}", kind, namespace, name, spec)
}

// read returns the objects of the text and the files, three clusters, and the types of KubeFed's chart.
func read(t *testing.T, text string, files ...string) (objects []*unstructured.Unstructured) {
	t.Helper()
	documents, err := pack.Read(strings.NewReader(clusters+text), append(files, "-", kubefedFile(t, "charts/kubefed/templates/federatedtypeconfig.yaml")))
	check(t, err)
	for _, d := range documents {
		objects = append(objects, d.Unstructured)
	}
	return objects
}

func converted(t *testing.T, objects []*unstructured.Unstructured) (apps map[string]v1alpha1.ApplicationSpec, warnings string) {
	t.Helper()
	out, err := Applications(objects, Config{KubeFedNamespace: system, Warn: func(format string, args ...any) { warnings += fmt.Sprintf(format+"\n", args...) }})
	check(t, err)
	apps = map[string]v1alpha1.ApplicationSpec{}
	for text := range strings.SplitSeq(string(out), "\n---\n") {
		var app v1alpha1.Application
		check(t, yaml.UnmarshalStrict([]byte(text), &app))
		if _, twice := apps[app.Name]; twice || app.Spec.Adopt != v1alpha1.AdoptIfSame {
			t.Errorf("%s has the name of another Application, or doesn't adopt", app.Name)
		}
		apps[app.Name] = app.Spec
	}
	return apps, warnings
}

// rendered returns the objects by CLUSTER/KIND/NAMESPACE/NAME.
func rendered(t *testing.T, apps map[string]v1alpha1.ApplicationSpec) map[string]*unstructured.Unstructured {
	t.Helper()
	all := map[string]*unstructured.Unstructured{}
	for _, spec := range apps {
		if spec.Placement == nil {
			continue
		}
		for _, cluster := range spec.Placement.Names {
			var v v1alpha1.Variant
			for i, o := range spec.Overrides {
				if slices.Contains(o.In.Names, cluster) {
					v.Overrides = append(v.Overrides, int32(i))
				}
			}
			objects, err := manifest.New(&spec, nil).Render(v)
			check(t, err)
			for _, o := range objects {
				all[path.Join(cluster, o.GetKind(), o.GetNamespace(), o.GetName())] = o
			}
		}
	}
	return all
}

func same(t *testing.T, value any, wantYAML string) {
	t.Helper()
	text, _ := json.Marshal(value)
	got, _ := yaml.YAMLToJSON(text)
	if want, err := yaml.YAMLToJSON([]byte(wantYAML)); string(got) != string(want) {
		t.Errorf("%v\ngot  %s\nwant %s", err, got, want)
	}
}

func TestTemplatesLoseWhatKubeFedLeavesToTheCluster(t *testing.T) {
	apps, _ := converted(t, read(t, shop+fed("Deployment", "shop", "a", everywhere+`, retainReplicas: true,
		template: {metadata: {name: b, annotations: {a: b}, finalizers: [f], labels: {kubefed.io/managed: "true", app: a}}, spec: {replicas: 3, paused: true}},
		overrides: [{clusterName: cluster2, clusterOverrides: [{op: add, path: /metadata/annotations/c, value: d}, {path: /spec/paused}]}]`)))
	got := rendered(t, apps)
	const head = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: a, namespace: shop, labels: {app: a}"
	same(t, got["cluster1/Deployment/shop/a"], head+"}, spec: {paused: true}}")
	same(t, got["cluster2/Deployment/shop/a"], head+", annotations: {c: d}}, spec: {}}")
	same(t, slices.Sorted(maps.Keys(apps)), "[shop]")
}

func TestAPreferenceBecomesTheDivisionOfItsOwnApplication(t *testing.T) {
	for preference, want := range map[string]string{
		`rebalance: true, clusters: {"*": {weight: 2}, cluster1: {minReplicas: 1, maxReplicas: 4}}`: `[{names: [cluster1, cluster2, cluster3]},
			{rebalance: true, shares: [{in: {names: [cluster1]}, weight: 0, min: 1, max: 4}, {in: {}, weight: 2}]}]`,
		"clusters: {gone: {weight: 1}}":      "[{names: [cluster1, cluster2, cluster3]}, {shares: [{in: {}, weight: 0}]}]",
		"intersectWithClusterSelector: true": "[{names: [cluster1, cluster2]}, {}]",
	} {
		apps, _ := converted(t, read(t, shop+fed("Deployment", "shop", "a", `placement: {clusters: [{name: cluster1}], clusterSelector: {matchLabels: {tier: gold}}},
			overrides: [{clusterName: cluster1, clusterOverrides: [{path: /spec/replicas, value: 4}]}]`)+`
---
{apiVersion: scheduling.kubefed.io/v1alpha1, kind: ReplicaSchedulingPreference, metadata: {name: a, namespace: shop},
 spec: {targetKind: FederatedDeployment, totalReplicas: 9, `+preference+"}}"))
		if delete(apps, "shop"); len(apps) != 1 {
			t.Fatalf("got %v, want one Application beside that of the namespace", apps)
		}
		for _, spec := range apps {
			same(t, []any{spec.Placement, spec.Division}, want)
		}
		same(t, rendered(t, apps)["cluster1/Deployment/shop/a"].Object["spec"], "{replicas: 9}")
	}
}

func TestANamespacedKubeFedNeedsNoFederatedNamespace(t *testing.T) {
	apps, warnings := converted(t, read(t, "\n- {apiVersion: core.kubefed.io/v1beta1, kind: KubeFedConfig, metadata: {name: kubefed}, spec: {scope: Namespaced}}"+
		shop+fed("Service", system, "a", "placement: {clusters: [{name: cluster3}]}")))
	same(t, slices.Sorted(maps.Keys(rendered(t, apps))), "[cluster3/Service/"+system+"/a]")
	if !strings.Contains(warnings, "shop/shop is left out: KubeFed manages only") {
		t.Errorf("got the warnings %q", warnings)
	}
}

func TestALargeNamespaceIsSplit(t *testing.T) {
	large := everywhere + ", template: {data: {a: " + strings.Repeat("x", 600<<10) + "}}"
	apps, _ := converted(t, read(t, shop+fed("ConfigMap", "shop", "a", large)+fed("ConfigMap", "shop", "b", large)))
	same(t, len(rendered(t, apps)), "9")
}

func TestWhatCannotBeConvertedIsNamed(t *testing.T) {
	service := func(spec string) []*unstructured.Unstructured { return read(t, shop+fed("Service", "shop", "a", spec)) }
	for want, objects := range map[string][]*unstructured.Unstructured{
		"lacks KubeFed's clusters or types": nil,
		"no federated object":               read(t, ""),
		"in the input twice":                read(t, shop+shop),
		"metadata.namespace: add it":        read(t, fed("Service", "", "a", everywhere)),
		"spec.placement.clusterSelector":    service("placement: {clusterSelector: {matchExpressions: [{key: a, operator: Near}]}}"),
		`cluster "a" has two entries`:       service("overrides: [{clusterName: a}, {clusterName: a}]"),
		"cluster cluster1: spec.overrides[0]: Service/shop/a: patch[0] (remove /x)": service(everywhere +
			", overrides: [{clusterName: cluster1, clusterOverrides: [{op: remove, path: /x}]}]"),
	} {
		if out, err := Applications(objects, Config{KubeFedNamespace: system, Warn: t.Logf}); out != nil || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
