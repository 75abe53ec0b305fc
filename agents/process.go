package agents

import (
	"context"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/agents/agent"
	"pentad.dev/pentad/agents/autoscaling"
	"pentad.dev/pentad/agents/exports"
	"pentad.dev/pentad/agents/gatewayapi"
	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/agents/intent"
	"pentad.dev/pentad/agents/istio"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/agents/mcs"
	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/agents/orders"
	"pentad.dev/pentad/agents/permits"
	"pentad.dev/pentad/agents/pods"
	"pentad.dev/pentad/agents/registries"
	"pentad.dev/pentad/agents/shifts"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/internal/foundation/storehook"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
	"pentad.dev/pentad/unitization/permit/stream"
)

// Names of listeners. A supervisor that passes listeners uses these names.
const (
	adminListener = "admin"
	grpcListener  = "grpc"
	podsListener  = "pods"

	externalMetricsListener = "externalMetrics"
)

// Process is one agent process.
type Process struct {
	config    Config
	log       *slog.Logger
	listeners process.Listeners
	identity  *identity.Source
	renewal   *join.Renewal // nil: the servers did not sign the certificate, and don't renew it
	admin     process.Admin
	agent     *agent.Agent
	intent    *intent.Follower
	mirror    *mirror.Mirror
	shifts    *shifts.Running
	reporter  *shifts.Reporter
	lookups   lookups
	revoked   revocations
	// registries runs the Registries that name the cluster.
	registries *registries.Manager
	// replica is nil in a cluster of VMs.
	replica *Replica
	// exports are those of other clusters; nil in a cluster of VMs.
	exports *exports.Follower
	// imports writes the services of other clusters into a Kubernetes cluster; nil in a cluster of VMs.
	imports *imports.Importer
	// orders and permits are nil in a cluster without stores.
	orders  *orders.Orders
	permits *permits.Hop
	// pods and authorities are nil if pods get no certificates here.
	pods        *pods.Service
	authorities *kubernetes.Authorities
	// apiService is nil in a cluster of VMs. externalMetrics is nil if the agent doesn't serve that API.
	apiService      *kubernetes.APIService
	externalMetrics *autoscaling.API
	cut             *cut.Cut
}

// New locks the data folder and opens the listeners. Run releases them when it returns. If New fails, it releases them itself. The
// agent of a Kubernetes cluster is a Replica instead.
func New(config Config, log *slog.Logger) (*Process, error) {
	if config.Kubernetes != nil {
		return nil, process.Usagef("kubernetes: the agent of a Kubernetes cluster runs as a Replica")
	}
	return newProcess(config, log.With("center", config.Center, "cluster", config.Cluster), nil)
}

// newProcess does the work of New. For the active replica of an agent, replica is not nil.
func newProcess(config Config, log *slog.Logger, replica *Replica) (_ *Process, err error) {
	p := &Process{config: config, log: log, replica: replica}
	defer func() {
		if err != nil {
			p.listeners.Close()
		}
	}()
	if p.identity, err = config.loadIdentity(); err != nil {
		return nil, err
	}
	if p.cut, err = cut.FromEnv(config.Place); err != nil {
		return nil, err
	}
	addresses := map[string]string{adminListener: config.Listen.Admin}
	if config.Listen.GRPC != "" {
		addresses[grpcListener] = config.Listen.GRPC
	}
	if config.Listen.Pods != "" {
		addresses[podsListener] = config.Listen.Pods
	}
	if config.Listen.ExternalMetrics != "" {
		addresses[externalMetricsListener] = config.Listen.ExternalMetrics
	}
	if err := p.listen(addresses); err != nil {
		return nil, err
	}
	metrics := process.NewMetrics()
	metrics.MustRegister(p.identity.Gauge())
	if p.renewal, err = p.newRenewal(metrics); err != nil {
		return nil, err
	}
	p.intent, err = intent.New(intent.Config{
		Cluster: config.Cluster, Servers: p.servers(process.Spread), Dial: p.cut.Dialer(), Log: p.log, Metrics: metrics,
	})
	if err != nil {
		return nil, err
	}
	if err := p.addStores(metrics); err != nil {
		return nil, err
	}
	if replica != nil {
		p.renewal.KeepCopy(replica.state.Save)
		p.exports, err = exports.New(exports.Config{
			Cluster: config.Cluster, Servers: p.servers(process.Spread), Intent: p.intent, Dial: p.cut.Dialer(), Log: p.log,
		})
		if err != nil {
			return nil, err
		}
	}
	if config.Listen.Pods != "" {
		p.pods = pods.New(pods.Config{
			Cluster: config.Cluster, Listener: p.listeners[podsListener], TLS: p.identity.Open(), Tokens: replica.connection,
			Programs: replica.connection,
			Signer:   join.PodSigner{Source: p.identity, Servers: p.joinServers(), Dial: p.cut.Dialer()}, Log: p.log,
		})
		p.authorities = kubernetes.NewAuthorities(replica.connection, p.identity.Authorities, replica.lease.Confirmed, p.log)
	}
	if p.agent, err = p.newAgent(metrics); err != nil {
		return nil, err
	}
	p.addMirror()
	p.addLookups(metrics)
	if err := p.addRegistries(); err != nil {
		return nil, err
	}
	metrics.MustRegister(p.registries.Collector())
	p.addShifts(metrics)
	if replica != nil {
		p.imports = imports.New(imports.Config{
			Cluster: config.Cluster, From: tiers.From{Region: config.Region, Center: config.Center}, Connection: replica.connection,
			Sinks:  []imports.Sink{mcs.NewSink(replica.connection), istio.NewSink(replica.connection)},
			Intent: p.intent, Catalog: p.mirror, OwnReady: p.agent.Ready, Active: replica.lease.Confirmed, Log: p.log,
		})
		metrics.MustRegister(p.imports.Collector())
	}
	p.admin = process.Admin{
		Listener: p.listeners[adminListener], Metrics: metrics, Ready: p.agent.Ready, Status: p.status, Log: p.log,
	}
	return p, nil
}

