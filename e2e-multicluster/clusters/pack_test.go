//go:build linux && e2e

package clusters

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/process/suite"
)

// bareCluster starts one cluster without workloads.
func bareCluster(t *testing.T) (*world, providers.Cluster) {
	suite.Need(t, suite.Command("kubectl", "kubectl 1.24 or later"))
	w := &world{TB: t, Provider: providers.New(t)}
	w.clusters = providers.Start(t, w.Provider, kube.Spec{Name: "cluster1"})
	return w, w.clusters[0]
}

// pipe runs a program that must succeed.
func (w *world) pipe(input, program string, args ...string) (stdout, stderr string) {
	w.Helper()
	var said strings.Builder
	cmd := exec.CommandContext(w.Context(), program, args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &said
	out, err := cmd.Output()
	if err != nil {
		w.Fatalf("%s: %v\n%s", cmd, err, &said)
	}
	return string(out), said.String()
}

// packChart packs the public chart "kubefed" or "seaweedfs". The Application and its namespace have that name.
func (w *world) packChart(name string) (application, warnings string) {
	return w.pipe("", os.Getenv("PENTAD_BINARY"), "pack", name, "-n", name, "--existing-secrets", "-f", w.chartFile(name+".yaml"))
}

// packedResources returns the resources of an Application as a JSON stream, without those of some kinds.
func (w *world) packedResources(application string, without ...string) string {
	var app v1alpha1.Application
	w.must(yaml.UnmarshalStrict([]byte(application), &app))
	objects, err := manifest.New(&app.Spec, nil).Render(v1alpha1.Variant{})
	w.must(err)
	var stream strings.Builder
	for _, object := range objects {
		if !slices.Contains(without, object.GetKind()) {
			w.must(json.NewEncoder(&stream).Encode(object))
		}
	}
	return stream.String()
}

func TestPackedChartsAndSavedObjectsAreAccepted(t *testing.T) {
	w, cluster := bareCluster(t)
	kubectl := func(input string, args ...string) string {
		out, _ := w.pipe(input, "kubectl", append(args, "--kubeconfig", cluster.Kubeconfig())...)
		return out
	}
	for _, chart := range []struct {
		name, kinds    string
		objects, hooks int
	}{
		{"kubefed", "deployments,federatedtypeconfigs,jobs", 12, 5},
		{"seaweedfs", "statefulsets,jobs", 3, 1},
	} {
		app, warnings := w.packChart(chart.name)
		if got := strings.Count(warnings, "is left out: "); got != chart.hooks || strings.Contains(app, "tls.key:") {
			t.Errorf("%s: want %d hooks and no private key, got:\n%s", chart.name, chart.hooks, warnings)
		}
		kubectl("", "create", "namespace", chart.name)
		// The cluster lacks the charts' images, so their webhooks would never answer.
		w.must(cluster.Apply(w.within(), w.packedResources(app, "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")))
		if got := strings.Fields(kubectl("", "get", chart.kinds, "-n", chart.name, "-o", "name")); len(got) != chart.objects {
			t.Errorf("%s: got %v, want %d objects", chart.name, got, chart.objects)
		}
	}

	// Copies can be created beside the originals only if they have lost their versions, cluster IPs and generated selectors.
	kubectl("", "create", "job", "once", "--image", shopImage, "-n", "kubefed")
	app, _ := w.pipe(kubectl("", "get", "all,configmaps", "-n", "kubefed", "-o", "yaml"), os.Getenv("PENTAD_BINARY"), "pack", "saved")
	copies := strings.ReplaceAll(w.packedResources(app), `"namespace":"kubefed"`, `"namespace":"default"`)
	if got := strings.Fields(kubectl(copies, "create", "-f", "-", "-o", "name")); len(got) != 5 {
		t.Errorf("got %v, want two Deployments, two Services and the Job", got)
	}
}

// The host has KubeFed's CRDs and samples, but no controllers.
func TestKubeFedsSamplesConvertFromAHostAsFromFiles(t *testing.T) {
	w, cluster := bareCluster(t)
	kubectl := func(args ...string) string {
		out, _ := w.pipe("", "kubectl", append(args, "--kubeconfig", cluster.Kubeconfig())...)
		return out
	}
	const system = "kube-federation-system"
	module, _ := w.pipe("", "go", "list", "-m", "-f", "{{.Dir}}", "sigs.k8s.io/kubefed")
	file := func(name string) string { return "--filename=" + filepath.Join(strings.TrimSpace(module), name) }
	kubectl("create", "namespace", system)
	kubectl("create", file("charts/kubefed/crds"), file("charts/kubefed/charts/controllermanager/crds"), file("example/sample1/namespace.yaml"))
	kubectl("wait", "--for=condition=Established", "--timeout=2m", "crds", "--all")
	kubectl("create", "-n", system, file("charts/kubefed/templates/federatedtypeconfig.yaml"))
	for _, name := range []string{"cluster1", "cluster2"} {
		w.must(cluster.Apply(w.within(), "apiVersion: core.kubefed.io/v1beta1\nkind: KubeFedCluster\nmetadata: {name: "+name+", namespace: "+system+"}\n"+
			"spec: {apiEndpoint: '"+cluster.Config.Host+"', secretRef: {name: member}}"))
	}
	samples := []string{file("example/scheduling")}
	for kind := range strings.FieldsSeq("namespace clusterrole configmap deployment ingress job secret service serviceaccount") {
		samples = append(samples, file("example/sample1/federated"+kind+".yaml"))
	}
	kubectl(append([]string{"create"}, samples...)...)

	convert := func(input string, args ...string) string {
		out, _ := w.pipe(input, os.Getenv("PENTAD_BINARY"), append([]string{"kubefed", "convert"}, args...)...)
		return out
	}
	got := convert("", "--host-kubeconfig", cluster.Kubeconfig())
	want := convert(kubectl("get", "-n", system, "kubefedconfigs,kubefedclusters,federatedtypeconfigs", "-o", "yaml"), append(samples, "-f", "-")...)
	apps := strings.Split(got, "\n---\n")
	if got != want || len(apps) != 3 || !strings.Contains(got, "replicas: 10") {
		t.Fatalf("want Applications for the ClusterRole, the namespace and the divided Deployment. From the host:\n%s\nFrom files:\n%s", got, want)
	}
	if got := convert("", "--host-kubeconfig", cluster.Kubeconfig(), "-n", "test-namespace"); got != strings.Join(apps[1:], "\n---\n") {
		t.Errorf("want all but the ClusterRole, got:\n%s", got)
	}
	for _, app := range apps {
		w.must(cluster.Apply(w.within(), w.packedResources(app, "Ingress"))) // that sample has the fields of a removed API version
	}

	// The guide's commands that make KubeFed give up a namespace.
	const types = "federateddeployments,federatedservices,federatedconfigmaps,federatedsecrets"
	kubectl("-n", "test-namespace", "annotate", types+",federatednamespaces", "--all", "--overwrite", "kubefed.io/orphan=true")
	if saved := kubectl("-n", "test-namespace", "get", types+",federatednamespaces", "-o", "yaml"); strings.Count(saved, `kubefed.io/orphan: "true"`) != 5 {
		t.Errorf("want five annotated objects, got:\n%s", saved)
	}
	kubectl("-n", "test-namespace", "delete", types, "--all")
	kubectl("-n", "test-namespace", "delete", "federatednamespace", "test-namespace")
}
