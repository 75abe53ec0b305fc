package instance

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/process/backoff"
)

// A drain lasts for at least drainAtLeast, and until no caller has had a request in progress for quietFor.
const drainAtLeast, quietFor = 2 * time.Second, time.Second

// callers follows the connections and requests of callers, so that they can be sent elsewhere.
type callers struct {
	drains, active atomic.Int64
	// ended counts the requests that have ended.
	ended atomic.Uint64
	// idle has the connections without a request as keys.
	idle sync.Map
}

func (c *callers) track(conn net.Conn, state http.ConnState) {
	if state == http.StateIdle {
		c.idle.Store(conn, nil)
	} else {
		c.idle.Delete(conn)
	}
}

func (c *callers) count(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Other instances pass requests on for as long as this one has the lease.
		if r.Header.Get(headerForwarded) == "" {
			c.active.Add(1)
			defer c.active.Add(-1)
			defer c.ended.Add(1)
		}

		// For HTTP/2, net/http sends GOAWAY instead of this header.
		if c.drains.Load() > 0 && r.Header.Get("Upgrade") == "" {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// Drain makes callers open new connections, which a Service leads to other pods. It returns when they have left, or ctx has ended.
// It refuses no request, and leaves no trace: the kubelet also asks for it before it restarts a container.
func (i *Instance) Drain(ctx context.Context) {
	c := &i.callers
	c.drains.Add(1)
	defer c.drains.Add(-1)

	began := time.Now()
	busy, ended := began, c.ended.Load()
	for time.Since(began) < drainAtLeast || time.Since(busy) < quietFor {
		if !backoff.Sleep(ctx, checkSoon) {
			return
		}
		if now := c.ended.Load(); now != ended || c.active.Load() > 0 {
			busy, ended = time.Now(), now
		}
	}

	// These come last, because a caller may send a request just as its connection closes.
	for conn := range c.idle.Range {
		_ = conn.(net.Conn).Close()
	}
}
