package fuse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"sync"
	"syscall"
	"time"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
)

const (
	// LeaveLimit is how long a keeper may go on after its successor is ready to take over.
	LeaveLimit = 15 * time.Second
	// StopLimit is how long the server may take to stop cleanly. The systemd unit allows 60 seconds.
	StopLimit = 50 * time.Second
	// startLimit is how long a keeper may take until TakeOver, and again until Ready.
	startLimit = 2 * endLimit
	// probation is how long the keeper from a reload must run. If it ends sooner, the fuse returns to the previous build.
	probation = 30 * time.Second
	// stableRun is how long a keeper must have run so that the next one starts without a delay. It has renewed the permit by then.
	stableRun = 2 * time.Second
)

var (
	errStopping   = errors.New("the fuse is stopping")
	errStatusZero = errors.New("exit status 0")
)

// supervisor is the long-lived parent of the keepers, and of the Fuse that runs the server.
type supervisor struct {
	// program and config are the paths that a reload reads.
	program, config string
	sockets         []*os.File
	env             []string
	log             *slog.Logger
	progress        chan progress
	workers         sync.WaitGroup

	mu   sync.Mutex
	held held

	// Only the loop in run uses the fields below. keeper is in charge, or about to be, and candidate waits to replace it. Both may be nil.
	keeper, candidate *child
	// build is for the next restart. previous is the build before the last reload, until that reload's keeper has ended.
	build, previous *build
	fixed           map[string]string
	// started says that the first keeper has become ready.
	started       bool
	restart       <-chan time.Time
	pauses        backoff.Backoff
	reloadFailure string
}

// progress is a keeper's call of TakeOver or Ready.
type progress struct {
	from *child
	call
}

// Supervise makes this process the fuse. It starts the same command line again as the keeper, which must call Connect. It restarts a keeper that
// fails. On SIGHUP, it replaces the keeper by the program and the configuration that are then on disk. config is the content of the file at path.
//
// When ctx ends, or a keeper exits with status 0, Supervise stops the keeper and the server. If the first keeper can't start, Supervise returns
// that keeper's error. The process must already run as the server's user.
func Supervise(ctx context.Context, path string, config []byte, log *slog.Logger) (err error) {
	s := &supervisor{
		config: path, log: log, progress: make(chan progress), build: &build{config: config},
		pauses: backoff.Backoff{First: 50 * time.Millisecond, Longest: 5 * time.Second},
	}
	s.sockets, s.env = takeListeners()
	if s.program, err = programPath(); err == nil {
		s.build.program, err = openProgram(self)
	}
	if err != nil {
		return fmt.Errorf("find this process's program: %w", err)
	}
	defer s.close()
	reloads := make(chan os.Signal, 1)
	signal.Notify(reloads, syscall.SIGHUP)
	defer signal.Ignore(syscall.SIGHUP)
	if s.keeper, err = s.spawn(s.build, false); err != nil {
		return err
	}
	debug.FreeOSMemory() // the program's packages have left garbage
	if err := s.run(ctx, reloads); err != nil {
		return err
	}
	return s.stop()
}

// run returns nil when the fuse should stop.
func (s *supervisor) run(ctx context.Context, reloads <-chan os.Signal) error {
	for {
		reload := reloads
		if !s.started || s.candidate != nil || s.previous != nil && s.keeper.ready.IsZero() { // the signal waits in its channel
			reload = nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-reload:
			if err := s.reload(); err != nil {
				s.reloadFailed(err)
			}
		case p := <-s.progress:
			s.advance(p)
		case <-s.candidate.ended():
			s.candidateEnded()
		case <-s.keeper.ended():
			if k := s.keeper; k.reason == nil && !k.ready.IsZero() || ctx.Err() != nil { // the keeper has got SIGTERM too
				return nil
			} else if !s.started {
				return k.reason
			}
			s.keeperEnded()
		case <-s.restart:
			var err error
			if s.keeper, err = s.spawn(s.build, false); err != nil {
				s.restartLater(err)
			}
		}
	}
}

// reload starts a candidate beside the keeper.
func (s *supervisor) reload() (err error) {
	s.log.Info("reloading the keeper", "program", s.program, "config", s.config)
	var b build
	if b.config, err = os.ReadFile(s.config); err == nil {
		b.program, err = openProgram(s.program)
	}
	if err != nil {
		return fmt.Errorf("a reload reads the program and the configuration as the user %d: %w", os.Getuid(), err)
	}
	if s.candidate, err = s.spawn(&b, true); err != nil {
		b.close()
	}
	return err
}

func (s *supervisor) candidateEnded() {
	c := s.candidate
	s.candidate = nil
	if c.close(); c.killed.Load() != nil {
		s.reloadFailed(c.reason)
		return
	}
	s.reloadFailed(fmt.Errorf("%s has ended without starting a keeper (%w): its output is in the log; a release of level 4 needs a restart instead",
		s.program, cmp.Or(c.reason, errStatusZero)))
}

func (s *supervisor) reloadFailed(err error) {
	s.log.Error("the reload has failed, so the previous program and configuration stay in use", "error", err)
	if s.reloadFailure = err.Error(); s.keeper != nil {
		s.keeper.tell(News{ReloadFailure: s.reloadFailure})
	}
}

