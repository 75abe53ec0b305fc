//go:build linux && e2e

package clusters

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
	"pentad.dev/pentad/process"
)

// foreignEntry has the name that the agent would give to the service pay.
const foreignEntry = `{"apiVersion": "networking.istio.io/v1", "kind": "ServiceEntry", "metadata": {"name": "pentad-pay"},
"spec": {"hosts": ["pay.test"]}}`

// A cluster joins before Istio's CRDs are installed. TestClusters checks what takes a minute: the Cluster's condition, and that Kubernetes
// deletes the entries when a cluster leaves. The same cluster shows external metrics, which need a join and upgrades too.
func TestAClusterGetsServiceEntriesAndExternalMetrics(t *testing.T) {
	w := open(t, kube.Spec{Name: "hz-a"})
	f, c := w.federate(process.Place{Region: "hangzhou", Center: "hz-a"}), w.clusters[0]
	f.must(f.install(f.within(), c, "hz-a", "--istio", "--external-metrics"))
	f.troubled("install Istio")
	f.installIstio(c)
	f.entry(c, "orders")
	f.troubled("")

	t.Log("the API server accepts the entries of the golden files")
	files, err := filepath.Glob("../../agents/istio/testdata/out/*.yaml")
	if f.must(err); len(files) == 0 {
		t.Fatal("there are no golden files")
	}
	for _, file := range files {
		f.accepts(c, file)
	}

	t.Log("a patch keeps what others have added")
	_, err = entries(c).Patch(f.within(), "pentad-orders", types.MergePatchType, []byte(`{"spec": {"exportTo": ["."], "endpoints": null}}`), metav1.PatchOptions{})
	f.must(err)
	before := f.entry(c, "orders")
	if _, found, _ := unstructured.NestedSlice(before.Object, "spec", "exportTo"); !found {
		t.Error("exportTo is gone")
	}

	t.Log("a missing right is reported")
	roles := c.RbacV1().ClusterRoles()
	role, err := roles.Get(f.within(), manifest.Agent, metav1.GetOptions{})
	f.must(err)
	role.Rules = slices.DeleteFunc(role.Rules, func(r rbacv1.PolicyRule) bool { return slices.Contains(r.Resources, "serviceentries") })
	_, err = roles.Update(f.within(), role, metav1.UpdateOptions{})
	f.must(err)
	f.must(c.Apply(f.within(), foreignEntry))
	for _, name := range []string{"pay", "cards"} {
		f.must(c.Apply(f.within(), shop(c.Name(), name)))
	}
	f.troubled("serviceentries.networking.istio.io in its Kubernetes cluster: apply the manifest")

	t.Log("an upgrade restores the right, and the new agent leaves the entry as it is")
	f.plannedIs(c, "0")
	f.upgradeCluster(c, "--external-metrics=false")
	f.noAPIService(c)
	f.must(c.Apply(f.within(), shop(c.Name(), "stock")))
	f.entry(c, "stock")
	f.entry(c, "cards")
	f.troubled("")
	if after := f.entry(c, "orders"); after.GetResourceVersion() != before.GetResourceVersion() {
		t.Errorf("the entry was %v, and is %v", before, after)
	}

	t.Log("without spec.serviceEntries, only the entry of others stays")
	f.must(kube.Until(f.within(), func() error {
		cluster, err := f.api.Clusters().Get(f.Context(), c.Name(), metav1.GetOptions{})
		if err == nil {
			cluster.Spec.ServiceEntries = nil
			_, err = f.api.Clusters().Update(f.Context(), cluster, metav1.UpdateOptions{})
		}
		return err
	}))
	f.onlyEntries(c, "pentad-pay")

	t.Log("both replicas of the agent serve external metrics, to kube-apiserver only")
	f.autoscale(c)
}

// module returns the folder of a module that go.mod requires.
func (w *world) module(path string) string {
	w.Helper()
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", path).Output()
	w.must(err)
	return strings.TrimSpace(string(dir))
}

// installIstio applies the CRD of ServiceEntries from the module istio.io/api.
func (w *world) installIstio(c providers.Cluster) {
	w.Helper()
	all, err := os.ReadFile(filepath.Join(w.module("istio.io/api"), "kubernetes", "customresourcedefinitions.gen.yaml"))
	w.must(err)
	for crd := range strings.SplitSeq(string(all), "\n---\n") {
		if strings.Contains(crd, "name: serviceentries.networking.istio.io") {
			w.must(c.Apply(w.within(), crd))
			return
		}
	}
	w.Fatal("istio.io/api has no CRD for ServiceEntries")
}

