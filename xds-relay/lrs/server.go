// Package lrs takes the load reports of data planes: Envoy's Load Reporting Service, with ORCA metrics inside (gRFC A64, A85).
// federation/load/DESIGN.md describes the whole path of a report.
package lrs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	loadstats "github.com/envoyproxy/go-control-plane/envoy/service/load_stats/v3"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"pentad.dev/pentad/federation/load"
)

// The time between two reports of a data plane.
const (
	DefaultInterval = 5 * time.Second
	MinInterval     = 100 * time.Millisecond
	MaxInterval     = time.Minute
	// urgentInterval applies to Envoys while reports are urgent.
	urgentInterval = time.Second
)

const (
	// costPerSecond is how much work a relay asks for. A report costs 1, and 1 more for each costBytes. If the streams would cost
	// more, the interval grows.
	costPerSecond, costBytes = 600, 6 << 10
	// identityStreams limits the streams of an identity, like those of xDS.
	identityStreams = 10_000
	// identityCost limits what the requests of one identity cost in a second, after a burst. Further requests are read later.
	identityCost, identityBurst = 4 * costPerSecond, 10 * identityStreams
	// earlyReports is how many reports a stream may be ahead of twice its rate. They pile up while a relay is stalled.
	earlyReports = 20
)

// CheckInterval returns an error if an interval is out of range. At 0, grpc-go panics and Envoy reports without a pause.
func CheckInterval(d time.Duration) error {
	if d < MinInterval || d > MaxInterval {
		return fmt.Errorf("%s: must be between %s and %s", d, MinInterval, MaxInterval)
	}
	return nil
}

// Resolver finds the service and target of the calls that went to a cluster's endpoints in a center. center is empty for calls
// that were dropped. It returns false if the cluster or the center is unknown. Its results must not share memory with its arguments.
type Resolver func(cluster, center string) (service string, to load.Target, ok bool)

// Config configures a Server. All fields but Urgent, Track and Metrics are required.
type Config struct {
	// Interval is the time between two reports while there are few streams.
	Interval time.Duration
	// Urgent reports whether Envoys should report each second. gRPC libraries keep their interval, because they would need a new stream,
	// and load would be unknown meanwhile.
	Urgent func() bool
	// Identity returns the identity in the caller's certificate.
	Identity func(context.Context) (string, error)
	Resolve  Resolver
	// Track finds the track of a locality. It returns the zero value if the cluster is unknown. Its result must not share memory with its arguments.
	Track func(center, subZone string) load.Track
	// Add takes the content of one report. It must not keep the slice.
	Add     func([]load.Report)
	Metrics prometheus.Registerer
}

// Validate returns an error for the first wrong field.
func (c Config) Validate() error {
	if err := CheckInterval(c.Interval); err != nil {
		return fmt.Errorf("lrs: interval: %w", err)
	}
	if c.Identity == nil || c.Resolve == nil || c.Add == nil {
		return errors.New("lrs: identity, resolve and add are required")
	}
	return nil
}

// Server serves the streams of load reports. Any goroutine may call its methods.
type Server struct {
	loadstats.UnimplementedLoadReportingServiceServer
	cfg     Config
	reports prometheus.Counter

	mu         sync.Mutex
	streams    map[*stream]struct{}
	identities map[string]*budget
	// cost is the sum of the costs of all streams.
	cost int
}

// budget is what the streams of an identity share. Only a certificate gives an identity, so there are few.
type budget struct {
	streams int
	cost    *rate.Limiter
}

type stream struct {
	identity string
	budget   *budget
	// The server's lock guards the fields below.
	node string
	// counted is the time from which the stream's calls are in the rates. It is zero before the first request.
	counted time.Time
	// cost is the cost of the last report.
	cost int
}

// New returns a Server. Its streams end with the connections of the gRPC server.
func New(cfg Config) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, streams: map[*stream]struct{}{}, identities: map[string]*budget{}}
	s.reports = prometheus.NewCounter(prometheus.CounterOpts{Name: "pentad_lrs_reports_total", Help: "Load reports that data planes sent."})
	if cfg.Metrics == nil {
		return s, nil
	}
	interval := prometheus.NewGaugeFunc(
		prometheus.GaugeOpts{Name: "pentad_lrs_interval_seconds", Help: "The time between two load reports that a new stream gets."},
		func() float64 { return s.Interval().Seconds() })
	return s, errors.Join(cfg.Metrics.Register(s.reports), cfg.Metrics.Register(interval))
}

// Register adds the service to a gRPC server, which must have been created with serve.ServerOptions, or at least with serve.Codec.
func (s *Server) Register(r grpc.ServiceRegistrar) {
	loadstats.RegisterLoadReportingServiceServer(r, s)
}

// Interval returns the interval for the present streams.
func (s *Server) Interval() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return intervalFor(s.cost, s.cfg.Interval)
}

func intervalFor(cost int, least time.Duration) time.Duration {
	return min(max(least, time.Duration(cost)*time.Second/costPerSecond), MaxInterval)
}

