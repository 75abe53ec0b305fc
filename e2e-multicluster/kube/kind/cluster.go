package kind

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"time"

	"pentad.dev/pentad/e2e-multicluster/kube"
	driver "pentad.dev/pentad/internal/tooling/kind"
)

type cluster struct {
	provider *Provider
	name     string
	node     *driver.Cluster

	// The provider's mutex guards these fields.
	routed  bool     // this machine has a route to the pods
	address string   // of the node, while it runs
	dropped []string // the destinations for which the node has a rule that drops packets
}

var _ kube.Cluster = (*cluster)(nil)

func (c *cluster) Name() string       { return c.name }
func (c *cluster) Kubeconfig() string { return c.node.Kubeconfig }

func (c *cluster) start(ctx context.Context) error {
	if err := c.node.Up(ctx); err != nil {
		return err
	}
	if err := c.provider.started(ctx, c); err != nil {
		return err
	}
	access, err := kube.Connect(c)
	if err != nil {
		return err
	}
	return resolve(ctx, access)
}

// until is kube.Until for checks that would take too much CPU time from a starting cluster.
func until(ctx context.Context, check func() error) error {
	return kube.Until(ctx, func() error {
		time.Sleep(500 * time.Millisecond)
		return check()
	})
}

// Load implements kube.Cluster.
func (c *cluster) Load(ctx context.Context, archive string) error { return c.node.Load(ctx, archive) }

// The kubelet runs the pods in the directory manifests.
const manifest, parked = "/etc/kubernetes/manifests/kube-apiserver.yaml", "/etc/kubernetes/kube-apiserver.yaml"

// killAPIServer ends when the node has no such process. The kubelet would let it serve open connections for 30 seconds.
const killAPIServer = `while pid=$(grep -lsx kube-apiserver /proc/[0-9]*/comm | cut -d/ -f3); [ -n "$pid" ]; do kill -KILL $pid; sleep 1; done`

// StopAPIServer implements kube.Cluster.
func (c *cluster) StopAPIServer(ctx context.Context) error {
	_, err := c.node.Exec(ctx, "sh", "-c", "mv "+manifest+" "+parked+" && "+killAPIServer)
	return err
}

// StartAPIServer implements kube.Cluster.
func (c *cluster) StartAPIServer(ctx context.Context) error {
	if _, err := c.node.Exec(ctx, "mv", parked, manifest); err != nil {
		return err
	}
	return until(ctx, func() error { return c.ready(ctx) })
}

func (c *cluster) ready(ctx context.Context) error {
	access, err := kube.Connect(c)
	if err != nil {
		return err
	}
	_, err = access.Discovery().RESTClient().Get().AbsPath("/readyz").DoRaw(ctx)
	return err
}

// Kill implements kube.Cluster.
func (c *cluster) Kill(ctx context.Context) error {
	c.provider.mu.Lock() // no other call may be changing the node's routes
	defer c.provider.mu.Unlock()
	if err := c.node.Kill(ctx); err != nil {
		return err
	}
	c.address, c.dropped = "", nil
	return errors.Join(c.node.RouteMachine(ctx, "replace"), c.provider.connect(ctx))
}

// Restart implements kube.Cluster.
func (c *cluster) Restart(ctx context.Context) error {
	if err := c.node.Up(ctx); err != nil {
		return err
	}
	return c.provider.started(ctx, c)
}

// Stop implements kube.Cluster. It saves the cluster's logs first.
func (c *cluster) Stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	p := c.provider
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.clusters[c.name] != c {
		return nil
	}
	delete(p.clusters, c.name)
	if err := c.node.Logs(ctx, filepath.Join(p.cfg.Dir, c.name)); errors.Is(err, driver.ErrNotFound) || errors.Is(err, driver.ErrForeign) {
		return nil
	} else if err != nil {
		slog.Warn("some logs were not saved", "cluster", c.name, "error", err)
	}
	var err error
	if c.routed {
		err = c.node.RouteMachine(ctx, "flush")
	}
	return errors.Join(err, c.node.Delete(ctx), p.applyCuts(ctx))
}
