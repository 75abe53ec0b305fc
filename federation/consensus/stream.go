package consensus

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"pentad.dev/pentad/internal/foundation/stall"
	"pentad.dev/pentad/process/backoff"
)

// checkServerTLS returns an error unless the listener's configuration requires client certificates. Every accepted
// caller can write to the log.
func checkServerTLS(c *tls.Config) error {
	switch {
	case c == nil:
		return errors.New("is required")
	case c.GetConfigForClient != nil:
		return nil // decided for each caller; stream refuses callers without a certificate
	case c.ClientAuth == tls.RequireAndVerifyClientCert:
		return nil
	case c.ClientAuth == tls.RequireAnyClientCert && (c.VerifyPeerCertificate != nil || c.VerifyConnection != nil):
		return nil
	}
	return errors.New("must require and verify client certificates")
}

// streamHooks connect a stream to its node. Each may be nil.
type streamHooks struct {
	called func(node string, err error) // called with the result of each call to or from a node
	alive  func(node string) bool       // whether a node answers on any connection
	slow   func()                       // called repeatedly while a large message moves
}

// stream implements raft.StreamLayer with mutual TLS and greetings. Close closes all its connections.
type stream struct {
	streamHooks
	listener net.Listener
	parties  parties
	server   *tls.Config
	client   *tls.Config
	dial     func(ctx context.Context, address string) (net.Conn, error)
	timeout  time.Duration
	logger   hclog.Logger

	handshakes handshakes

	ready  chan net.Conn // connections with a completed handshake
	ctx    context.Context
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	mu    sync.Mutex
	conns map[*trackedConn]struct{} // nil after Close
}

