package lrs

import (
	"context"
	"math"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	loadstats "github.com/envoyproxy/go-control-plane/envoy/service/load_stats/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/xds-relay/serve"
)

// rig is a Server behind a real gRPC server. Tests run it in simulated time.
type rig struct {
	*Server
	t      *testing.T
	conn   *grpc.ClientConn
	issued atomic.Uint64
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t}
	r.Server = must(New(Config{
		Interval: MinInterval, Resolve: onlyOrders, Identity: func(context.Context) (string, error) { return "shop", nil },
		Add: func(reports []load.Report) { r.issued.Add(reports[0].Counts.Issued) },
	}))
	g, listener := grpc.NewServer(grpc.ForceServerCodecV2(serve.Codec())), bufconn.Listen(1<<20)
	r.Register(g)
	go func() { _ = g.Serve(listener) }()
	t.Cleanup(g.Stop)
	r.conn = must(grpc.NewClient("passthrough:///relay", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) })))
	t.Cleanup(func() { _ = r.conn.Close() })
	return r
}

type clientStream = loadstats.LoadReportingService_StreamLoadStatsClient

// open returns a stream and its interval.
func (r *rig) open(node, agent string) (clientStream, time.Duration) {
	stream := must(loadstats.NewLoadReportingServiceClient(r.conn).StreamLoadStats(r.t.Context()))
	_ = stream.Send(&loadstats.LoadStatsRequest{Node: &corev3.Node{Id: node, UserAgentName: agent}}) // Recv returns the reason
	return stream, must(stream.Recv()).GetLoadReportingInterval().AsDuration()
}

func TestADataPlaneCountsOnceAfterTwoIntervals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		for _, node := range []string{"a", "a", "b"} {
			if _, every := r.open(node, "gRPC Go"); every != MinInterval {
				t.Errorf("got the interval %s, want %s", every, MinInterval)
			}
		}
		early := r.Reporting()
		if time.Sleep(2 * MinInterval); early != 0 || r.Reporting() != 2 {
			t.Errorf("%d and then %d data planes report, want 0 and 2", early, r.Reporting())
		}
	})
}

func TestTheIntervalGrowsWithTheCostOfReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		goStream, _ := r.open("go", "gRPC Go")
		envoy, _ := r.open("envoy", "envoy")
		_ = envoy.Send(report(&endpointv3.ClusterStats{ClusterName: strings.Repeat("x", 124*costBytes)}))
		if got, want := must(envoy.Recv()).GetLoadReportingInterval().AsDuration(), 126*time.Second/costPerSecond; got != want {
			t.Errorf("Envoy got the interval %s, want %s", got, want)
		}
		_ = goStream.Send(report(calls("orders:grpc", "sh-a")))
		if _, err := goStream.Recv(); status.Code(err) != codes.Unavailable || r.issued.Load() != 10 {
			t.Errorf("the stream of grpc-go ended with %v after %d calls, want UNAVAILABLE after 10", err, r.issued.Load())
		}
	})
	if got := intervalFor(1<<30, time.Second); got != MaxInterval {
		t.Errorf("the longest interval is %s, want %s", got, MaxInterval)
	}
}

func TestOnlyEnvoysReportEachSecondWhileReportsAreUrgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var urgent atomic.Bool
		r := newRig(t)
		r.cfg.Interval, r.cfg.Urgent = DefaultInterval, urgent.Load
		goStream, _ := r.open("go", "gRPC Go")
		envoy, _ := r.open("envoy", "envoy")
		const reports = 5 * earlyReports
		for _, want := range []time.Duration{urgentInterval, DefaultInterval} {
			urgent.Store(want == urgentInterval)
			_ = goStream.Send(report(calls("orders:grpc", "sh-a")))
			for range reports {
				_ = envoy.Send(report(calls("orders:grpc", "sh-a")))
				time.Sleep(want)
			}
			if got := must(envoy.Recv()).GetLoadReportingInterval().AsDuration(); got != want {
				t.Errorf("Envoy got the interval %s, want %s", got, want)
			}
		}
		if got, want := r.issued.Load(), uint64(2*10*(reports+1)); got != want || r.Reporting() != 2 {
			t.Errorf("got %d calls and %d open streams, want %d and 2", got, r.Reporting(), want)
		}
	})
}

func TestAGRPCLibraryThatReportsEachSecondIsEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.cfg.Interval = DefaultInterval
		stream, _ := r.open("go", "gRPC Go")
		for range 5 * earlyReports {
			_ = stream.Send(report(calls("orders:grpc", "sh-a")))
			time.Sleep(urgentInterval)
		}
		_ = stream.CloseSend()
		if _, err := stream.Recv(); status.Code(err) != codes.ResourceExhausted {
			t.Errorf("got %v, want RESOURCE_EXHAUSTED", err)
		}
	})
}

func TestAStreamThatReportsWithoutPauseIsEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		stream, _ := r.open("a", "envoy")
		for range 2 * earlyReports {
			_ = stream.Send(report(calls("orders:grpc", "sh-a")))
		}
		if _, err := stream.Recv(); status.Code(err) != codes.ResourceExhausted || r.issued.Load() != 10*earlyReports {
			t.Errorf("got %v after %d calls", err, r.issued.Load())
		}
	})
}

func TestAReportWithAnImpossibleCountIsRefusedWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		stream, _ := r.open("a", "envoy")
		_ = stream.Send(report(calls("orders:grpc", "sh-a"), &endpointv3.ClusterStats{ClusterName: "orders:grpc", TotalDroppedRequests: math.MaxUint64}))
		_, err := stream.Recv()
		if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "total_dropped_requests") || r.issued.Load() != 0 {
			t.Errorf("got %v after %d calls", err, r.issued.Load())
		}
	})
}

func TestAnIdentityHasALimitOfStreams(t *testing.T) {
	s := must(New(Config{Interval: time.Second, Resolve: onlyOrders, Identity: func(context.Context) (string, error) { return "", nil }, Add: func([]load.Report) {}}))
	for range identityStreams {
		if err := s.admit(&stream{identity: "shop"}); err != nil {
			t.Fatal(err)
		}
	}
	if one, other := s.admit(&stream{identity: "shop"}), s.admit(&stream{identity: "bank"}); status.Code(one) != codes.ResourceExhausted || other != nil {
		t.Errorf("got %v for the same identity, and %v for another", one, other)
	}
}

func TestAnIntervalOfZeroIsRefused(t *testing.T) {
	if _, err := New(Config{}); err == nil || !strings.Contains(err.Error(), "interval: 0s") {
		t.Errorf("got %v", err)
	}
}
