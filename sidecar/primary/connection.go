package primary

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/process/outbound"
)

const (
	// dialAgain is the pause after the primary has refused a connection, as it does while it restarts.
	dialAgain = 50 * time.Millisecond
	// acceptAgain is the pause after accept(2) has failed, for example for lack of file descriptors.
	acceptAgain = 100 * time.Millisecond
	// warnEvery is the shortest time between two warnings about refused connections.
	warnEvery = 10 * time.Second
	// failureCounts is how long a failed connection is taken as evidence that the primary can't be reached.
	failureCounts = 30 * time.Second
)

// allowed has the loopback addresses, because a database may run on the sidecar's machine. Its address comes from the API, so link-local and metadata
// addresses stay forbidden.
var allowed = outbound.AllowList{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}

var errNoPrimary = errors.New("no member is open")

// accept starts a worker for each connection, until ctx ends.
func (f *Forwarder) accept(ctx context.Context, workers *sync.WaitGroup) {
	context.AfterFunc(ctx, func() { _ = f.cfg.Listener.Close() })
	warnings := rate.Sometimes{Interval: warnEvery}
	warn := func(message string, args ...any) {
		if ctx.Err() == nil {
			warnings.Do(func() { f.log.Warn(message, args...) })
		}
	}
	for {
		client, err := f.cfg.Listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			warn("can't accept a connection", "error", err)
			time.Sleep(acceptAgain)
		case f.connections.Load() >= int64(f.cfg.Store.MaxConnections):
			f.metrics.overLimit.Inc()
			warn("refused a connection: raise maxConnections, or use a smaller pool", "maxConnections", f.cfg.Store.MaxConnections)
			_ = client.Close()
		default:
			f.used.Store(true)
			f.connections.Add(1)
			f.metrics.connections.Inc()
			workers.Go(func() {
				defer f.metrics.connections.Dec()
				defer f.connections.Add(-1)
				defer client.Close()
				if err := f.forward(ctx, client); err != nil {
					f.metrics.noPrimary.Inc()
					warn("closed a connection that has waited for the primary", "wait", f.cfg.Store.Wait.Duration, "error", err)
				}
			})
		}
	}
}

// forward connects a client to the primary, and returns when the connection has ended. An error means that it never reached the primary.
func (f *Forwarder) forward(ctx context.Context, client net.Conn) error {
	server, via, err := f.dial(ctx)
	if err != nil {
		f.gaveUp.Store(new(time.Now()))
		return err
	}
	f.gaveUp.Store(nil)
	f.metrics.forwarded.Inc()
	closeBoth := func() { _, _ = client.Close(), server.Close() }
	defer context.AfterFunc(ctx, closeBoth)()
	defer context.AfterFunc(via.ctx, func() {
		f.metrics.cut.Inc()
		closeBoth()
	})()
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		// A client that has finished sending may still wait for the answer.
		if _, err := io.Copy(server, client); err != nil {
			_ = server.Close()
		} else if half, ok := server.(*net.TCPConn); ok {
			_ = half.CloseWrite()
		}
	}()
	// A database that has finished sending has ended the session.
	_, _ = io.Copy(client, server)
	closeBoth()
	<-sent
	return nil
}

// dial waits for a primary, and connects to it.
func (f *Forwarder) dial(ctx context.Context) (net.Conn, *route, error) {
	ctx, cancel := context.WithTimeout(ctx, f.cfg.Store.Wait.Duration)
	defer cancel()
	for {
		via, err := f.currentRoute(), errNoPrimary
		var again <-chan time.Time
		if via.to != (member{}) {
			var server net.Conn
			if server, err = via.dial(ctx); err == nil {
				return server, via, nil
			}
			again = time.After(dialAgain)
		}
		select {
		case <-ctx.Done():
			return nil, nil, err
		case <-via.ctx.Done():
		case <-again:
		}
	}
}

// dial connects to the route's member. It gives up when the route ends, because the machine of an old primary may never answer.
func (r *route) dial(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	return deadpeer.Dial(ctx, r.to.Address, allowed)
}
