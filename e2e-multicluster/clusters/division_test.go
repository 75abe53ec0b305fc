//go:build linux && e2e

package clusters

import (
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/processes"
	"pentad.dev/pentad/internal/tooling/image"
	"pentad.dev/pentad/process"
)

// sleepers returns a Deployment whose pods start only while their cluster has the ConfigMap start.
func sleepers(name string, replicas int, version string) string {
	return fmt.Sprintf(`
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  replicas: %[2]d
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s, version: %[3]s}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - {name: main, image: "pentad.test/sleep:1", command: [sleep, "3600"], envFrom: [{configMapRef: {name: start}}]}
`, name, replicas, version)
}

// No server has the metric, so this autoscaler only keeps the replicas within its bounds.
const boundsOfSearch = `---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: search}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: search}
  minReplicas: 3
  maxReplicas: 6
  metrics: [{type: External, external: {metric: {name: calls}, target: {type: Value, value: "1"}}}]
`

// dividing is an estate with the clusters sh-a and hz-a, in this order, and a server in sh-a.
type dividing struct{ *deploying }

func newDividing(t *testing.T) dividing { return dividingWith(t, "") }

// dividingWith starts the estate with another executable than today's, unless that is empty.
func dividingWith(t *testing.T, executable string) dividing {
	places := []process.Place{{Region: "shanghai", Center: "sh-a"}, {Region: "hangzhou", Center: "hz-a"}}
	d := dividing{deployBuild(t, executable, 1, places...)}
	sleep, err := exec.LookPath("sleep")
	d.must(err)
	d.loadPrograms(image.Image{Name: "pentad.test/sleep:1", Container: image.Container{Env: []string{"PATH=/"}}}, map[string]string{"/sleep": sleep})
	d.allowPods("sh-a")
	d.allowPods("hz-a")
	return d
}

func (d dividing) allowPods(cluster string) { d.member(cluster, "", "create configmap start") }
func (d dividing) blockPods(cluster string) { d.member(cluster, "", "delete configmap start") }

// compare checks the ready and wanted replicas of a Deployment in the first clusters. want is a text such as "0/2 4/4".
func (d dividing) compare(name, want string) error {
	var all []string
	for _, c := range d.clusters[:len(strings.Fields(want))] {
		o, err := c.AppsV1().Deployments("default").Get(d.Context(), name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		all = append(all, fmt.Sprintf("%d/%d", o.Status.ReadyReplicas, *o.Spec.Replicas))
	}
	if got := strings.Join(all, " "); got != want {
		return fmt.Errorf("%s has the replicas %s, want %s", name, got, want)
	}
	return nil
}

func (d dividing) reaches(name, want string) {
	d.Helper()
	d.must(kube.Until(d.within(), func() error { return d.compare(name, want) }))
}

// keeps is reaches, and then watches for longer than the leader's interval that nothing changes.
func (d dividing) keeps(name, want string) {
	d.Helper()
	d.reaches(name, want)
	for end := time.Now().Add(6 * time.Second); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		d.must(d.compare(name, want))
	}
}

// TestDivision follows docs/guides/applications/divide.md.
func TestDivision(t *testing.T) {
	d := newDividing(t)
	d.step("weights", d.byWeights)
	d.step("autoscaler", d.withAutoscaler)
	d.step("drain", d.drainCenter)
	d.step("volumes", d.drainWithVolumes)
	d.step("whole", d.workingWhole)
	d.step("silence", d.coverSilence)
	d.step("full", d.fullCluster)
	d.step("schedule", d.bySchedule)
}

func favouring(region string) string {
	return "placement: {}\ndivision: {rebalance: true, shares: [{in: {regions: [" + region + "]}, weight: 2}, {in: {}, weight: 1}]}"
}