func newStream(cfg *Config, p parties, hooks streamHooks, logger hclog.Logger) *stream {
	s := &stream{
		listener: cfg.Listener, parties: p, server: cfg.ServerTLS, client: cfg.ClientTLS,
		dial: cfg.Dial, timeout: cfg.RPCTimeout, streamHooks: hooks, logger: logger,
		ready: make(chan net.Conn), conns: map[*trackedConn]struct{}{},
	}
	if s.dial == nil {
		s.dial = dialTCP
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.tasks.Go(s.acceptAll)
	return s
}

// acceptAll runs each handshake in its own goroutine, so that a caller that does not answer delays no other.
func (s *stream) acceptAll() {
	slots := make(chan struct{}, maxHandshakes)
	retry := backoff.Backoff{First: 5 * time.Millisecond, Longest: time.Second}
	for {
		conn, err := s.listener.Accept()
		if err != nil {
			if s.ctx.Err() != nil {
				return
			}
			s.logger.Error("cannot accept a connection", "error", err)
			if !backoff.Sleep(s.ctx, retry.Next()) {
				return
			}
			continue
		}
		retry.Reset()
		host := hostOf(conn.RemoteAddr())
		if !s.handshakes.begin(host) {
			s.logger.Warn("refused a caller", "peer", host, "error", "too many connections from this host are still unauthenticated")
			conn.Close()
			continue
		}
		select {
		case slots <- struct{}{}:
		case <-s.ctx.Done():
			conn.Close()
			return
		}
		s.tasks.Go(func() {
			defer func() {
				s.handshakes.end(host)
				<-slots
			}()
			s.handshake(conn)
		})
	}
}

func (s *stream) handshake(conn net.Conn) {
	defer context.AfterFunc(s.ctx, func() { conn.Close() })()
	watched := stall.New(conn)
	c := tls.Server(watched, s.server)
	ctx, cancel := context.WithTimeout(s.ctx, s.timeout)
	defer cancel()
	err := c.HandshakeContext(ctx)
	if err == nil && len(c.ConnectionState().PeerCertificates) == 0 {
		err = errors.New("the caller sent no certificate")
	}
	var caller greeting
	if err == nil {
		caller, err = s.parties.receive(c, s.timeout)
	}
	if err != nil {
		if s.ctx.Err() == nil {
			s.logger.Warn("refused a caller", "peer", hostOf(conn.RemoteAddr()), "error", err)
		}
		conn.Close()
		return
	}
	filtered := &filteredConn{Conn: c, filter: messageFilter{requests: true, from: s.parties.sender(caller)}}
	filtered.reading = s.limitRequests(watched)
	if s.called != nil {
		filtered.heard = func() { s.called(caller.node, nil) }
	}
	tracked, err := s.track(filtered, caller)
	if err != nil {
		return
	}
	select {
	case s.ready <- tracked:
	case <-s.ctx.Done():
		tracked.Close()
	}
}

// limitRequests returns the hook that ends a connection if its caller stalls within a request. Raft reads a snapshot in
// its main loop, and would wait there for a dead leader. Between requests, a connection may be idle for any time.
func (s *stream) limitRequests(conn *stall.Conn) func(partial bool) {
	limit := &stall.Limit{Timeout: stall.LossTimeouts * s.timeout}
	return func(partial bool) {
		if !partial {
			conn.SetLimit(nil)
			return
		}

		conn.SetLimit(limit)
		if s.slow != nil {
			s.slow()
		}
	}
}

// hostOf returns an address without its port. The port differs in each call, and would prevent the logger from
// recognising a repeated warning.
func hostOf(a net.Addr) string {
	if host, _, err := net.SplitHostPort(a.String()); err == nil {
		return host
	}
	return a.String()
}

// Accept implements net.Listener.
func (s *stream) Accept() (net.Conn, error) {
	select {
	case c := <-s.ready:
		return c, nil
	case <-s.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Dial implements raft.StreamLayer. The address is a target, which consists of id and address. The connection
// ignores raft's deadlines, which limit a whole message of any size. It fails when no bytes move for the timeout.
func (s *stream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	callee, address := splitTarget(to)
	raw, err := s.dial(ctx, address)
	if err != nil {
		return nil, fmt.Errorf("call %s: %w", address, err)
	}
	defer context.AfterFunc(s.ctx, func() { raw.Close() })()
	watched := stall.New(raw)
	conn := tlsClient(watched, s.client, address)
	var other greeting
	if err = conn.HandshakeContext(ctx); err == nil {
		other, err = s.parties.call(conn, callee, timeout)
		if s.called != nil && callee != "" {
			s.called(callee, err)
		}
	}
	if err != nil {
		raw.Close()
		return nil, fmt.Errorf("call %s: %w", address, err)
	}

	watched.SetLimit(&stall.Limit{
		Timeout: timeout,
		Alive:   func() bool { return s.alive != nil && s.alive(other.node) },
		Slow:    s.slow,
	})
	return s.track(&filteredConn{Conn: conn}, other)
}

// dialTCP is the default for Config.Dial.
func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	d := net.Dialer{KeepAlive: 5 * time.Second}
	return d.DialContext(ctx, "tcp", address)
}

// Addr implements net.Listener. Within raft, the address of a node is its id.
func (s *stream) Addr() net.Addr {
	node, _, _ := s.parties.identity()
	return advertised(node)
}

type advertised string

func (advertised) Network() string  { return "tcp" }
func (a advertised) String() string { return string(a) }

// Close closes every connection in both directions. When it returns, all goroutines of the stream have ended.
func (s *stream) Close() error {
	s.cancel()
	err := s.listener.Close()
	s.mu.Lock()
	conns := s.conns
	s.conns = nil
	s.mu.Unlock()
	for c := range conns {
		c.Close()
	}
	s.tasks.Wait()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// review closes all connections to peers whose data folder has been replaced.
func (s *stream) review() {
	s.mu.Lock()
	all := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, t := range all {
		s.drop(t)
	}
}

// drop closes a connection if the peer's data folder has been replaced.
func (s *stream) drop(t *trackedConn) error {
	why := s.parties.replaced(t.peer)
	if why == "" {
		return nil
	}
	s.logger.Warn("closed a connection", "peer", t.peer.node, "error", why)
	t.Close()
	return fmt.Errorf("%w: %s", ErrPeer, why)
}

// track stores a connection with the peer's greeting until the connection is closed.
func (s *stream) track(c net.Conn, peer greeting) (net.Conn, error) {
	t := &trackedConn{Conn: c, stream: s, peer: peer}
	s.mu.Lock()
	if s.conns == nil {
		s.mu.Unlock()
		c.Close()
		return nil, net.ErrClosed
	}
	s.conns[t] = struct{}{}
	s.mu.Unlock()
	// The table of folders may have changed since the greeting.
	if err := s.drop(t); err != nil {
		return nil, err
	}
	return t, nil
}

type trackedConn struct {
	net.Conn
	stream *stream
	peer   greeting
	once   sync.Once
}

// closeTimeout is how long TLS may take to announce the end of a connection. Its own limit is 5 s.
const closeTimeout = 50 * time.Millisecond

// Close implements net.Conn. If the peer no longer reads, Close does not wait for it.
func (t *trackedConn) Close() (err error) {
	t.once.Do(func() {
		t.stream.mu.Lock()
		delete(t.stream.conns, t)
		t.stream.mu.Unlock()
		if over, ok := t.Conn.(interface{ NetConn() net.Conn }); ok {
			defer time.AfterFunc(closeTimeout, func() { over.NetConn().Close() }).Stop()
		}
		err = t.Conn.Close()
	})
	return err
}