// Reporting returns the number of data planes whose calls are in the rates: their stream has been open for two intervals. It
// doesn't wait for reports, because the C core of gRPC sends none while it makes no calls.
func (s *Server) Reporting() int { return len(s.Reporters()) }

// Reporters returns the identity and the node of each data plane that Reporting counts. The caller owns the result.
func (s *Server) Reporters() map[[2]string]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, nodes := time.Now(), map[[2]string]bool{}
	for st := range s.streams {
		if !st.counted.IsZero() && !now.Before(st.counted) {
			nodes[[2]string{st.identity, st.node}] = true
		}
	}
	return nodes
}

type loadStream = grpc.BidiStreamingServer[loadstats.LoadStatsRequest, loadstats.LoadStatsResponse]

// StreamLoadStats serves one stream.
func (s *Server) StreamLoadStats(client loadStream) error {
	identity, err := s.cfg.Identity(client.Context())
	if err != nil {
		return status.Error(codes.Unauthenticated, err.Error())
	}
	st := &stream{identity: identity, cost: 1}
	if err := s.admit(st); err != nil {
		return err
	}
	defer s.dismiss(st)
	if err := s.receive(st, client); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

func (s *Server) receive(st *stream, client loadStream) error {
	var r request
	if err := st.next(client, &r); err != nil {
		return err
	}
	from, every := sender{envoy: r.agent == "envoy", track: s.cfg.Track}, s.Interval()
	if from.envoy {
		from.unanswered = newUnanswered(r.metadata)
	}
	s.mu.Lock()
	st.node, st.counted = r.node, time.Now().Add(2*every)
	s.mu.Unlock()
	if err := client.Send(response(every)); err != nil {
		return err
	}
	shortest := s.cfg.Interval
	if from.envoy {
		shortest = min(shortest, urgentInterval)
	}
	pace := rate.NewLimiter(rate.Every(shortest/2), earlyReports)
	for {
		if err := st.next(client, &r); err != nil {
			return err
		}
		if !pace.Allow() {
			return status.Errorf(codes.ResourceExhausted, "this stream reports too often: send one report every %s", every)
		}
		s.reports.Inc()
		reports, err := from.read(r.clusters, every, s.cfg.Resolve)
		if err != nil {
			return status.Error(codes.InvalidArgument, err.Error())
		}
		due := s.charge(st, r.cost(), from)
		changes := from.envoy && (4*due > 5*every || 4*every > 5*due)
		if changes {
			for i := range reports {
				reports[i].Period.Next = due
			}
		}
		if len(reports) > 0 {
			s.cfg.Add(reports)
		}
		r.clusters, r.metadata = nil, nil // the stream may now wait for a minute
		switch {
		case changes:
			every = due
			if err := client.Send(response(every)); err != nil {
				return err
			}
		case due > 2*every || every > 2*due: // grpc-go reads only the first response, and a new stream loses one report
			return status.Errorf(codes.Unavailable, "the interval is now %s instead of %s: open a new stream", due, every)
		}
	}
}

func response(every time.Duration) *loadstats.LoadStatsResponse {
	return &loadstats.LoadStatsResponse{SendAllClusters: true, LoadReportingInterval: durationpb.New(every)}
}

func (r *request) cost() int { return 1 + r.size/costBytes }

// next reads a request, and waits while the identity's budget is used up.
func (st *stream) next(client loadStream, r *request) error {
	if err := client.RecvMsg(r); err != nil {
		return err
	}
	if err := st.budget.cost.WaitN(client.Context(), r.cost()); err != nil {
		return status.Error(codes.ResourceExhausted, "the load reports of this identity are too many or too large: "+err.Error())
	}
	if r.err != nil {
		return status.Error(codes.InvalidArgument, r.err.Error())
	}
	return nil
}

// charge sets the cost of a stream, and returns its interval.
func (s *Server) charge(st *stream, cost int, from sender) time.Duration {
	least := s.cfg.Interval
	if from.envoy && s.cfg.Urgent != nil && s.cfg.Urgent() {
		least = min(least, urgentInterval)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cost, st.cost = s.cost-st.cost+cost, cost
	return intervalFor(s.cost, least)
}

func (s *Server) admit(st *stream) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if st.budget = s.identities[st.identity]; st.budget == nil {
		st.budget = &budget{cost: rate.NewLimiter(identityCost, identityBurst)}
		s.identities[st.identity] = st.budget
	}
	if st.budget.streams >= identityStreams {
		return status.Errorf(codes.ResourceExhausted, "this identity has %d streams of load reports at this relay, and may have no more: "+
			"close unused streams, or add relays", st.budget.streams)
	}
	st.budget.streams++
	s.streams[st] = struct{}{}
	s.cost += st.cost
	return nil
}

func (s *Server) dismiss(st *stream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	st.budget.streams--
	delete(s.streams, st)
	s.cost -= st.cost
}
