//go:build linux && e2e

package clusters

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/client-go/rest"

	"pentad.dev/pentad/internal/tooling/image"
)

// KubeFed's chart runs as an Application in cluster1, with the real controller and webhook. It propagates its samples, Pentad takes them
// over, and the chart is upgraded and deleted.
func runAndLeaveKubeFed(d *deploying) {
	const name = "kubefed"
	hyperfed := d.chartFile("programs/bin/hyperfed")
	d.loadPrograms(image.Image{Name: "quay.io/kubernetes-multicluster/kubefed:canary", Container: image.Container{WorkingDir: "/"}},
		map[string]string{"/hyperfed/controller-manager": hyperfed, "/hyperfed/webhook": hyperfed})
	chart, _ := d.pipe("", d.chartFile("programs/bin/helm"), "template", name, d.chartFile(name), "-n", name, "--include-crds",
		"--set=controllermanager.controller.replicaCount=1,controllermanager.clusterAvailableDelay=2s,controllermanager.webhook.logLevel=0")
	d.inAll("create namespace " + name)
	d.grantNamespace(name)
	d.grantNamespace("kube-system") // the chart has a RoleBinding there
	d.declare(name, "placement: {names: [cluster1]}")
	d.releaseChart(name, chart)
	d.prints("app show "+name, "cluster1: .*Secret/kubefed/kubefed-admission-webhook-serving-cert: the Secret must exist")
	for document := range strings.SplitSeq(chart, "\n---\n") {
		if strings.Contains(document, "\nkind: Secret\n") {
			d.member(cluster1, document, "create -f -")
		}
	}
	d.wait(name)
	d.Log(d.pentad("app show " + name))
	crds := "get -o jsonpath={.items[*].metadata.uid}{.items[*].metadata.deletionTimestamp} " + d.member(cluster1, "", "get crds -l pentad.dev/application=kubefed -o name")
	definitions := d.member(cluster1, "", crds)

	d.step("samples", func() {
		d.propagateSamples()
		d.takeOverSamples()
	})

	// Rendering the chart again would make a CA that doesn't match the Secret.
	d.releaseChart(name, strings.Replace(chart, `"--v=0"`, `"--v=1"`, 1))
	d.wait(name)
	d.memberPrints(cluster1, "-n kubefed get pods -l kubefed-admission-webhook -o jsonpath={.items[*].spec.containers[0].command[3]}", "^--v=1$")

	// The controller must outlive the FederatedTypeConfigs, which have its finalizer.
	d.memberPrints(cluster1, "-n kubefed get federatedtypeconfig services -o jsonpath={.metadata.finalizers}", "kubefed")
	d.deleteNow(name)
	d.memberPrints(cluster1, "-n kubefed get all,federatedtypeconfigs,kubefedconfigs,mutatingwebhookconfigurations -o name", "^$")
	d.sameLines("the CRDs", d.member(cluster1, "", crds), definitions)
}

// retainedSample leaves its replicas to the cluster.
const retainedSample = `
apiVersion: types.kubefed.io/v1beta1
kind: FederatedDeployment
metadata: {name: retained, namespace: test-namespace}
spec:
  retainReplicas: true
  placement: {clusters: [{name: cluster2}]}
  template:
    spec:
      replicas: 1
      revisionHistoryLimit: 7
      selector: {matchLabels: {app: retained}}
      template:
        metadata: {labels: {app: retained}}
        spec: {containers: [{name: nginx, image: nginx}]}
`

const sampleReplicas = "-n test-namespace get deployments -o jsonpath={.items[*].status.readyReplicas}"