func (d dividing) byWeights() {
	d.declare("web", favouring("hangzhou"))
	d.release("web", sleepers("web", 3, "v1"))
	d.wait("web")
	d.must(d.compare("web", "1/1 2/2"))
	d.blockPods("sh-a")
	d.declare("web", favouring("shanghai"))
	d.keeps("web", "1/2 2/2")
	d.allowPods("sh-a")
	d.wait("web")
	d.reaches("web", "2/2 1/1")
	d.pentad("app delete web --now")
}

func (d dividing) withAutoscaler() {
	d.declare("search", favouring("hangzhou"))
	d.release("search", sleepers("search", 3, "v1")+boundsOfSearch)
	d.wait("search")
	d.reaches("search", "1/1 2/2")
	for cluster, want := range map[string]string{"sh-a": "1-2", "hz-a": "2-4"} {
		if got := d.member(cluster, "", "get hpa search -o jsonpath={.spec.minReplicas}-{.spec.maxReplicas}"); got != want {
			d.Fatalf("the autoscaler in %s has the bounds %s, want %s", cluster, got, want)
		}
	}
	d.member("hz-a", "", "scale deployment search --replicas 5")
	d.keeps("search", "1/1 4/4")
	d.release("search", sleepers("search", 3, "v2")+boundsOfSearch)
	d.wait("search")
	d.keeps("search", "1/1 4/4")

	// An autoscaler can neither reach 0 nor leave it.
	d.pentad("center drain hz-a")
	d.reaches("search", "3/3 0/0")
	d.pentad("center undrain hz-a")
	d.keeps("search", "2/2 2/2")
	d.pentad("app delete search --now")
}

func (d dividing) drainCenter() {
	d.declare("cart", "placement: {}\ndivision: {}")
	d.release("cart", sleepers("cart", 2, "v1"))
	d.wait("cart")
	d.blockPods("sh-a")
	d.Log(d.pentad("center drain hz-a"))
	d.keeps("cart", "1/2 1/1")
	d.allowPods("sh-a")
	d.reaches("cart", "2/2 0/0")
	d.wait("cart")
	d.pentad("center undrain hz-a")
	d.reaches("cart", "1/1 1/1")
	d.pentad("app delete cart --now")
}

func (d dividing) drainWithVolumes() {
	const objects = "get pod/db-0 pvc/data-db-0 -o jsonpath={.items[*].metadata.uid}{.items[*].metadata.deletionTimestamp}"
	set := strings.Replace(sleepers("db", 1, "v1"), "Deployment", "StatefulSet", 1) + `
  persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
`
	d.declare("db", favouring("hangzhou"))
	d.release("db", set+"---"+sleepers("front", 1, "v1"))
	d.wait("db")
	d.declare("db", "placement: {}\ndivision: {}")
	d.wait("db")
	before := d.member("hz-a", "", objects)

	if said := d.pentad("center drain hz-a"); !strings.Contains(said, "stays: StatefulSet.apps/default/db of application db") {
		d.Errorf("the drain doesn't list the StatefulSet: %s", said)
	}
	d.keeps("front", "1/1 0/0")
	d.sameLines("the pod and its claim", d.member("hz-a", "", objects), before)
	d.sameLines("the replicas in sh-a", d.member("sh-a", "", "get statefulset db -o jsonpath={.spec.replicas}"), "0")

	// A move on request leaves the old claim.
	d.declare("db", "placement: {}\ndivision: {shares: [{in: {names: [sh-a]}}]}")
	d.member("hz-a", "", "wait --for=delete pod/db-0 --timeout=2m")
	d.wait("db")
	d.sameLines("the old claim's owners", d.member("hz-a", "", "get pvc data-db-0 -o jsonpath={.metadata.ownerReferences}"), "")

	d.pentad("center undrain hz-a")
	d.pentad("app delete db --now")
}

// storefront are four of Online Boutique's services. Divided one by one between sh-a and hz-a, they land apart.
var storefront = []string{"frontend", "cartservice", "adservice", "currencyservice"}

