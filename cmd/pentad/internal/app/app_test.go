package app

import (
	"errors"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/federation/application/placement"
)

const orders = "Deployment.apps/shop/orders"

func TestTheListSaysWhatBrokeAfterTheRollout(t *testing.T) {
	a := answers.Application{Name: "orders", Phase: "RolledOut", Message: "CrashLoopBackOff", Clusters: []answers.ApplicationCluster{{State: "Progressing"}}}
	var got strings.Builder
	if err := writeList(&got, &answers.Applications{Applications: []answers.Application{a}}); err != nil || !strings.Contains(got.String(), a.Message) {
		t.Errorf("got %v and\n%s\nwant the message", err, got.String())
	}
}

func TestOldNumbersAreNotShownAsCurrent(t *testing.T) {
	full := answers.ApplicationWorkload{Name: orders, Ready: 4, Wanted: 4}
	a := answers.Application{Name: "orders", Phase: "RollingOut", Message: "step 1", Release: 3, LastGood: 2, Clusters: []answers.ApplicationCluster{
		{Cluster: "a", State: "Progressing", Release: 2, Ordered: 2, Canary: 3, Weight: 5, Ready: 5, Wanted: 6,
			Workloads: []answers.ApplicationWorkload{full, {Name: orders, Canary: true, Ready: 1, Wanted: 2}}},
		{Cluster: "b", State: "Unknown", Release: 1, Ordered: 2, Ready: 4, Wanted: 4, Workloads: []answers.ApplicationWorkload{full}, Problems: []string{"no\nanswer"}},
	}}
	var got strings.Builder
	err := errors.Join(writeList(&got, &answers.Applications{Applications: []answers.Application{a}}), writeOne(&got, &answers.OneApplication{Application: a}))
	want := `APPLICATION  PHASE       RELEASE  READY  a                   b
orders       RollingOut  #3       0/2    #2 5/6 Progressing  Unknown

orders: step 1
orders: RollingOut, release #3, last good #2
step 1

CLUSTER  STATE        RELEASE   CANARY     READY PODS      WORKLOAD
a        Progressing  #2        #3 at 5 %  ██████████ 4/4  Deployment.apps/shop/orders
                                           █████░░░░░ 1/2  Deployment.apps/shop/orders (canary)
b        Unknown      #1 -> #2             was 4/4         Deployment.apps/shop/orders

b: no answer
`
	if err != nil || got.String() != want {
		t.Errorf("got %v and\n%s\nwant\n%s", err, got.String(), want)
	}
}

func parse(t *testing.T, text string) *v1alpha1.Application {
	o := &v1alpha1.Application{}
	if err := yaml.UnmarshalStrict([]byte(text), o); err != nil {
		t.Fatal(err)
	}
	return o
}

func TestAWaitEndsOnlyWithTheOutcomeOfTheLatestChange(t *testing.T) {
	for status, want := range map[string][2]bool{
		`{observedGeneration: 1, conditions: [{type: Ready, status: "True"}]}`: {false, false},
		`{observedGeneration: 2, conditions: [{type: Ready, status: "True"}]}`: {true, false},

		`{observedGeneration: 2, conditions: [{type: Ready, status: Unknown, reason: Unchecked}]}`: {true, false},
		`{observedGeneration: 2, conditions: [{type: Ready, status: "False", reason: Missing}]}`:   {false, false},

		`{observedGeneration: 1, phase: RolledBack}`:                    {false, false},
		`{observedGeneration: 2, phase: RollingBack}`:                   {false, false},
		`{observedGeneration: 2, phase: RollingBack, failure: crashed}`: {true, true},
		`{observedGeneration: 2, phase: RolledBack, failure: crashed}`:  {true, true},
		`{observedGeneration: 2, phase: RolledOut}`:                     {false, false},
	} {
		if _, over, err := progress(parse(t, "{metadata: {generation: 2}, status: "+status+"}"), nil); [2]bool{over, err != nil} != want {
			t.Errorf("%s: got %t and %v, want over and failed to be %v", status, over, err, want)
		}
	}
}

func TestADiffShowsWhereReplicasEndUp(t *testing.T) {
	e := estate{}
	e.add(&v1alpha1.Center{ObjectMeta: metav1.ObjectMeta{Name: "hz-a"}})
	for _, name := range []string{"a", "b", "c", "d"} {
		e.add(&v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.ClusterSpec{Center: "hz-a", Type: "Kubernetes"}})
	}
	o := parse(t, `{metadata: {name: orders}, spec: {placement: {names: [a, b, d]},
 division: {rebalance: true, shares: [{in: {names: [d]}, weight: 4}, {in: {}}]},
 resources: [{apiVersion: apps/v1, kind: Deployment, metadata: {name: orders, namespace: shop}, spec: {replicas: 6}}]}}`)
	in := placement.Input{Lookup: e, Application: o, Clusters: map[string]placement.Seen{}}
	for _, name := range []string{"a", "b", "c"} {
		run := &v1alpha1.Variant{ReleaseRef: v1alpha1.ReleaseRef{Digest: "old"}, Scales: []v1alpha1.Scale{{Workload: orders, Replicas: 2}}}
		o.Status.Clusters = append(o.Status.Clusters, v1alpha1.Assignment{Cluster: name, Run: run})
		in.Clusters[name] = placement.Seen{Workloads: []application.Workload{{Name: orders, Wanted: 2, Ready: 2}}}
	}
	d, err := compare(in, map[string]manifest.Content{"old": manifest.New(&o.Spec, nil)})
	var got strings.Builder
	if err := errors.Join(err, writeDifferences(&got, []difference{d})); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"# orders in a, b: 0 added, 1 changed, 0 dropped\n--- " + orders,
		"-  replicas: 2\n+  replicas: 1\n# orders in c: the application leaves (deletion: Delete)\n# orders in d: 1 added", "+  replicas: 4\n",
	} {
		if !strings.Contains(got.String(), want) {
			t.Errorf("got\n%s\nwant it to contain\n%s", got.String(), want)
		}
	}
}
