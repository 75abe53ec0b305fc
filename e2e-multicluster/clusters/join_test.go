//go:build linux && e2e

package clusters

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/estate"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/processes"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
	"pentad.dev/pentad/e2e-multicluster/netns"
	"pentad.dev/pentad/internal/tooling/kind"
	"pentad.dev/pentad/process"
)

const pentadImage = "pentad.test/pentad:1"

// federation is running servers, and what joins a cluster to them.
type federation struct {
	*world
	*estate.Estate
	api        *client.Client
	kubeconfig string
}

// federate starts a server in each of these centers, which pods reach, and gives the clusters Pentad's image.
func (w *world) federate(places ...process.Place) *federation {
	w.Helper()
	dir, err := os.MkdirTemp("", "pentad-estate-")
	w.must(err)
	f := &federation{world: w}
	binary := os.Getenv("PENTAD_BINARY")
	config := estate.Config{Binary: cmp.Or(w.servers, binary), Dir: dir, Expected: places, Join: true, SignedValidity: cmp.Or(w.validity, signedValidity)}
	if w.onKind() {
		config.Address = w.machine()
	}
	f.Estate, err = estate.New(config)
	w.must(err)
	w.Cleanup(func() {
		if err := f.Estate.Close(); err != nil {
			w.Error(err)
		}
		if w.Failed() {
			w.Logf("the servers' logs are in %s", dir)
			return
		}
		w.must(os.RemoveAll(dir))
	})
	for _, s := range f.Servers() {
		if !w.onKind() {
			w.must(s.Host.IP(fmt.Sprintf("route add default via %s", netns.HubAddress())))
		}
	}
	w.must(f.Estate.Start())
	f.kubeconfig, err = f.WriteKubeconfig(f.Servers()...)
	w.must(err)
	f.api, err = f.Client(10 * time.Second)
	w.must(err)
	w.Cleanup(f.api.Close)
	for _, p := range places {
		center := &v1alpha1.Center{ObjectMeta: metav1.ObjectMeta{Name: p.Center}, Spec: v1alpha1.CenterSpec{Region: p.Region}}
		w.must(kube.Until(w.within(), func() error {
			_, err := f.api.Centers().Create(w.Context(), center, metav1.CreateOptions{})
			if apierrors.IsAlreadyExists(err) { // by an attempt whose answer was lost
				return nil
			}
			return err
		}))
	}
	archive := filepath.Join(dir, "pentad.tar")
	w.must(kube.WriteImage(archive, pentadImage, binary))
	w.must(w.each(func(ctx context.Context, c providers.Cluster) error { return c.Load(ctx, archive) }))
	return f
}

func (w *world) onKind() bool {
	_, is := w.Provider.(*processes.Provider)
	return !is
}

// machine returns the address at which pods reach the test's process.
func (w *world) machine() netip.Addr {
	w.Helper()
	if !w.onKind() {
		return processes.Hub
	}
	host, err := kind.Driver{}.Host(w.within())
	w.must(err)
	address, err := netip.ParseAddr(host.Advertise)
	if err != nil {
		w.Fatal("Docker's engine runs in a VM, so this test can't reach pods: use an engine that runs on this machine")
	}
	return address
}

// each does something in all clusters at the same time.
func (w *world) each(do func(context.Context, providers.Cluster) error) error {
	var all errgroup.Group
	ctx := w.within()
	for _, c := range w.clusters {
		all.Go(func() error {
			if err := do(ctx, c); err != nil {
				return fmt.Errorf("cluster %s: %w", c.Name(), err)
			}
			return nil
		})
	}
	return all.Wait()
}

// printed runs a command of `pentad cluster`, and returns what it prints for kubectl.
func (f *federation) printed(ctx context.Context, args ...string) (string, error) {
	out, said, status, err := f.Command(ctx, append([]string{"cluster"}, append(args, "--kubeconfig", f.kubeconfig)...)...)
	if err == nil && status != 0 {
		err = fmt.Errorf("pentad cluster %q: status %d: %s", args, status, said)
	}
	return out, err
}

// join does what docs/guides/run/clusters.md tells an administrator to do, and waits until the cluster is connected and its relays are ready.
func (f *federation) join(ctx context.Context, c providers.Cluster, center string, options ...string) error {
	if err := f.install(ctx, c, center, options...); err != nil {
		return err
	}
	return kube.Until(ctx, func() error { return f.connected(ctx, c.Name()) })
}

// install is join without the wait for the Cluster's condition, which comes some seconds later.
func (f *federation) install(ctx context.Context, c providers.Cluster, center string, options ...string) error {
	text, err := f.printed(ctx, append([]string{"join", c.Name(), "--center", center, "--export", "default", "--image", pentadImage}, options...)...)
	if err != nil {
		return err
	}
	if err := c.Apply(ctx, text); err != nil {
		return err
	}
	if err := c.WaitDeployment(ctx, manifest.Namespace, manifest.Agent); err != nil {
		return err
	}
	for i := range manifest.RelayNames() {
		if err := c.WaitPod(ctx, manifest.Namespace, fmt.Sprintf("%s-%d", manifest.Relay, i)); err != nil {
			return err
		}
	}
	return nil
}

func (f *federation) connected(ctx context.Context, name string) error {
	cluster, err := f.api.Clusters().Get(ctx, name, metav1.GetOptions{})
	if err == nil && !meta.IsStatusConditionTrue(cluster.Status.Conditions, v1alpha1.ConditionConnected) {
		err = fmt.Errorf("cluster %s is not connected: %+v", name, cluster.Status.Conditions)
	}
	return err
}

// catalog waits until what a server knows of the service orders is right: all of its endpoints, and how each cluster is heard. Clusters
// that aren't named are live.
func (f *federation) catalog(at *client.Client, endpoints int, liveness map[string]string) {
	f.Helper()
	f.must(kube.Until(f.within(), func() error {
		service, err := at.Service(f.Context(), "orders.default", client.Page{})
		if err != nil {
			return err
		}
		got := map[string]string{}
		for _, e := range service.Exports {
			if e.Liveness != answers.Live {
				got[e.Cluster] = e.Liveness
			}
		}
		if service.Total != endpoints || !maps.Equal(got, liveness) {
			return fmt.Errorf("the catalog has %d endpoints, want %d; not live are %v, want %v", service.Total, endpoints, got, liveness)
		}
		return nil
	}))
}
