package machine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/sidecar"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/keeper/link"
	"pentad.dev/pentad/unitization/permit/stream"
)

const (
	adoptService = "pentad-adopt.service"
	adoptFile    = "/etc/systemd/system/" + adoptService
	lookEvery    = time.Second
)

const adoptUnit = setup.Heading + `[Unit]
Description=Pentad: hand databases and applications over when the estate is ready for them
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=/usr/bin/pentad setup adopt
Restart=on-failure
RestartSec=5s
TimeoutStopSec=20min
KillMode=mixed

[Install]
WantedBy=multi-user.target
`

// later notes a restart that Adopt will make. The operator agrees to it now.
func (in *installation) later(text string) { in.postponed = append(in.postponed, text) }

// adoption plans the service that waits for the other machines. It must see the final files, so it is the last change.
func (in *installation) adoption(ctx context.Context) {
	if len(in.postponed) == 0 {
		return
	}

	if len(in.Changes) == 0 && showUnit(ctx, adoptService).active() {
		for _, text := range in.postponed {
			in.note("%s still waits to do this: %s. `journalctl -u %[1]s` says for what.", adoptService, text)
		}
		return
	}

	for i, text := range in.postponed {
		in.addInterrupting(text, func(ctx context.Context) error {
			if i < len(in.postponed)-1 {
				return nil
			}
			if err := (files{adoptFile: []byte(adoptUnit)}).write(); err != nil {
				return err
			}
			return systemctl(ctx, "daemon-reload", "enable "+adoptService, "restart "+adoptService)
		})
	}
}

