package serve

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	secretv3 "github.com/envoyproxy/go-control-plane/envoy/service/secret/v3"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Server serves the resources of its view to each stream.
type Server struct {
	discovery.UnimplementedAggregatedDiscoveryServiceServer

	cfg     Config
	views   views
	metrics *metrics
	// complaints limits the log lines that clients can cause.
	complaints *rate.Limiter
	suppressed atomic.Uint64
	door       door
	budgets    budgets

	mu      sync.Mutex
	streams map[*stream]struct{}
	senders map[connection]*sender
	lastID  uint64
	closing bool
	// running counts the goroutines of streams.
	running sync.WaitGroup
}

// New returns a server that answers streams after Resources is ready. Call Register and Run.
func New(cfg Config) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	m, err := newMetrics(cfg.Metrics)
	if err != nil {
		return nil, fmt.Errorf("serve: register metrics: %w", err)
	}
	s := &Server{cfg: cfg, metrics: m, complaints: rate.NewLimiter(5, 20), streams: make(map[*stream]struct{})}
	s.senders = make(map[connection]*sender)
	s.budgets = budgets{bytes: cfg.IdentityBytes, rate: requestRate, burst: requestBurst, streams: identityStreams, backlog: identityBacklog}
	s.views = views{usual: newView(cfg.View, cfg.faults), chosen: map[*View]*view{}, stop: make(chan struct{})}
	return s, nil
}

// Register adds the xDS services to a gRPC server, which must have been created with ServerOptions, or at least with Codec.
func (s *Server) Register(r grpc.ServiceRegistrar) {
	RegisterServices(r, s)
	if s.cfg.Secret != nil {
		secretv3.RegisterSecretDiscoveryServiceServer(r, secrets{server: s})
	}
}

// Run passes changes on until ctx ends. Then it refuses new streams, calls GoAway, and closes the present streams, spread over Drain,
// so that the other relays don't get all clients at once. It returns when every stream has ended. Stop the gRPC server after that.
func (s *Server) Run(ctx context.Context) error {
	s.views.start(s.views.usual)
	<-ctx.Done()
	s.drain()
	s.views.close() // only now, because the streams that remain need changes
	return nil
}

// complete reports whether the resources are complete, so that streams may be answered.
func (s *Server) complete() bool {
	return s.cfg.faults.answerUnready || !s.cfg.Resources.Position().IsZero() && (s.cfg.Ready == nil || s.cfg.Ready())
}

// drain closes all streams, spread over Drain.
func (s *Server) drain() {
	s.mu.Lock()
	s.closing = true
	all := slices.Collect(maps.Keys(s.streams))
	s.mu.Unlock()
	if len(all) > 0 {
		s.cfg.Log.Info("closing xDS streams", "streams", len(all), "over", s.cfg.Drain)
	}
	start := time.Now()
	spread := s.cfg.Drain
	if s.cfg.GoAway != nil {
		s.cfg.GoAway()
		start, spread = start.Add(spread/10), spread-spread/10
	}
	for i, st := range all {
		time.Sleep(time.Until(start.Add(spread * time.Duration(i) / time.Duration(len(all)))))
		st.end(errStopping)
	}
	s.running.Wait()
}

// admit adds a stream, unless the server is closing or its identity has too many.
func (s *Server) admit(st *stream) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		return errStopping
	}
	if st.budget.streams >= s.budgets.streams {
		return status.Errorf(codes.ResourceExhausted, "this identity has %d streams at this relay, and may have no more: "+
			"close unused streams, use ADS, or add relays", st.budget.streams)
	}
	st.budget.streams++
	if st.sender = s.senders[st.connection]; st.sender == nil {
		st.sender = &sender{running: &s.running}
		s.senders[st.connection] = st.sender
	}
	st.sender.attach(1)
	s.lastID++
	st.id = s.lastID
	s.streams[st] = struct{}{}
	s.running.Add(1)
	s.metrics.streams.Inc()
	return nil
}

func (s *Server) dismiss(st *stream) {
	st.mu.Lock()
	if st.core != nil {
		st.core.close()
		st.core = nil
	}
	st.wakeAt(time.Time{})
	st.mu.Unlock()
	s.mu.Lock()
	delete(s.streams, st)
	st.budget.streams--
	if st.sender.attach(-1) == 0 {
		delete(s.senders, st.connection)
	}
	s.mu.Unlock()
	s.metrics.streams.Dec()
	s.running.Done()
}
