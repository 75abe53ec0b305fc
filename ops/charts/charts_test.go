package charts

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence/postgres"
	"pentad.dev/pentad/unitization/keeper"
)

const guide = "../../docs/guides/connect/stores/kubernetes.md"

// unusual sets each optional value, some to texts that YAML or PostgreSQL could misread.
const unusual = `
store: "on"
center: "no"
primary: "no"
members: [{center: "no", cluster: "123", host: "fd00::1"}, {center: b, cluster: b, host: 10.0.0.2}]
replication: Asynchronous
database: ""
image: {repository: r.example:5000/pentad, tag: "", digest: "sha256:0000000000000000000000000000000000000000000000000000000000000000"}
imagePullSecrets: [{name: registry}]
postgres:
  userID: 1000700000
  parameters: {max_connections: 2000000, jit: false, log_line_prefix: "it's \\ #"}
  hba: [hostssl shop shop 10.0.0.0/8 scram-sha-256]
  tlsSecret: tls
storage: {className: fast}
service: {type: LoadBalancer, annotations: {a: "1"}, externalIPs: [10.0.0.1], loadBalancerSourceRanges: [10.0.0.0/8]}
nodeSelector: {a: b}
tolerations: [{operator: Exists}]
affinity: {podAntiAffinity: {}}
priorityClassName: high
podLabels: {"y": "1"}
podAnnotations: {a: "b: c"}
`

func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := yamlfile.Default().UnmarshalStrict([]byte(text), &value); err != nil {
		t.Fatalf("%v:\n%s", err, text)
	}
	return value
}

// valuesWith returns the values of the guide's first member, with some changes in YAML.
func valuesWith(t *testing.T, changes string) Values {
	t.Helper()
	page, err := os.ReadFile(guide)
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "# orders.yaml\n")
	text, _, _ = strings.Cut(text, "```")

	values := decode[Values](t, text)
	values["center"] = "hz-a"
	merge(values, decode[Values](t, changes))
	return values
}

func render(t *testing.T, changes string) Member {
	t.Helper()
	member, err := RenderStore("shop", valuesWith(t, changes))
	if err != nil {
		t.Fatal(err)
	}
	return member
}

func helm(t *testing.T, changes string, args ...string) (string, error) {
	t.Helper()
	program := cmp.Or(os.Getenv("PENTAD_HELM"), "helm")
	suite.Need(t, suite.Command(program, "helm, or set PENTAD_HELM=$(tools/helm.sh)"))
	values, err := json.Marshal(valuesWith(t, changes))
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), program, append(args, "orders", "pentad-store", "--namespace=shop", "--values=-")...)
	cmd.Stdin = strings.NewReader(string(values))
	cmd.Env = append(cmd.Environ(), "KUBECONFIG="+os.DevNull)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func helmTemplate(t *testing.T, changes string) (string, error) {
	t.Helper()
	return helm(t, changes, "template", "--kube-version=1.34.0")
}

// byKind returns the objects of a manifest as JSON.
func byKind(t *testing.T, manifest string) map[string]string {
	t.Helper()
	documents, err := yamlfile.Default().Documents([]byte(manifest))
	if err != nil {
		t.Fatalf("%v:\n%s", err, manifest)
	}
	objects := map[string]string{}
	for _, document := range documents {
		if kind, ok := decode[Values](t, string(document.JSON))["kind"].(string); ok {
			objects[kind] = string(document.JSON)
		}
	}
	return objects
}

func podOf(t *testing.T, changes string) corev1.PodTemplateSpec {
	t.Helper()
	return decode[appsv1.StatefulSet](t, byKind(t, render(t, changes).Objects)["StatefulSet"]).Spec.Template
}

func filesOf(t *testing.T, changes string) map[string]string {
	t.Helper()
	return decode[corev1.ConfigMap](t, byKind(t, render(t, changes).Objects)["ConfigMap"]).Data
}

func TestHelmRendersTheSameObjects(t *testing.T) {
	for _, changes := range []string{"{}", "{center: sh-a, openShift: true}", unusual} {
		out, err := helmTemplate(t, changes)
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if got, want := byKind(t, render(t, changes).Objects), byKind(t, out); !maps.Equal(got, want) || len(got) != 5 {
			t.Errorf("with %s:\ngot  %v\nwant %v", changes, got, want)
		}
	}
}

