package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"time"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/internal/tooling/image"
	"pentad.dev/pentad/internal/tooling/kind"
	"pentad.dev/pentad/process"
)

// Dev implements `pentad dev`.
type Dev struct{ cfg Config }

// New refuses an invalid configuration before it starts or changes anything.
func New(cfg Config) (*Dev, error) {
	if err := system.NeedUnix("pentad dev"); err != nil {
		return nil, &process.UsageError{Err: err}
	}
	if cfg.Kind != nil && cfg.ImageArchive == "" && runtime.GOOS != "linux" {
		return nil, process.Usagef("--kind: the clusters need a Linux build of Pentad: pass its image with --image-archive")
	}

	if _, err := cfg.estate(); err != nil {
		return nil, err
	}
	if cfg.Estate == BankEstate {
		return nil, process.Usagef("estate: %q is only for drills: run pentad drill --story postgres, or name a file", cfg.Estate)
	}
	if cfg.Data == "" {
		return nil, process.Usagef("data folder: must not be empty")
	}
	if cfg.Kind != nil {
		if err := cfg.Kind.checkImages(); err != nil {
			return nil, err
		}
		cfg.Listen = cmp.Or(cfg.Listen, ListenKind)
	}
	if err := checkListen(cfg.Listen); err != nil {
		return nil, err
	}
	if cfg.ImageArchive != "" {
		if cfg.Listen == "" {
			return nil, process.Usagef("--image-archive: only clusters need an image: add --kind or --listen")
		}
		if _, err := image.NameIn(cfg.ImageArchive); err != nil {
			return nil, process.Usagef("--image-archive: %w", err)
		}
	}
	if cfg.Envoy == NoEnvoy {
		cfg.Envoy = ""
	}
	if cfg.Envoy != "" {
		if _, err := exec.LookPath(cfg.Envoy); err != nil {
			return nil, process.Usagef("--envoy or PENTAD_ENVOY: %w: name Envoy's executable, or %s", err, NoEnvoy)
		}
	}
	return &Dev{cfg: cfg}, nil
}

// Run starts the estate, prints where everything is, and stops it in order when ctx ends. If a process ends before that, Run
// reports it and does not restart it. Meanwhile it answers Do and Processes.
func (d *Dev) Run(ctx context.Context) error {
	if err := d.run(ctx); ctx.Err() == nil {
		return err
	}
	return nil
}

func (d *Dev) run(ctx context.Context) error {
	if d.cfg.Kind != nil || d.cfg.Listen == ListenKind {
		if err := (kind.Driver{}).Check(ctx); err != nil {
			return &process.UsageError{Err: err}
		}
	}
	ended := make(chan Event, 100)
	cfg := d.cfg
	cfg.Lookups = true
	cfg.LocalRegistries = true
	cfg.isolation = true
	cfg.signing = true
	cfg.Notify = func(e Event) {
		if e.State == StateExited {
			select {
			case ended <- e:
			default: // it is in the log, too
			}
		}
	}
	site, err := lock(cfg)
	if err != nil {
		return err
	}
	defer site.Close()
	if err := site.claimMembers(ctx); err != nil {
		return err
	}
	if cfg.Kind != nil {
		defer func() {
			fmt.Fprintf(cfg.Out, "stopping the kind clusters. The same command resumes; this one deletes them:\n  %s\n", site.devCommand("delete"))
			site.members.stop(cfg.Out)
		}()
	}
	if err := site.prepareClusters(ctx); err != nil {
		return err
	}
	if err := site.prepare(); err != nil {
		return err
	}
	if cfg.Kind != nil {
		stopFront, err := site.serveFront()
		if err != nil {
			return err
		}
		defer stopFront()
	}
	control, err := serveControl(site, uint32(os.Geteuid()))
	if err != nil {
		return err
	}
	defer control.stop()
	fmt.Fprintf(cfg.Out, "starting %d processes, data in %s\n", len(site.supervisor.Names()), site.cfg.Data)
	if err := site.upWithClusters(ctx); err != nil {
		site.Down()
		return err
	}
	if err := site.awaitLevel(ctx); err != nil {
		site.Down()
		return err
	}
	link, stopConsole, err := site.ServeConsole()
	if err != nil {
		site.Down()
		return err
	}
	defer stopConsole()
	control.up.Store(true)
	site.directions()
	fmt.Fprintf(cfg.Out, "\nSee it in the console (the link works once; `pentad console` prints another):\n%s\n", link)
	for {
		select {
		case e := <-ended:
			fmt.Fprintf(cfg.Out, "%s ended (%s). Its log is %s. To start it again:\n  %s\n",
				e.Process, e.Detail, site.path("logs", e.Process+".log"), site.devCommand("start "+e.Process))
		case <-ctx.Done():
			fmt.Fprintf(cfg.Out, "\nstopping, the data stays in %s\n", site.cfg.Data)
			begun := time.Now()
			control.stop()
			site.Down()
			fmt.Fprintf(cfg.Out, "stopped after %.1f s\n", time.Since(begun).Seconds())
			return nil
		}
	}
}

// prepareClusters provides the image, the kind clusters and the servers' address. The address comes last, because kind creates its
// network with its first cluster.
func (s *Site) prepareClusters(ctx context.Context) (err error) {
	if s.cfg.Listen == "" {
		return nil
	}
	if s.image, err = s.prepareImage(); err != nil {
		if s.cfg.Kind != nil {
			return err
		}
		fmt.Fprintf(s.cfg.Out, "warning: clusters need an image to join: %v\n", err)
	}
	if s.cfg.Kind != nil {
		err := step(s.cfg.Out, "starting a kind cluster in each region", func(waiting func(error)) error {
			waiting(errors.New("waiting for Kubernetes (the first time, kind also downloads its node image)"))
			if err := s.members.up(ctx); err != nil {
				return err
			}
			return s.connectMembers(ctx)
		})
		if err != nil {
			return err
		}
	}
	s.host, err = findHost(ctx, s.cfg.Listen)
	return err
}

// upWithClusters is Up that returns when clusters can join, and the estate's own kind clusters have done so.
func (s *Site) upWithClusters(ctx context.Context) error {
	if err := s.Up(ctx); err != nil || s.cfg.Listen == "" {
		return err
	}
	err := step(s.cfg.Out, "announcing the servers at "+s.host.Advertise, func(waiting func(error)) error {
		return until(ctx, waiting, s.announced)
	})
	if err != nil || s.cfg.Kind == nil {
		return err
	}
	return s.joinMembers(ctx)
}