// storefrontWith returns a Deployment and a Service for each of storefront. All but the first have one replica.
func storefrontWith(frontends int) string {
	var all []string
	for i, name := range storefront {
		replicas := 1
		if i == 0 {
			replicas = frontends
		}
		all = append(all, sleepers(name, replicas, "v1")+strings.ReplaceAll(serviceOfUnit, "orders", name))
	}
	return strings.Join(all, "---")
}

// reachesOneWhole waits until one cluster runs all of storefront, and the other one nothing.
func (d dividing) reachesOneWhole() {
	d.Helper()
	d.must(kube.Until(d.within(), func() error {
		want := "1/1 0/0"
		if d.compare(storefront[0], want) != nil {
			want = "0/0 1/1"
		}

		var errs []error
		for _, name := range storefront {
			errs = append(errs, d.compare(name, want))
		}
		return errors.Join(errs...)
	}))
}

func (d dividing) workingWhole() {
	d.declare("shop", "placement: {}\ndivision: {}")
	d.release("shop", storefrontWith(1))
	d.wait("shop")
	d.reachesOneWhole()

	d.release("shop", storefrontWith(2))
	d.wait("shop")
	for _, name := range storefront {
		d.must(d.compare(name, "1/1 1/1"))
	}

	d.declare("shop", "placement: {}\ndivision: {shares: [{in: {names: [sh-a]}, target: {name: cartservice}, max: 0}, {in: {}}]}")
	d.prints("app show shop", "cluster sh-a gets .* but no replica of Deployment.apps/default/cartservice")
	d.hub("", "wait application/shop --for=condition=Ready=False --timeout=1m")
	d.pentad("app delete shop --now")
}

func (d dividing) coverSilence() {
	network, is := d.Provider.(*processes.Provider)
	if !is {
		d.Log("the network was not cut: only clusters of processes can be cut off from the servers")
		return
	}
	for name, division := range map[string]string{"covered": "{coverAfter: 10s}", "uncovered": "{}"} {
		d.declare(name, "placement: {}\ndivision: "+division)
		d.release(name, sleepers(name, 2, "v1"))
		d.wait(name)
	}
	d.untilRenewed()
	d.must(network.CutFrom("hz-a", netip.PrefixFrom(d.Servers()[0].Host.Address, 32)))
	d.reaches("covered", "2/2 1/1")
	d.must(d.compare("uncovered", "1/1 1/1"))
	d.prints("app show covered", "hz-a: the cluster is silent")
	d.must(d.Heal(d.within()))
	d.keeps("covered", "1/1 1/1")
	d.wait("covered")
}

func (d dividing) fullCluster() {
	d.declare("batch", `placement: {}
division: {}
overrides:
- in: {centers: [hz-a]}
  target: {kind: Deployment, name: batch}
  patch: [{op: add, path: /spec/template/spec/nodeSelector, value: {pool: none}}]`)
	d.release("batch", sleepers("batch", 2, "v1"))
	d.reaches("batch", "1/1 0/1")
	d.keeps("batch", "2/2 0/0")
	d.wait("batch")
}

func (d dividing) bySchedule() {
	const byDay = "placement: {}\ndivision:\n  shares: [{in: {centers: [hz-a]}}]\n"
	d.declare("reports", byDay)
	d.release("reports", sleepers("reports", 2, "v1"))
	d.wait("reports")
	d.must(d.compare("reports", "0/0 2/2"))
	night := time.Now().Add(70 * time.Second).Truncate(time.Minute).In(time.FixedZone("Shanghai", 8*60*60))
	d.declare("reports", byDay+fmt.Sprintf("  timeZone: Asia/Shanghai\n  schedule: [{from: %q, to: %q, shares: [{in: {centers: [sh-a]}}]}]",
		night.Format("15:04"), night.Add(8*time.Hour).Format("15:04")))
	d.reaches("reports", "2/2 0/0")
	if time.Now().Before(night) {
		d.Errorf("the replicas have moved before %s", night)
	}
}