func TestTheKeeperAndTheAPIAcceptWhatTheChartWrites(t *testing.T) {
	for _, changes := range []string{"{}", unusual} {
		var config keeper.Config
		if err := process.ParseConfig("keeper.yaml", []byte(filesOf(t, changes)["keeper.yaml"]), &config); err != nil {
			t.Error(err)
		}

		member := render(t, changes)
		store := decode[*v1alpha1.Store](t, member.Store)
		cluster := &v1alpha1.Cluster{Spec: v1alpha1.ClusterSpec{
			Center:    config.Center,
			Type:      v1alpha1.ClusterKubernetes,
			Workloads: []v1alpha1.ClusterWorkload{decode[v1alpha1.ClusterWorkload](t, member.Workload)},
		}}
		cluster.Name = config.Agent.Cluster
		for _, object := range []v1alpha1.Object{store, cluster} {
			v1alpha1.Default(object)
			if errs := v1alpha1.Validate(object); len(errs) > 0 {
				t.Error(errs)
			}
		}
	}
}

func TestTheFirstPrimaryGetsTheDriversRole(t *testing.T) {
	if got := filesOf(t, "{}")["setup.sql"]; !strings.Contains(got, postgres.SetupSQL) {
		t.Errorf("scripts/setup.sql must contain postgres.SetupSQL; it has:\n%s", got)
	}
}

func TestParametersAreQuoted(t *testing.T) {
	got := filesOf(t, unusual)["postgresql.conf"]
	for _, want := range []string{"max_connections = '2000000'\n", "jit = 'false'\n", `log_line_prefix = 'it''s \\ #'` + "\n"} {
		if !strings.Contains(got, want) {
			t.Errorf("postgresql.conf lacks %q:\n%s", want, got)
		}
	}
}

func TestOpenShiftChoosesTheIDs(t *testing.T) {
	if got := podOf(t, unusual).Spec.SecurityContext; *got.RunAsUser != 1000700000 || *got.FSGroup != 1000700000 {
		t.Errorf("got %v, want postgres.userID as user and group", got)
	}
	if got := podOf(t, "openShift: true").Spec.SecurityContext; got.RunAsUser != nil || got.RunAsGroup != nil || got.FSGroup != nil {
		t.Errorf("got %v, want no ids", got)
	}
}

func TestOnlyWhatTheServerReadsReplacesThePod(t *testing.T) {
	for changes, want := range map[string]bool{
		"postgres: {parameters: {work_mem: 8MB}}": true,
		"primary: sh-a": false,
		"members: [{center: hz-a, cluster: hz-a-k8s, host: a}, {center: b, cluster: b, host: b}]": false,
	} {
		if got := !reflect.DeepEqual(podOf(t, "{}"), podOf(t, changes)); got != want {
			t.Errorf("%s replaces the pod: got %t, want %t", changes, got, want)
		}
	}
}

func TestBadValuesAreRefused(t *testing.T) {
	const first = "{center: hz-a, cluster: a, host: a}"
	for changes, want := range map[string]string{
		`secret: ""`:                             "secret: must not be empty",
		`center: ""`:                             "center: must not be empty",
		"center: hz-b":                           `center: "hz-b" is no center in members`,
		"primary: hz-b":                          `primary: "hz-b" is no center in members`,
		"store: Orders":                          "store",
		"database: postgres":                     `database: "postgres" is reserved`,
		"database: a;b":                          "database",
		"replication: sync":                      "replication",
		"replicas: 2":                            "replicas",
		"postgres: {userID: 0}":                  "userID",
		"postgres: {hba: [trust]}":               "hba",
		"members: [" + first + "]":               "only one member",
		"storage: {size: big}":                   "size",
		"service: {type: NodePort}":              "type",
		"podLabels: {app.kubernetes.io/name: a}": "podLabels: the chart sets",
		"service: {type: ClusterIP}":             "has no effect",
		"postgres: {parameters: {Synchronous_Standby_Names: a}}":            "the chart or the keeper sets",
		`postgres: {parameters: {work_mem: "1\nssl = off"}}`:                "work_mem",
		"members: [" + first + ", {center: hz-a, cluster: b, host: b}]":     `members[1].center: "hz-a" is there twice`,
		"members: [" + first + ", {center: b, cluster: b, host: a}]":        `members[1].host: "a" is there twice`,
		"members: [" + first + ", {center: b, cluster: b, host: 'b:5432'}]": "host",
	} {
		if out, err := helmTemplate(t, changes); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: got the error %v with %.300q, want %q", changes, err, out, want)
		}
	}
}

func TestTheNotesHaveTheEntriesForPentad(t *testing.T) {
	out, err := helm(t, "{}", "install", "--dry-run=client")
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	member := render(t, "{}")
	_, notes, _ := strings.Cut(out, "NOTES:")
	for _, want := range []string{member.Store, member.Workload, "exec orders-0 -- sh /etc/pentad-store/initialize"} {
		if !strings.Contains(notes, want) {
			t.Errorf("the notes lack %q:\n%s", want, notes)
		}
	}
}
