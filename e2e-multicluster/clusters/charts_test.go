//go:build linux && e2e

package clusters

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"pentad.dev/pentad/e2e-multicluster/kube/providers"
	"pentad.dev/pentad/internal/tooling/image"
)

// chartFile returns the path of a file that tools/e2e-charts.sh installs.
func (w *world) chartFile(name string) string {
	dir, _ := w.pipe("", "flock", "../../tools/e2e-charts.sh", "../../tools/e2e-charts.sh")
	return filepath.Join(strings.TrimSpace(dir), name)
}

// loadPrograms gives all clusters an image that is made here, in the place of a public one.
func (w *world) loadPrograms(content image.Image, programs map[string]string) {
	archive := filepath.Join(w.TempDir(), "image.tar")
	w.must(image.WritePrograms(archive, content, programs))
	w.must(w.each(func(ctx context.Context, c providers.Cluster) error { return c.Load(ctx, archive) }))
	w.must(os.Remove(archive))
}

// releaseChart packs and applies a rendered chart that has hooks. The Application and its namespace have the same name.
func (d *deploying) releaseChart(name, rendered string) {
	d.Helper()
	packed, warnings := d.pipe(rendered, d.Path("pentad"), "pack", name, "-n", name, "--existing-secrets")
	if !strings.Contains(warnings, "pass --hooks") {
		d.Errorf("pack names no hook of %s:\n%s", name, warnings)
	}
	d.hub(packed, "apply --server-side --field-manager=pack -f -")
}

// deleteNow deletes an Application, and waits until its clusters have removed it.
func (d *deploying) deleteNow(name string) {
	d.Helper()
	d.pentad("app delete " + name + " --now")
	d.matches("^$", func(context.Context) (string, error) {
		return regexp.MustCompile("(?m)^" + name + "-.*").FindString(d.hub("", "get removals")), nil
	})
}

// seaweedValues replace the chart's host paths, and shorten its waits.
const seaweedValues = `
master:
  data: &claim {type: persistentVolumeClaim, size: 1Gi}
  logs: &logs {type: ""}
  readinessProbe: &probe {initialDelaySeconds: 1}
  volumeSizeLimitMB: 10
  extraArgs: [-telemetry=false]
volume:
  dataDirs: [{name: data, type: persistentVolumeClaim, size: 1Gi, maxVolumes: 20}]
  readinessProbe: *probe
filer:
  data: *claim
  logs: *logs
  readinessProbe: *probe
  s3: {enabled: true, createBuckets: [{name: orders}]}
`

// Helm installs the chart in cluster2. One Application adopts it there, and installs it in cluster1. The pods run the real program.
func runAndAdoptSeaweedFS(d *deploying) {
	const name, get = "seaweedfs", "-n seaweedfs get "
	helm := func(verb string, flags ...string) string {
		out, _ := d.pipe(seaweedValues, d.chartFile("programs/bin/helm"),
			append([]string{verb, name, d.chartFile(name), "-n", name, "-f", "-", "--kubeconfig", d.cluster(cluster2).Kubeconfig()}, flags...)...)
		return out
	}
	d.loadPrograms(image.Image{
		Name: "chrislusf/seaweedfs:4.53", Container: image.Container{Env: []string{"WEED_LEVELDB2_DIR=/data"}, WorkingDir: "/"}, Files: []image.File{{Name: "tmp/.keep"}},
	}, map[string]string{"/usr/bin/weed": d.chartFile("programs/bin/weed"), "/bin/sh": "/bin/sh"})
	d.inAll("create namespace " + name)
	d.grantNamespace(name)
	helm("install", "--no-hooks", "--wait", "--timeout=3m")
	const objects = get + "statefulsets,controllerrevisions,pods,services,configmaps,serviceaccounts,pvc" + identities
	before, empty := d.member(cluster2, "", objects), d.member(cluster1, "", objects)

	d.declare(name, "placement: {}")
	d.releaseChart(name, helm("template"))
	d.prints("app show "+name, `cluster2: .*Service/seaweedfs/seaweedfs-filer: metadata.name: .*the Helm release seaweedfs; set spec.adopt`)
	d.releaseChart(name, helm("template", "--set=filer.replicas=2"))
	d.declare(name, "placement: {}\nadopt: IfSame")
	d.prints("app show "+name, `cluster2: .*StatefulSet.apps/seaweedfs/seaweedfs-filer: spec.replicas: differs`)
	d.Log(d.pentad("app show " + name))
	d.sameLines("cluster1 while cluster2 refuses", d.member(cluster1, "", objects), empty)

	d.releaseChart(name, helm("template"))
	d.wait(name)
	d.sameLines("the adopted objects", d.member(cluster2, "", objects), before)
	const file = "/api/v1/namespaces/seaweedfs/pods/seaweedfs-filer-0:8888/proxy/greeting"
	for _, c := range d.clusters {
		d.matches(`"size":5`, func(context.Context) (string, error) {
			return d.kubectl(c.Kubeconfig(), "hello", "replace", "--raw", file, "-f", "-")
		})
	}

	claims := d.inAll(get + "pvc" + identities)
	d.Log("upgrade")
	d.releaseChart(name, helm("template", "--set=filer.dirListLimit=777"))
	d.wait(name)
	if got := d.inAll(get + "pods" + identities); strings.Count(got, "-dirListLimit=777") != 2 {
		d.Fatalf("want an upgraded filer in each cluster, got:\n%s", got)
	}
	d.memberPrints(cluster2, get+"controllerrevisions -o name", `^(.*\n){4}$`) // only the filer has a second one
	for _, c := range d.clusters {
		d.memberPrints(c.Name(), "get --raw "+file, "^hello$")
	}

	d.deleteNow(name)
	d.sameLines("what is left", d.inAll(get+"statefulsets,services,configmaps,serviceaccounts,clusterroles,clusterrolebindings -l app.kubernetes.io/name=seaweedfs -o name"), "")
	for _, c := range d.clusters {
		d.memberPrints(c.Name(), get+"pods -o name", "^$")
		d.memberPrints(c.Name(), get+"pvc -o jsonpath={.items[*].kind}{.items[*].metadata.deletionTimestamp}", "^(PersistentVolumeClaim ?){3}$")
	}
	d.sameLines("the claims", d.inAll(get+"pvc"+identities), claims)
}
