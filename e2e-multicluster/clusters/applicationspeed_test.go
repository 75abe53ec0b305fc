//go:build linux && e2e

package clusters

import (
	"context"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/estate"
)

var (
	benchApplications = flag.String("applications", "100,1000", "BenchmarkApplications: the numbers of applications; each gets a new estate")
	benchClusters     = flag.Int("clusters", 5, "BenchmarkApplications: the number of clusters, from 1 to 5")
	benchServers      = flag.Int("servers", 3, "BenchmarkApplications: the number of servers, at most one for each cluster")
	benchChanges      = flag.Int("changes", 200, "BenchmarkApplications: the number of single changes")
	benchProfiles     = flag.String("profiles", "", "BenchmarkApplications: a directory for profiles of the servers and agents")
)

// benchWorkers is the number of applications that an agent applies at once. The plain program has as many workers for each cluster.
const benchWorkers = 16

// The two sides of the comparison. Each has a namespace of this name.
const plainSide, pentadSide = "plain", "pentad"

// benchObjects is one application. The Deployment comes last, and has no pods, because they would only measure the node.
const benchObjects = `{apiVersion: v1, kind: ServiceAccount}
---
{apiVersion: v1, kind: ConfigMap, data: {settings.yaml: "name: NAME\ndatabase: postgres://NAME.db.example/NAME\npool: 20\ntimeout: 3s"}}
---
{apiVersion: v1, kind: Service, spec: {selector: {app: NAME}, ports: [{name: http, port: 80, targetPort: 8080}]}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, spec: {podSelector: {matchLabels: {app: NAME}}, ingress: [{ports: [{port: 8080}]}]}}
---
apiVersion: apps/v1
kind: Deployment
spec:
  replicas: 0
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}, annotations: {change: "CHANGE"}}
    spec:
      serviceAccountName: NAME
      volumes: [{name: settings, configMap: {name: NAME}}]
      containers:
      - name: main
        image: registry.example/NAME:1
        ports: [{containerPort: 8080}]
        readinessProbe: {httpGet: {path: /ready, port: 8080}}
        resources: {requests: {cpu: 100m, memory: 128Mi}}
        volumeMounts: [{name: settings, mountPath: /etc/settings}]`

// BenchmarkApplications compares Applications with a plain client-go program that applies the same objects to the same API servers.
// The same watches time both. docs/reference/performance.md has the figures.
func BenchmarkApplications(b *testing.B) {
	sizes, clusters, changes, idle := *benchApplications, *benchClusters, *benchChanges, 20*time.Second
	if testing.Short() {
		sizes, clusters, changes, idle = "5", 1, 3, time.Second
	}
	for size := range strings.SplitSeq(sizes, ",") {
		n, err := strconv.Atoi(size)
		if err != nil || min(n, clusters, changes, *benchServers) < 1 || clusters > len(estate.Places()) {
			b.Fatalf("%q applications, %d clusters, %d servers, %d changes: want positive numbers, and at most 5 clusters", size, clusters, *benchServers, changes)
		}
		b.Run(size, func(b *testing.B) {
			c := newComparison(b, n, clusters)
			b.ReportMetric(0, "ns/op")
			c.measure("idle-before", func() { time.Sleep(idle / 2) })
			empty := c.heap()
			c.create()
			c.rest(idle)
			c.weigh(empty)
			c.change(changes)
		})
	}
}

// comparison is one run of BenchmarkApplications.
type comparison struct {
	*deploying
	*meters
	b       *testing.B
	n       int
	members []dynamic.Interface

	mu sync.Mutex
	// seen has the time at which a watch first showed a fact about an object.
	seen map[fact]map[string]time.Time
}

// fact says that an object of a side is applied or ready, with the number of its last change, if any.
type fact struct{ side, state, change string }

