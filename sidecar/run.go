package sidecar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"strings"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/control/joblease"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar/internal/child"
	"pentad.dev/pentad/sidecar/internal/instance"
	"pentad.dev/pentad/sidecar/internal/runner"
	"pentad.dev/pentad/unitization/permit"
)

// maxJobName leaves room for the service in the name of the lease.
const maxJobName = 100

// ErrInterrupted means that a Program with Skip has not begun or not finished, for a reason other than its own.
var ErrInterrupted = runner.ErrInterrupted

// Main must be the first call of an executable that uses RunProgram, which starts that executable again as the program's init process.
// In any other process, Main returns at once.
func Main() { child.Main() }

// Program is what RunProgram runs.
type Program struct {
	// Command is the program and its arguments.
	Command []string
	// When replaces run.when of the configuration, unless it is empty.
	When When
	// Job names a program that runs beside the sidecar with this configuration. It uses that sidecar's certificate and its addresses of
	// stores, and opens nothing itself.
	Job string
	// Skip is for a Job that each instance starts on a schedule. If it isn't this instance's turn, RunProgram returns 0 at once.
	Skip bool
	// Signals are passed on to the program. It may be nil.
	Signals <-chan os.Signal
}

// RunProgram runs a sidecar and its program. It returns the program's exit status when that has ended by itself, or after ctx has ended.
// Call Config.Enrol first, unless the program is a Job.
func RunProgram(ctx context.Context, config Config, p Program, log *slog.Logger) (status int, err error) {
	run := *cmp.Or(config.Run, &Run{})
	if p.Job != "" {
		run = Run{When: run.When, Instance: run.Instance, StopTimeout: run.StopTimeout} // a job takes no requests
	}
	run.When = cmp.Or(p.When, run.When, Always)
	if run.Instance, err = run.instanceName(); err != nil {
		return 0, err
	}
	if err := errors.Join(run.validate(config.Guard), p.validate(run.When)); err != nil {
		return 0, &process.UsageError{Err: err}
	}
	config.Run = &run

	var s *Sidecar
	serve := (*Sidecar).Run
	if p.Job != "" {
		serve = (*Sidecar).serveJob
		s, err = openForJob(config, log)
	} else {
		s, err = openSidecar(config, nil, log)
	}
	if err != nil {
		return 0, err
	}
	return s.runProgram(ctx, p, serve)
}

func (s *Sidecar) runProgram(ctx context.Context, p Program, serve func(*Sidecar, context.Context) error) (status int, err error) {
	if s.runner, err = s.newRunner(p); err != nil {
		s.close()
		return 0, err
	}

	// The sidecar outlives the program, which needs its stores and its lease until the end.
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return serve(s, serving) })
	group.Go(func() (err error) {
		defer stop()
		status, err = s.runner.Run(ctx)
		return err
	})
	err = group.Wait()
	return status, err
}

func (p Program) validate(when When) error {
	switch {
	case len(p.Command) == 0:
		return errors.New("the program is missing: put its command after --")
	case p.Skip && p.Job == "":
		return errors.New("--skip needs --job, which names the job")
	case p.Job == "":
		return nil
	case len(p.Job) > maxJobName:
		return fmt.Errorf("--job: has %d characters: must have at most %d", len(p.Job), maxJobName)
	case when == Always:
		return errors.New("--job needs --when active or --when single")
	}
	return joblease.CheckName("--job", p.Job)
}

// leaseName keeps the jobs of two services in one unit apart.
func (p Program) leaseName(service string) string {
	if p.Job == "" {
		return service
	}
	return service + "." + p.Job
}

// openForJob opens only what a job needs. Another process has the data directory and the listeners.
func openForJob(config Config, log *slog.Logger) (_ *Sidecar, err error) {
	if config.Pod != nil {
		config.Certificates = config.folder().Files()
	}

	s := &Sidecar{config: config, log: log, metrics: process.NewMetrics()}
	if s.identity, err = config.loadIdentity(); err != nil {
		return nil, err
	}
	if s.relays, err = dialRelays(config.Relays, s.identity, log); err != nil {
		return nil, err
	}
	if err = s.openGuard(); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *Sidecar) serveJob(ctx context.Context) error {
	defer s.close()

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return s.identity.Run(ctx, s.log) })
	group.Go(func() error { return s.guard.Run(ctx) })
	return group.Wait()
}

