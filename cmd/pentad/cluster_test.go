package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cluster"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
)

// secretFile returns a file of a Secret in a manifest, or "".
func secretFile(t *testing.T, manifest, secret, file string) string {
	t.Helper()
	for document := range strings.SplitSeq(manifest, "\n---\n") {
		var object struct {
			Kind       string            `json:"kind"`
			Metadata   metav1.ObjectMeta `json:"metadata"`
			StringData map[string]string `json:"stringData"`
		}
		if err := yaml.Unmarshal([]byte(document), &object); err != nil {
			t.Fatalf("%v in\n%s", err, document)
		}
		if object.Kind == "Secret" && object.Metadata.Name == secret {
			return object.StringData[file]
		}
	}
	return ""
}

// redeem does with a token what the agent in the cluster does.
func (a *admin) redeem(token string) {
	a.t.Helper()
	a.write("agent.token", "%s", token)
	config := join.Config{TokenFile: filepath.Join(a.dir, "agent.token")}
	if _, err := config.Certificate(a.t.Context(), a.t.TempDir(), "agent/hz-a-k8s", slog.New(slog.DiscardHandler)); err != nil {
		a.t.Fatal(err)
	}
}

// printsForHelm tries --print with the cluster hz-a-k8s, which has joined with tokens, and with one that has keys.
func (a *admin) printsForHelm(kubeconfig string) {
	t := a.t
	upgrade := func(flags ...string) []string { return append([]string{"cluster", "upgrade", "hz-a-k8s"}, flags...) }
	demand(t, a.fails(upgrade("--print=tokens")...), "add --tokens")
	demand(t, a.fails(upgrade("--print=chart")...), "must be manifest, bare, values or tokens")
	if got := a.pentad(upgrade("--print=tokens", "--tokens", "--crds=false")...); secretFile(t, got, "pentad-agent-join", "agent.token") == "" ||
		strings.Count(got, "\nkind: ") != 2 {
		t.Errorf("want only the Secrets, got:\n%s", got)
	}
	demand(t, a.pentad(upgrade("--print=values")...), "crds: false", "repository: registry.example/pentad", `ca: ""`)

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for name, key := range map[string]any{"public.json": key.Public(), "private.json": key} {
		text, _ := jose.JSONWebKey{Key: key}.MarshalJSON()
		a.write(name, "\ufeff{\"keys\": [%s]}\r\n", text)
	}
	joining := func(flags ...string) []string {
		return append([]string{"cluster", "join", "keyed", "--center=hz-a"}, flags...)
	}
	const issuer = "--issuer=https://keyed.test"
	demand(t, a.fails(joining(issuer)...), "--issuer and --keys together")
	demand(t, a.fails(joining(issuer, "--keys=private.json")...), "--keys: private.json: keys[0] is a private")
	demand(t, a.fails(joining("--keys-from", kubeconfig)...), "use the member cluster's kubeconfig")
	demand(t, a.fails(joining("--keys-from", kubeconfig, "--keys-context=typo")...), "typo")
	values := a.pentad(joining(issuer, "--keys=public.json", "--print=values")...)
	demand(t, values, "BEGIN CERTIFICATE", "  join: ")
	if again := a.pentad("cluster", "upgrade", "keyed", "--print=values"); again != values {
		t.Errorf("join prints\n%s\nand upgrade\n%s", values, again)
	}
	if got := a.pentad(joining()...); strings.Contains(got, "kind: Secret") || !strings.Contains(got, "serviceAccountTokenFile") {
		t.Errorf("want a manifest without a Secret, got:\n%s", got)
	}
	demand(t, a.fails(joining("--print=tokens")...), "need no tokens")
}

// TestAKubernetesClusterJoinsAndLeavesByCommands, against a server process. The test takes the place of the cluster.
// updatesDespiteOtherWrites changes the cluster hz-a-k8s from a copy whose resourceVersion is outdated.
func updatesDespiteOtherWrites(t *testing.T, c *client.Client) {
	t.Helper()
	known, err := cluster.Declared(t.Context(), c, "hz-a-k8s")
	if err != nil {
		t.Fatal(err)
	}
	known.ResourceVersion = "1"
	wanted := known.DeepCopy()
	wanted.Spec.Network = "cloud"
	if err := cluster.Update(t.Context(), c, known, wanted, nil); err != nil {
		t.Fatalf("after a change of the status: %v", err)
	}
	wanted.Spec.Network = "office"
	demand(t, fmt.Sprint(cluster.Update(t.Context(), c, known, wanted, nil)), "somebody changed", "run it again")
	if got, err := cluster.Declared(t.Context(), c, "hz-a-k8s"); err != nil || got.Spec.Network != "cloud" {
		t.Errorf("want the first change, got %+v, %v", got, err)
	}
}

