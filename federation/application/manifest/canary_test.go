package manifest

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"
)

const canaryBefore = `{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, annotations: null}, data: {a: old}}
---
{apiVersion: v1, kind: Service, metadata: {name: orders}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: cache, namespace: default}, spec: {strategy: {type: Recreate}}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: orders, namespace: default}
spec: {minReplicas: 3, maxReplicas: 9, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: orders}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders, namespace: default}
spec:
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: {app: orders}}
    spec:
      volumes:
      - {name: settings, configMap: {name: settings}}
      - {name: both, projected: {sources: [{configMap: {name: settings}}, {secret: {name: settings}}, {configMap: {name: foreign}}]}}
      containers: &all [{envFrom: [{configMapRef: {name: settings}}], env: [{valueFrom: {configMapKeyRef: {name: settings}}}]}]
      initContainers: *all`

var canaryAfter = strings.Replace(canaryBefore, "old", "new", 1) + `
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: orders}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: migrate}}`

func releaseOf(t *testing.T, text string) (all []*unstructured.Unstructured) {
	t.Helper()
	for document := range strings.SplitSeq(text, "\n---\n") {
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(document), o); err != nil {
			t.Fatal(err)
		}
		all = append(all, o)
	}
	return all
}

func TestACanaryHasItsOwnPodsAndSettings(t *testing.T) {
	next := releaseOf(t, canaryAfter)
	got := Canary(releaseOf(t, canaryBefore), next)
	want := []string{"Deployment.apps/default/orders-canary", "ConfigMap//settings-canary", "ServiceAccount//orders"}
	if !slices.EqualFunc(got, want, func(o *unstructured.Unstructured, id string) bool { return ID(o) == id }) {
		t.Fatalf("got %v, want %v", got, want)
	}
	text, _ := json.Marshal(got)
	for part, want := range map[string]int{
		`"name":"settings-canary"`: 7, `"name":"settings"`: 2, `"name":"foreign"`: 1, `"replicas":3`: 1, `"a":"new"`: 1,
		`{"app":"orders","pentad.dev/track":"canary"}`: 2, CanaryOf: 2,
	} {
		if n := strings.Count(string(text), part); n != want {
			t.Errorf("got %s %d times, want %d, in %s", part, n, want, text)
		}
	}
	if !reflect.DeepEqual(next, releaseOf(t, canaryAfter)) {
		t.Error("the release has changed")
	}
	if promoted := Canary(next, next); !reflect.DeepEqual(promoted, got[:2]) {
		t.Errorf("the copies change when the release becomes stable: %v", promoted)
	}
}

func TestCopiesHaveValidNamesThatAreFree(t *testing.T) {
	long := strings.Repeat("a", 46) + "." + strings.Repeat("b", 205)
	taken := []string{"web", "web-canary", long + "1", long + "2"}
	var all []*unstructured.Unstructured
	for _, name := range taken {
		all = append(all, releaseOf(t, "{apiVersion: apps/v1, kind: Deployment, metadata: {name: "+name+"}}")...)
	}
	for _, o := range Canary(all, all) {
		if name := o.GetName(); slices.Contains(taken, name) || len(name) > 63 || validation.IsDNS1123Subdomain(name) != nil {
			t.Errorf("the name %s is taken or invalid", name)
		}
		taken = append(taken, o.GetName())
	}
	if len(taken) != 2*len(all) {
		t.Errorf("got the names %v, want a copy of each", taken)
	}
}
