// Package stall ends a transfer when its bytes stop moving, instead of after a fixed time.
//
// A write that has returned proves nothing: megabytes may wait in the kernel's send buffer while the caller already
// waits for the answer. So a Conn asks the kernel how many bytes the peer has acknowledged. That doesn't show bytes that
// wait in a proxy, and only Linux answers. For such bytes, a Conn assumes a low rate while the peer is known to be alive.
package stall

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// checks is how often within a timeout a waiting call looks for progress.
	checks = 8
	// hiddenRate is the assumed rate of bytes whose progress can't be seen, in bytes per second.
	hiddenRate = 8 << 10
	// maxHidden limits the wait for such bytes.
	maxHidden = 5 * time.Minute
	// LossTimeouts is how many timeouts a large transfer to a live peer waits for lost packets. TCP doubles its pause
	// after each lost retransmission, and a new connection would have to start from the first byte.
	LossTimeouts = 4
)

// Limit says when a connection has stalled.
type Limit struct {
	// Timeout is how long a read or write waits while no bytes move in either direction.
	Timeout time.Duration
	// Alive reports whether the peer answers on other connections. Nil means that this is unknown.
	Alive func() bool
	// Slow is called repeatedly while a call waits for a transfer that has not stalled. It may be nil.
	Slow func()
}

// Conn is a connection that closes itself when it stalls. It belongs below TLS, which can't resume a write after a
// timeout. One goroutine may read while another writes.
type Conn struct {
	net.Conn
	limit atomic.Pointer[Limit]
	// sent returns the bytes that the peer has acknowledged, and whether packets still lack an acknowledgement.
	sent func() (acked uint64, inFlight bool)

	mu    sync.Mutex
	acked uint64
	moved time.Time // when bytes last arrived at either end
	due   time.Time // when all written bytes will have arrived at hiddenRate
}

// New wraps a connection, whose behaviour stays the same until SetLimit is called.
func New(conn net.Conn) *Conn {
	socket := socketOf(conn)
	return &Conn{Conn: conn, sent: func() (uint64, bool) { return sent(socket) }}
}

// socketOf returns the TCP connection below all wrappers, or nil.
func socketOf(conn net.Conn) *net.TCPConn {
	if wrapper, ok := conn.(interface{ NetConn() net.Conn }); ok {
		return socketOf(wrapper.NetConn())
	}
	socket, _ := conn.(*net.TCPConn)
	return socket
}

// SetLimit replaces the deadlines of later reads and writes by a limit. Nil removes the limit.
func (c *Conn) SetLimit(limit *Limit) {
	if c.limit.Swap(limit) != nil && limit == nil {
		_ = c.Conn.SetDeadline(time.Time{}) // fails only if the connection is closed
	}
}

// SetDeadline implements net.Conn. Under a limit, it only marks the start of an exchange: earlier bytes have arrived.
func (c *Conn) SetDeadline(t time.Time) error {
	if c.limit.Load() == nil {
		return c.Conn.SetDeadline(t)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.due = time.Time{}
	return nil
}

// Read implements net.Conn. After a stall, the error wraps os.ErrDeadlineExceeded.
func (c *Conn) Read(p []byte) (int, error) {
	limit := c.limit.Load()
	if limit == nil {
		return c.Conn.Read(p)
	}

	for began := time.Now(); ; {
		_ = c.Conn.SetReadDeadline(time.Now().Add(limit.Timeout / checks)) // Read reports a closed connection
		n, err := c.Conn.Read(p)
		if n > 0 {
			c.received()
		}
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}

		if err := c.check(limit, began); err != nil {
			return 0, err
		}
	}
}

// Write implements net.Conn. After a stall, the error wraps os.ErrDeadlineExceeded.
func (c *Conn) Write(p []byte) (written int, err error) {
	limit := c.limit.Load()
	if limit == nil {
		return c.Conn.Write(p)
	}

	c.expect(len(p))
	for began := time.Now(); ; {
		_ = c.Conn.SetWriteDeadline(time.Now().Add(limit.Timeout / checks)) // Write reports a closed connection
		n, err := c.Conn.Write(p[written:])
		written += n
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return written, err
		}

		if n > 0 {
			began = time.Now()
		}
		if err := c.check(limit, began); err != nil {
			return written, err
		}
	}
}

func (c *Conn) received() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.moved = time.Now()
}

// expect accounts for n bytes that are about to be written.
func (c *Conn) expect(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()

	left := max(time.Until(c.due), 0) + time.Duration(n)*time.Second/hiddenRate
	c.due = time.Now().Add(min(left, maxHidden))
}

// check closes the connection and returns an error if a call that waits since began has stalled.
func (c *Conn) check(limit *Limit, began time.Time) error {
	c.mu.Lock()
	acked, inFlight := c.sent()
	if acked != c.acked {
		c.acked, c.moved = acked, time.Now()
	}
	waited := time.Since(began)
	idle := min(waited, time.Since(c.moved))
	large := time.Now().Before(c.due)
	c.mu.Unlock()

	lost := inFlight && idle >= LossTimeouts*limit.Timeout
	mayArrive := large && !lost && limit.Alive != nil && limit.Alive()
	if idle < limit.Timeout || mayArrive {
		if limit.Slow != nil && (large || waited > 2*limit.Timeout) {
			limit.Slow()
		}
		return nil
	}

	// Drop the send buffer. Its bytes would compete with the next attempt.
	if socket := socketOf(c.Conn); socket != nil && inFlight {
		_ = socket.SetLinger(0)
	}
	_ = c.Conn.Close()
	return fmt.Errorf("no bytes moved to or from %s for %s: %w", c.RemoteAddr(), idle.Round(limit.Timeout), os.ErrDeadlineExceeded)
}
