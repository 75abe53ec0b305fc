package apply

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

const deployment = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, creationTimestamp: null}, spec: {replicas: 1, selector: {matchLabels: {app: web}},
template: {metadata: {labels: {app: web}, annotations: null}, spec: {terminationGracePeriodSeconds: 2, hostNetwork: false, tolerations: [], containers: [
{name: web, image: "web:1", command: [sleep, "999"], ports: [{containerPort: 80}], resources: {requests: {cpu: 0.5}},
env: [{name: EMPTY, value: ""}, {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]}]}}}}`

func parse(t testing.TB, document string) *unstructured.Unstructured {
	t.Helper()
	u := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(document), &u.Object); err != nil {
		t.Fatalf("%s: %v", document, err)
	}
	return u
}

// with replaces pairs of texts.
func with(document string, pairs ...string) string {
	return strings.NewReplacer(pairs...).Replace(document)
}

func objectOf(u *unstructured.Unstructured) *object {
	o := &object{id: manifest.ID(u), declared: u}
	o.resource.Group = u.GroupVersionKind().Group
	o.paths, _ = manifest.Content{Kinds: []v1alpha1.WorkloadKind{{Group: "apps.kruise.io", Kind: "CloneSet", Partition: "/spec/partition"}}}.Kind(u)
	return o
}

func TestLostFields(t *testing.T) {
	for _, c := range []struct{ name, wanted, live, owned, want string }{
		{"another spelling", `{cpu: 0.5}`, `{cpu: 500m}`, `{"f:cpu": {}}`, "[]"},
		{"empty values", `{a: null, b: {}, c: []}`, `{}`, `{"f:x": {}}`, "[]"},
		{"a taken field", `{a: 1, b: 1}`, `{a: 1, b: 2}`, `{"f:a": {}}`, "[[f:b]]"},
		{"an atomic map with a default", `{a: {b: 1}}`, `{a: {b: 1, c: 2}}`, `{"f:a": {}}`, "[]"},
		{"the last field of a map", `{a: {b: 1}}`, `{a: {b: 2}}`, `{"f:a": {}}`, "[[f:a f:b]]"},
		{"a default in a key", `{a: [{p: 1}]}`, `{}`, `{"f:a": {'k:{"p":1,"q":"TCP"}': {"f:p": {}}}}`, "[]"},
		{"a removed item", `{a: [{p: 1}, {p: 2}]}`, `{}`, `{"f:a": {'k:{"p":1}': {"f:p": {}}}}`, "[[f:a]]"},
		{"a set", `{a: [p, q]}`, `{}`, `{"f:a": {'v:"p"': {}}}`, "[[f:a]]"},
	} {
		if got := fmt.Sprint(lost(parse(t, c.wanted).Object, parse(t, c.live).Object, parse(t, c.owned).Object, nil)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestRareDriftIsAlwaysCorrected(t *testing.T) {
	now, d := time.Now(), drift{field: "a"}
	h := history{corrections: map[string]int{"a": maxCorrections}, drifted: now}
	if h.mayCorrect(d, now) == nil || h.mayCorrect(d, now.Add(2*forgetCorrections)) != nil {
		t.Error("want a refusal at the limit, and none after a quiet time")
	}
}

func TestTheWaitFitsTheGracePeriodAndKeepsAHook(t *testing.T) {
	for document, want := range map[string]string{
		with(deployment, "terminationGracePeriodSeconds: 2, ", ""): "map[sleep:map[seconds:5]]",
		deployment: "map[sleep:map[seconds:1]]",
		with(deployment, "Seconds: 2", "Seconds: 0"):                           "<nil>",
		with(deployment, "ports:", "lifecycle: null, ports:"):                  "map[sleep:map[seconds:1]]",
		with(deployment, "ports:", "lifecycle: {preStop: {exec: {}}}, ports:"): "map[exec:map[]]",
	} {
		o := objectOf(parse(t, document))
		o.prepare("shop", 0, false)
		if got := fmt.Sprint(field(items(o.wanted, "spec", "template", "spec", "containers")[0], "lifecycle", "preStop")); got != want {
			t.Errorf("%s: got %s, want %s", document, got, want)
		}
	}
}

func TestHealthNeedsEvidence(t *testing.T) {
	const (
		custom = `{apiVersion: a.b/v1, kind: A, metadata: {generation: 2}, status: {conditions: [{type: Ready, status: "True", observedGeneration: 2}]}}`
		clones = `{apiVersion: apps.kruise.io/v1, kind: CloneSet, spec: {replicas: 3, partition: 1}, status: {readyReplicas: 3, updatedReadyReplicas: 2}}`
		late   = `{apiVersion: apps/v1, kind: Deployment, metadata: {generation: 2, managedFields: [{manager: pentad, time: "2026-01-01T00:00:00Z"}]},
status: {observedGeneration: 2, conditions: [{type: Progressing, status: "False", reason: ProgressDeadlineExceeded, lastUpdateTime: "2026-01-02T00:00:00Z"}]}}`
	)
	for want, documents := range map[application.Health][]string{
		application.Ready:  {custom, clones, `{apiVersion: a.b/v1, kind: A}`},
		application.Failed: {late, `{apiVersion: v1, kind: Pod, status: {phase: Failed}}`},
		application.Progressing: {
			with(custom, "{generation: 2", "{generation: 3"), with(late, "{generation: 2", "{generation: 3"), with(late, "01-01", "01-03"),
			with(clones, "partition: 1", "partition: 0"), `{apiVersion: apps.kruise.io/v1, kind: CloneSet}`,
			`{apiVersion: batch/v1, kind: Job, status: {startTime: "2026-01-01T00:00:00Z"}}`,
		},
	} {
		for _, document := range documents {
			o, got := objectOf(parse(t, document)), application.Ready
			o.live = o.declared
			if err := o.health(); err != nil {
				got = describe(err).health
			}
			if got != want {
				t.Errorf("%s: got %s, want %s", document, got, want)
			}
		}
	}
}

func TestAPodCountsAsUnschedulableAfterAMinute(t *testing.T) {
	pod := typed[corev1.Pod](parse(t, `status: {conditions: [{type: PodScheduled, status: "False", reason: Unschedulable}]}`).Object)
	for after, want := range map[time.Duration]bool{59 * time.Second: false, time.Minute: true} {
		if _, got := podReason(pod, time.Time{}.Add(after)); got != want {
			t.Errorf("after %s: got %t, want %t", after, got, want)
		}
	}
}

func TestPullState(t *testing.T) {
	for status, want := range map[string]bool{
		`imageID: x, state: {terminated: {reason: StartError}}`: true,
		`state: {waiting: {reason: CreateContainerError}}`:      true,
		`state: {terminated: {reason: ContainerStatusUnknown}}`: false,
		`state: {waiting: {reason: ContainerCreating}}`:         false,
		`state: {waiting: {reason: ErrImagePull}}`:              false,
	} {
		pod := parse(t, `{spec: {containers: [{name: a}]}, status: {containerStatuses: [{name: a, `+status+`}]}}`)
		if err := pullState(typed[corev1.Pod](pod.Object)); (err == nil) != want {
			t.Errorf("%s: got %v, want pulled: %t", status, err, want)
		}
	}
}

func TestAnOverloadedServerRefusesNothing(t *testing.T) {
	for _, err := range []error{
		apierrors.NewTooManyRequests("busy", 1), apierrors.NewInternalError(errors.New("etcdserver: leader changed")),
		apierrors.NewConflict(pods.GroupResource(), "a", errors.New("modified")), errors.New("connection refused"),
	} {
		if got := describe(err).health; got != application.Progressing {
			t.Errorf("%v: got %s", err, got)
		}
	}
}

func TestALongMessageKeepsFieldAndReason(t *testing.T) {
	got := short("spec.template: " + strings.Repeat("界", 999) + ": field is immutable")
	if len(got) > application.MaxText || !utf8.ValidString(got) || !strings.HasPrefix(got, "spec.template") || !strings.HasSuffix(got, "immutable") {
		t.Errorf("got %q", got)
	}
}

// A release may have any value in any field. Only the API server may refuse it.
func TestWrongTypesReachTheAPIServer(t *testing.T) {
	var visit func(path []string)
	visit = func(path []string) {
		fields, _ := field(parse(t, deployment), path...).(map[string]any)
		for name := range fields {
			path := append(slices.Clip(path), name)
			for _, value := range []any{nil, "text", int64(-1), []any{nil, "text"}, map[string]any{}} {
				o := objectOf(parse(t, deployment))
				set(o.declared, value, path...)
				before := hash(o.declared.Object)
				o.prepare("shop", 1, false)
				o.live = o.request()
				o.drifts()
				usage(o.wanted, 1, corev1.ResourceCPU)
				referencesOf(o.declared, "shop")
				o.edits(o.wanted, o.live)
				if hash(o.declared.Object) != before {
					t.Errorf("%s = %v: the release was changed", path, value)
				}
			}
			visit(path)
		}
	}
	visit(nil)
}