// entries is a client for the ServiceEntries in the namespace default.
func entries(c providers.Cluster) dynamic.ResourceInterface {
	resource := schema.GroupVersionResource{Group: "networking.istio.io", Version: "v1", Resource: "serviceentries"}
	return dynamic.NewForConfigOrDie(c.Config).Resource(resource).Namespace("default")
}

// accepts has the API server validate the entries in a file.
func (w *world) accepts(c providers.Cluster, file string) {
	w.Helper()
	all, err := os.ReadFile(file)
	w.must(err)
	for _, text := range strings.Split(string(all), "---\n")[1:] {
		entry := &unstructured.Unstructured{}
		w.must(yaml.Unmarshal([]byte(text), entry))
		entry.SetNamespace("default")
		entry.SetName("golden-" + entry.GetName())
		_, err := entries(c).Create(w.within(), entry, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}, FieldValidation: metav1.FieldValidationStrict})
		w.must(err)
	}
}

// entry waits until the ServiceEntry of a shop, read with Istio's own types, has both of its pods in a cluster of hangzhou.
func (w *world) entry(c providers.Cluster, service string) (entry *unstructured.Unstructured) {
	w.Helper()
	w.must(kube.Until(w.within(), func() error {
		address, err := pod(w.Context(), c, service)
		if err != nil {
			return err
		}
		if entry, err = entries(c).Get(w.Context(), "pentad-"+service, metav1.GetOptions{}); err != nil {
			return err
		}
		var spec networking.ServiceEntry
		text, err := json.Marshal(entry.Object["spec"])
		w.must(errors.Join(err, protojson.Unmarshal(text, &spec)))
		want := &networking.WorkloadEntry{
			Address: address, Ports: map[string]uint32{"http": 8080, "grpc": 9000}, Locality: "hangzhou/" + c.Name(), Weight: 100,
			Labels: map[string]string{"pentad.dev/cluster": c.Name()},
		}
		if len(spec.Endpoints) != 2 || !slices.ContainsFunc(spec.Endpoints, func(e *networking.WorkloadEntry) bool { return proto.Equal(e, want) }) {
			return fmt.Errorf("the entry of %s has the endpoints %v, want %v and one more", service, spec.Endpoints, want)
		}
		return nil
	}))
	return entry
}

// onlyEntries waits until a cluster has exactly these ServiceEntries.
func (w *world) onlyEntries(c providers.Cluster, want ...string) {
	w.Helper()
	w.must(kube.Until(w.within(), func() error {
		list, err := entries(c).List(w.Context(), metav1.ListOptions{})
		if err == nil && !slices.EqualFunc(list.Items, want, func(e unstructured.Unstructured, name string) bool { return e.GetName() == name }) {
			err = fmt.Errorf("the ServiceEntries are %v, want %q", list.Items, want)
		}
		return err
	}))
}

// troubled waits until the servers know of a problem of the agent with some words in its message. Without words, it waits for none.
func (f *federation) troubled(words string) {
	f.Helper()
	f.must(kube.Until(f.within(), func() error {
		service, err := f.api.Service(f.Context(), "orders.default", client.Page{})
		if err != nil {
			return err
		}
		got := ""
		for _, p := range service.Problems {
			if p.Reason == answers.SourceFailed {
				got = p.Message
			}
		}
		if (got == "") != (words == "") || !strings.Contains(got, words) {
			return fmt.Errorf("the agent reports %q, want %q", got, words)
		}
		return nil
	}))
}

// lacksIstio waits until the conditions of a Cluster say that Istio is missing.
func (f *federation) lacksIstio(name string) {
	f.Helper()
	f.must(kube.Until(f.within(), func() error {
		cluster, err := f.api.Clusters().Get(f.Context(), name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		got := meta.FindStatusCondition(cluster.Status.Conditions, v1alpha1.ConditionSourcesRead)
		if got == nil || got.Status != metav1.ConditionFalse || !strings.Contains(got.Message, "install Istio") {
			return fmt.Errorf("the condition of %s is %+v, want False with the advice to install Istio", name, got)
		}
		return nil
	}))
}
