package keeper

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/internal/control/keeperhost"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
	"pentad.dev/pentad/unitization/keeper/link"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/stream"
)

// The names in the keeper's data folder.
const (
	tokenName    = "token"
	journalName  = "journal.json"
	driverName   = "driver"
	resolvedName = "resolved"
	startName    = "start"
)

// Keeper is one keeper process. Its program must call fuse.Main first in main.
type Keeper struct {
	config    Config
	log       *slog.Logger
	identity  *identity.Source
	renewal   *join.Renewal // nil without Config.Renew
	dir       *process.DataDir
	listeners process.Listeners
	metrics   process.Metrics
	// parent is the fuse that has started this process. A keeper without one has its own fuse, if it runs the server.
	parent *fuse.Parent
	fuse   *fuse.Fuse
	// permits is nil if the configuration has neither agent.permits nor relays.
	permits *permitPaths
	member  *member
	link    *link.Server
	cut     *cut.Cut
	// host is zero except in simulations.
	host keeperhost.Host
}

// New opens the data folder and the listeners, and Run closes them. command starts the database's server. It must be empty for a driver whose
// server something else manages. If New fails, it leaves nothing open. The server ends with this process: see Serve for one that goes on.
func New(config Config, command []string, log *slog.Logger) (*Keeper, error) {
	k, chosen, err := load(config, command, log)
	if err == nil {
		err = k.open(chosen, command)
	}
	if err != nil {
		return nil, err
	}
	return k, nil
}

// load is the part of New that may run beside another keeper of the same member.
func load(config Config, command []string, log *slog.Logger) (_ *Keeper, chosen driver, err error) {
	if err := config.Validate(); err != nil {
		return nil, chosen, &process.UsageError{Err: err}
	}
	if chosen, err = config.chosen(); err != nil {
		return nil, chosen, err
	}
	if err := chosen.checkCommand(command); err != nil {
		return nil, chosen, err
	}
	if config.Renew {
		if config.Certificates, err = join.Adopt(config.Certificates, config.DataDir); err != nil {
			return nil, chosen, err
		}
	}
	k := &Keeper{config: config, log: log.With("store", config.Store, "center", config.Center), metrics: process.NewMetrics()}
	if k.identity, err = config.loadIdentity(); err != nil {
		return nil, chosen, err
	}
	return k, chosen, nil
}

// open is the part of New that needs the member for itself.
func (k *Keeper) open(chosen driver, command []string) (err error) {
	defer func() {
		if err != nil {
			k.close()
		}
	}()
	config := k.config
	if k.dir, err = process.OpenDataDir(config.DataDir, "keeper "+config.Store+"."+config.Center); err != nil {
		return err
	}
	if k.cut, err = cut.FromEnv(process.Place{Center: config.Center}); err != nil {
		return err
	}
	if config.Renew {
		k.renewal, err = join.NewRenewal(config.DataDir, k.identity, join.Relays(config.Relays), k.cut.Dialer(), k.log, k.metrics)
		if err != nil {
			return err
		}
	}
	if err := k.listen(); err != nil {
		return err
	}
	if err := k.assemble(chosen, command); err != nil {
		return err
	}
	k.metrics.MustRegister(append(k.member.collectors(), k.identity.Gauge())...)
	k.link, err = link.NewServer(link.ServerConfig{
		Store: config.Store, Member: config.Center, Agent: config.Agent.Cluster, Identity: k.identity, Keeper: k.member, Log: k.log,
	})
	return err
}

func (k *Keeper) listen() (err error) {
	addresses := map[string]string{"grpc": k.config.Listen.GRPC}
	if k.config.Listen.Admin != "" {
		addresses["admin"] = k.config.Listen.Admin
	}
	if k.listeners, err = process.Listen(addresses); err != nil {
		return err
	}
	// The database's server must not think that the passed listeners are its own.
	return errors.Join(os.Unsetenv("LISTEN_FDS"), os.Unsetenv("LISTEN_FDNAMES"), os.Unsetenv("LISTEN_PID"))
}

// assemble creates the fuse, the holder of the permit, the driver and the member.
func (k *Keeper) assemble(chosen driver, command []string) (err error) {
	config := k.config
	path := func(name string) string { return filepath.Join(config.DataDir, name) }
	p := parts{
		core:    core{store: config.Store, self: config.Center, driver: chosen.name, elects: chosen.elects},
		journal: openJournal(path(journalName), k.log), resolved: path(resolvedName), startFile: path(startName), agent: "agent/" + config.Agent.Cluster,
		permits: k.newPermits(), dialPeer: k.dialPeer, log: k.log, metrics: newMetrics(),
		build: func(site fence.Site) (fence.Database, error) {
			if err := os.MkdirAll(path(driverName), 0o700); err != nil {
				return nil, err
			}
			return k.buildDriver(chosen, site)
		},
	}
	if err := k.attach(chosen, &p); err != nil {
		return err
	}
	p.permits.timer, p.command = p.fuse, command
	if p.core.mark, p.lock, err = openMark(path(tokenName)); err != nil {
		return &process.UsageError{Err: err}
	}
	if p.fuse != nil && len(config.Agent.Permits)+len(config.Relays) > 0 {
		if k.permits, err = k.dialPermits(p.permits, k.metrics); err != nil {
			return err
		}
		p.permits.client = k.permits
	}
	k.member, err = newMember(p)
	return err
}

