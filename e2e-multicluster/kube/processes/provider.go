//go:build linux

package processes

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"sync"

	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/node"
	"pentad.dev/pentad/e2e-multicluster/netns"
)

// Config says where the clusters' files are.
type Config struct {
	// Dir is a folder for data and logs.
	Dir string
	// Programs is a folder with etcd, kube-apiserver, kube-controller-manager, kube-proxy and coredns. Empty: the folder of `make e2e-deps`.
	Programs string
}

// Provider runs clusters. They share one etcd, in which each has its own prefix.
type Provider struct {
	cfg  Config
	hub  *netns.Namespace
	etcd *part

	mu       sync.Mutex
	clusters map[string]*Cluster
	started  int
	cuts     int
}

var _ kube.Provider = (*Provider)(nil)

// New starts the clusters' etcd. The test must run inside [Run].
func New(cfg Config) (_ *Provider, err error) {
	if cfg.Programs == "" {
		if cfg.Programs, err = Programs(); err != nil {
			return nil, err
		}
	}
	p := &Provider{cfg: cfg, clusters: map[string]*Cluster{}}
	if p.hub, err = openHub(); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(p.path("etcd"), 0o700); err != nil {
		return nil, err
	}
	if err := writeKey(p.path("service-accounts.key")); err != nil {
		return nil, err
	}
	if err := writeFrontProxy(p.path(frontProxyCert), p.path(frontProxyKey)); err != nil {
		return nil, err
	}
	p.etcd, err = startPart(p.hub, cfg.Programs, cfg.Dir, "etcd", "--data-dir="+p.path("etcd"),
		"--listen-client-urls="+p.etcdURL(), "--advertise-client-urls="+p.etcdURL(),
		"--listen-peer-urls=http://127.0.0.1:2380", "--initial-advertise-peer-urls=http://127.0.0.1:2380", "--initial-cluster=default=http://127.0.0.1:2380",
		"--unsafe-no-fsync", "--quota-backend-bytes=4294967296", "--log-level=warn")
	return p, err
}

func (p *Provider) path(name string) string { return filepath.Join(p.cfg.Dir, name) }

func (p *Provider) etcdURL() string { return fmt.Sprintf("http://%s:2379", Hub) }

// writeKey writes the key that signs tokens of ServiceAccounts. Clusters share it: their issuers differ.
func writeKey(file string) error {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	return os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}), 0o600)
}

var label = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// Start implements kube.Provider. Several clusters may start at once.
func (p *Provider) Start(ctx context.Context, spec kube.Spec) (kube.Cluster, error) {
	if !label.MatchString(spec.Name) {
		return nil, fmt.Errorf("cluster name %q is not a DNS label", spec.Name)
	}
	c, err := p.add(spec)
	if err != nil {
		return nil, err
	}
	if err := c.start(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("cluster %s: %w", spec.Name, err), c.Stop())
	}
	return c, nil
}

func (p *Provider) add(spec kube.Spec) (*Cluster, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.clusters[spec.Name] != nil {
		return nil, fmt.Errorf("cluster %s exists", spec.Name)
	}
	if p.started == maxClusters {
		return nil, fmt.Errorf("at most %d clusters can be started", maxClusters)
	}
	p.started++
	c := &Cluster{
		provider: p, spec: spec, number: p.started, plan: planOf(p.started), dir: p.path(fmt.Sprintf("%d-%s", p.started, spec.Name)),
		parts: map[string]*part{}, stopNode: func() {},
	}
	c.images = node.NewImages(filepath.Join(c.dir, "images"))
	p.clusters[spec.Name] = c
	return c, os.MkdirAll(c.dir, 0o755)
}

func (p *Provider) find(name string) (*Cluster, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.clusters[name]; c != nil {
		return c, nil
	}
	return nil, fmt.Errorf("there is no cluster %s", name)
}

// Cut implements kube.Provider. The test itself still reaches both clusters.
func (p *Provider) Cut(_ context.Context, a, b string) error {
	from, err := p.find(a)
	if err != nil {
		return err
	}
	to, err := p.find(b)
	if err != nil {
		return err
	}
	return p.cut(from.plan.both(), to.plan.both())
}

// CutPods loses every packet between the pods of two clusters, until Heal. They still reach the other cluster's node.
func (p *Provider) CutPods(a, b string) error {
	from, errA := p.find(a)
	to, errB := p.find(b)
	if err := errors.Join(errA, errB); err != nil {
		return err
	}
	return p.cut([]netip.Prefix{from.plan.pods}, []netip.Prefix{to.plan.pods})
}

// CutFrom loses every packet between a cluster and other addresses that the hub routes to, until Heal.
func (p *Provider) CutFrom(name string, others ...netip.Prefix) error {
	c, err := p.find(name)
	if err != nil {
		return err
	}
	return p.cut(c.plan.both(), others)
}

func (p *Provider) cut(some, others []netip.Prefix) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cuts += 2 * len(some) * len(others)
	return cutBetween(p.hub, some, others)
}

// Heal implements kube.Provider.
func (p *Provider) Heal(context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var rules []string
	for ; p.cuts > 0; p.cuts-- {
		rules = append(rules, fmt.Sprintf("rule del pref %d", cutRule))
	}
	if len(rules) == 0 {
		return nil
	}
	return p.hub.IP(rules...)
}

// Close implements kube.Provider. Logs stay in the folder.
func (p *Provider) Close() error {
	p.mu.Lock()
	var all []*Cluster
	for _, c := range p.clusters {
		all = append(all, c)
	}
	p.mu.Unlock()
	var errs []error
	for _, c := range all {
		errs = append(errs, c.Stop())
	}
	p.etcd.kill()
	return errors.Join(append(errs, p.Heal(context.Background()), closeHub(p.hub))...)
}
