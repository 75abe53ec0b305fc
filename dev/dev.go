package dev

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"time"

	"pentad.dev/pentad/process"
)

// Dev implements `pentad dev`.
type Dev struct{ cfg Config }

// New refuses an invalid configuration before it starts or changes anything.
func New(cfg Config) (*Dev, error) {
	if _, err := ReadEstate(cfg.Estate); err != nil {
		return nil, err
	}
	if cfg.Estate == BankEstate {
		return nil, process.Usagef("estate: %q is only for drills: run pentad drill --story postgres, or name a file", cfg.Estate)
	}
	if cfg.Data == "" {
		return nil, process.Usagef("data folder: must not be empty")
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
	ended := make(chan Event, 100)
	cfg := d.cfg
	cfg.Lookups = true
	cfg.LocalRegistries = true
	cfg.isolation = true
	cfg.Notify = func(e Event) {
		if e.State == StateExited {
			select {
			case ended <- e:
			default: // it is in the log, too
			}
		}
	}
	site, err := Open(cfg)
	if err != nil {
		return err
	}
	defer site.Close()
	control, err := serveControl(site, uint32(os.Geteuid()))
	if err != nil {
		return err
	}
	defer control.stop()
	fmt.Fprintf(cfg.Out, "starting %d processes, data in %s\n", len(site.supervisor.Names()), site.cfg.Data)
	if err := site.Up(ctx); err != nil {
		site.Down()
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	control.up.Store(true)
	site.directions()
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
