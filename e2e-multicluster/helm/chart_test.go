package helm

import (
	"cmp"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/suite"
)

func helm(t testing.TB) string {
	program := cmp.Or(os.Getenv("PENTAD_HELM"), "helm")
	suite.Need(t, suite.Command(program, "helm, or set PENTAD_HELM=$(tools/helm.sh)"))
	path, err := exec.LookPath(program)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// guideBlock returns the guide's first code block that contains a text.
func guideBlock(t testing.TB, text string) string {
	t.Helper()
	guide, err := os.ReadFile("../../docs/guides/run/helm-servers.md")
	if err != nil {
		t.Fatal(err)
	}
	for i, part := range strings.Split(string(guide), "```") {
		if _, block, _ := strings.Cut(part, "\n"); i%2 == 1 && strings.Contains(block, text) {
			return block
		}
	}
	t.Fatalf("the guide has no block with %q", text)
	return ""
}

// render renders the chart for the first of the guide's five servers.
func render(t *testing.T, set string) (string, error) {
	cmd := exec.CommandContext(t.Context(), helm(t), "template", "../../ops/charts/pentad-server", "--kube-version", "1.34.0", "-f", "-", "--set", "name=hz-a,"+set)
	cmd.Stdin = strings.NewReader(guideBlock(t, "servers:"))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// objects renders the chart, and returns the objects of one kind. An unknown field fails the test.
func objects[T any](t *testing.T, kind, set string) (all []T) {
	t.Helper()
	out, err := render(t, set)
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for document := range strings.SplitSeq(out, "\n---") {
		if strings.Contains(document, "\nkind: "+kind+"\n") {
			var object T
			if err := yaml.UnmarshalStrict([]byte(document), &object); err != nil {
				t.Fatal(err)
			}
			all = append(all, object)
		}
	}
	return all
}

const certManager = "certificates.certManager.enabled=true,certificates.certManager.domain=pentad.example"

const console = "servers[0].console=a.example:443,servers[1].console=b.example:7405,console.clientSecretName=client," +
	"config.issuers[0].issuer.url=https://sso.example,config.issuers[0].issuer.audiences[0]=pentad-console,config.issuers[0].claimMappings.username.claim=email"

func TestTheConsoleGetsItsPortAndSecrets(t *testing.T) {
	out, err := render(t, console)
	for _, want := range []string{"port: 443, targetPort: console", "{port: 7405}", "containerPort: 7405", "path: console.key", "path: console.secret"} {
		if err != nil || !strings.Contains(out, want) {
			t.Fatalf("want %q, got (%v):\n%s", want, err, out)
		}
	}
}

func TestTheServerAcceptsTheChartsConfiguration(t *testing.T) {
	const unusual = "name=on,servers[0].name=on,servers[0].region=no,servers[0].api=[fd00::1]:443"
	for set, holds := range map[string]func(server.Config) bool{
		"": func(c server.Config) bool {
			return len(c.Servers) == 5 && c.Join == nil && c.NewEstateUntil.Year() == 2027 && c.Advertise.Join == "10.1.0.1:7404"
		},
		console: func(c server.Config) bool {
			return c.Console.URL == "https://a.example" && slices.Equal(c.Console.Others, []string{"https://b.example:7405"})
		},
		unusual: func(c server.Config) bool {
			return c.Name == "on" && c.Region == "no" && c.Advertise.API == "[fd00::1]:443"
		},
		"joinTokenSecret=join":       func(c server.Config) bool { return c.Join != nil },
		"config.signing.validity=1h": func(c server.Config) bool { return c.Signing.Validity.Duration == time.Hour },
		"config.deadAfter=0s":        func(c server.Config) bool { return c.DeadAfter.Duration == 0 },
		"name=x,servers[5].name=x,servers[5].region=x,servers[5].center=x,servers[5].raft=x:1,servers[5].grpc=x:2,servers[5].api=x:3": func(c server.Config) bool {
			return c.Signing == nil && c.Listen.Join == ""
		},
	} {
		file := objects[corev1.ConfigMap](t, "ConfigMap", set)[0].Data["server.yaml"]
		var config server.Config
		if err := process.ParseConfig("server.yaml", []byte(file), &config); err != nil || !holds(config) {
			t.Errorf("--set %s gives (%v):\n%s", set, err, file)
		}
	}
}

func TestWrongValuesAreRefusedByName(t *testing.T) {
	for set, want := range map[string]string{
		"name=hz-c":                                     `name: "hz-c" must be one of the names in servers: [hz-a hz-b`,
		"servers[1].name=hz-a":                          `servers[1].name: "hz-a" must differ from servers[0].name`,
		"servers[1].raft=10.1.0.1:7400":                 "must differ from servers[0].raft",
		"servers[1].raft=10.2.0.1":                      "raft",
		"servers[1].api=a:70000":                        "at most 65535",
		"servers[1].grpc=a.b.svc.clusterset.local:7401": "works without Pentad",
		"service.type=":                                 "service.type: must say",
		"servers[0].console=a.example:443":              "must be one of config.issuers[0].issuer.audiences",
		"server.replicas=3":                             "replicas",
		"config.dataDir=/tmp":                           "dataDir",
		"newEstateUntil=tomorrow":                       "newEstateUntil",
		"newEstateUntil=null":                           "newEstateUntil",
		"certificates.certManager.enabled=true":         "trust domain",
		certManager + ",certificates.certManager.raftIssuerRef.name=pentad-identities": "give Raft its own CA",
	} {
		if out, err := render(t, set); err == nil || !strings.Contains(out, want) {
			t.Errorf("--set %s: want a refusal with %q, got:\n%s", set, want, out)
		}
	}
}

func TestNodePortsAreThoseOfTheAddresses(t *testing.T) {
	ports := objects[corev1.Service](t, "Service", "service.type=NodePort,servers[0].raft=nodes.example:30400")[0].Spec.Ports
	if !slices.ContainsFunc(ports, func(p corev1.ServicePort) bool { return p.NodePort == 30400 && p.TargetPort.StrVal == "raft" }) {
		t.Errorf("got the ports %+v, want node port 30400 for Raft", ports)
	}
}

func TestThePodMountsWhatCertManagerIssues(t *testing.T) {
	var issued, mounted []string
	for _, certificate := range objects[map[string]any](t, "Certificate", certManager) {
		spec, _ := certificate["spec"].(map[string]any)
		name, _ := spec["secretName"].(string)
		issued = append(issued, name)
	}
	for _, source := range objects[appsv1.StatefulSet](t, "StatefulSet", certManager)[0].Spec.Template.Spec.Volumes[1].Projected.Sources[1:] {
		mounted = append(mounted, source.Secret.Name)
	}
	if len(issued) != 3 || !slices.Equal(issued, mounted) {
		t.Errorf("cert-manager issues %v, the pod mounts %v", issued, mounted)
	}
}

func TestTheSameValuesGiveTheSameObjects(t *testing.T) {
	const set = certManager + ",monitoring.enabled=true,monitoring.labels.release=prometheus"
	first, err := render(t, set)
	if second, _ := render(t, set); err != nil || first != second || !strings.Contains(first, "release: prometheus") || strings.Contains(first, "helm.sh/hook") {
		t.Errorf("got (%v):\n%s\nand then:\n%s", err, first, second)
	}
}

func TestTheVolumeIsExcludedFromVelerosBackups(t *testing.T) {
	spec := objects[appsv1.StatefulSet](t, "StatefulSet", "")[0].Spec
	claim, pod := spec.VolumeClaimTemplates[0], spec.Template
	if claim.Labels["velero.io/exclude-from-backup"] != "true" || pod.Annotations["backup.velero.io/backup-volumes-excludes"] != claim.Name {
		t.Errorf("the claim has the labels %v, and the pod has the annotations %v", claim.Labels, pod.Annotations)
	}
}

func TestTheServersPodFitsOpenShiftAndTakesFurtherContainers(t *testing.T) {
	const extra = "server.extraContainers[0].name=dns,server.extraContainers[0].image=dns,server.extraVolumes[0].name=cloud"
	pod := objects[appsv1.StatefulSet](t, "StatefulSet", "openShift=true,"+extra)[0].Spec.Template.Spec

	security := pod.SecurityContext
	if security.RunAsUser != nil || security.RunAsGroup != nil || security.FSGroup != nil || !*security.RunAsNonRoot {
		t.Errorf("got %+v, want no ids and no root", security)
	}
	if len(pod.Containers) != 2 || pod.Volumes[len(pod.Volumes)-1].Name != "cloud" {
		t.Errorf("got %+v, want the further container and its volume", pod)
	}
}
