package dns

import (
	"context"
	"log/slog"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/agents/intent"
	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/federation/identity/revocation"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/process"
)

// Names of listeners. A supervisor that passes listeners uses these names.
const (
	dnsListener   = "dns"
	adminListener = "admin"
)

// Process is `pentad dns`: a Server with its own copy of the catalog.
type Process struct {
	config    Config
	log       *slog.Logger
	dir       *process.DataDir
	listeners process.Listeners
	identity  *identity.Source
	renewal   *join.Renewal // nil: the servers did not sign the certificate
	// intent has the revoked certificates.
	intent  *intent.Follower
	catalog *mirror.Mirror
	server  *Server
	admin   process.Admin
}

// New locks the data folder and opens the sockets. Run releases them when it returns. If New fails, it releases them itself.
func New(config Config, log *slog.Logger) (*Process, error) {
	p := &Process{config: config, log: log.With("center", config.Center, "cluster", config.Cluster)}
	var err error
	if p.identity, err = config.loadIdentity(); err != nil {
		return nil, err
	}
	if p.dir, err = process.OpenDataDir(config.DataDir, "dns "+config.Cluster+"/"+config.Name); err != nil {
		return nil, err
	}
	if err := p.assemble(); err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func (p *Process) assemble() (err error) {
	c := &p.config
	if p.listeners, err = process.Listen(map[string]string{dnsListener: c.Listen.DNS, adminListener: c.Listen.Admin}); err != nil {
		return err
	}
	listener, err := NewListener(p.listeners[dnsListener])
	if err != nil {
		return err
	}
	p.listeners[dnsListener] = listener
	metrics := process.NewMetrics()
	metrics.MustRegister(p.identity.Gauge())
	var servers []feed.Peer
	var signers []join.Server
	for _, s := range process.Nearest(c.Place, c.Servers, func(s Peer) process.Place { return s.Place }) {
		signers = append(signers, join.Server{Name: s.Name, Address: s.GRPC})
	}
	for _, s := range process.Spread(c.Place, c.Servers, func(s Peer) process.Place { return s.Place }) {
		servers = append(servers, feed.Peer{
			Name: s.Name, Address: s.GRPC, TLS: p.identity.Client(identity.RoleServer),
			Says: level.Statement{Level: level.Known, Version: process.Version()},
		})
	}
	if c.Join != nil {
		if p.renewal, err = join.NewRenewal(c.DataDir, p.identity, signers, nil, p.log, metrics); err != nil {
			return err
		}
	}
	if p.intent, err = intent.New(intent.Config{Cluster: c.Cluster, Servers: servers, Log: p.log}); err != nil {
		return err
	}
	p.catalog = mirror.New(mirror.Config{Cluster: c.Cluster, Dir: filepath.Join(p.dir.Path, "catalog"), Servers: servers, Log: p.log})
	p.server = NewServer(ServerConfig{
		Settings: c.DNS, From: tiers.From{Region: c.Region, Center: c.Center}, Catalog: p.catalog, Listener: listener, Log: p.log, Metrics: metrics,
	})
	p.admin = process.Admin{Listener: p.listeners[adminListener], Metrics: metrics, Ready: p.server.Ready, Status: p.status, Log: p.log}
	return nil
}

func (p *Process) close() {
	p.listeners.Close()
	p.dir.Close()
}

// Status is the content of the status page.
type Status struct {
	process.Place
	Version string         `json:"version"`
	Catalog *mirror.Status `json:"catalog"`
	// Certificate is nil if the servers did not sign the certificate.
	Certificate *join.Status `json:"certificate,omitempty"`
}

func (p *Process) status() any {
	return Status{Place: p.config.Place, Version: process.Version(), Catalog: p.catalog.Status(), Certificate: p.renewal.Status()}
}

// Run answers queries until ctx ends. It returns when all parts have stopped.
func (p *Process) Run(ctx context.Context) error {
	defer p.close()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return p.identity.Run(ctx, p.log) })
	group.Go(func() error { return p.renewal.Run(ctx) })
	group.Go(func() error { return p.admin.Run(ctx) })
	group.Go(func() error { return p.intent.Run(ctx) })
	group.Go(func() error {
		p.intent.Read(ctx, func(batch feed.Batch) { revocation.Apply(batch, p.identity.Register(), p.log) })
		return nil
	})
	group.Go(func() error { return p.catalog.Run(ctx) })
	group.Go(func() error { return p.server.Run(ctx) })
	return group.Wait()
}
