package manifest

import (
	"bytes"
	"flag"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/kubernetes/scheme"

	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/process"
	relay "pentad.dev/pentad/xds-relay"
)

var update = flag.Bool("update", false, "write the golden files")

func example() Config {
	return Config{
		Cluster: "hz-a-k8s", Place: process.Place{Region: "hangzhou", Center: "hz-a"}, Image: "registry.example/pentad:1.2.3",
		Servers: []Server{
			{Name: "hz-a", Place: process.Place{Region: "hangzhou", Center: "hz-a"}, GRPC: "10.1.0.1:7401"},
			{Name: "sh-a", Place: process.Place{Region: "shanghai", Center: "sh-a"}, GRPC: "10.3.0.1:7401"},
		},
	}
}

func render(t *testing.T, c Config) []byte {
	t.Helper()
	text, err := Join(c)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// decode reads every document strictly into its type. CRDs stay unstructured.
func decode(t *testing.T, manifest []byte) (all []runtime.Object) {
	t.Helper()
	strict := json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme.Scheme, scheme.Scheme, json.SerializerOptions{Yaml: true, Strict: true})
	documents := utilyaml.NewDocumentDecoder(io.NopCloser(bytes.NewReader(manifest)))
	defer documents.Close()
	buffer := make([]byte, 1<<20)
	for {
		n, err := documents.Read(buffer)
		if err == io.EOF {
			return all
		}
		if err != nil {
			t.Fatal(err)
		}
		var object runtime.Object
		if bytes.Contains(buffer[:n], []byte("\nkind: CustomResourceDefinition\n")) {
			crd := &unstructured.Unstructured{}
			_, _, err = strict.Decode(buffer[:n], nil, crd)
			object = crd
		} else {
			object, _, err = strict.Decode(buffer[:n], nil, nil)
		}
		if err != nil {
			t.Fatalf("%v in\n%s", err, buffer[:n])
		}
		all = append(all, object)
	}
}

// find returns the object of a type and name.
func find[T interface {
	runtime.Object
	metav1.Object
}](t *testing.T, all []runtime.Object, name string) T {
	t.Helper()
	for _, object := range all {
		if found, ok := object.(T); ok && found.GetName() == name {
			return found
		}
	}
	var none T
	t.Fatalf("there is no %T called %s", none, name)
	return none
}