// addStores creates the parts that drive the cluster's members of stores and, with listen.grpc, grant them permits.
func (p *Process) addStores(metrics prometheus.Registerer) (err error) {
	p.orders, err = orders.New(orders.Config{
		Cluster: p.config.Cluster, Intent: p.intent, Identity: p.identity, Servers: p.servers(process.Nearest), Dial: p.cut.Dialer(), Log: p.log,
		Grants: func(store string) bool { return p.permits != nil && p.permits.Grants(store) },
		ReportFindings: func(store string, findings *modelpb.StoreFindings) error {
			return p.agent.ReportFindings(store, findings)
		},
		Report:     func(store string, report *modelpb.StoreReport) error { return p.agent.ReportStore(store, report) },
		StoresFile: p.config.StoresFile,
		ReportWebhook: func(store string, report []byte) error {
			return p.agent.ReportJSON(storehook.KindReport, store, report)
		},
	})
	if err != nil || p.config.Listen.GRPC == "" {
		return err
	}
	var servers []stream.Peer
	for _, s := range p.servers(process.Nearest) {
		servers = append(servers, stream.Peer{Name: s.Name, Address: s.Address, TLS: s.TLS})
	}
	p.permits, err = permits.New(permits.Config{
		Cluster: p.config.Cluster, Center: p.config.Center, Servers: servers, Listener: p.listeners[grpcListener],
		Options: p.identity.ServerOptions(identity.RoleWorkload), Dial: p.cut.Dialer(), Log: p.log, Metrics: metrics,
	})
	return err
}

func (p *Process) newAgent(metrics prometheus.Registerer) (*agent.Agent, error) {
	sources := map[string]source.Source{}
	p.addInstances(sources)
	for _, s := range p.config.Sources {
		if reads, ok := s.Settings.(*kubernetes.Settings); ok {
			reads.Connection, reads.Others = p.replica.connection, p.exports
		}
		var err error
		sources[s.Name], err = s.Settings.New(source.Environment{
			Name: s.Name, Cluster: p.config.Cluster, Intent: p.intent, Dir: p.config.DataDir, Log: p.log.With("source", s.Name),
		})
		if err != nil {
			return nil, err
		}
		if _, ok := s.Settings.(*kubernetes.Settings); ok {
			sources[s.Name] = gatewayapi.New(gatewayapi.Config{
				Cluster: p.config.Cluster, Services: sources[s.Name], Connection: p.replica.connection, Intent: p.intent, Others: p.exports,
				Own: func() *feed.Set { return p.agent.Feeds() }, Active: p.replica.lease.Confirmed, Log: p.log,
			})
		}
	}
	config := agent.Config{
		Cluster: p.config.Cluster, Center: p.config.Center, DataDir: p.config.DataDir, Sources: sources, Registries: true, Intent: p.intent,
		Servers: p.servers(process.Nearest), Relays: p.relays(), Dialer: p.cut.Dialer(), Log: p.log, Metrics: metrics,
	}
	if lease := p.replica.holds(); lease != nil {
		config.Transitions, config.GivesWay = uint64(lease.Term()), func() bool { return !lease.Confirmed() }
	}
	return agent.New(config)
}

