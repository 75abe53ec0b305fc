package vm

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/process/planted"
)

const (
	defaultPoll   = 2 * time.Second
	defaultChecks = 512
)

// Config is what a Source needs.
type Config struct {
	// Path is the registry file, or a directory of such files.
	Path string
	// Since is the file that stores when each service was first exported. Empty: this is only kept in memory.
	Since string
	// States is the file that stores the last results of the checks. Empty: they are only kept in memory.
	States string
	// Poll is the interval at which the file is checked for changes without a file event; 0: 2 s.
	Poll time.Duration
	// Checks is how many health checks may run at once. One service gets at most half of them. 0: 512, but at most a quarter of the
	// number of files that the process may open.
	Checks int
	Log    *slog.Logger
}

// Validate returns an error that lists every wrong field.
func (c Config) Validate() error {
	var errs []error
	if c.Path == "" {
		errs = append(errs, errors.New("path: must name the registry file"))
	}
	if c.Poll < 0 {
		errs = append(errs, fmt.Errorf("poll: %s must not be negative", c.Poll))
	}
	if c.Checks < 0 {
		errs = append(errs, fmt.Errorf("checks: %d must not be negative", c.Checks))
	}
	if c.Log == nil {
		errs = append(errs, errors.New("log: must not be nil"))
	}
	return errors.Join(errs...)
}

// breakage plants bugs. Only tests set it.
type breakage struct {
	// halfFile reads a file that is still being written.
	halfFile planted.Fault
	// emptyBeforeRead delivers an empty set before there was a good file.
	emptyBeforeRead planted.Fault
	// dropDraining removes draining instances instead of publishing them.
	dropDraining planted.Fault
	// unchecked publishes new instances as ready before their first check.
	unchecked planted.Fault
}

// Source reads the services and instances of a cluster of VMs from a file, and checks the health of the instances. It implements
// source.Source.
type Source struct {
	cfg    Config
	broken breakage
	// patience is how long a file that is open for writing must be unchanged before it is read.
	patience time.Duration

	mu sync.Mutex
	// estate is the state of the current Run; nil between Runs.
	estate *estate
}

var _ source.Source = (*Source)(nil)

// New returns a source. The registry file need not exist yet.
func New(cfg Config) (*Source, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.Poll == 0 {
		cfg.Poll = defaultPoll
	}
	if cfg.Checks == 0 {
		cfg.Checks = affordable(defaultChecks)
	}
	return &Source{cfg: cfg, patience: defaultPatience}, nil
}

// Run follows the file and checks the instances until ctx ends. When it returns, everything that it started has
// stopped.
func (s *Source) Run(ctx context.Context, out source.Sink) error {
	since, err := s.openSince()
	if err != nil {
		return err
	}
	states := openStates(s.cfg.States, s.cfg.Log)
	if since.Begun() || !states.known {
		last, err := out.Last(ctx)
		switch {
		case err == nil:
			since.Resume(last)
			states.resume(last)
		case since.Begun():
			s.cfg.Log.Info("it is unknown since when services are exported: all of them count as exported from now on", "error", err)
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	e := newEstate(ctx, s.cfg, s.broken, since, states)
	s.set(e)
	readings := make(chan reading)
	watch := watcher{
		file: file{path: s.cfg.Path, patience: s.patience, careless: s.broken.halfFile},
		poll: s.cfg.Poll, log: s.cfg.Log, out: readings,
	}
	var watching sync.WaitGroup
	watching.Go(func() { watch.run(ctx) })
	defer func() {
		cancel()
		watching.Wait()
		e.wait()
		e.save(true)
		s.set(nil)
	}()
	save := time.NewTicker(saveEvery)
	defer save.Stop()
	if s.broken.emptyBeforeRead.Active() {
		if err := out.Replace(nil); err != nil {
			return err
		}
	}
	refused := false
	for {
		select {
		case <-ctx.Done():
			return nil
		case r := <-readings:
			out.Problem(r.err)
			if r.err != nil {
				refused = true
				s.cfg.Log.Warn("can't use the registry file", "error", r.err)
			} else if refused {
				refused = false
				s.cfg.Log.Info("the registry file is good again, and in use", "path", s.cfg.Path)
			}
			if r.changed {
				s.locked(func() { e.apply(r.services) })
			}
		case v := <-e.verdicts:
			s.locked(func() { e.applyVerdict(v) })
		case <-e.overdue:
			e.late = true
		case <-save.C:
			e.save(false)
			continue
		}
		if err := e.publish(out); err != nil {
			return err
		}
	}
}

// openSince opens the file of export times. A damaged file is renamed, and a new one begins: the times only decide conflicts, and
// must not stop the source.
func (s *Source) openSince() (*source.Since, error) {
	since, err := source.OpenSince(s.cfg.Since)
	if !errors.Is(err, source.ErrDamaged) {
		return since, err
	}
	aside := s.cfg.Since + ".damaged"
	s.cfg.Log.Error("the file of export times is damaged: it is renamed, and all services count as exported from now on", "error", err, "aside", aside)
	if err := os.Rename(s.cfg.Since, aside); err != nil {
		return nil, err
	}
	return source.OpenSince(s.cfg.Since)
}

func (s *Source) locked(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *Source) set(e *estate) { s.locked(func() { s.estate = e }) }