func newComparison(b *testing.B, n, clusters int) *comparison {
	d := deploy(b, min(*benchServers, clusters), estate.Places()[:clusters]...)
	c := &comparison{deploying: d, meters: newMeters(d), b: b, n: n, seen: map[fact]map[string]time.Time{}}
	for _, cluster := range d.clusters {
		d.member(cluster.Name(), "", "create namespace "+plainSide)
		d.member(cluster.Name(), "", "create namespace "+pentadSide)
		d.member(cluster.Name(), "", "-n pentad create rolebinding pentad-deployer --clusterrole=edit --serviceaccount=pentad:pentad-deployer")
		config := rest.CopyConfig(cluster.Config)
		config.QPS = -1
		member := dynamic.NewForConfigOrDie(config)
		c.members = append(c.members, member)
		for _, like := range c.objects(plainSide, 0, "") {
			c.inform(member.Resource(benchResource(like)), func(o *unstructured.Unstructured) {
				id := cluster.Name() + "/" + o.GetKind() + "/" + o.GetName()
				change, _, _ := unstructured.NestedString(o.Object, "spec", "template", "metadata", "annotations", "change")
				c.note(fact{o.GetNamespace(), "applied", change}, id)
				if o.GetNamespace() == plainSide && o.GetKind() == "Deployment" && observesGeneration(o) {
					c.note(fact{plainSide, "ready", change}, id)
				}
			})
		}
	}
	config, err := clientcmd.BuildConfigFromFlags("", d.kubeconfig)
	d.must(err)
	c.inform(dynamic.NewForConfigOrDie(config).Resource(v1alpha1.GroupVersion.WithResource("applications")), func(o *unstructured.Unstructured) {
		conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
		for _, condition := range conditions {
			if is := condition.(map[string]any); is["type"] == v1alpha1.ConditionReady && is["status"] == "True" && observesGeneration(o) {
				c.note(fact{pentadSide, "ready", o.GetAnnotations()["change"]}, o.GetName())
			}
		}
	})
	return c
}

func observesGeneration(o *unstructured.Unstructured) bool {
	observed, _, _ := unstructured.NestedInt64(o.Object, "status", "observedGeneration")
	return observed == o.GetGeneration()
}

func benchResource(o *unstructured.Unstructured) schema.GroupVersionResource {
	plural, _ := meta.UnsafeGuessKindToResource(o.GroupVersionKind())
	return plural
}

// inform calls see with each version of the benchmark's objects.
func (c *comparison) inform(of dynamic.ResourceInterface, see func(*unstructured.Unstructured)) {
	add := func(object any) {
		if o := object.(*unstructured.Unstructured); strings.HasPrefix(o.GetName(), "app-") {
			see(o)
		}
	}
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: &cache.ListWatch{
			ListWithContextFunc:  func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return of.List(ctx, o) },
			WatchFuncWithContext: of.Watch,
		},
		ObjectType: &unstructured.Unstructured{},
		Handler:    cache.ResourceEventHandlerFuncs{AddFunc: add, UpdateFunc: func(_, o any) { add(o) }},
	})
	var running sync.WaitGroup
	running.Go(func() { informer.RunWithContext(c.Context()) })
	c.Cleanup(running.Wait)
	if !cache.WaitForCacheSync(c.within().Done(), informer.HasSynced) {
		c.Fatal("a watch didn't start")
	}
}

func (c *comparison) note(f fact, id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen[f] == nil {
		c.seen[f] = map[string]time.Time{}
	}
	if c.seen[f][id].IsZero() {
		c.seen[f][id] = time.Now()
	}
}

