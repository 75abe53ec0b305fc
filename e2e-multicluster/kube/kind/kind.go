// Package kind runs Kubernetes clusters in Docker, with the command kind (https://kind.sigs.k8s.io). While a cluster exists, the machine
// on which Docker's engine runs has a route to its pods.
package kind

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/needs"
	driver "pentad.dev/pentad/internal/tooling/kind"
)

// Command runs a program, and returns what it prints.
type Command func(ctx context.Context, program string, args ...string) (string, error)

// Config says how to start clusters.
type Config struct {
	// Dir is a directory for kubeconfigs. When a cluster stops, its logs go into a subdirectory with its name.
	Dir string
	// Command runs kind and docker. Nil: as processes of this machine.
	Command Command
	// NodeImage is the image of the nodes. Empty: the variable PENTAD_KIND_NODE_IMAGE, or else kind's default.
	NodeImage string
}

// Provider runs clusters of one node each.
type Provider struct {
	cfg    Config
	driver driver.Driver
	// prefix keeps the names of the clusters apart from those of people and of other tests. Only owner permits a deletion.
	prefix, owner string

	mu       sync.Mutex
	clusters map[string]*cluster
	cuts     map[[2]*cluster]bool
}

var _ kube.Provider = (*Provider)(nil)

// New returns a provider. Its clusters stay until it is closed, even if the test's process is killed: `kind get clusters` lists them.
func New(cfg Config) *Provider {
	cfg.NodeImage = cmp.Or(cfg.NodeImage, os.Getenv("PENTAD_KIND_NODE_IMAGE"))
	owner := strings.ToLower(rand.Text())
	return &Provider{
		cfg: cfg, driver: driver.Driver{Command: cfg.Command}, prefix: "pentad-test-" + owner[:4] + "-", owner: owner,
		clusters: map[string]*cluster{}, cuts: map[[2]*cluster]bool{},
	}
}

// Run runs a package's tests if kind and Docker are there, and returns the exit status.
func Run(tests func() int) int {
	return needs.Unless(nil, driver.Driver{}.Check(context.Background()), tests)
}

// Start implements kube.Provider. The cluster's name has at most 32 characters.
func (p *Provider) Start(ctx context.Context, spec kube.Spec) (kube.Cluster, error) {
	c, err := p.add(ctx, spec)
	if err != nil {
		return nil, fmt.Errorf("cluster %s: %w", spec.Name, err)
	}
	if err := c.start(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("cluster %s: %w", spec.Name, err), c.Stop())
	}
	return c, nil
}

// add reserves a name and address ranges.
func (p *Provider) add(ctx context.Context, spec kube.Spec) (*cluster, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.clusters[spec.Name] != nil {
		return nil, errors.New("this provider has started a cluster with that name: stop it, or choose another name")
	}
	var taken []int
	for _, c := range p.clusters {
		taken = append(taken, c.node.Number)
	}
	number, err := p.driver.FreeNumber(ctx, taken...)
	if err := errors.Join(err, os.MkdirAll(p.cfg.Dir, 0o755)); err != nil {
		return nil, err
	}
	c := &cluster{provider: p, name: spec.Name, node: &driver.Cluster{
		Driver: p.driver, Name: p.prefix + spec.Name, Owner: p.owner, Number: number, NodeImage: p.cfg.NodeImage,
		Kubeconfig: filepath.Join(p.cfg.Dir, spec.Name+".kubeconfig"), Region: spec.Region, Zone: spec.Zone,
	}}
	p.clusters[spec.Name] = c
	return c, nil
}

// Close implements kube.Provider.
func (p *Provider) Close() error {
	p.mu.Lock()
	all := maps.Clone(p.clusters)
	p.mu.Unlock()
	var errs []error
	for _, c := range all {
		errs = append(errs, c.Stop())
	}
	return errors.Join(errs...)
}
