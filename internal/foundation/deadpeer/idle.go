package deadpeer

import (
	"context"
	"net"
	"sync"
	"time"
)

// maxExtension limits how much time arriving data can add. It allows 16 round trips of 500 ms.
const maxExtension = 8 * time.Second

// WithIdleTimeout is like context.WithTimeout, but the time starts again whenever Dial connects under the context, and
// whenever data arrives on such a connection. So a login with its many round trips succeeds at any distance, and a dead
// peer costs only the timeout. The context ends at the latest 8 s after the first timeout.
func WithIdleTimeout(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	capped, cancel := context.WithTimeout(parent, timeout+maxExtension)

	c := &idleContext{Context: capped, outer: idleContextOf(parent), timeout: timeout, done: make(chan struct{})}
	c.timer = time.AfterFunc(timeout, func() { c.end(context.DeadlineExceeded) })
	context.AfterFunc(capped, func() { c.end(capped.Err()) })

	if err := capped.Err(); err != nil {
		c.end(err)
	}
	return c, func() {
		c.end(context.Canceled)
		c.timer.Stop()
		cancel()
	}
}

// idleContext has its own channel, because context.WithCancelCause can't end with the error DeadlineExceeded.
type idleContext struct {
	context.Context
	// outer is the idleContext around this one, or nil. Data counts for both.
	outer   *idleContext
	timeout time.Duration
	timer   *time.Timer
	done    chan struct{}

	mu  sync.Mutex
	err error
}

type idleKey struct{}

func idleContextOf(ctx context.Context) *idleContext {
	c, _ := ctx.Value(idleKey{}).(*idleContext)
	return c
}

func (c *idleContext) Done() <-chan struct{} { return c.done }

func (c *idleContext) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

func (c *idleContext) Value(key any) any {
	if key == (idleKey{}) {
		return c
	}
	return c.Context.Value(key)
}

func (c *idleContext) end(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.err == nil {
		c.err = err
		close(c.done)
	}
}

// restart begins the timeout again, unless the context has ended.
func (c *idleContext) restart() {
	for ; c != nil && c.Err() == nil; c = c.outer {
		c.timer.Reset(c.timeout)
	}
}

// notingConn restarts the timeout of a context when data arrives.
type notingConn struct {
	*net.TCPConn
	idle *idleContext
}

func (c notingConn) Read(p []byte) (int, error) {
	n, err := c.TCPConn.Read(p)
	if n > 0 {
		c.idle.restart()
	}
	return n, err
}
