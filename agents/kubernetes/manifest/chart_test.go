package manifest

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/diff"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/process/suite"
)

const (
	chart     = "../../../ops/charts/pentad-member"
	exampleCA = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
)

// helmTemplate returns the chart's objects for the values of c, or helm's error message.
func helmTemplate(t *testing.T, c Config, flags ...string) ([]byte, error) {
	t.Helper()
	helm := cmp.Or(os.Getenv("PENTAD_HELM"), "helm")
	suite.Need(t, suite.Command(helm, "helm, or set PENTAD_HELM=$(tools/helm.sh)"))
	values, err := Values(c)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), helm, append([]string{"template", "pentad", chart, "-n", Namespace, "--kube-version=1.30.0", "-f", "-"}, flags...)...)
	var said bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(values), &said
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, &said)
	}
	return out, nil
}

// byName returns the objects of a manifest without what differs on purpose: who manages an object, and what the chart leaves to
// Helm and to the agent.
func byName(t *testing.T, text []byte) map[string]any {
	t.Helper()
	all := map[string]any{}
	for _, object := range decode(t, text) {
		meta := object.(metav1.Object)
		delete(meta.GetLabels(), "app.kubernetes.io/managed-by")
		all[object.GetObjectKind().GroupVersionKind().Kind+" "+meta.GetName()] = object
	}
	delete(all, "Namespace "+Namespace)
	delete(all, "Lease "+Agent)
	return all
}

func compareWithChart(t *testing.T, c Config) {
	t.Helper()
	// Only the chart has the delay. A manifest also works before Kubernetes 1.30, where a hook can't sleep.
	text, err := helmTemplate(t, c, "--set", "relay.shutdownDelaySeconds=0")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := byName(t, text), byName(t, render(t, c)); !reflect.DeepEqual(got, want) {
		t.Fatalf("%+v: the manifest (-) and the chart (+) differ:\n%s", c, diff.Diff(want, got))
	}
}

func TestTheChartGivesTheObjectsOfTheManifest(t *testing.T) {
	suite.SingleThreaded(t)
	for bits := range 1 << 6 {
		if testing.Short() && bits%7 != 0 { // the other ten cases have each option on and off, and each image
			continue
		}

		on := func(bit int) bool { return bits>>bit&1 == 1 }
		c := example()
		c.Imports, c.ServiceEntries, c.ExternalMetrics, c.Deploy, c.NoProxy = on(0), on(1), on(2), on(3), on(4)
		if on(5) {
			c.CA, c.Domain, c.Servers[1].Join = exampleCA, "example.com", "[fd00::1]:7404"
		}
		c.NoCRDs = bits%9 != 0
		if bits%3 == 0 {
			c.ImportNamespaces, _ = metav1.ParseToLabelSelector("z=1, a=true, c notin (d, e), f, !g")
			c.ServiceEntryNamespaces, _ = metav1.ParseToLabelSelector("example.com/mesh in (on)")
		}
		sum := "@sha256:" + strings.Repeat("0", 64)
		c.Image = []string{c.Image, "registry.example:5000/a/b:1.10", "pentad" + sum, "pentad:1" + sum, "[::1]:5000/pentad:1"}[bits%5]
		compareWithChart(t, c)
	}
}

func TestTextStaysTextInTheChart(t *testing.T) {
	for _, text := range []string{"yes", "1e3", "x\n---\nkind: Secret", "'\"{[#&*!|>%@`", "{{ .Values }}", "杭州"} {
		c := example()
		c.Cluster, c.Region, c.Servers[0].Name, c.Imports = "123", text, text, true
		compareWithChart(t, c)
	}
}