func TestAKubernetesClusterJoinsAndLeavesByCommands(t *testing.T) {
	t.Parallel() // before the server starts, so that the first join has to wait for the level itself

	a := newAdmin(t)
	kubeconfig, _, _ := a.startEstate()
	a.declare(kubeconfig)
	c, err := client.FromKubeconfig(kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	a.env = []string{"KUBECONFIG=" + filepath.Join(a.dir, "none") + string(filepath.ListSeparator) + kubeconfig}

	args := []string{"cluster", "join", "hz-a-k8s", "--center", "hz-a", "--export", "shop,pay", "--image", "registry.example/pentad:1.0.0"}
	tried, err := a.command(append(args, "--dry-run")...).CombinedOutput()
	if err != nil {
		t.Error(err)
	}
	demand(t, string(tried), "Nothing was changed", "kind: Cluster\n", "- pay\n", "a dry run makes no token", "kind: Deployment")
	if _, err := c.Clusters().Get(t.Context(), "hz-a-k8s", metav1.GetOptions{}); err == nil {
		t.Error("a dry run declares the cluster")
	}

	demand(t, a.fails("cluster", "join", "hz-a-k8s", "--center", "hz-b"), `center "hz-b" is not declared, only ["hz-a"]`)

	first := a.pentad(args...)
	second := a.pentad(args...)
	token := secretFile(t, second, "pentad-agent-join", "agent.token")
	if token == "" || strings.Contains(first, strings.Split(token, "\n")[4]) {
		t.Errorf("the second time the agent's token is %q, which must be a new one", token)
	}
	demand(t, second, "image: registry.example/pentad:1.0.0")
	if cluster, err := c.Clusters().Get(t.Context(), "hz-a-k8s", metav1.GetOptions{}); err != nil ||
		fmt.Sprint(cluster.Spec.Exports.NamespaceSelector.MatchExpressions[0].Values) != "[pay shop]" {
		t.Errorf("declared is %+v, %v", cluster, err)
	}
	a.redeem(token)
	demand(t, a.fails(args...), "has an agent that has connected already", "pentad cluster upgrade hz-a-k8s")

	upgrade := a.pentad("cluster", "upgrade", "hz-a-k8s")
	demand(t, upgrade, "image: registry.example/pentad:"+process.Version())
	if strings.Contains(upgrade, "stringData") {
		t.Error("an upgrade has tokens")
	}
	for _, step := range []struct {
		flag string
		want bool
	}{{"--relay-tokens=false", false}, {"--external-metrics", true}, {"--relay-tokens=false", true}, {"--external-metrics=false", false}} {
		if got := strings.Contains(a.pentad("cluster", "upgrade", "hz-a-k8s", step.flag), "externalMetrics: 0.0.0.0:7502"); got != step.want {
			t.Errorf("with %s, the agent serves external metrics: %t, want %t", step.flag, got, step.want)
		}
	}
	for _, flag := range []string{"--proxy=false", "--relay-tokens=false", "--proxy"} {
		if text := a.pentad("cluster", "upgrade", "hz-a-k8s", flag); strings.Contains(text, "userextras/") != (flag == "--proxy") {
			t.Errorf("the agent must impersonate users again only after --proxy; with %s, got:\n%s", flag, text)
		}
	}
	for _, flag := range []string{"--deploy", "--relay-tokens=false", "--deploy=false"} {
		text, want := a.pentad("cluster", "upgrade", "hz-a-k8s", flag), flag != "--deploy=false"
		if strings.Contains(text, "deploy: true") != want || strings.Contains(text, "- pentad-deployer") != want {
			t.Errorf("with %s, want the setting and the rights to deploy: %t, got:\n%s", flag, want, text)
		}
	}
	a.printsForHelm(kubeconfig)
	updatesDespiteOtherWrites(t, c)
	if secretFile(t, a.pentad("cluster", "upgrade", "hz-a-k8s", "--relay-tokens"), "pentad-relay-join", "relay-1.token") == "" {
		t.Error("the relays get no new tokens")
	}

	a.pentad("cluster", "join", "second", "--center", "hz-a")
	for range 2 {
		if got := a.pentad("cluster", "leave", "second", "--second-name"); strings.Count(got, "kind: ") != 2 || strings.Count(got, "name: pentad-imports-second") != 2 {
			t.Errorf("a second name must delete only its own policy, got\n%s", got)
		}
	}
	demand(t, a.pentad("cluster", "leave", "second"), "kind: Deployment")

	demand(t, a.fails("cluster", "leave", "hz-a-vm"), `cluster "hz-a-vm" exists already, with type VM`)
	demand(t, a.fails("cluster", "leave", "hz-a-k9s"), `cluster "hz-a-k9s" is not declared`)
	a.pentad("cluster", "leave", "hz-a-k8s", "--dry-run")
	a.pentad("cluster", "upgrade", "hz-a-k8s") // it is still there
	leave := a.pentad("cluster", "leave", "hz-a-k8s")
	demand(t, leave, "kind: Deployment", "kind: ClusterRole\n")
	for _, kind := range []string{"CustomResourceDefinition", "Namespace"} {
		if strings.Contains(leave, "kind: "+kind+"\n") {
			t.Errorf("leaving deletes the %s, with the objects of others", kind)
		}
	}
	if again := a.pentad("cluster", "leave", "hz-a-k8s"); again != leave {
		t.Errorf("the second time it prints %q", again)
	}
	demand(t, a.fails("cluster", "upgrade", "hz-a-k8s"), `cluster "hz-a-k8s" is not declared`)
	a.redeem(secretFile(t, a.pentad(args...), "pentad-agent-join", "agent.token")) // it may come back
}
