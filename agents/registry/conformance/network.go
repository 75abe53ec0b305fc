package conformance

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
)

var errCut = errors.New("the test has cut the network")

// Network gives an adapter its connections, and can cut them. It connects only to loopback. The zero value is ready for use.
type Network struct {
	mu    sync.Mutex
	cut   bool
	conns map[*conn]struct{}
}

// Dial is a registry.Connection's Dial.
func (n *Network) Dial(ctx context.Context, address string) (net.Conn, error) {
	if at, err := netip.ParseAddrPort(address); err != nil || !at.Addr().IsLoopback() {
		return nil, fmt.Errorf("tests connect only to loopback addresses, not to %q", address)
	}
	n.mu.Lock()
	cut := n.cut
	n.mu.Unlock()
	if cut {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: errCut}
	}
	raw, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cut {
		_ = raw.Close()
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: errCut}
	}
	if n.conns == nil {
		n.conns = map[*conn]struct{}{}
	}
	c := &conn{Conn: raw, network: n}
	n.conns[c] = struct{}{}
	return c, nil
}

// Cut breaks all connections, and refuses new ones until Heal.
func (n *Network) Cut() { n.each(true, func(c *conn) { _ = c.Conn.Close() }) }

// Silence drops all bytes of the open connections without an error, and refuses new ones until Heal.
func (n *Network) Silence() { n.each(true, func(c *conn) { c.silent.Store(true) }) }

// Heal allows new connections. It breaks those that have lost bytes.
func (n *Network) Heal() {
	n.each(false, func(c *conn) {
		if c.silent.Load() {
			_ = c.Conn.Close()
		}
	})
}

// Open returns the number of connections that the adapter has not closed.
func (n *Network) Open() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.conns)
}

func (n *Network) each(cut bool, f func(*conn)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut = cut
	for c := range n.conns {
		f(c)
	}
}

type conn struct {
	net.Conn
	network *Network
	silent  atomic.Bool
}

func (c *conn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if !c.silent.Load() {
			return n, err
		}
		if err != nil {
			return 0, err
		}
	}
}

func (c *conn) Write(p []byte) (int, error) {
	if c.silent.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c *conn) Close() error {
	c.network.mu.Lock()
	delete(c.network.conns, c)
	c.network.mu.Unlock()
	return c.Conn.Close()
}