// Adopt hands this machine's existing databases to their keepers, and its applications to pentad run. Each goes on as before until the
// estate is ready for it. Adopt returns when nothing is left to do.
func Adopt(ctx context.Context, log *slog.Logger) error {
	if err := checkMachine(); err != nil {
		return err
	}
	j, err := readJournal()
	if err != nil || j.Removing {
		return err
	}

	var group sync.WaitGroup
	errs := make([]error, len(j.Machine.Members)+len(j.Machine.Instances))
	for n, m := range j.Machine.Members {
		d := &database{Member: m, server: j.Servers[m.Database], address: j.Machine.Address}
		group.Go(func() { errs[n] = adoptDatabase(ctx, j.Machine, d, log.With("database", m.Database)) })
	}
	for n, i := range j.Machine.Instances {
		group.Go(func() {
			errs[len(j.Machine.Members)+n] = adoptApplication(ctx, i, log.With("application", i.Application))
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

// await reports true as soon as obstacle returns nil, and false if ctx ends. It logs each new obstacle.
func await(ctx context.Context, log *slog.Logger, obstacle func() error) bool {
	for last := ""; ctx.Err() == nil; backoff.Sleep(ctx, lookEvery) {
		err := obstacle()
		if err == nil {
			return true
		}
		if err.Error() != last {
			last = err.Error()
			log.Info("waiting", "reason", last)
		}
	}
	return false
}

func adoptDatabase(ctx context.Context, m setup.Machine, d *database, log *slog.Logger) error {
	done := mark("database-" + d.Database)
	if d.Number > 0 || done.is("") {
		return nil
	}

	// After an interruption, the server's own unit may be off already.
	ready := d.handedOver() || await(ctx, log, func() error {
		if err := hasQuorum(ctx, m); err != nil {
			return err
		}
		n, err := d.engine().followers(ctx)
		if standbys := len(d.Addresses) - 1; err == nil && n < standbys {
			err = fmt.Errorf("%d of %d standbys have caught up", n, standbys)
		}
		return err
	})
	if !ready {
		return nil
	}

	log.Info("restarting the database under its keeper")
	if err := d.handOver(context.WithoutCancel(ctx)); err != nil {
		return fmt.Errorf("database %s: %w", d.Database, err)
	}
	return done.set("")
}

// hasQuorum returns an error unless this machine's agent and relay work. Without them, a keeper would leave its database closed.
func hasQuorum(ctx context.Context, m setup.Machine) error {
	for _, s := range m.Services {
		var status struct {
			Permits stream.ClientStatus `json:"permits"`
		}

		switch s.Dir {
		case setup.AgentDir:
			if err := readAdmin(ctx, s.Listens[0], "/readyz", nil); err != nil {
				return fmt.Errorf("the agent is not ready: %w", err)
			}
		case setup.RelayDir:
			if err := readAdmin(ctx, s.Listens[0], "/status", &status); err != nil || status.Permits.Left <= 0 {
				return errors.New("the relay has no permit: install all machines, and run pentad setup apply")
			}
		}
	}
	return nil
}

func adoptApplication(ctx context.Context, i setup.Instance, log *slog.Logger) error {
	config := files{}
	for _, name := range []string{setup.RunDir(i.Application) + "/run.yaml", stagedDropIn(i.Application)} {
		var err error
		if config[name], err = os.ReadFile(name); err != nil {
			return err
		}
	}
	done := mark("application-" + i.Application)
	if done.is(config.digest()) && exists(dropIn(i.Unit)) {
		return nil
	}

	var run sidecar.Config
	if err := process.LoadConfig(filepath.Join(setup.RunDir(i.Application), "run.yaml"), &run); err != nil {
		return err
	}

	endBridge := func() {}
	if !exists(dropIn(i.Unit)) {
		var err error
		if endBridge, err = bridge(ctx, i.Listens[0], i.Origin); err != nil {
			return err
		}
	}
	ready := await(ctx, log, func() error { return canRun(ctx, i, run) })
	if endBridge(); !ready {
		return nil
	}

	log.Info("restarting the application under pentad run", "unit", i.Unit)
	if err := (files{dropIn(i.Unit): config[stagedDropIn(i.Application)]}).write(); err != nil {
		return err
	}
	if err := systemctl(context.WithoutCancel(ctx), "daemon-reload", "enable "+i.Unit, "restart "+i.Unit); err != nil {
		return err
	}
	return done.set(config.digest())
}

// canRun tries what pentad run will need: a map of owners from the relay, and a keeper whose database is open.
func canRun(ctx context.Context, i setup.Instance, run sidecar.Config) error {
	own, err := identity.Load(join.Newest(run.Certificates, run.DataDir))
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if !hasOpenMember(ctx, i, own) {
		return errors.New("no keeper has opened the database " + i.Database + " yet")
	}
	return hasMap(ctx, run, own)
}

func hasOpenMember(ctx context.Context, i setup.Instance, own *identity.Source) bool {
	ctx, found := context.WithCancelCause(ctx)
	defer found(nil)
	isOpen := errors.New("open")

	var group sync.WaitGroup
	for center, address := range i.Keepers {
		group.Go(func() {
			client, err := link.Dial(link.ClientConfig{Store: i.Database, Member: center, Address: address, Identity: own})
			if err != nil {
				return
			}
			defer client.Close()

			_ = client.WatchRole(ctx, func(role link.Role) { // it ends with ctx
				if role.Open {
					found(isOpen)
				}
			})
		})
	}
	group.Wait()
	return errors.Is(context.Cause(ctx), isOpen)
}

func hasMap(ctx context.Context, run sidecar.Config, own *identity.Source) error {
	cell := filepath.Base(own.ID().Name)
	g, err := guard.New(guard.Config{
		Cells:   []string{cell},
		Center:  filepath.Ext(cell)[1:],
		Service: run.Guard.Service,
		Name:    "setup",
		Relays:  []stream.Peer{{Name: "relay", Address: run.Relays[0], TLS: own.Client(identity.RoleRelay)}},
	})
	if err != nil {
		return err
	}

	ctx, stop := context.WithCancel(ctx)
	var group sync.WaitGroup
	group.Go(func() { _ = g.Run(ctx) }) // it fails only for a wrong configuration
	defer group.Wait()
	defer stop()

	for g.Ready() != nil || g.Status().Left <= 0 {
		if !backoff.Sleep(ctx, 50*time.Millisecond) {
			return errors.New("the relay doesn't know the application's unit: run pentad setup apply")
		}
	}
	return nil
}