// TestTheManifestsAreAsReviewed compares with the golden files: `go test ./agents/kubernetes/manifest -update` writes them.
func TestTheManifestsAreAsReviewed(t *testing.T) {
	joining, importing := example(), example()
	joining.Tokens = Tokens{Agent: "the agent's token\n", Relays: []string{"the first relay's token\n", "the second relay's token\n"}}
	importing.Imports, importing.ExternalMetrics = true, true
	leaving, err := LeaveCluster(joining.Cluster)
	if err != nil {
		t.Fatal(err)
	}
	for name, got := range map[string][]byte{"join": render(t, joining), "upgrade-with-imports": render(t, importing), "leave": leaving} {
		if name != "leave" {
			got = got[bytes.Index(got, []byte("apiVersion: v1\nkind: Namespace")):] // the CRDs are those of the library
		}
		path := filepath.Join("testdata", name+".yaml")
		if *update {
			if err := os.WriteFile(path, got, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(path)
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s differs (%v): look at the change, then run this test with -update:\n%s", path, err, got)
		}
		decode(t, got)
	}
}

func TestTheCRDsComeFirst(t *testing.T) {
	var names []string
	for _, object := range decode(t, render(t, example())) {
		if crd, ok := object.(*unstructured.Unstructured); ok {
			names = append(names, crd.GetName()+" "+crd.GetLabels()["multicluster.x-k8s.io/release-version"])
		} else if len(names) < 2 {
			t.Fatalf("%T comes before the CRDs", object)
		}
	}
	if want := []string{"serviceexports.multicluster.x-k8s.io v0.5.2", "serviceimports.multicluster.x-k8s.io v0.5.2"}; !slices.Equal(names, want) {
		t.Errorf("got %q, want %q", names, want)
	}
}

// TestTextStaysText: what looks like YAML in a name or a token never becomes any.
func TestTextStaysText(t *testing.T) {
	plain := len(decode(t, render(t, example())))
	for _, text := range []string{"yes", "1e3", "0x10", "~", "a: b", "x\n---\nkind: Secret\n", "'\"{[#&*!|>%@`", "{{ .Values }}", "$(POD)", "杭州"} {
		c := example()
		c.Region, c.Servers[0].Name = text, text
		c.Tokens.Agent = text
		all := decode(t, render(t, c))
		if len(all) != plain+1 {
			t.Errorf("%q makes %d objects, want %d", text, len(all), plain+1)
		}
		if got := find[*corev1.Secret](t, all, "pentad-agent-join").StringData["agent.token"]; got != text {
			t.Errorf("the token %q becomes %q", text, got)
		}
		var read relay.Config
		file := find[*corev1.ConfigMap](t, all, Relay).Data["pentad-relay-0.yaml"]
		if err := process.ParseConfig("relay.yaml", []byte(file), &read); err != nil || read.Region != text || read.Servers[0].Name != text {
			t.Errorf("the region %q becomes %q, %v", text, read.Region, err)
		}
	}
}

func TestEachRelayReadsItsConfiguration(t *testing.T) {
	all := decode(t, render(t, example()))
	files := find[*corev1.ConfigMap](t, all, Relay).Data
	set := find[*appsv1.StatefulSet](t, all, Relay)
	if len(files) != int(*set.Spec.Replicas) {
		t.Errorf("%d files for %d relays", len(files), *set.Spec.Replicas)
	}
	for i, name := range RelayNames() {
		var c relay.Config
		if err := process.ParseConfig(name, []byte(files[podOf(i)+".yaml"]), &c); err != nil {
			t.Error(err)
		}
		if c.Name != name || c.Cluster != "hz-a-k8s" || len(c.Servers) != 2 || c.Servers[1].GRPC != "10.3.0.1:7401" {
			t.Errorf("%s reads %+v", name, c)
		}
	}
}

// AgentFileOfExample is for agent_test.go, which is outside of this package because package agents imports it.
func AgentFileOfExample(t *testing.T) string {
	return find[*corev1.ConfigMap](t, decode(t, render(t, example())), Agent).Data["agent.yaml"]
}

// kubectl would replace, and later delete, the APIService of another server.
func TestNoManifestHasAnAPIServiceAndTheAgentMayWriteOnlyOne(t *testing.T) {
	c := example()
	c.ExternalMetrics = true
	leaving, err := Leave()
	if err != nil {
		t.Fatal(err)
	}
	joining := render(t, c)
	if bytes.Contains(slices.Concat(joining, leaving), []byte("kind: APIService")) {
		t.Error("a manifest has an APIService")
	}
	rule := find[*rbacv1.ClusterRole](t, decode(t, joining), "pentad-agent-external-metrics").Rules[0]
	if !slices.Equal(rule.ResourceNames, []string{kubernetes.APIServiceName}) {
		t.Errorf("the agent may write %q, want %s", rule.ResourceNames, kubernetes.APIServiceName)
	}
}

// TestOnlyImportsNeedRightsToWrite beside those for the agent's own objects, conditions and events.
func TestOnlyImportsNeedRightsToWrite(t *testing.T) {
	writes := func(imports, entries bool) (all []string) {
		c := example()
		c.Imports, c.ServiceEntries = imports, entries
		for _, rule := range find[*rbacv1.ClusterRole](t, decode(t, render(t, c)), Agent).Rules {
			if !slices.Contains(rule.Verbs, "get") && !slices.Equal(rule.Verbs, []string{"list", "watch"}) {
				all = append(all, strings.Join(rule.Verbs, ",")+" "+strings.Join(rule.Resources, ","))
			}
			if slices.Contains(append(rule.Verbs, rule.Resources...), "*") {
				t.Errorf("%v has a wildcard", rule)
			}
		}
		return all
	}
	without := []string{
		"patch serviceexports/status", "patch grpcroutes/status,httproutes/status", "create,patch events", "create tokenreviews", "list,watch,create,patch configmaps",
	}
	if got := writes(false, false); !slices.Equal(got, without) {
		t.Errorf("without imports: %q, want %q", got, without)
	}
	if got, want := writes(false, true), append(without, "list,watch,create,patch,delete serviceentries"); !slices.Equal(got, want) {
		t.Errorf("with ServiceEntries: %q, want %q", got, want)
	}
	with := append(without, "create,patch,delete services", "create,patch,delete endpointslices", "create,patch,delete serviceimports",
		"patch serviceimports/status")
	if got := writes(true, false); !slices.Equal(got, with) {
		t.Errorf("with imports: %q, want %q", got, with)
	}
}

// TestPodsAreReplacedWhenTheyMustReadAgain, and only then.
func TestPodsAreReplacedWhenTheyMustReadAgain(t *testing.T) {
	templates := func(change func(*Config)) (agent, relays string) {
		c := example()
		change(&c)
		all := decode(t, render(t, c))
		return find[*appsv1.Deployment](t, all, Agent).Spec.Template.String(), find[*appsv1.StatefulSet](t, all, Relay).Spec.Template.String()
	}
	agent, relays := templates(func(*Config) {})
	if a, r := templates(func(c *Config) { c.Imports = true }); a != agent || r != relays {
		t.Error("new rights replace pods")
	}
	if a, r := templates(func(c *Config) { c.Tokens.Agent = "new" }); a == agent || r != relays {
		t.Errorf("a new token of the agent: agent replaced %t, relays replaced %t", a != agent, r != relays)
	}
	if a, r := templates(func(c *Config) { c.Servers = c.Servers[1:] }); a == agent || r == relays {
		t.Errorf("another list of servers: agent replaced %t, relays replaced %t", a != agent, r != relays)
	}
}

func TestBadConfigurationsAreRefused(t *testing.T) {
	for want, change := range map[string]func(*Config){
		"cluster: must not be empty":                   func(c *Config) { c.Cluster = "" },
		"region: must not be empty":                    func(c *Config) { c.Region = "" },
		"servers: must name at least one":              func(c *Config) { c.Servers = nil },
		`servers[1].grpc: "10.3.0.1" is not host:port`: func(c *Config) { c.Servers[1].GRPC = "10.3.0.1" },
		`image: "a b" is not the name of an image`:     func(c *Config) { c.Image = "a b" },
		"tokens: 1 are for relays: must be 2":          func(c *Config) { c.Tokens.Relays = []string{"one"} },
	} {
		c := example()
		change(&c)
		if _, err := Join(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestImagesAreNamedByVersion(t *testing.T) {
	for other, want := range map[string]string{
		"pentad": "pentad:2.0.0", "pentad:1.0.0": "pentad:2.0.0", "registry.example:5000/ops/pentad": "registry.example:5000/ops/pentad:2.0.0",
		"registry.example:5000/ops/pentad:1.0.0": "registry.example:5000/ops/pentad:2.0.0",
	} {
		if got, err := ImageOf(other, "2.0.0"); err != nil || got != want || ValidateImage(got) != nil {
			t.Errorf("%s: got %s, %v, want %s", other, got, err, want)
		}
	}
	if _, err := ImageOf("pentad@sha256:"+strings.Repeat("0", 64), "2.0.0"); err == nil {
		t.Error("a digest is taken for another version")
	}
	for _, wrong := range []string{"", "Pentad", "pentad:", "pentad@sha256:12", "https://registry.example/pentad", "pentad\n", strings.Repeat("a", 600)} {
		if ValidateImage(wrong) == nil {
			t.Errorf("%q is taken", wrong)
		}
	}
	if err := ValidateImage(DefaultImage("0.0.0-dev.0123456789ab")); err != nil {
		t.Error(err)
	}
}
