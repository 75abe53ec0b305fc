package shed

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	orcapb "github.com/cncf/xds/go/xds/data/orca/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/orca"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
)

const (
	workMethod   = "/test.Service/Work"
	streamMethod = "/test.Service/Watch"
)

func newLimiter(t testing.TB, cfg Config) *Limiter {
	t.Helper()
	l, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// fullLimiter returns a Limiter whose only place is taken, and the ticket for that place.
func fullLimiter(t testing.TB, cfg Config) (*Limiter, *Ticket) {
	t.Helper()
	cfg.InitialLimit = 1
	l := newLimiter(t, cfg)
	ticket, err := l.Acquire(t.Context(), "first", 1)
	if err != nil {
		t.Fatal(err)
	}
	return l, ticket
}

// serve starts a gRPC server whose two methods call work, and returns its address.
func serve(t testing.TB, work func(context.Context) error, opts ...grpc.ServerOption) string {
	t.Helper()
	server := grpc.NewServer(opts...)
	handler := func(ctx context.Context, _ any) (any, error) { return &emptypb.Empty{}, work(ctx) }
	server.RegisterService(&grpc.ServiceDesc{
		ServiceName: "test.Service",
		Methods: []grpc.MethodDesc{{MethodName: "Work",
			Handler: func(_ any, ctx context.Context, _ func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
				if intercept == nil {
					return handler(ctx, nil)
				}
				return intercept(ctx, nil, &grpc.UnaryServerInfo{FullMethod: workMethod}, handler)
			}}},
		Streams: []grpc.StreamDesc{{StreamName: "Watch", ServerStreams: true,
			Handler: func(_ any, s grpc.ServerStream) error { return work(s.Context()) }}},
	}, nil)
	healthpb.RegisterHealthServer(server, health.NewServer())
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() { _ = server.Serve(listener) })
	t.Cleanup(func() { server.Stop(); wg.Wait() })
	return listener.Addr().String()
}

func limited(l *Limiter) grpc.ServerOption {
	return grpc.ChainUnaryInterceptor(l.UnaryServerInterceptor())
}

func dial(t testing.TB, address string, opts ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient(address, append(opts, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithUnaryInterceptor(UnaryClientInterceptor()), grpc.WithStreamInterceptor(StreamClientInterceptor()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func call(ctx context.Context, conn *grpc.ClientConn, opts ...grpc.CallOption) error {
	return conn.Invoke(ctx, workMethod, &emptypb.Empty{}, &emptypb.Empty{}, opts...)
}

func noWork(context.Context) error { return nil }

// retrying makes a client try each call up to attempts times.
func retrying(attempts string) grpc.DialOption {
	return grpc.WithDefaultServiceConfig(`{"methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": ` + attempts + `,
		"initialBackoff": "0.001s", "maxBackoff": "0.001s", "backoffMultiplier": 1,
		"retryableStatusCodes": ["RESOURCE_EXHAUSTED", "UNAVAILABLE"]}}]}`)
}

func TestGRPCClientsDoNotRetryARefusal(t *testing.T) {
	full, _ := fullLimiter(t, Config{})
	behind := dial(t, serve(t, noWork, limited(full)))
	for name, tt := range map[string]struct {
		limiter  *Limiter
		work     func(context.Context) error
		attempts int64
		refusal  bool
	}{
		"a refusal":                      {full, noWork, 1, true},
		"the refusal of another service": {newLimiter(t, Config{}), func(ctx context.Context) error { return call(ctx, behind) }, 1, true},
		"the same status from a handler": {
			newLimiter(t, Config{}), func(context.Context) error { return status.Error(codes.ResourceExhausted, "quota") }, 3, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			var attempts atomic.Int64
			count := grpc.UnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
				attempts.Add(1)
				return next(ctx, req)
			})
			err := call(WithImportance(t.Context(), 4), dial(t, serve(t, tt.work, count, limited(tt.limiter)), retrying("3")))
			if status.Code(err) != codes.ResourceExhausted || IsRefusal(err) != tt.refusal || attempts.Load() != tt.attempts {
				t.Errorf("got %v after %d attempts, want RESOURCE_EXHAUSTED after %d", err, attempts.Load(), tt.attempts)
			}
		})
	}
}

func TestARefusedCallHasOneLoadReportWithTheMetric(t *testing.T) {
	full, _ := fullLimiter(t, Config{})
	behind := dial(t, serve(t, noWork, limited(full)))
	forward := func(ctx context.Context) error {
		orca.CallMetricsRecorderFromContext(ctx).SetQPS(7)
		return call(ctx, behind)
	}
	recorder := orca.NewServerMetricsRecorder()
	recorder.SetCPUUtilization(0.9)
	own := orca.CallMetricsServerOption(recorder)
	for name, tt := range map[string]struct {
		address string
		cpu     float64
	}{
		"no recorder":             {serve(t, noWork, limited(full)), 0},
		"the recorder first":      {serve(t, noWork, own, limited(full)), 0.9},
		"the limit first":         {serve(t, noWork, limited(full), own), 0},
		"passed on with recorder": {serve(t, forward, own, limited(newLimiter(t, Config{}))), 0.9},
	} {
		var trailer metadata.MD
		err := call(WithImportance(t.Context(), 4), dial(t, tt.address), grpc.Trailer(&trailer))
		reports := trailer.Get(headerLoadReport)
		if !IsRefusal(err) || len(reports) != 1 {
			t.Fatalf("%s: got %v with %d reports, want a refusal with one", name, err, len(reports))
		}
		var got orcapb.OrcaLoadReport
		if err := proto.Unmarshal([]byte(reports[0]), &got); err != nil || got.NamedMetrics["shed"] != 1 || got.CpuUtilization != tt.cpu {
			t.Errorf("%s: got %v (%v), want shed 1 and CPU %v", name, &got, err, tt.cpu)
		}
	}
}

func TestImportanceTravelsThroughGRPCAndHTTP(t *testing.T) {
	for _, tt := range []struct {
		caller, service Importance
		want            string
	}{{0, 0, "1"}, {3, 0, "3"}, {1, 2, "2"}, {4, 2, "4"}, {Stress, 0, "4"}} {
		seen := make(chan []string, 1)
		last := dial(t, serve(t, func(ctx context.Context) error {
			seen <- metadata.ValueFromIncomingContext(ctx, HeaderImportance)
			return nil
		}))
		middle := httptest.NewServer(newLimiter(t, Config{}).Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if err := call(metadata.AppendToOutgoingContext(r.Context(), HeaderImportance, "stale"), last); err != nil {
				t.Error(err)
			}
		})))
		defer middle.Close()
		first := dial(t, serve(t, func(ctx context.Context) error {
			request, _ := http.NewRequestWithContext(ctx, http.MethodGet, middle.URL, nil)
			response, err := RoundTripper(middle.Client().Transport).RoundTrip(request)
			if err != nil {
				return err
			}
			return response.Body.Close()
		}, limited(newLimiter(t, Config{Importance: tt.service}))))
		ctx := t.Context()
		if tt.caller != 0 {
			ctx = WithImportance(ctx, tt.caller)
		}
		if err := call(ctx, first); err != nil {
			t.Fatal(err)
		}
		if got := <-seen; !slices.Equal(got, []string{tt.want}) {
			t.Errorf("caller %d, service %d: the last service got %q, want %s", tt.caller, tt.service, got, tt.want)
		}
	}
}