func TestValuesReachOnlyTheirPods(t *testing.T) {
	text, err := helmTemplate(t, example(), "-f", "testdata/values.yaml", "--set", "monitoring.enabled=false")
	if err != nil {
		t.Fatal(err)
	}
	all := decode(t, text)
	set := find[*appsv1.StatefulSet](t, all, Relay).Spec
	relays, _ := yaml.Marshal(set)
	agent, _ := yaml.Marshal(find[*appsv1.Deployment](t, all, Agent).Spec)
	for _, want := range []string{
		"memory: 1Gi", "pool: system", "key: dedicated", "key: disk", "topologyKey: rack", "priorityClassName: system-cluster-critical",
		"team: platform", "example.com/owner: platform", "storageClassName: fast", "storage: 5Gi", "seconds: 7",
	} {
		if !bytes.Contains(relays, []byte(want)) || bytes.Contains(agent, []byte(want)) {
			t.Errorf("want %q only for the relays, got:\n%s\n%s", want, relays, agent)
		}
	}
	if pod := set.Template; !reflect.DeepEqual(pod.Spec.TopologySpreadConstraints[0].LabelSelector, set.Selector) || pod.Labels["app.kubernetes.io/name"] != Relay ||
		pod.Spec.ImagePullSecrets[0].Name != "registry" || pod.Spec.Containers[0].ImagePullPolicy != corev1.PullAlways {
		t.Errorf("the selectors or the settings for pulling are wrong:\n%s", relays)
	}
}

func TestOpenShiftChoosesTheIDs(t *testing.T) {
	c := example()
	c.OpenShift = true
	compareWithChart(t, c)
	if text := render(t, c); bytes.Contains(text, []byte("65532")) || !bytes.Contains(text, []byte("runAsNonRoot: true")) {
		t.Errorf("want pods that aren't root and have no ids, got:\n%s", text)
	}
}

func TestTheAgentsPodTakesFurtherContainers(t *testing.T) {
	text, err := helmTemplate(t, example(), `--set-json=agent.extraContainers=[{"name": "dns", "image": "dns:1", "args": ["{{ a }}"]}]`,
		`--set-json=agent.extraVolumes=[{"name": "cloud", "secret": {"secretName": "cloud"}}]`)
	if err != nil {
		t.Fatal(err)
	}

	all := decode(t, text)
	agent := find[*appsv1.Deployment](t, all, Agent).Spec.Template.Spec
	relay := find[*appsv1.StatefulSet](t, all, Relay).Spec.Template.Spec
	if len(agent.Containers) != 2 || agent.Containers[1].Args[0] != "{{ a }}" ||
		agent.Volumes[len(agent.Volumes)-1].Name != "cloud" || len(relay.Containers) != 1 {
		t.Errorf("want the container and its volume only for the agent, got:\n%+v\n%+v", agent, relay)
	}
}

func TestTheChartRefusesBadValues(t *testing.T) {
	for flag, want := range map[string]string{
		"--set=tolerations=x":                      "tolerations",
		"--set=agent.resources.limit.cpu=1":        "limit",
		"--set=agent.storage.size=1Gi":             "storage",
		"--set=relay.storage.class=fast":           "class",
		"--set=relay.tolerations[0].efect=x":       "efect",
		"--set-string=proxy=false":                 "proxy",
		"--set=image.repository=a.example/b:1":     "repository",
		"--set=servers[0].grpc=10.1.0.1":           "grpc",
		"--set=imports.namespaceSelector.team=web": "team",
		"--set=agent.extraVolumes[0].name=config":  "extraVolumes",
		"--set=agent.extraContainers[0].name=dns":  "image",
		"--set=cluster=":                           "cluster: must not be empty",
		"--set=ca=ca.crt":                          "--set-file",
		"--set=ca=" + exampleCA + "PRIVATE KEY":    "without a private key",
		"--set=ca=" + exampleCA:                    "address for joining",
		"--namespace=default":                      "add --namespace pentad-system",

		`--set-json=imports.namespaceSelector.matchExpressions=[{"key": "a", "operator": "In"}]`: "values",
	} {
		if _, err := helmTemplate(t, example(), flag); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", flag, err, want)
		}
	}
}

// Argo CD renders a chart again and again, without the cluster. Reading the files also makes go test's cache depend on them.
func TestTheChartDependsOnlyOnItsValues(t *testing.T) {
	impure := regexp.MustCompile(`helm\.sh/hook|\{\{[^}]*\b(lookup|rand[A-Z]\w+|gen[A-Z]\w+|uuidv4|now|Capabilities|Revision)\b`)
	err := fs.WalkDir(os.DirFS(chart), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(os.DirFS(chart), path)
		if found := impure.Find(text); found != nil {
			t.Errorf("%s has %s", path, found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
