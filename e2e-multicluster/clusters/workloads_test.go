//go:build linux && e2e

package clusters

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

// KubeFed's samples use these names.
const cluster1, cluster2 = "cluster1", "cluster2"

// The scenarios share an estate, and each has its own namespaces.
func TestWorkloads(t *testing.T) {
	d := deploy(t, 1, process.Place{Region: "hangzhou", Center: cluster1}, process.Place{Region: "hangzhou", Center: cluster2})
	d.inAll("create clusterrolebinding pentad-deployer --clusterrole=cluster-admin --serviceaccount=pentad-system:pentad-deployer")
	for name, scenario := range map[string]func(*deploying){
		"kubefed": runAndLeaveKubeFed, "helm": runAndAdoptSeaweedFS, "partitions": rollOutByPartitions, "refusals": refuseBadInput,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := *d.federation
			f.world = &world{TB: t, Provider: d.Provider, clusters: d.clusters}
			scenario(&deploying{&f})
		})
	}
}

// inAll runs kubectl in each cluster, and joins the outputs.
func (d *deploying) inAll(args string) string {
	d.Helper()
	var all strings.Builder
	for _, c := range d.clusters {
		all.WriteString(d.member(c.Name(), "", args))
	}
	return all.String()
}

// memberPrints repeats kubectl in a cluster until its output matches a regular expression.
func (d *deploying) memberPrints(cluster, args, want string) {
	d.Helper()
	d.matches(want, func(context.Context) (string, error) {
		return d.kubectl(d.cluster(cluster).Kubeconfig(), "", strings.Fields(args)...)
	})
}

// grantNamespace lets the agents write every kind in a namespace.
func (d *deploying) grantNamespace(name string) {
	d.inAll(fmt.Sprintf("-n %s create rolebinding pentad-deployer --clusterrole=cluster-admin --serviceaccount=%[1]s:pentad-deployer", name))
}

// identities makes kubectl print what changes when an object is replaced or edited, or a container restarts.
const identities = ` -o jsonpath={range.items[*]}{.kind}/{.metadata.name},{.metadata.uid},{.status.containerStatuses[*].restartCount},{.spec}{.data}{.rules}{"\n"}{end}`

// sameLines fails with the first line that differs.
func (d *deploying) sameLines(what, got, want string) {
	d.Helper()
	wanted := strings.Split(want+"\nthe end", "\n")
	for i, line := range strings.Split(got+"\nthe end", "\n") {
		if line != wanted[i] {
			d.Errorf("%s:\ngot  %s\nwant %s", what, line, wanted[i])
			return
		}
	}
}

// ledgerSet is a StatefulSet. Its pods never start with the version "bad".
const ledgerSet = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ledger, namespace: ledger}
spec:
  replicas: 3
  selector: {matchLabels: {app: ledger}}
  template:
    metadata: {labels: {app: ledger, version: %s}}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers: [{name: check, image: pentad.test/ledger, command: [test, %[1]s, "!=", bad]}]
      containers: [{name: ledger, image: pentad.test/ledger, command: [sleep, infinity]}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
`

func rollOutByPartitions(d *deploying) {
	const versions = `-n ledger get pods -l app=ledger -o jsonpath={.items[*].metadata.labels.version}{";"}`
	release := func(version, soak, deadline string) {
		d.declare("ledger", "placement: {}\nrollout: {deadline: "+deadline+", steps: [{in: {names: [cluster1]}, partitions: [2, 1], soak: "+soak+"}]}")
		d.release("ledger", fmt.Sprintf(ledgerSet, version))
	}
	pauseAt := func(partition int32, want string) {
		d.until("ledger", fmt.Sprint("soaking at partition ", partition), func(s *v1alpha1.ApplicationStatus) bool {
			return s.Rollout != nil && s.Rollout.Activity == "Soaking" && s.Clusters[0].Partition == partition
		})
		d.pentad("app pause ledger")
		d.Log(d.pentad("app show ledger"))
		d.sameLines("the versions of the pods", d.inAll(versions), want)
	}
	rolledBack := func(want string) {
		d.until("ledger", "rolled back", func(s *v1alpha1.ApplicationStatus) bool { return s.Phase == v1alpha1.ApplicationRolledBack })
		d.Log(d.pentad("app show ledger"))
		d.sameLines("the versions after a rollback", d.inAll(versions), want)
	}
	d.inAll("create namespace ledger")
	d.grantNamespace("ledger")
	release("a", "1s", "10m")
	d.wait("ledger")
	claims := d.inAll("-n ledger get pvc" + identities)

	release("b", "10s", "10m")
	pauseAt(2, "a a b;a a a;")
	d.pentad("app resume ledger")
	pauseAt(1, "a b b;a a a;")
	d.pentad("app resume ledger")
	d.wait("ledger")
	d.sameLines("the versions after the rollout", d.inAll(versions), "b b b;b b b;")

	const lowPods = "-n ledger get pods ledger-0 ledger-1" + identities
	before := d.inAll(lowPods)
	release("c", "1m", "10m")
	pauseAt(2, "b b c;b b b;")
	d.pentad("app rollback ledger")
	rolledBack("b b b;b b b;")

	release("bad", "1s", "30s")
	d.memberPrints(cluster1, versions, "b b bad;")
	rolledBack("b b b;b b b;")
	d.sameLines("the pods below the partition", d.inAll(lowPods), before)
	d.sameLines("the claims", d.inAll("-n ledger get pvc"+identities), claims)
}