func TestGRPCHealthChecksAndStreamsPassAFullLimit(t *testing.T) {
	l, _ := fullLimiter(t, Config{})
	seen := make(chan Importance, 1)
	conn := dial(t, serve(t, func(ctx context.Context) error {
		importance, _ := ImportanceOf(ctx)
		seen <- importance
		return nil
	}, limited(l), grpc.StreamInterceptor(l.StreamServerInterceptor())))
	ctx := WithImportance(t.Context(), 3)
	if _, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{}); err != nil {
		t.Errorf("the health check failed: %v", err)
	}
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, streamMethod)
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.RecvMsg(&emptypb.Empty{}); err != io.EOF {
		t.Fatalf("the stream failed: %v", err)
	}
	if got, counts := <-seen, l.Stats().ByImportance[3]; got != 3 || counts != (Counts{}) {
		t.Errorf("got importance %d and counts %+v, want 3 and no counts", got, counts)
	}
}

func TestACallIsInFlightUntilItsHandlerReturns(t *testing.T) {
	l := newLimiter(t, Config{InitialLimit: 1})
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	left, end := make(chan struct{}), make(chan struct{})
	defer close(end)
	conn := dial(t, serve(t, func(ctx context.Context) error {
		leave()
		<-ctx.Done()
		close(left)
		<-end
		return nil
	}, limited(l)))
	if err := call(ctx, conn); status.Code(err) != codes.Canceled {
		t.Fatalf("got %v, want CANCELED", err)
	}
	<-left
	if err := call(WithImportance(t.Context(), 4), conn); !IsRefusal(err) {
		t.Errorf("got %v while the handler of the first call runs, want a refusal", err)
	}
}

func TestHTTPRequestsAtAFullLimit(t *testing.T) {
	l, _ := fullLimiter(t, Config{Exempt: []string{"GET /events/*"}})
	handler := l.Handler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for _, tt := range []struct {
		request, upgrade string
		want             int
	}{
		{"GET /orders", "", 429}, {"POST /healthz", "", 429}, {"POST /orders", "websocket", 429}, {"GET /events/../orders", "", 429},
		{"GET /healthz", "", 200}, {"GET /readyz?verbose", "", 200}, {"GET /events/7", "", 200}, {"GET /prices", "WebSocket", 200},
	} {
		method, target, _ := strings.Cut(tt.request, " ")
		request, response := httptest.NewRequest(method, target, nil), httptest.NewRecorder()
		request.Header.Set(HeaderImportance, "4")
		if tt.upgrade != "" {
			request.Header.Set("Upgrade", tt.upgrade)
		}
		handler.ServeHTTP(response, request)
		marked := response.Header().Get("x-pentad-reason") == "OVERLOADED" && response.Header().Get("x-envoy-ratelimited") != ""
		if response.Code != tt.want || marked != (tt.want == 429) {
			t.Errorf("%s: got %d with %v, want %d", tt.request, response.Code, response.Header(), tt.want)
		}
	}
}

func TestAHandlerThatPanicsFreesItsPlace(t *testing.T) {
	l := newLimiter(t, Config{})
	defer func() {
		if got := l.Stats().InFlight; recover() == nil || got != 0 {
			t.Errorf("got %d in flight, want a panic and 0", got)
		}
	}()
	l.Handler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })).
		ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil))
}
