// Package instance makes a program an instance of its service. It is a reverse proxy with a guard, checks the program's health, and
// registers at the agent. See the sidecar's DESIGN.md.
package instance

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/netutil"
	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/guard"
)

const (
	// maxConnections limits the callers' connections, and maxHeaderBytes the headers of a request.
	maxConnections, maxHeaderBytes = 20_000, 96 << 10
	// streamWindow and connectionWindow limit the unread bytes of HTTP/2. By default they are equal, so that one upload that waits stops
	// all others on its connection.
	streamWindow, connectionWindow = 256 << 10, 4<<20 - 1
	// callersLearnWithin is how long an instance that leaves keeps its port open, because relays must tell all callers first.
	callersLearnWithin = 1500 * time.Millisecond
	// failedFile exists from a start of the program that has failed until one that succeeds.
	failedFile = "last-start-failed"
)

// Store is a store that the program uses.
type Store interface {
	HasPrimary() bool
	Unreachable() bool
	Used() bool
	Forget()
}

// Config describes the program and its surroundings.
type Config struct {
	// Listener takes the callers' requests. Run closes it.
	Listener net.Listener
	// Target is the program's address. Health is the path of its health check, or empty to check only that address. Host is the host that
	// the check names, or empty.
	Target, Health, Host string
	// Started is set in a pod. It must pass once after each start, as well as the check of Target. Later checks are left to the kubelet.
	Started func(context.Context) error
	// Stores has the program's stores by name.
	Stores map[string]Store
	// Service and Name identify the instance at the agent. Agent is the agent's address, or empty if something else registers the instance.
	Service, Name, Agent string
	AgentTLS             *tls.Config
	// Dir is the sidecar's data directory.
	Dir string
	Log *slog.Logger
}

// Instance serves the requests for one program. It is safe for concurrent use.
type Instance struct {
	cfg    Config
	guard  *guard.Guard
	server *http.Server
	// upstream leads to the program, and to the holder of its lease.
	upstream *transport
	requests atomic.Int64
	callers  callers
	// toCheck and toRegister have a value when their loops should look again.
	toCheck, toRegister chan struct{}

	mu  sync.Mutex
	now state
}

// New returns an Instance whose program has not started yet.
func New(cfg Config) *Instance {
	i := &Instance{cfg: cfg, upstream: newTransport(), toCheck: make(chan struct{}, 1), toRegister: make(chan struct{}, 1)}

	if _, err := os.Stat(filepath.Join(cfg.Dir, failedFile)); err == nil {
		i.now.failed = true
	}
	return i
}

// Guard sets the guard, whose Config.Ready must call Ready. Call it before any other method.
func (i *Instance) Guard(g *guard.Guard) {
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)

	i.guard = g
	i.server = &http.Server{
		Handler:           i.callers.count(i.handler()),
		ConnState:         i.callers.track,
		Protocols:         &protocols,
		HTTP2:             &http.HTTP2Config{MaxReceiveBufferPerStream: streamWindow, MaxReceiveBufferPerConnection: connectionWindow},
		ReadHeaderTimeout: 30 * time.Second,
		IdleTimeout:       time.Hour,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(i.cfg.Log.Handler(), slog.LevelDebug),
	}
}

// Run serves until ctx ends.
func (i *Instance) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return i.checkHealth(ctx) })
	group.Go(func() error { return i.register(ctx) })
	group.Go(func() error {
		<-ctx.Done()
		i.upstream.closeIdle()
		return i.server.Close()
	})
	group.Go(func() error {
		err := i.server.Serve(netutil.LimitListener(i.cfg.Listener, maxConnections))
		if errors.Is(err, http.ErrServerClosed) {
			return nil
		}
		return err
	})
	return group.Wait()
}

func (i *Instance) state() state {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.now
}

// change changes the state, and wakes everything that depends on it.
func (i *Instance) change(change func(*state)) {
	i.mu.Lock()
	before := i.now
	change(&i.now)
	after := i.now
	i.mu.Unlock()

	if after == before {
		return
	}
	i.guard.Recheck()
	poke(i.toRegister)

	if path := filepath.Join(i.cfg.Dir, failedFile); after.failed && !before.failed {
		_ = os.WriteFile(path, nil, 0o600) // without it, only a restart forgets the failure
	} else if before.failed && !after.failed {
		_ = os.Remove(path)
	}
}

func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Ready returns why a request must wait, or nil.
func (i *Instance) Ready() error {
	now := i.state()
	if now.forwardTo() != "" {
		return nil
	}
	if err := now.serving(); err != nil {
		return err
	}
	return i.storesOpen()
}

func (i *Instance) storesOpen() error {
	for name, store := range i.cfg.Stores {
		if !store.HasPrimary() {
			return fmt.Errorf("store %s has no open primary", name)
		}
	}
	return nil
}

// Healthy returns why the instance is not registered as Ready, or nil.
func (i *Instance) Healthy() error {
	if i.guard.Storeless() {
		return errors.New("its unit has no Store, so nothing would stop a late write of the program: add one to the Unitization")
	}
	return i.state().healthy(time.Now())
}

// Serving reports whether the program runs, and has passed its health check since its start.
func (i *Instance) Serving() bool { return i.state().phase == serving }

// Wait implements runner.Web. The program's next start may have another configuration, so it must show again that it uses its stores.
func (i *Instance) Wait(holder string) {
	for _, store := range i.cfg.Stores {
		store.Forget()
	}
	i.change(func(s *state) { s.wait(holder) })
}

// Started implements runner.Web.
func (i *Instance) Started() {
	i.upstream.closeIdle()
	i.change(func(s *state) { s.start(time.Now()) })
	poke(i.toCheck)
}

// Exited implements runner.Web.
func (i *Instance) Exited() {
	blameless := i.storesOpen() != nil
	i.change(func(s *state) {
		s.failed = s.failed || s.phase == starting && !blameless
		s.phase = gone
	})
}

// Pause implements runner.Web.
func (i *Instance) Pause(paused bool) {
	i.change(func(s *state) { s.paused = paused })
}

// Busy implements runner.Web.
func (i *Instance) Busy() bool { return i.requests.Load() > 0 }

// Leave implements runner.Web. An operator who restarts the instance also clears a failed start.
func (i *Instance) Leave(ctx context.Context) {
	i.change(func(s *state) { s.leaving, s.failed = true, false })

	backoff.Sleep(ctx, callersLearnWithin)
	_ = i.server.Shutdown(ctx) // the program gets SIGTERM in any case
}
