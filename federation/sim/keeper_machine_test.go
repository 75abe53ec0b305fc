package sim

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/control/keeperhost"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper"
	"pentad.dev/pentad/unitization/keeper/fuse"
	"pentad.dev/pentad/unitization/keeper/link"
)

const (
	// recovers is the time from the start of a database's server until it answers.
	recovers = 300 * time.Millisecond
	// sickRun is how long a server works after each start while it is in a crash loop, or hangs again and again.
	sickRun = 1500 * time.Millisecond
)

var (
	errKeeperDead = errors.New("the keeper is dead")
	errCrashed    = errors.New("the server has crashed")
)

// machine is the model of one member's machine: its fuse, and the database's server under it.
type machine struct {
	*store
	center, host, ip string
	keeper           *program
	database

	// exit is nil while no server runs. started is the time of the last start, and runs their number.
	exit    chan fuse.Exit
	started time.Time
	runs    int
	hung    bool

	deadline time.Time
	timer    *time.Timer
	expired  bool
	note     fuse.Note

	// life is the keeper's process, or nil. away counts the faults that keep it down.
	life *keeperLife
	away int
	// crashes and hangs count the faults that make the server fail after each start.
	crashes, hangs int

	suspicion
}

func (s *store) newMachine(center string) *machine {
	m := &machine{store: s, center: center, host: "keeper." + s.name + "." + center, ip: fmt.Sprint("192.0.2.", len(s.hostOf)+1)}
	s.hostOf[m.ip] = m.host
	if center != firstPrimary {
		m.source = firstPrimary
	}

	id := s.issue(s.authority, identity.RoleWorkload, link.Name(s.name, center))
	m.keeper = s.addProgram(m.host, regions[center], func(p *endpoint, dir string) (func(context.Context) error, error) {
		l := &keeperLife{machine: m}
		host := keeperhost.Host{
			Identity: id,
			Listener: p.listen(m.host + ":1"),
			Dial:     s.dialer(p),
			Clock:    s.clockOf(),
			Fuse:     l,
			Driver:   "postgres",
			Build:    func(site fence.Site) (fence.Database, error) { return &driver{l, site.Server}, nil },
		}
		s.locked(func() {
			m.life = l
			host.Left = fuse.State{Note: m.note, Deadline: m.deadline, Exit: m.exit, Expired: m.expired && m.exit == nil}
		})

		config := keeper.Config{
			Store:   s.name,
			Center:  center,
			DataDir: dir,
			Agent:   keeper.Agent{Cluster: clusterOf(center), Permits: []string{"agent." + center + ":1"}},
		}
		return func(ctx context.Context) error { return keeper.RunOn(ctx, host, config, s.log) }, os.MkdirAll(dir, 0o700)
	})
	return m
}

// killKeeper ends the keeper until revive is called. With the power, the fuse and the server end too.
func (m *machine) killKeeper(power bool) (revive func()) {
	m.locked(func() {
		m.away++
		m.life = nil
		if m.exit != nil { // the dead keeper's goroutine waits on the old channel
			m.exit <- fuse.Exit{Err: errKeeperDead}
			m.exit = make(chan fuse.Exit, 1)
		}

		if power {
			m.setFuse(time.Time{})
			m.endServer(fuse.Exit{Err: errKeeperDead})
			m.note = fuse.Note{}
		}
	})
	m.keeper.kill(power)

	return func() {
		last := false
		m.locked(func() {
			m.away--
			last = m.away == 0
		})
		if last {
			m.keeper.start()
		}
	}
}

// endServer ends the server, if it runs. As for all methods of the model, the caller holds the lock.
func (m *machine) endServer(how fuse.Exit) {
	if m.exit != nil {
		m.exit <- how
	}

	m.exit, m.expired = nil, errors.Is(how.Err, fuse.ErrExpired)
	m.open, m.hung, m.waiting = false, false, nil
}

func (m *machine) answers() bool { return m.exit != nil && time.Since(m.started) >= recovers }

// sicken applies the faults that the server has now.
func (m *machine) sicken() {
	switch {
	case m.exit == nil || time.Since(m.started) < sickRun:
	case m.crashes > 0:
		m.endServer(fuse.Exit{Err: errCrashed})
	case m.hangs > 0:
		m.hung = true
	}
}

func (m *machine) setFuse(deadline time.Time) {
	m.deadline = deadline
	if m.timer != nil {
		m.timer.Stop()
	}
	if deadline.IsZero() {
		return
	}

	m.timer = time.AfterFunc(time.Until(deadline)-fuse.Early, func() {
		m.locked(func() {
			if m.deadline.Equal(deadline) && m.exit != nil {
				m.oracle.counts["keepers: fuses that fired"]++
				m.endServer(fuse.Exit{Err: fuse.ErrExpired})
			}
		})
	})
}

// keeperLife is one process of a keeper. It is a keeperhost.Fuse.
type keeperLife struct{ *machine }

// act runs f with the lock, unless the keeper is dead.
func (l *keeperLife) act(f func() error) error {
	l.oracle.mu.Lock()
	defer l.oracle.mu.Unlock()

	if l.life != l {
		return errKeeperDead
	}
	return f()
}

// do is act for what can't fail.
func (l *keeperLife) do(f func()) error {
	return l.act(func() error {
		f()
		return nil
	})
}

func (l *keeperLife) Set(deadline time.Time) error { return l.do(func() { l.setFuse(deadline) }) }
func (l *keeperLife) Disarm() error                { return l.Set(time.Time{}) }
func (l *keeperLife) Verify(context.Context) error { return nil }
func (l *keeperLife) Remember(note fuse.Note)      { _ = l.do(func() { l.note = note }) }

func (l *keeperLife) Start([]string, syscall.Signal) (<-chan fuse.Exit, error) {
	exit := make(chan fuse.Exit, 1)

	return exit, l.act(func() error {
		if !l.deadline.IsZero() && time.Until(l.deadline) <= fuse.Early {
			return fuse.ErrExpired
		}

		l.exit, l.started = exit, time.Now()
		l.runs++
		return nil
	})
}

func (l *keeperLife) Stop(context.Context, syscall.Signal) error {
	_ = l.do(func() { l.endServer(fuse.Exit{Stopped: true}) })
	return nil
}

func (l *keeperLife) PID() int {
	pid := 1 // a dead keeper has no reason to start a server
	_ = l.do(func() {
		if l.exit == nil {
			pid = 0
		}
	})
	return pid
}