// attach sets the parts that come from the fuse.
func (k *Keeper) attach(chosen driver, p *parts) (err error) {
	config, runsServer := fuse.Config{Folder: k.config.DataDir, Halt: chosen.halt}, chosen.dataDir != nil
	if runsServer {
		config.DataDir = chosen.dataDir()
	}
	switch {
	case k.parent != nil:
		if p.remember = k.parent.Remember; runsServer {
			p.fuse = k.parent
		}
		p.left, err = k.parent.Attach(config)
	case runsServer:
		k.fuse, err = fuse.New(config)
		p.fuse = k.fuse
	}
	return err
}

func (k *Keeper) dialPeer(m fence.Member) (peerClient, error) {
	return link.Dial(link.ClientConfig{
		Store:    k.config.Store,
		Member:   m.Name,
		Address:  m.Keeper,
		Identity: k.identity,
		Dial:     k.cut.Dialer(),
	})
}

func (k *Keeper) newPermits() *permits {
	return &permits{
		store:     k.config.Store,
		self:      k.config.Center,
		twoRelays: k.config.twoRelays(),
		clock:     permit.SystemClock(),
		log:       k.log,
		arrived:   make(chan struct{}, 1),
	}
}

func (k *Keeper) buildDriver(chosen driver, site fence.Site) (fence.Database, error) {
	site.Folder = filepath.Join(k.config.DataDir, driverName)
	db, err := chosen.build(site)
	if err != nil {
		return nil, process.Usagef("%s: %w", chosen.name, err)
	}
	return db, nil
}

// Run runs the keeper until ctx ends. It returns when the database's server and everything else has stopped.
func (k *Keeper) Run(ctx context.Context) error {
	defer k.close()
	k.log.Info("keeper started", "id", k.identity.ID().String(), "address", k.listeners["grpc"].Addr().String(), "version", process.Version())
	// Permits go on while the server stops, or the fuse would cut its clean shutdown short.
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		defer stop()
		return k.member.run(ctx)
	})
	serve := func(part func() error) {
		group.Go(func() error {
			err := part()
			if err != nil && k.parent != nil { // the keeper's own failure must not stop the database
				k.parent.Fail(err)
			}
			return err
		})
	}
	if k.parent != nil {
		group.Go(func() error {
			k.heed(ctx)
			return nil
		})
	}
	serve(func() error { return k.cut.Run(serving, k.log) })
	serve(func() error { return k.identity.Run(serving, k.log) })
	serve(func() error { return k.renewal.Run(serving) })
	serve(func() error { return k.link.Serve(serving, k.listeners["grpc"]) })
	if k.permits != nil {
		serve(func() error { return k.permits.Run(serving) })
	}
	if listener := k.listeners["admin"]; listener != nil {
		admin := process.Admin{
			Listener: listener, Metrics: k.metrics, Ready: k.member.ready, Status: k.status, Log: k.log,
			Pages: map[string]http.HandlerFunc{"/primary": healthPage(k.member.writable, "open"), "/readable": healthPage(k.member.readable, "readable")},
		}
		serve(func() error { return admin.Run(serving) })
	}
	return group.Wait()
}

// Status is the content of the keeper's status page.
type Status struct {
	Version string `json:"version"`
	// Identity is the keeper's identity, and Expires when its certificate ends.
	Identity string    `json:"identity"`
	Expires  time.Time `json:"expires"`
	// Renewal is missing unless the keeper renews its certificate.
	Renewal *join.Status `json:"renewal,omitempty"`
	// Open says that the member accepts writes. Token is the highest token that it has stored.
	Open  bool   `json:"open"`
	Token uint64 `json:"token,string"`
	// Task is the Task in force, and Obeyed says that the member has carried it out. Until then, Doing and Error may say why not.
	Task   *fence.Task `json:"task,omitempty"`
	Obeyed bool        `json:"obeyed"`
	Doing  string      `json:"doing,omitempty"`
	Error  string      `json:"error,omitempty"`
	// Maintenance is the start of the member's maintenance. It is missing outside one.
	Maintenance time.Time `json:"maintenance,omitzero"`
	// KeeperPID is the id of the keeper's own process. It changes with each reload.
	KeeperPID int `json:"keeperPid"`
	// PID is the id of the server's process, if the keeper runs one now.
	PID int `json:"pid,omitempty"`
	// Fuse is the time that the server has left unless a permit arrives. It is missing while the fuse is not set.
	Fuse string `json:"fuse,omitempty"`
	// Permit is the permit from the agent, or without agent.permits from the first of several relays, and RelayPermit the one from a relay.
	Permit      *stream.ClientStatus `json:"permit,omitempty"`
	RelayPermit *stream.ClientStatus `json:"relayPermit,omitempty"`
	Findings    fence.Findings       `json:"findings,omitzero"`
}

func (k *Keeper) status() any {
	m := k.member
	s := Status{Version: process.Version(), KeeperPID: os.Getpid(), Identity: k.identity.ID().String(), Expires: k.identity.Expires()}
	s.Renewal = k.renewal.Status()
	s.Findings, _ = m.Findings(context.Background()) // it fails only before the first check
	if m.server != nil {
		s.PID = m.server.PID()
	}
	if left, armed := m.permits.left(); armed {
		s.Fuse = left.Round(time.Millisecond).String()
	}
	if k.permits != nil {
		s.Permit, s.RelayPermit = k.permits.Paths()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s.Open, s.Token, s.Task, s.Obeyed, s.Doing = m.role.Open, m.role.Token, m.core.task, m.core.holds, m.doing()
	s.Maintenance = m.maintenanceSince()
	if m.failure != nil {
		s.Error = m.failure.Error()
	}
	return s
}

func (k *Keeper) close() {
	k.listeners.Close()
	if k.fuse != nil {
		k.fuse.Close()
	}
	if k.dir != nil {
		k.dir.Close()
	}
}
