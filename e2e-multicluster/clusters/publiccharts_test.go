//go:build linux && e2e

package clusters

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/process"
)

// publicManifests returns the files that tools/e2e-manifests.sh renders, and those in the directory PENTAD_MORE_MANIFESTS, by name.
func (w *world) publicManifests() map[string]string {
	const script = "../../tools/e2e-manifests.sh"
	rendered, _ := w.pipe("", "flock", script, script)

	files := map[string]string{}
	for _, directory := range []string{strings.TrimSpace(rendered), os.Getenv("PENTAD_MORE_MANIFESTS")} {
		if directory == "" {
			continue
		}
		found, err := filepath.Glob(filepath.Join(directory, "*.yaml"))
		w.must(err)
		for _, file := range found {
			files[strings.TrimSuffix(filepath.Base(file), ".yaml")] = file
		}
	}
	return files
}

// releasePublic follows the guide: it packs a manifest, and gives the cluster the printed rights and the file of Secrets.
func (d *deploying) releasePublic(name, file string) {
	d.Helper()
	secrets := filepath.Join(d.TempDir(), "secrets.yaml")
	packed, _ := d.pipe("", d.Path("pentad"), "pack", name, "-n", name, "-f", file, "--hooks", "--secrets-to", secrets)
	rights, _ := d.pipe(packed, d.Path("pentad"), "app", "rights", "-f", "-", "--create-namespaces")

	d.member(cluster1, rights, "apply -f -")
	if info, err := os.Stat(secrets); err != nil || info.Size() > 0 {
		d.member(cluster1, "", "create -f "+secrets)
	}
	d.hub(packed, "apply --server-side --field-manager=pack -f -")
}

// bindClaims says that the claims of a manifest are bound. The provider has no volume controller.
func (d *deploying) bindClaims(name, file string) {
	d.Helper()
	text, err := os.ReadFile(file)
	d.must(err)
	claims := strings.Count(string(text), "\nkind: PersistentVolumeClaim")
	if claims == 0 {
		return
	}

	list := "-n " + name + " get pvc -l pentad.dev/application -o name"
	d.memberPrints(cluster1, list, fmt.Sprintf(`^(.+\n){%d}$`, claims))
	for claim := range strings.FieldsSeq(d.member(cluster1, "", list)) {
		d.member(cluster1, "", "-n "+name+" patch "+claim+` --subresource=status --type=merge -p {"status":{"phase":"Bound"}}`)
	}
}

// The objects are the charts' own. The containers are not: see replaceContainers.
func TestPublicChartsBecomeReady(t *testing.T) {
	d := deploy(t, 1, process.Place{Region: "hangzhou", Center: cluster1})
	d.loadShop()
	d.replaceContainers(d.cluster(cluster1))

	files := d.publicManifests()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		t.Run(name, func(t *testing.T) {
			f := *d.federation
			f.world = &world{TB: t, Provider: d.Provider, clusters: d.clusters}
			d := &deploying{&f}
			if name == "ingress-nginx" {
				releaseIngressNginx(d, name, files[name])
				return
			}

			d.releasePublic(name, files[name])
			d.declare(name, "placement: {}")
			d.bindClaims(name, files[name])
			d.wait(name)
			if ready := d.hub("", "get application "+name+` -o jsonpath={.status.conditions[?(@.type=="Ready")].status}`); ready != "True" {
				t.Errorf("got Ready=%s, want True:\n%s", ready, d.pentad("app show "+name))
			}
			d.deleteNow(name)
		})
	}
}

// releaseIngressNginx checks that the chart's webhook either works or refuses nothing.
func releaseIngressNginx(d *deploying, name, file string) {
	tryIngress := func(name string) func(context.Context) (string, error) {
		return func(context.Context) (string, error) {
			out, err := d.kubectl(d.cluster(cluster1).Kubeconfig(), "", "create", "ingress", name, "--rule=/=web:80", "--dry-run=server")
			return fmt.Sprint(out, err), nil
		}
	}
	const webhook = "get validatingwebhookconfiguration ingress-nginx-admission " +
		"-o jsonpath={.webhooks[0].failurePolicy},{.webhooks[0].clientConfig.caBundle}"
	const breaks = `
overrides: [{in: {}, target: {kind: Deployment},
  patch: [{op: add, path: /spec/template/spec/containers/0/env/-, value: {name: BROKEN, value: "1"}}]}]`

	packed, _ := d.pipe("", d.Path("pentad"), "pack", name, "-n", name, "-f", file, "--hooks")
	d.hub(packed, "apply --server-side --field-manager=pack -f -")
	d.declare(name, "placement: {}"+breaks)
	d.prints("app show "+name, "pentad app rights")
	rights, said := d.pipe("", d.Path("pentad"), "app", "rights", name, "--create-namespaces", "--kubeconfig", d.kubeconfig)
	d.Log(said)
	d.member(cluster1, rights, "apply -f -")

	d.Log("a first release whose controller never starts")
	d.memberPrints(cluster1, webhook, "^Ignore,.+")
	d.matches("created", tryIngress("other-team"))

	d.Log("the next release")
	d.declare(name, "placement: {}")
	d.wait(name)
	d.memberPrints(cluster1, webhook, "^Fail,.+")
	d.matches("denied the request", tryIngress(refusedIngress))
	d.matches("created", tryIngress("other-team"))
	const hooks = " get jobs,serviceaccounts,roles,clusterroles -l app.kubernetes.io/component=admission-webhook -o name"
	d.memberPrints(cluster1, "-n "+name+hooks, "^$")

	d.deleteNow(name)
	d.matches("created", tryIngress(refusedIngress))
}