// propagateSamples lets KubeFed run its samples, with sleep in the place of nginx. It leaves out the Ingress, whose API version is gone, and
// the ClusterRoleBinding, for which the chart has no type.
func (d *deploying) propagateSamples() {
	for _, name := range []string{"nginx:latest", "nginx:1.17.0-alpine"} {
		d.loadPrograms(image.Image{Name: name, Container: image.Container{Entrypoint: []string{"/sleep", "infinity"}, WorkingDir: "/"}}, map[string]string{"/sleep": "/bin/sleep"})
	}
	for _, c := range d.clusters {
		d.member(c.Name(), "", "create clusterrolebinding kubefed-member --clusterrole=cluster-admin --serviceaccount=kubefed:default")
		token := strings.TrimSpace(d.member(c.Name(), "", "-n kubefed create token default"))
		d.member(cluster1, token, "-n kubefed create secret generic "+c.Name()+" --from-file=token=/dev/stdin")
		config := rest.CopyConfig(c.Config)
		d.must(rest.LoadTLSFiles(config))
		d.must(d.cluster(cluster1).Apply(d.within(), fmt.Sprintf(`
apiVersion: core.kubefed.io/v1beta1
kind: KubeFedCluster
metadata: {name: %s, namespace: kubefed}
spec: {secretRef: {name: %[1]s}, apiEndpoint: %q, caBundle: %q}`, c.Name(), config.Host, base64.StdEncoding.EncodeToString(config.CAData))))
	}
	d.member(cluster1, "", "-n kubefed wait --for=condition=Ready --timeout=2m kubefedclusters --all")
	d.member(cluster1, "", "create namespace test-namespace")
	examples := filepath.Join(d.module("sigs.k8s.io/kubefed"), "example")
	var samples []string
	for kind := range strings.FieldsSeq("namespace clusterrole configmap deployment job secret service serviceaccount") {
		sample, err := os.ReadFile(filepath.Join(examples, "sample1", "federated"+kind+".yaml"))
		d.must(err)
		samples = append(samples, string(sample))
	}
	d.member(cluster1, strings.Join(append(samples, retainedSample), "\n---\n"), "create -f - -f "+filepath.Join(examples, "scheduling"))
	d.memberPrints(cluster2, sampleReplicas, "^1 6$")
	d.member(cluster2, "", "-n test-namespace scale deployment retained --replicas=2")
	for cluster, pods := range map[string]int{cluster1: 4 + 1, cluster2: 6 + 2 + 2} {
		d.memberPrints(cluster, "-n test-namespace get pods -o jsonpath={.items[*].status.phase}", fmt.Sprintf("^(Running ?){%d}$", pods))
		d.memberPrints(cluster, "-n test-namespace get configmaps,secrets,services,serviceaccounts,clusterroles -l kubefed.io/managed -o name", `^(.*\n){5}$`)
	}
}

// takeOverSamples follows docs/guides/run/kubefed.md.
func (d *deploying) takeOverSamples() {
	objects := func() string {
		return d.inAll("-n test-namespace get all,configmaps,secrets,serviceaccounts"+identities) + d.inAll("get namespace/test-namespace clusterrole/test-clusterrole"+identities)
	}
	before := objects()
	d.grantNamespace("test-namespace")
	apps, warnings := d.pipe("", d.Path("pentad"), "kubefed", "convert", "--host-kubeconfig", d.cluster(cluster1).Kubeconfig(), "--kubefed-namespace", "kubefed")
	d.Log(warnings, d.hub(apps, "apply --server-side --dry-run=server -f -"))

	const types = "federateddeployments,federatedservices,federatedconfigmaps,federatedsecrets,federatedjobs,federatedserviceaccounts,federatedclusterroles"
	d.member(cluster1, "", "-n test-namespace annotate "+types+",federatednamespaces --all --overwrite kubefed.io/orphan=true")
	d.member(cluster1, "", "-n test-namespace delete "+types+" --all")
	d.member(cluster1, "", "-n test-namespace delete federatednamespace test-namespace")
	d.sameLines("the objects that KubeFed gave up", objects(), before)

	apply := func(apps string) {
		for line := range strings.Lines(d.hub(apps, "apply --server-side -o name -f -")) {
			switch name, ok := strings.CutPrefix(strings.TrimSpace(line), "application.pentad.dev/"); {
			case name == "test-namespace": // the sample's Job never ends
				d.prints("app show "+name, `\n\n(cluster[12]: .*Job.batch/test-namespace/test-job: Job in progress.*\n){2}$`)
			case ok:
				d.wait(name)
			}
		}
	}
	apply(apps)
	d.Log(d.pentad("app list"))
	d.sameLines("the adopted objects", objects(), before)
	d.memberPrints(cluster2, "-n test-namespace get deployments,jobs,services,configmaps,serviceaccounts -l pentad.dev/application -o name", `^(.*\n){6}$`)

	// A later release divides by the preference's weights, drops a field that KubeFed wrote, and keeps the retained replicas.
	apply(strings.NewReplacer("replicas: 10", "replicas: 5", "revisionHistoryLimit: 7", "").Replace(apps))
	d.memberPrints(cluster1, sampleReplicas, "^2$")
	d.memberPrints(cluster2, sampleReplicas, "^2 3$")
	d.memberPrints(cluster2, "-n test-namespace get deployment retained -o jsonpath={.spec.revisionHistoryLimit}", "^10$")
}
