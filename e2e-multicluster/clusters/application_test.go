//go:build linux && e2e

package clusters

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/suite"
)

// deploying is an estate whose clusters run Applications. Its methods run the commands of docs/guides/applications.
type deploying struct{ *federation }

// deploy starts a cluster in each center, with the center's name, and servers in the first centers. The agents have the role edit in the
// namespace default, whose Services are exported.
func deploy(t testing.TB, servers int, places ...process.Place) *deploying {
	return deployBuild(t, "", servers, places...)
}

// deployBuild is deploy with another executable for servers, agents and relays. Without one, they run today's.
func deployBuild(t testing.TB, executable string, servers int, places ...process.Place) *deploying {
	suite.Need(t, suite.Command("kubectl", "kubectl 1.24 or later"))
	began := time.Now()
	var specs []kube.Spec
	for _, p := range places {
		specs = append(specs, kube.Spec{Name: p.Center, Region: p.Region, Zone: p.Center})
	}
	w := &world{TB: t, Provider: providers.New(t), validity: time.Hour, servers: executable}
	w.clusters = providers.Start(t, w.Provider, specs...)
	d := &deploying{w.federate(places[:servers]...)}
	t.Cleanup(d.explainFailure)
	for _, p := range places[servers:] {
		d.hub(fmt.Sprintf("apiVersion: pentad.dev/v1alpha1\nkind: Center\nmetadata: {name: %s}\nspec: {region: %s}", p.Center, p.Region), "apply --server-side -f -")
	}

	image := pentadImage
	if executable != "" {
		image = "pentad.test/pentad:earlier"
		archive := filepath.Join(t.TempDir(), "earlier.tar")
		d.must(kube.WriteImage(archive, image, executable))
		d.must(d.each(func(ctx context.Context, c providers.Cluster) error { return c.Load(ctx, archive) }))
	}
	d.must(d.each(func(ctx context.Context, c providers.Cluster) error {
		return d.install(ctx, c, c.Name(), "--deploy", "--image", image)
	}))
	for _, c := range d.clusters {
		d.member(c.Name(), "", "create rolebinding pentad-deployer --clusterrole=edit --serviceaccount=default:pentad-deployer")
	}
	t.Logf("%d clusters have joined after %s", len(places), time.Since(began).Round(time.Second))
	return d
}

// loadShop gives all clusters shopImage. Containers of other images run this machine's programs, such as sleep.
func (d *deploying) loadShop() {
	program, err := os.Executable()
	d.must(err)
	archive := filepath.Join(d.TempDir(), "shop.tar")
	d.must(kube.WriteImage(archive, shopImage, program))
	d.must(d.each(func(ctx context.Context, c providers.Cluster) error { return c.Load(ctx, archive) }))
}

// step runs one part of a scenario, unless the regular expression in PENTAD_STEPS doesn't match its name.
func (d *deploying) step(name string, run func()) {
	d.Helper()
	if !regexp.MustCompile(os.Getenv("PENTAD_STEPS")).MatchString(name) {
		return
	}
	began := time.Now()
	d.Logf("%s: begins at %s", name, began.Format(time.TimeOnly))
	run()
	d.Logf("%s: took %s", name, time.Since(began).Round(time.Second))
}

func (d *deploying) cluster(name string) providers.Cluster {
	return d.clusters[slices.IndexFunc(d.clusters, func(c providers.Cluster) bool { return c.Name() == name })]
}

// tryPentad runs a command of pentad against the servers, and returns all that it prints. It also works during the test's cleanup.
func (d *deploying) tryPentad(input, args string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, d.Path("pentad"), append(strings.Fields(args), "--kubeconfig", d.kubeconfig)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("pentad %s: %w: %s", args, err, out)
	}
	return string(out), err
}

// pentad runs a command that must succeed.
func (d *deploying) pentad(args string) string {
	d.Helper()
	out, err := d.tryPentad("", args)
	d.must(err)
	return out
}

// prints repeats a command of pentad until its output matches a regular expression, whatever its exit status.
func (d *deploying) prints(args, want string) {
	d.Helper()
	for ctx := d.within(); ; time.Sleep(time.Second) {
		out, _ := d.tryPentad("", args)
		if regexp.MustCompile(want).MatchString(out) {
			return
		}
		if ctx.Err() != nil {
			d.Fatalf("pentad %s printed:\n%s\nwant %s", args, out, want)
		}
	}
}

// hub runs kubectl against the first server.
func (d *deploying) hub(input, args string) string {
	d.Helper()
	out, err := d.kubectl(d.kubeconfig, input, strings.Fields(args)...)
	d.must(err)
	return out
}

// member runs kubectl as the administrator of a cluster.
func (d *deploying) member(cluster, input, args string) string {
	d.Helper()
	out, err := d.kubectl(d.cluster(cluster).Kubeconfig(), input, strings.Fields(args)...)
	d.must(err)
	return out
}

// declare applies the fields of an Application other than its resources. spec is YAML.
func (d *deploying) declare(name, spec string) {
	d.Helper()
	d.hub("apiVersion: pentad.dev/v1alpha1\nkind: Application\nmetadata: {name: "+name+"}\nspec:"+strings.ReplaceAll("\n"+spec, "\n", "\n  "), "apply --server-side -f -")
}

// pack returns the Application that pentad pack makes of some objects.
func (d *deploying) pack(name, objects string) string {
	d.Helper()
	packed, _ := d.pipe(objects, d.Path("pentad"), "pack", name, "-n", "default")
	return packed
}

// release packs and applies the resources of an Application.
func (d *deploying) release(name, objects string) {
	d.Helper()
	d.hub(d.pack(name, objects), "apply --server-side --field-manager=pack -f -")
}

// wait waits until an Application is ready everywhere.
func (d *deploying) wait(name string) {
	d.Helper()
	d.pentad("app wait " + name + " --timeout 3m")
}

// until waits for a status that belongs to the Application's current spec, and returns it.
func (d *deploying) until(name, what string, is func(*v1alpha1.ApplicationStatus) bool) (status *v1alpha1.ApplicationStatus) {
	d.Helper()
	d.must(kube.Until(d.within(), func() error {
		app, err := d.api.Applications().Get(d.Context(), name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if status = &app.Status; status.ObservedGeneration != app.Generation || !is(status) {
			return fmt.Errorf("%s is not %s: %+v", name, what, *status)
		}
		return nil
	}))
	return status
}

// explainFailure logs the first Applications and the end of each agent's log if the test has failed.
func (d *deploying) explainFailure() {
	if !d.Failed() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if apps, err := d.api.Applications().List(ctx, metav1.ListOptions{}); err == nil {
		for _, app := range apps.Items[:min(len(apps.Items), 20)] {
			out, _ := d.tryPentad("", "app show "+app.Name)
			d.Logf("pentad app show %s\n%s", app.Name, out)
		}
	}
	for _, c := range d.clusters {
		pods := c.CoreV1().Pods(manifest.Namespace)
		agents, err := pods.List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + manifest.Agent})
		if err != nil {
			d.Logf("list the agents of %s: %v", c.Name(), err)
			continue
		}
		for _, agent := range agents.Items {
			text, _ := pods.GetLogs(agent.Name, &corev1.PodLogOptions{}).DoRaw(ctx)
			lines := strings.Split(string(text), "\n")
			d.Logf("%s in %s:\n%s", agent.Name, c.Name(), strings.Join(lines[max(0, len(lines)-20):], "\n"))
		}
	}
}
