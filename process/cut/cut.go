package cut

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/fsnotify/fsnotify"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/beat"
)

const (
	// lookEvery is the interval at which the file is checked without an event.
	lookEvery = 2 * time.Second
	// pollEvery is the same interval if the system gives no events.
	pollEvery = 20 * time.Millisecond
)

// Cut applies the cuts in the file to the connections of a process. A nil Cut cuts nothing; all methods work on it.
type Cut struct {
	path string
	here process.Place
	// name is the value of EnvProcess.
	name string

	mu   sync.Mutex
	file *File
	seen os.FileInfo
	// changed is closed and replaced when the cuts change.
	changed chan struct{}
	// over is closed when Run has ended. Then nothing follows the file any more.
	over chan struct{}
}

// FromEnv returns the Cut of a process at a place, or nil if the variable is not set. If the file can't be read, the error is a
// process.UsageError.
func FromEnv(here process.Place) (*Cut, error) {
	path := os.Getenv(Env)
	if path == "" {
		return nil, nil
	}
	c, err := Open(path, here)
	if err != nil {
		return nil, process.Usagef("%s: %w", Env, err)
	}
	c.name = os.Getenv(EnvProcess)

	for _, place := range c.file.Places { // a keeper knows only its center
		if here.Region == "" && place.Center == here.Center {
			c.here = place
		}
	}
	return c, nil
}

// Open returns the Cut of a process at a place. It reads the file once. Later changes take effect only while Run runs.
func Open(path string, here process.Place) (*Cut, error) {
	c := &Cut{path: path, here: here, changed: make(chan struct{}), over: make(chan struct{})}
	return c, c.load()
}

func (c *Cut) load() error {
	seen, err := os.Stat(c.path)
	if err != nil {
		return err
	}
	file := &File{}
	err = process.LoadConfig(c.path, file)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen = seen // also if the file is wrong, so that the error is logged only once
	if err != nil {
		return err
	}
	c.file = file
	close(c.changed)
	c.changed = make(chan struct{})
	return nil
}

// Run follows the file until ctx ends. While the file is wrong or missing, the last good content stays in force.
func (c *Cut) Run(ctx context.Context, log *slog.Logger) error {
	if c == nil {
		return nil
	}
	defer close(c.over)
	events, every, stop := c.watch(log)
	defer stop()
	ticker := beat.Every(every)
	defer ticker.Stop()
	gone := false
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-events:
			if filepath.Base(e.Name) != filepath.Base(c.path) {
				continue
			}
		case <-ticker.C:
		}
		now, err := os.Stat(c.path)
		if err != nil {
			if !gone {
				log.Warn("can't read the file of network cuts: its last content stays in force", "error", err)
			}
			gone = true
			continue
		}
		gone = false
		c.mu.Lock()
		same := os.SameFile(now, c.seen) && now.ModTime().Equal(c.seen.ModTime()) && now.Size() == c.seen.Size()
		c.mu.Unlock()
		if same {
			continue
		}
		if err := c.load(); err != nil {
			log.Warn("the file of network cuts is wrong: its last good content stays in force", "error", err)
			continue
		}
		log.Info("the network cuts have changed", "cuts", fmt.Sprint(c.Cuts()), "isolated", c.isolated())
	}
}

// watch watches the folder of the file, because the file is replaced and not written in place. It also returns the interval at
// which the file must be checked without an event.
func (c *Cut) watch(log *slog.Logger) (events <-chan fsnotify.Event, every time.Duration, stop func()) {
	if !system.Linux { // kqueue can lose track of a file that is replaced: https://github.com/fsnotify/fsnotify/issues/717
		return nil, pollEvery, func() {}
	}

	notify, err := fsnotify.NewWatcher()
	if err == nil {
		if err = notify.Add(filepath.Dir(c.path)); err == nil {
			return notify.Events, lookEvery, func() { _ = notify.Close() }
		}
		_ = notify.Close()
	}
	log.Warn("there are no events for the file of network cuts: it is polled instead", "error", err, "every", pollEvery)
	return nil, pollEvery, func() {}
}

// Cuts returns the current cuts.
func (c *Cut) Cuts() []Between {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.file.Cuts
}

// isolated returns the names of the isolated processes.
func (c *Cut) isolated() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.file.Isolated))
}

// peer is the other end of a connection.
type peer struct {
	address string
	place   process.Place
}

// between reports whether a cut separates this process from a peer. changed is closed when that may have changed.
func (c *Cut) between(there peer) (cut bool, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.file.Cuts {
		if b.separates(c.here, there.place) {
			return true, c.changed
		}
	}
	return c.name != "" && c.file.isolates(c.name, there.address), c.changed
}

// peer returns the peer at an address. ok is false if the connection can't be cut: the address is unknown, or it is in this center and
// this process has no name.
func (c *Cut) peer(address string) (there peer, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if host, port, _ := net.SplitHostPort(address); host != "" && host == c.file.Loopback {
		address = net.JoinHostPort("127.0.0.1", port)
	}
	place, ok := c.file.Places[address]
	return peer{address, place}, ok && (place != c.here || c.name != "")
}

// Dial connects over TCP if no cut prevents it. Its type fits feed.Dialer and grpc.WithContextDialer.
func (c *Cut) Dial(ctx context.Context, address string) (net.Conn, error) {
	return c.DialContext(ctx, "tcp", address)
}

// Dialer returns Dial, or nil for a nil Cut. Callers then dial as they do without a dialer; for example, gRPC uses proxies.
func (c *Cut) Dialer() func(ctx context.Context, address string) (net.Conn, error) {
	if c == nil {
		return nil
	}
	return c.Dial
}

// DialContext is Dial with the type that http.Transport needs.
func (c *Cut) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	var dialer net.Dialer
	if c == nil {
		return dialer.DialContext(ctx, network, address)
	}
	there, ok := c.peer(address)
	if !ok {
		return dialer.DialContext(ctx, network, there.address)
	}
	for {
		cut, changed := c.between(there)
		if !cut {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: network, Err: timedOut(ctx.Err())}
		}
	}
	raw, err := dialDistant(ctx, network, there.address, c.roundTrip(there))
	if err != nil {
		return nil, err
	}
	return newConn(raw, c, there), nil
}

// timedOut turns the error of a context into the error that a socket returns.
func timedOut(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return os.ErrDeadlineExceeded
	}
	return err
}