// advance handles a call of TakeOver or Ready.
func (s *supervisor) advance(p progress) {
	c := p.from
	if p.Op == opReady {
		c.ready, s.started = time.Now(), true
		if s.candidate == nil || s.candidate.waits == 0 { // otherwise the limit is the one for leaving
			c.timer.Stop()
		}
		if c.replaces {
			s.reloadFailure = ""
			s.log.Info("reloaded the keeper", "pid", c.process.Pid)
		}
		c.tell(News{ReloadFailure: s.reloadFailure})
		return
	}
	if err := cmp.Or(checkVersion(version, p.Version), s.checkFixed(p.Fixed)); err != nil {
		c.reply(p.ID, reply{}, err)
		return
	}
	switch c.waits = p.ID; {
	case c == s.keeper:
		s.admit(startLimit)
	case s.keeper == nil:
		s.promote()
	case s.keeper.ready.IsZero():
		s.keeper.kill(errors.New("a reload has replaced it"))
	default:
		c.timer.Stop()
		s.keeper.tell(News{Leave: true})
		s.keeper.limit(LeaveLimit, "leave")
	}
}

func (s *supervisor) checkFixed(fixed map[string]string) error {
	if s.fixed == nil {
		s.fixed = fixed
	}
	for _, name := range slices.Sorted(maps.Keys(fixed)) {
		if was, ok := s.fixed[name]; ok && was != fixed[name] {
			return process.Usagef("%s: a reload can't change %q to %q: undo the change, or restart the keeper with its database", name, was, fixed[name])
		}
	}
	return nil
}

// promote puts the candidate in charge. No other keeper lives.
func (s *supervisor) promote() {
	s.previous.close()
	s.previous, s.build = s.build, s.candidate.build
	s.keeper, s.candidate, s.restart = s.candidate, nil, nil
	limit := startLimit
	if h := s.state(); h.armed() { // if it hangs, the previous build needs the rest of the permit
		limit = min(limit, max((h.timer-bootTime())/2, time.Second))
	}
	s.admit(limit)
}

func (s *supervisor) admit(limit time.Duration) {
	s.keeper.limit(limit, "become ready")
	s.keeper.inCharge.Store(true)
	s.keeper.reply(s.keeper.waits, reply{}, nil)
}

// keeperEnded decides which keeper comes next.
func (s *supervisor) keeperEnded() {
	k := s.keeper
	s.keeper = nil
	s.removePIDFile()
	if s.candidate != nil && s.candidate.waits != 0 {
		s.promote()
		return
	}
	reason, ran := cmp.Or(k.reason, errStatusZero), time.Duration(0)
	if !k.ready.IsZero() {
		ran = time.Since(k.ready)
	}
	if ran >= stableRun || s.previous != nil {
		s.pauses.Reset()
	}
	if s.previous != nil && ran < probation {
		s.build, s.previous = s.previous, s.build
		s.reloadFailed(fmt.Errorf("the new keeper has ended: %w", reason))
	}
	s.previous.close()
	s.previous = nil
	s.restartLater(reason)
}

func (s *supervisor) restartLater(reason error) {
	pause := s.pauses.Next()
	s.log.Error("the keeper has ended, and the fuse starts it again; the database goes on", "in", pause, "error", reason)
	s.restart = time.After(pause)
}

// stop stops the server cleanly. A keeper that works does that itself, and renews the permit meanwhile.
func (s *supervisor) stop() (err error) {
	s.change(func(h *held) { h.stopping = true })
	s.candidate.kill(errStopping)
	k := s.keeper
	if k != nil && k.ready.IsZero() {
		k.kill(errStopping)
		k = nil
	}
	if k != nil {
		k.timer.Stop()
		_ = k.process.Signal(syscall.SIGTERM)
		select {
		case <-k.gone:
		case <-time.After(time.Second):
		}
	}
	if h := s.state(); h.fuse != nil {
		ctx, cancel := context.WithTimeout(context.Background(), StopLimit)
		defer cancel()
		if server := h.fuse.current.Load(); server != nil && server.stopped.Load() {
			err = h.fuse.stop(ctx, server, 0)
		} else if server != nil {
			err = h.fuse.stop(ctx, server, cmp.Or(h.note.Shutdown, server.Halt))
		}
	}
	if k == nil {
		return err
	}
	k.limit(5*time.Second, "stop")
	<-k.gone
	if _, reported := errors.AsType[*failure](k.reason); reported {
		return cmp.Or(err, k.reason)
	} else if k.reason != nil { // after an error, a service manager would start the database again
		s.log.Warn("the keeper did not end cleanly", "error", k.reason)
	}
	return err
}

// close ends all that is left.
func (s *supervisor) close() {
	for _, c := range []*child{s.candidate, s.keeper} {
		if c != nil {
			c.kill(errStopping)
			<-c.gone
			c.close()
		}
	}
	s.removePIDFile()
	if f := s.state().fuse; f != nil {
		f.Close()
	}
	s.workers.Wait()
	s.build.close()
	s.previous.close()
}