// took waits until a fact holds for some number of objects, and returns how long after began that was. It gives up after five minutes without progress.
func (c *comparison) took(began time.Time, f fact, want int) (longest time.Duration) {
	for got, progress := 0, time.Now(); got < want; time.Sleep(10 * time.Millisecond) {
		c.mu.Lock()
		if len(c.seen[f]) > got {
			got, progress = len(c.seen[f]), time.Now()
		}
		c.mu.Unlock()
		if time.Since(progress) > 5*time.Minute {
			c.Fatalf("%+v holds for %d objects, want %d", f, got, want)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, at := range c.seen[f] {
		longest = max(longest, at.Sub(began))
	}
	return longest
}

func (c *comparison) objects(side string, i int, change string) (all []*unstructured.Unstructured) {
	name := fmt.Sprint("app-", i)
	for document := range strings.SplitSeq(strings.NewReplacer("NAME", name, "CHANGE", change).Replace(benchObjects), "---") {
		o := &unstructured.Unstructured{}
		c.must(yaml.Unmarshal([]byte(document), o))
		o.SetName(name)
		o.SetNamespace(side)
		all = append(all, o)
	}
	return all
}

// applyPlainly is the plain program.
func (c *comparison) applyPlainly(apps ...[]*unstructured.Unstructured) {
	var clusters errgroup.Group
	for _, member := range c.members {
		clusters.Go(func() error {
			return withWorkers(apps, func(objects []*unstructured.Unstructured) error {
				for _, o := range objects {
					_, err := member.Resource(benchResource(o)).Namespace(plainSide).Apply(c.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: "bench"})
					if err != nil {
						return err
					}
				}
				return nil
			})
		})
	}
	c.must(clusters.Wait())
}

func (c *comparison) applyApplications(change string, apps ...[]*unstructured.Unstructured) {
	c.must(withWorkers(apps, func(objects []*unstructured.Unstructured) error {
		app := &v1alpha1.Application{
			ObjectMeta: metav1.ObjectMeta{Name: objects[0].GetName(), Annotations: map[string]string{"change": change}},
			Spec:       v1alpha1.ApplicationSpec{Placement: &v1alpha1.ClusterSelector{}},
		}
		for _, o := range objects {
			raw, err := o.MarshalJSON()
			if err != nil {
				return err
			}
			app.Spec.Resources = append(app.Spec.Resources, runtime.RawExtension{Raw: raw})
		}
		_, err := c.api.Applications().Apply(c.Context(), app, metav1.ApplyOptions{FieldManager: "bench"})
		return err
	}))
}

func withWorkers[T any](items []T, do func(T) error) error {
	var group errgroup.Group
	group.SetLimit(benchWorkers)
	for _, item := range items {
		group.Go(func() error { return do(item) })
	}
	return group.Wait()
}

// create times the creation of all objects. The plain program goes first, so it meets the smaller cluster.
func (c *comparison) create() {
	applied, ready := map[string]float64{}, map[string]float64{}
	for _, side := range []string{plainSide, pentadSide} {
		var apps [][]*unstructured.Unstructured
		for i := range c.n {
			apps = append(apps, c.objects(side, i, ""))
		}
		objects := c.n * len(apps[0]) * len(c.members)
		used := c.measure("create-"+side, func() {
			began, count := time.Now(), c.n
			if side == plainSide {
				c.applyPlainly(apps...)
				count *= len(c.members)
			} else {
				c.applyApplications("", apps...)
			}
			applied[side] = c.took(began, fact{side, "applied", ""}, objects).Seconds()
			ready[side] = c.took(began, fact{side, "ready", ""}, count).Seconds()
			c.settle()
		})
		c.Logf("%s: all objects exist after %.1f s, and are ready after %.1f s", side, applied[side], ready[side])
		c.b.ReportMetric((used.writes+used.dryRuns+used.reads)/float64(objects), side+"-requests/object")
		c.b.ReportMetric(1000*ready[side]/float64(c.n), side+"-ms/app")
	}
	c.b.ReportMetric(applied[pentadSide]/applied[plainSide], "exist/plain")
	c.b.ReportMetric(ready[pentadSide]/ready[plainSide], "ready/plain")
}

// rest counts the writes while nothing changes.
func (c *comparison) rest(idle time.Duration) {
	c.b.ReportMetric(c.measure("idle", func() { time.Sleep(idle) }).writes, "idle-writes")
}

// weigh compares the growth of the largest server's live heap with the compressed releases.
func (c *comparison) weigh(empty float64) {
	full, compressed := c.heap(), 0.0
	releases, err := c.api.Releases().List(c.within(), metav1.ListOptions{})
	c.must(err)
	for _, r := range releases.Items {
		compressed += float64(len(r.Spec.Content))
	}
	c.Logf("a server's live heap has grown from %.1f to %.1f MB, for %.2f MB of compressed releases", empty/1e6, full/1e6, compressed/1e6)
	c.b.ReportMetric((full-empty)/compressed, "heap/releases")
}

// change times single changes of a pod template. The sides take turns, and the plain program applies only the Deployment.
func (c *comparison) change(changes int) {
	var plain, pentad []time.Duration
	c.measure("changes", func() {
		for i := range changes {
			change := strconv.Itoa(i)
			objects, began := c.objects(plainSide, i%c.n, change), time.Now()
			c.applyPlainly(objects[len(objects)-1:])
			plain = append(plain, c.took(began, fact{plainSide, "applied", change}, len(c.members)))
			c.took(began, fact{plainSide, "ready", change}, len(c.members))

			objects, began = c.objects(pentadSide, i%c.n, change), time.Now()
			c.applyApplications(change, objects)
			pentad = append(pentad, c.took(began, fact{pentadSide, "applied", change}, len(c.members)))
			c.took(began, fact{pentadSide, "ready", change}, 1)
		}
	})
	for _, p := range []int{50, 99} {
		c.b.ReportMetric(percentile(plain, p), fmt.Sprintf("plain-ms/change-p%d", p))
		c.b.ReportMetric(percentile(pentad, p), fmt.Sprintf("pentad-ms/change-p%d", p))
	}
}
