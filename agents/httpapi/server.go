// Package httpapi is the agent's HTTP interface for programs without any client library: they look services up, and register their
// instances. Callers are known by their workload certificate, or by their user at a Unix socket. See DESIGN.md.
package httpapi

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"golang.org/x/net/netutil"
	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"pentad.dev/pentad/agents/instances"
	"pentad.dev/pentad/agents/lookup"
	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/tiers"
)

const (
	// transferTimeout is how long a caller may take to send a request, and to read the response.
	transferTimeout = 10 * time.Second
	idleTimeout     = 2 * time.Minute
	maxHeader       = 8 << 10
	// stopWithin is how long a Server that stops lets its last requests finish.
	stopWithin = time.Second
)

// Config is what a Server needs.
type Config struct {
	// Settings must be valid.
	Settings Settings
	// From is where the callers are.
	From    tiers.From
	Catalog *mirror.Mirror
	// Instances is nil if Settings has no services.
	Instances *instances.Source
	// Socket is a Unix socket. It may be nil.
	Socket net.Listener
	// Listener is for callers with a workload certificate, and needs Identity. It may be nil.
	Listener net.Listener
	Identity *identity.Source
	Log      *slog.Logger
	// Metrics may be nil.
	Metrics prometheus.Registerer
}

// Server answers the requests.
type Server struct {
	cfg      Config
	users    []uint32
	table    *lookup.Table[answer]
	waiters  waiters
	budgets  budgets
	requests *prometheus.CounterVec
	// complaints limits the log lines that refused callers can cause.
	complaints *rate.Limiter
}

// New returns a Server. Call Run once.
func New(cfg Config) *Server {
	s := &Server{
		cfg: cfg, users: cfg.Settings.users(), complaints: rate.NewLimiter(rate.Every(time.Minute), 5),
		table:   lookup.NewTable(func(s *catalog.Service) answer { return newAnswer(s, cfg.From) }),
		waiters: waiters{byService: map[string]map[chan struct{}]struct{}{}, byCaller: map[instances.Caller]int{}},
		budgets: budgets{callers: map[instances.Caller]*rate.Limiter{}},
	}
	with := promauto.With(cfg.Metrics)
	s.requests = with.NewCounterVec(prometheus.CounterOpts{
		Name: "pentad_agent_http_requests_total", Help: "Lookups and registrations over HTTP, by operation and status.",
	}, []string{"operation", "code"})
	with.NewGaugeFunc(prometheus.GaugeOpts{Name: "pentad_agent_http_waiting_lookups", Help: "Lookups that wait for a change."},
		func() float64 { return float64(s.waiters.count()) })
	return s
}

// Run serves until ctx ends.
func (s *Server) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	server := &http.Server{
		Handler: s.routes(), ReadHeaderTimeout: transferTimeout, ReadTimeout: transferTimeout, WriteTimeout: transferTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: maxHeader, ErrorLog: slog.NewLogLogger(s.cfg.Log.Handler(), slog.LevelDebug),
		BaseContext: func(net.Listener) context.Context { return ctx }, // ends the waiting lookups
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			if known, ok := conn.(*userConn); ok {
				return context.WithValue(ctx, userKey{}, known.user)
			}
			return ctx
		},
	}
	for _, listener := range s.listeners() {
		s.cfg.Log.Info("serving lookups and registrations over HTTP", "address", listener.Addr().String())
		group.Go(func() error {
			if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
				return err
			}
			return nil
		})
	}
	s.cfg.Catalog.Follow(ctx, func(u mirror.Update) {
		s.table.Apply(u)
		s.waiters.wake(u)
	})
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopWithin)
	defer cancel()
	if server.Shutdown(last) != nil {
		_ = server.Close()
	}
	return group.Wait()
}

func (s *Server) listeners() (all []net.Listener) {
	if s.cfg.Socket != nil {
		all = append(all, &userListener{Listener: s.cfg.Socket, users: s.users, open: map[string]int{}})
	}
	if s.cfg.Listener != nil {
		all = append(all, tls.NewListener(netutil.LimitListener(s.cfg.Listener, maxConnections), s.cfg.Identity.Server(identity.RoleWorkload)))
	}
	return all
}

func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /v1/services/{name}", s.guard("lookup", s.getService))
	mux.Handle("PUT /v1/instances/{id}", s.guard("register", s.putInstance))
	mux.Handle("DELETE /v1/instances/{id}", s.guard("delete", s.deleteInstance))
	mux.Handle("/", s.guard("unknown", func(r *http.Request, _ caller) response {
		return failure(http.StatusNotFound, fmt.Errorf("there is no %s %q: use GET /v1/services/NAME, or PUT or DELETE /v1/instances/ID", r.Method, r.URL.Path))
	}))
	return mux
}

// guard identifies the caller and applies its limit before an operation, and then sends and counts the response.
func (s *Server) guard(name string, operation func(*http.Request, caller) response) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		connection := http.NewResponseController(w)
		var result response
		switch c, err := s.identify(r); {
		case err != nil:
			result = failure(http.StatusForbidden, err)
		case !s.budgets.allow(c.name, time.Now()):
			result = failure(http.StatusTooManyRequests, fmt.Errorf("%s makes more than %d requests a second: slow down, or use wait", c.name, requestRate))
		default:
			result = operation(r, c)
		}
		if result.status == http.StatusForbidden {
			w.Header().Set("Connection", "close")
			if s.complaints.Allow() {
				s.cfg.Log.Warn("refused a request over HTTP", "operation", name, "error", result.err)
			}
		}
		s.requests.WithLabelValues(name, strconv.Itoa(result.status)).Inc()
		_ = connection.SetWriteDeadline(time.Now().Add(transferTimeout)) // a lookup may have waited for longer
		result.send(w)
	})
}

// Error is the body of a response with a status from 400.
type Error struct {
	Error string `json:"error"`
	// Version is set if a lookup has found no service. The caller can wait for another version, as for a service that exists.
	Version string `json:"version,omitempty"`
}

// response is the result of an operation.
type response struct {
	status int
	body   []byte
	// err is the error in the body, if there is one.
	err error
	// state is the state of the catalog, for a lookup.
	state mirror.State
}

func failure(status int, err error) response {
	return response{status: status, body: encode(Error{Error: err.Error()}), err: err}
}

func (r response) send(w http.ResponseWriter) {
	header := w.Header()
	header.Set("Cache-Control", "no-store")
	if r.body != nil {
		header.Set("Content-Type", "application/json")
		header.Set("X-Content-Type-Options", "nosniff")
	}
	if r.state != "" {
		header.Set(stateHeader, string(r.state))
	}
	if r.status == http.StatusTooManyRequests || r.status == http.StatusServiceUnavailable {
		header.Set("Retry-After", "1")
	}
	w.WriteHeader(r.status)
	_, _ = w.Write(r.body) // the caller may be gone
}