// openInstance creates the proxy for a program that takes requests. The forwarders must exist, and the guard must not yet.
func (s *Sidecar) openInstance() {
	run := s.config.Run
	if run == nil || run.Listen == "" {
		return
	}

	stores := map[string]instance.Store{}
	for i, store := range s.config.Stores {
		if s.pod != nil {
			stores[store.Name] = podStore{s.forwarders[i], s.pod.wrapper}
		} else if !store.Shadow {
			stores[store.Name] = s.forwarders[i]
		}
	}

	c := instance.Config{
		Listener: s.listeners["run"],
		Target:   run.Target,
		Health:   run.Health,
		Host:     run.Host,
		Stores:   stores,
		Service:  s.config.Guard.Service,
		Name:     run.Instance,
		Agent:    run.Agent,
		AgentTLS: s.identity.Client(identity.RoleAgent),
		Dir:      s.config.DataDir,
		Log:      s.log,
	}
	if s.pod != nil {
		c.Started = s.pod.started
	}
	s.instance = instance.New(c)
}

func (s *Sidecar) newRunner(p Program) (*runner.Runner, error) {
	run := s.config.Run
	cell, _ := cellOf(s.identity.ID())
	c := runner.Config{
		Program:     child.Spec{Command: p.Command, Env: s.environment(cell)},
		Skip:        p.Skip,
		StopTimeout: cmp.Or(run.StopTimeout.Duration, defaultStopTimeout),
		Signals:     p.Signals,
		Log:         s.log,
	}

	if run.When != Always {
		c.Guard = s.guard
		c.Tokens = &runner.Tokens{Dir: s.config.DataDir, Stores: s.config.Stores}
	}
	if run.When == Single {
		c.Candidate = &joblease.Candidate{
			Call:      s.relays.callLeases,
			Clock:     permit.SystemClock(),
			SinceBoot: system.SinceBoot,
			Cell:      cell,
			Job:       p.leaseName(s.config.Guard.Service),
			Instance:  run.Instance,
			Scheduled: p.Skip,
		}
	}

	if s.instance != nil {
		c.Web = s.instance
	}
	if s.pod != nil {
		s.pod.adapt(&c, s.listeners["run"])
		return runner.New(c)
	}

	if s.instance != nil {
		s.inbound.count(netip.MustParseAddrPort(run.Target).Port(), 1)
	}
	if s.instance != nil && c.Candidate != nil {
		c.Candidate.Address = run.Listen
	}
	return runner.New(c)
}

// environment tells the program its cell, and the address of each store.
func (s *Sidecar) environment(cell string) (env []string) {
	if cell != "" {
		env = append(env, "PENTAD_CELL="+cell)
	}

	variable := strings.NewReplacer("-", "_", ".", "_")
	for _, store := range s.config.Stores {
		env = append(env, "PENTAD_STORE_"+strings.ToUpper(variable.Replace(store.Label()))+"="+store.Listen)
	}
	return env
}

// RunStatus is the state of the program.
type RunStatus struct {
	When When `json:"when"`
	// Program says whether it runs, and why not.
	Program string `json:"program"`
	// Held is the number of requests that wait.
	Held     int      `json:"held"`
	Problems []string `json:"problems,omitempty"`
}

func (s *Sidecar) runStatus() *RunStatus {
	if s.runner == nil {
		return nil
	}

	now := &RunStatus{When: s.config.Run.When, Program: s.runner.State()}
	if s.instance == nil {
		return now
	}

	now.Held = s.guard.Held()
	if err := s.instance.Healthy(); err != nil {
		now.Problems = append(now.Problems, err.Error())
	}
	if store := s.instance.UnusedStore(); store != "" {
		now.Problems = append(now.Problems,
			"the program has never connected to the local address of store "+store+": make that its database host")
	}
	return now
}
