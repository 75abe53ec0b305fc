package zookeeper

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/go-zookeeper/zk"
	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/source"
)

const (
	// timeout bounds the time until a new connection has a session.
	timeout = 10 * time.Second
	// sessionTimeout is what the client asks for. The library gives up a connection that is silent for two thirds of it.
	sessionTimeout = 15 * time.Second
	// maxAnswer bounds an answer of ZooKeeper, and maxRequest a request, in bytes.
	maxAnswer  = 64 << 20
	maxRequest = 1 << 20
	// parallel is the number of requests that wait for their answers at the same time.
	parallel = 64
)

// session is a session of ZooKeeper that ends with its first connection. A new session starts without a position, so a server with older
// data accepts it, and no watch is ever resumed (rule 15).
type session struct {
	*zk.Conn
	address string
	// ctx ends with the session, and its cause says why.
	ctx context.Context
	end context.CancelCauseFunc
}

// open opens a session with one server. The library calls onEvent, which may be nil, for each watch that fires.
func (c *client) open(ctx context.Context, address string, onEvent func(zk.Event)) (*session, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s := &session{address: address}
	socket, err := c.conn.Connect(ctx, s.address)
	if err != nil {
		return nil, s.lost(err)
	}
	if err := c.start(s, socket, onEvent); err != nil {
		socket.Close()
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { s.end(s.lost(errors.New("the server opened no session in time"))) })
	if login := c.conn.Credentials; login.Username != "" {
		err = s.explain("logging in at", "/", s.AddAuth("digest", []byte(login.Username+":"+login.Password)))
	}
	if err == nil {
		err = s.sync()
	}
	if !stop() && err == nil {
		err = s.lost(ctx.Err())
	}
	if err != nil {
		s.end(err)
		return nil, err
	}
	return s, nil
}

// start hands a socket to the library, and starts the goroutine that closes the session.
func (c *client) start(s *session, socket net.Conn, onEvent func(zk.Event)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.life.Err() != nil {
		return net.ErrClosed
	}
	s.ctx, s.end = context.WithCancelCause(c.life)
	keep := c.faults.keepSession.Active()
	used := false
	dial := func(string, string, time.Duration) (net.Conn, error) {
		switch {
		case !used:
			used = true
			return &frames{Conn: socket, refuse: func(err error) { s.end(fmt.Errorf("%s: %w", s.address, err)) }}, nil
		case keep:
			return c.conn.Connect(s.ctx, s.address)
		}
		return nil, net.ErrClosed
	}
	conn, events, err := zk.Connect([]string{s.address}, sessionTimeout,
		zk.WithDialer(dial), zk.WithHostProvider(&oneServer{address: s.address}), zk.WithLogger(quiet{}), zk.WithMaxConnBufferSize(maxRequest),
		zk.WithEventCallback(func(event zk.Event) {
			switch {
			case event.Type == zk.EventSession && event.State == zk.StateDisconnected && !keep:
				s.end(s.lost(errors.New("the connection has ended")))
			case event.Type != zk.EventSession && event.Type != zk.EventNotWatching && onEvent != nil:
				onEvent(event)
			}
		}))
	if err != nil {
		s.end(err)
		return err
	}
	s.Conn = conn
	c.sessions.Go(func() {
		<-s.ctx.Done()
		conn.Close()
		socket.Close()
		for range events { // the library closes the channel when its goroutines have ended
		}
	})
	return nil
}

// sync waits until the server has everything that the leader had committed.
func (s *session) sync() error {
	_, err := s.Sync("/")
	return s.explain("syncing", "/", err)
}

func (s *session) lost(err error) error {
	return fmt.Errorf("ZooKeeper at %s: %w: %w", s.address, source.ErrLost, err)
}

// explain says what failed, and what to do. It returns nil for nil.
func (s *session) explain(doing, path string, err error) error {
	var network net.Error
	switch {
	case err == nil:
		return nil
	case errors.Is(err, zk.ErrNoAuth):
		return fmt.Errorf("%s %.300q: %w: check the user and the password that spec.credentials names, and the node's ACL", doing, path, err)
	case errors.Is(err, zk.ErrConnectionClosed), errors.Is(err, zk.ErrNoServer), errors.Is(err, zk.ErrClosing),
		errors.Is(err, zk.ErrSessionExpired), errors.As(err, &network):
		s.end(s.lost(err))
		if cause := context.Cause(s.ctx); !errors.Is(cause, context.Canceled) {
			return cause
		}
		return s.lost(err)
	}
	return fmt.Errorf("%s %.300q: %w", doing, path, err)
}

// missing is the error for a node that ZooKeeper never removes by itself (rule 10).
func missing(path string) error {
	return fmt.Errorf("the node %.300q is missing, so %w: check the Registry's root, or create the node to confirm that it is empty", path, registry.ErrUnknown)
}

// each calls f for the numbers from 0 to n-1, several at a time, and returns the first error.
func each(n int, f func(i int) error) error {
	var group errgroup.Group
	group.SetLimit(parallel)
	for i := range n {
		group.Go(registry.Guarded(func() error { return f(i) }))
	}
	return group.Wait()
}

// oneServer is a zk.HostProvider that doesn't resolve names. The connection's Dial must see the address as the Registry has it.
type oneServer struct {
	address string
	tried   bool
}

func (*oneServer) Init([]string) error { return nil }
func (*oneServer) Len() int            { return 1 }
func (*oneServer) Connected()          {}

func (o *oneServer) Next() (address string, again bool) {
	again, o.tried = o.tried, true
	return o.address, again
}

// quiet replaces the library's logger, which writes to the standard error.
type quiet struct{}

func (quiet) Printf(string, ...any) {}

// frames checks the length that begins each answer. The library would allocate any length, and panic on a short one. That happens if the
// address belongs to another kind of server.
type frames struct {
	net.Conn
	refuse func(error)
	// header is the unread part of the current answer's length, and left counts the unread bytes after it.
	header []byte
	left   int
	buffer [4]byte
}

func (f *frames) Read(p []byte) (int, error) {
	if len(f.header) == 0 && f.left == 0 {
		if _, err := io.ReadFull(f.Conn, f.buffer[:]); err != nil {
			return 0, err
		}
		const replyHeader = 16
		length := binary.BigEndian.Uint32(f.buffer[:])
		if length < replyHeader || length > maxAnswer {
			err := fmt.Errorf("the server announced an answer of %d bytes, but an answer of ZooKeeper must have from %d to %d: check spec.addresses and spec.tls",
				length, replyHeader, maxAnswer)
			f.refuse(err)
			return 0, err
		}
		f.header, f.left = f.buffer[:], int(length)
	}
	if len(f.header) > 0 {
		n := copy(p, f.header)
		f.header = f.header[n:]
		return n, nil
	}
	n, err := f.Conn.Read(p[:min(len(p), f.left)])
	f.left -= n
	return n, err
}