// servers returns the configured servers in the given order, such as process.Nearest or process.Spread.
func (p *Process) servers(order func(process.Place, []Server, func(Server) process.Place) []Server) []feed.Peer {
	servers := order(p.config.Place, p.config.Servers, func(s Server) process.Place { return s.Place })
	peers := make([]feed.Peer, len(servers))
	for i, s := range servers {
		peers[i] = feed.Peer{
			Name: s.Name, Address: s.GRPC, TLS: p.identity.Client(identity.RoleServer),
			Says: level.Statement{Level: level.Known, Version: process.Version()},
		}
	}
	return peers
}

// Status is the content of the agent's status page.
type Status struct {
	process.Place
	Version string `json:"version"`
	agent.Status
	// Standby is what an inactive replica waits for. It is empty for the active one.
	Standby string `json:"standby,omitempty"`
	// Permits is nil without listen.grpc.
	Stores  *orders.Status  `json:"stores,omitempty"`
	Permits *permits.Status `json:"permits,omitempty"`
	// Catalog is nil while no part of the agent reads the catalog.
	Catalog *mirror.Status `json:"catalog,omitempty"`
	// Registries are the states of the Registries that name the cluster.
	Registries map[string]registries.Status `json:"registries,omitempty"`
	// Imports is nil in a cluster of VMs.
	Imports *imports.Status `json:"imports,omitempty"`
	// Certificate is nil if the servers did not sign the certificate.
	Certificate *join.Status `json:"certificate,omitempty"`
}

func (p *Process) status() any {
	s := Status{Place: p.config.Place, Version: process.Version(), Status: p.agent.Status(), Certificate: p.renewal.Status()}
	s.Catalog = p.mirror.Status()
	s.Registries = p.registries.Status()
	stores := p.orders.Status()
	s.Stores = &stores
	if p.permits != nil {
		held := p.permits.Status()
		s.Permits = &held
	}
	if p.imports != nil {
		imports := p.imports.Status()
		s.Imports = &imports
	}
	return s
}

// Run reads the registries and publishes their services until ctx ends. It returns when all parts have stopped.
func (p *Process) Run(ctx context.Context) error {
	defer p.listeners.Close()
	p.log.Info("the agent is running", "id", p.identity.ID().String(), "admin", p.listeners[adminListener].Addr().String())
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return p.identity.Run(ctx, p.log) })
	group.Go(func() error { return p.renewal.Run(ctx) })
	if p.config.Join.Attests() || p.config.Join != nil && p.replica != nil {
		group.Go(func() error { p.renewal.Confirm(ctx, p.config.Join, p.config.joinAddresses()); return nil })
	}
	group.Go(func() error { return p.admin.Run(ctx) })
	group.Go(func() error { return p.intent.Run(ctx) })
	group.Go(func() error { p.intent.Read(ctx, p.revoke); return nil })
	group.Go(func() error { return p.agent.Run(ctx) })
	group.Go(func() error { return p.mirror.Run(ctx) })
	p.lookups.start(ctx, group)
	group.Go(func() error { return p.registries.Run(ctx) })
	group.Go(func() error { p.intent.Read(ctx, p.shifts.Apply); return nil })
	group.Go(func() error { return p.reporter.Run(ctx) })
	group.Go(func() error { return p.runApplications(ctx) })
	group.Go(func() error { p.runEntries(ctx); return nil })
	group.Go(func() error { return p.cut.Run(ctx, p.log) })
	if p.config.HooksFile != "" {
		group.Go(func() error { p.runHooks(ctx); return nil })
	}
	if p.exports != nil {
		group.Go(func() error { return p.exports.Run(ctx) })
		group.Go(func() error { return p.imports.Run(ctx) })
		group.Go(func() error { return p.apiService.Run(ctx) })
	}
	if p.externalMetrics != nil {
		group.Go(func() error { return p.externalMetrics.Run(ctx) })
	}
	if p.pods != nil {
		group.Go(func() error { return p.pods.Run(ctx) })
		group.Go(func() error { return p.authorities.Run(ctx) })
	}
	group.Go(func() error { return p.orders.Run(ctx) })
	if p.permits != nil {
		group.Go(func() error { return p.permits.Run(ctx) })
	}
	return group.Wait()
}
