package registries

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"pentad.dev/pentad/agents/agent"
	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/writer"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/process/planted"
)

// Agent is the part of agent.Agent that owns the feeds of Registries.
type Agent interface {
	Begun() <-chan struct{}
	AddSource(name string, src source.Source) (run func(context.Context), err error)
	RemoveSource(name string)
	RegistriesKnown()
	SourceStatus(name string) (agent.SourceStatus, bool)
	ReportRegistry(name string, report *modelpb.RegistryReport) error
}

// Config is what a Manager needs.
type Config struct {
	// Estate is the trust domain, and Cluster is the agent's cluster.
	Estate, Cluster string
	// From is where the cluster is.
	From tiers.From
	// File is where the Registries are saved. MaxSaved limits its size in bytes; 0: no limit.
	File     string
	MaxSaved int
	// Settings may be nil. Then SettingsFile may name a file with them, which may appear or change at any time.
	Settings     *Settings
	SettingsFile string
	Adapters     []registry.Adapter
	Agent        Agent
	Intent       source.Intent
	// Catalog is what exports read.
	Catalog writer.Catalog
	// Active reports whether this replica may write into registries. Nil: always.
	Active  func() bool
	Network *outbound.Network
	Pace    registry.Pace
	Log     *slog.Logger

	broken breakage
}

// breakage plants bugs. Only tests set it.
type breakage struct {
	// forget doesn't read the saved Registries.
	forget planted.Fault
	// followBehind follows a server that is behind the saved Registries.
	followBehind planted.Fault
	// anyAddress gives credentials to any address.
	anyAddress planted.Fault
}

// Validate returns an error that lists every wrong field.
func (c Config) Validate() error {
	errs := []error{process.Required("estate", c.Estate), process.Required("cluster", c.Cluster), process.Required("file", c.File)}
	if c.Agent == nil || c.Intent == nil || c.Catalog == nil || c.Network == nil || c.Log == nil {
		errs = append(errs, errors.New("agent, intent, catalog, network and log: must not be nil"))
	}
	return errors.Join(errs...)
}

// Manager runs the Registries of one cluster.
type Manager struct {
	cfg     Config
	running sync.WaitGroup

	mu      sync.Mutex
	runners map[string]*runner
	// current says that the runners' Registries come from a server, not from the disk.
	current bool
}

// New returns an error if the configuration is wrong.
func New(cfg Config) (*Manager, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return &Manager{cfg: cfg, runners: map[string]*runner{}}, nil
}

// Run starts the saved Registries, and follows the servers until ctx ends. No failure of a Registry ends it.
func (m *Manager) Run(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-m.cfg.Agent.Begun():
	}
	defer m.running.Wait()
	d := openDeclared(&m.cfg)
	m.set(ctx, d.inForce, false)
	m.cfg.Intent.Read(ctx, func(batch feed.Batch) {
		if d.apply(batch) {
			m.set(ctx, d.inForce, true)
		}
	})
	return nil
}

// set passes the Registries to their runners. It waits for none of them.
func (m *Manager) set(ctx context.Context, registries map[string]*v1alpha1.Registry, current bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name := range registries {
		if m.runners[name] == nil {
			r := &runner{cfg: &m.cfg, name: name, log: m.cfg.Log.With("registry", name), wake: make(chan struct{}, 1)}
			m.runners[name] = r
			m.running.Go(func() { m.drive(ctx, r) })
		}
	}
	for name, r := range m.runners {
		if r.wanted != registries[name] {
			r.wanted = registries[name]
			signal(r.wake)
		}
	}
	m.current = current
	m.checkKnown()
}

// drive is the goroutine of one Registry. It ends with ctx, or when the Registry is removed.
func (m *Manager) drive(ctx context.Context, r *runner) {
	defer r.stop()
	for {
		m.mu.Lock()
		wanted := r.wanted
		m.mu.Unlock()
		r.reconcile(ctx, wanted)
		if removed := m.reconciled(r, wanted); removed || !r.wait(ctx) {
			return
		}
	}
}

// reconciled notes the version that a runner runs now. If that is the Registry's removal, and no new Registry has its name, the runner ends.
func (m *Manager) reconciled(r *runner, version *v1alpha1.Registry) (removed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r.reached = version
	if removed = version == nil && r.wanted == nil; removed {
		delete(m.runners, r.name)
	}
	m.checkKnown()
	return removed
}

// checkKnown lets the agent empty the feeds without a source, once all Registries of a server have their sources. The caller holds the lock.
func (m *Manager) checkKnown() {
	for _, r := range m.runners {
		if r.reached != r.wanted {
			return
		}
	}
	if m.current {
		m.cfg.Agent.RegistriesKnown()
	}
}

// Status returns the last reports, by the names of their Registries. Callers must not change them.
func (m *Manager) Status() map[string]Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[string]Status{}
	for name, r := range m.runners {
		if report := r.reported.Load(); report != nil {
			all[name] = statusOf(report)
		}
	}
	return all
}
