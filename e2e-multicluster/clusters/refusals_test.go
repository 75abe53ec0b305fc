//go:build linux && e2e

package clusters

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/cert"

	"pentad.dev/pentad/e2e-multicluster/kube/processes"
)

// tillObjects takes a version and a number of replicas.
const tillObjects = `
apiVersion: v1
kind: ConfigMap
metadata: {name: till, namespace: till}
data: {version: %q}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: till, namespace: till}
spec:
  replicas: %d
  selector: {matchLabels: {app: till}}
  template:
    metadata: {labels: {app: till}}
    spec: {containers: [{name: till, image: pentad.test/till, command: [sleep, infinity]}]}
---
`

// neighborsObject belongs to another Application in cluster2.
const neighborsObject = "{apiVersion: v1, kind: ConfigMap, metadata: {name: taken, namespace: till}}"

// The first step is cluster1, and only cluster2 has a reason to refuse. Neither may change.
func refuseBadInput(d *deploying) {
	d.inAll("create namespace till")
	d.grantNamespace("till")
	d.declare("till", "placement: {}\nrollout: {steps: [{in: {names: [cluster1]}}]}")
	d.release("till", fmt.Sprintf(tillObjects, "first", 1))
	d.declare("neighbor", "placement: {names: [cluster2]}\nresources: ["+neighborsObject+"]")
	d.wait("till")
	d.wait("neighbor")
	d.member(cluster2, "", "-n till create quota small --hard=pods=1")
	// These clusters run no quota controller.
	d.member(cluster2, "", `-n till patch quota small --subresource=status -p {"status":{"hard":{"pods":"1"},"used":{"pods":"1"}}}`)
	d.refuseAccounts(cluster2, "till")
	d.member(cluster1, kubefedKind("example.com", "v1", "Drawer"), "create -f -")
	const objects = "-n till get all,configmaps,serviceaccounts" + identities
	before := d.inAll(objects)

	d.refuseAtOnce()
	for _, c := range []struct {
		name        string
		replicas    int
		extra, want string
	}{
		{"kind", 1, "{apiVersion: example.com/v1, kind: Drawer, metadata: {name: cash, namespace: till}}", "Drawer.example.com/till/cash: kind: "},
		{"webhook", 1, "{apiVersion: v1, kind: ServiceAccount, metadata: {name: clerk, namespace: till}}", "ServiceAccount/till/clerk: .*policy.example.com.*metadata.labels.team"},
		{"quota", 2, "", "Deployment.apps/till/till: spec.replicas: .*ResourceQuota small"},
	} {
		d.release("till", fmt.Sprintf(tillObjects, c.name, c.replicas)+c.extra)
		d.prints("app show till", "\ncluster2: .*"+c.want)
		d.matches("cluster2.*"+c.want, func(context.Context) (string, error) { return d.hub("", "get application till"), nil })
		d.Log(d.pentad("app show till"))
		d.sameLines("the objects after the refusal of the "+c.name, d.inAll(objects), before)
	}
	d.member(cluster2, "", "-n till delete quota small")
	d.memberPrints(cluster2, "-n till get configmap till -o jsonpath={.data.version}", "quota")
	d.wait("till")
}

// refuseAtOnce tries the input that pack and the server can judge without a cluster.
func (d *deploying) refuseAtOnce() {
	refused := func(out string, err error, want string) {
		d.Helper()
		d.Logf("%.1000s", out)
		missing := func(pattern string) bool { return !regexp.MustCompile(pattern).MatchString(out) }
		if err == nil || slices.ContainsFunc(strings.Fields(want), missing) || strings.Contains(out, "hunter2") || len(out) > 1000 {
			d.Errorf("want a short refusal that matches each of %s, without a Secret's value", want)
		}
	}
	apply := func(manager, spec, want string) {
		d.Helper()
		out, err := d.kubectl(d.kubeconfig, "apiVersion: pentad.dev/v1alpha1\nkind: Application\nmetadata: {name: till}\nspec: {"+spec+"}",
			"apply", "--server-side", "--field-manager", manager, "-f", "-")
		refused(out, err, want)
	}
	sized := func(name string, size int) string {
		return "{apiVersion: v1, kind: ConfigMap, metadata: {name: " + name + ", namespace: till}, data: {a: " + strings.Repeat("x", size) + "}}"
	}
	for want, objects := range map[string][]string{
		"Secret.till/key stringData": {"{apiVersion: v1, kind: Secret, metadata: {name: key, namespace: till}, stringData: {a: hunter2}}"},
		"ConfigMap metadata.name":    {"{apiVersion: v1, kind: ConfigMap, metadata: {namespace: till}}"},
		"ConfigMap.till/twice":       {sized("twice", 1), sized("twice", 2)},
		"ConfigMap.till/large":       {sized("small", 400<<10), sized("large", 700<<10)},
	} {
		pack := exec.CommandContext(d.within(), d.Path("pentad"), "pack", "till")
		pack.Stdin = strings.NewReader("---\n" + strings.Join(objects, "\n---\n"))
		out, err := pack.CombinedOutput()
		refused(string(out), err, want)
		apply("pack", "resources: ["+strings.Join(objects, ",")+"]", want)
	}
	apply("overrides", "overrides: [{in: {names: [cluster2]}, target: {kind: Deployment, name: till}, patch: [{op: replace, path: /spec/absent/a, value: 1}]}]",
		"cluster2 Deployment.apps/till/till /spec/absent/a")
	apply("pack", "resources: ["+neighborsObject+"]", "cluster2 ConfigMap.till/taken spec.resources neighbor")
}

// refuseAccounts gives a cluster a webhook that refuses new ServiceAccounts in a namespace.
func (d *deploying) refuseAccounts(cluster, namespace string) {
	chain, key, err := cert.GenerateSelfSignedCertKey(processes.Hub.String(), nil, nil)
	d.must(err)
	pair, err := tls.X509KeyPair(chain, key)
	d.must(err)
	listener, err := tls.Listen("tcp", processes.Hub.String()+":0", &tls.Config{Certificates: []tls.Certificate{pair}})
	d.must(err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if json.NewDecoder(r.Body).Decode(&review) == nil {
			review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Result: &metav1.Status{Message: "metadata.labels.team is required"}}
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(review)
		}
	})}
	go server.Serve(listener)
	d.Cleanup(func() { server.Close() })
	d.member(cluster, fmt.Sprintf(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: policy}
webhooks:
- name: policy.example.com
  sideEffects: None
  admissionReviewVersions: [v1]
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %s}}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [serviceaccounts]}]
  clientConfig: {url: "https://%s", caBundle: %s}`, namespace, listener.Addr(), base64.StdEncoding.EncodeToString(chain)), "create -f -")
	d.matches("denied the request", func(context.Context) (string, error) {
		out, _ := d.kubectl(d.cluster(cluster).Kubeconfig(), "", "-n", namespace, "create", "serviceaccount", "probe", "--dry-run=server")
		return out, nil
	})
}
