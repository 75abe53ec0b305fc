// Package dns answers DNS queries for the services of the catalog: A, AAAA and SRV, nearest healthy endpoints first. A Server is a part of
// the agent, or of the Process that `pentad dns` runs. See DESIGN.md.
package dns

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"time"

	"github.com/miekg/dns"
	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/tiers"
)

const (
	// maxQuery is the size of the largest query, in bytes.
	maxQuery = 4096
	// maxConnections is the largest number of open TCP connections. Further ones are closed at once.
	maxConnections = 1024
	// idleTimeout is how long a TCP connection may take to send a query and read its answer.
	idleTimeout = 10 * time.Second
	// maxWorkers is the largest number of goroutines that answer over UDP.
	maxWorkers = 8
	// errorPause is how long the server waits after a socket has failed, for example because there are no file descriptors left.
	errorPause = 100 * time.Millisecond
)

// ServerConfig is what a Server needs.
type ServerConfig struct {
	// Settings must be valid.
	Settings *Settings
	// From is where the callers are.
	From    tiers.From
	Catalog *mirror.Mirror
	// Listener is closed when Run returns.
	Listener *Listener
	Log      *slog.Logger
	// Metrics may be nil.
	Metrics prometheus.Registerer
}

// Server answers queries over UDP and TCP.
type Server struct {
	cfg       ServerConfig
	responder *responder
	metrics   *metrics
}

// NewServer returns a Server. Call Run once.
func NewServer(cfg ServerConfig) *Server {
	s := &Server{cfg: cfg, responder: newResponder(*cfg.Settings, cfg.From, breakage{})}
	s.metrics = newMetrics(cfg.Metrics, s.responder.table.State)
	return s
}

// Ready returns an error while the server answers SERVFAIL because it has no catalog.
func (s *Server) Ready() error {
	if s.responder.table.State() == mirror.NotReady {
		return discovery.ErrNotReady
	}
	return nil
}

// Run answers queries until ctx ends.
func (s *Server) Run(ctx context.Context) error {
	s.cfg.Log.Info("serving DNS", "address", s.cfg.Listener.udp.LocalAddr().String())
	var running sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), maxWorkers) {
		running.Go(s.serveUDP)
	}
	running.Go(func() { s.serveTCP(ctx) })
	s.cfg.Catalog.Follow(ctx, func(u mirror.Update) { s.responder.apply(u, time.Now()) })
	_ = s.cfg.Listener.Close()
	running.Wait()
	return nil
}

// serveUDP answers one datagram after another until the socket is closed. Unlike dns.Server, it starts no goroutine for a query, so a flood
// fills only the kernel's queue.
func (s *Server) serveUDP() {
	query, buffer := make([]byte, maxQuery), make([]byte, maxQuery)
	for {
		n, session, err := dns.ReadFromSessionUDP(s.cfg.Listener.udp, query)
		if err != nil {
			if s.closed(err) {
				return
			}
			continue
		}
		caller := session.RemoteAddr().(*net.UDPAddr).AddrPort().Addr()
		if answer := s.respond(request{query: query[:n], caller: caller}, buffer); answer != nil {
			_, _ = dns.WriteToSessionUDP(s.cfg.Listener.udp, answer, session) // the caller asks again if the answer is lost
		}
	}
}

// serveTCP accepts connections until the listener is closed.
func (s *Server) serveTCP(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, maxConnections)
	for {
		conn, err := s.cfg.Listener.Accept()
		if err != nil {
			if s.closed(err) {
				return
			}
			continue
		}
		caller := conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr()
		if !s.responder.admits(caller) || len(slots) == cap(slots) {
			s.metrics.refusedConnections.Inc()
			_ = conn.Close()
			continue
		}
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
			for s.exchange(conn, request{caller: caller, tcp: true}) {
			}
		})
	}
}

// exchange answers the next query of a connection. It returns false if the connection should be closed.
func (s *Server) exchange(conn net.Conn, req request) bool {
	_ = conn.SetDeadline(time.Now().Add(idleTimeout))
	var size uint16
	if binary.Read(conn, binary.BigEndian, &size) != nil || size > maxQuery {
		return false
	}
	req.query = make([]byte, size)
	if _, err := io.ReadFull(conn, req.query); err != nil {
		return false
	}
	answer := s.respond(req, nil)
	if answer == nil {
		return false
	}
	_, err := (&dns.Conn{Conn: conn}).Write(answer)
	return err == nil
}

func (s *Server) respond(req request, buffer []byte) []byte {
	req.turn = rand.Uint32()
	answer, code := s.responder.respond(req, buffer)
	s.metrics.count(answer, code)
	return answer
}

// closed reports whether an error means that a socket was closed. It logs any other error, and pauses.
func (s *Server) closed(err error) bool {
	if errors.Is(err, net.ErrClosed) {
		return true
	}
	s.cfg.Log.Warn("can't receive DNS queries", "error", err)
	time.Sleep(errorPause)
	return false
}
