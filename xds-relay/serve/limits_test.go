package serve

import (
	"fmt"
	"path"
	"runtime"
	"strings"
	"testing"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	eds "github.com/envoyproxy/go-control-plane/envoy/service/endpoint/v3"
	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/suite"
)

// eachProtocol runs a test with each method that has endpoints.
func eachProtocol(t *testing.T, test func(t *testing.T, method string)) {
	for _, method := range []string{
		discovery.AggregatedDiscoveryService_StreamAggregatedResources_FullMethodName,
		discovery.AggregatedDiscoveryService_DeltaAggregatedResources_FullMethodName,
		eds.EndpointDiscoveryService_StreamEndpoints_FullMethodName,
		eds.EndpointDiscoveryService_DeltaEndpoints_FullMethodName,
	} {
		t.Run(path.Base(method), func(t *testing.T) { test(t, method) })
	}
}

func TestAnIdentityHasALimitedNumberOfStreams(t *testing.T) {
	eachProtocol(t, func(t *testing.T, method string) {
		r := startRelayWith(t, newLog(t), "", nil, ServerOptions(), func(s *Server) { s.budgets.streams = 1 })
		subscribe := func(conn *grpc.ClientConn, want codes.Code) {
			t.Helper()
			if _, err := mustOpen(t, conn, method).exchange(EndpointType, "", "e"); status.Code(err) != want {
				t.Fatalf("got %v, want %v", err, want)
			}
		}
		first, second := r.dial(), r.dial()
		subscribe(first, codes.OK)
		subscribe(second, codes.ResourceExhausted)
		if n := gather(t, r.metrics)["pentad_xds_limited_total"]; n != 1 || !strings.Contains(r.output.String(), "close unused streams") {
			t.Errorf("the metric is %v, and the log: %s", n, r.output)
		}
		_ = first.Close()
		waitFor(t, func() bool { return len(r.server.Streams()) == 0 })
		subscribe(second, codes.OK)
	})
}

// All streams request the same names, so the budget for names doesn't limit them.
func TestStreamsThatAcceptNothingTakeLimitedMemory(t *testing.T) {
	suite.NoRace(t, "it measures memory")
	const limit, streams = 2 << 20, 30
	var names []string
	var all []feed.Change
	for i := range 5000 {
		names = append(names, fmt.Sprint("e", i))
		all = append(all, text(t, EndpointType, names[i], "1"))
	}
	live := func() int {
		runtime.GC() // the second collection empties pools
		return int(heap())
	}
	eachProtocol(t, func(t *testing.T, method string) {
		for name, client := range map[string]struct {
			reads, answers bool
			refusal        *rpcstatus.Status
			limited        bool
		}{
			"never read":        {limited: true},
			"never acknowledge": {reads: true, limited: true},
			"refuse everything": {reads: true, answers: true, refusal: &rpcstatus.Status{Message: "no"}, limited: true},
			"accept":            {reads: true, answers: true},
		} {
			t.Run(name, func(t *testing.T) {
				r := startRelayWith(t, newLog(t, all...), "", nil, ServerOptions(), func(s *Server) { s.budgets.backlog = limit })
				conn := r.dial(grpc.WithStaticStreamWindowSize(64 << 10))
				before := 0
				for i := range streams {
					s := mustOpen(t, conn, method)
					_ = s.request(EndpointType, "", nil, names...) // the relay counts the streams that it ends
					_, _ = s.Header()                              // arrives with the response, or the status
					if client.reads {
						if resp, err := s.response(); err == nil && client.answers {
							_ = s.request(EndpointType, resp.GetNonce(), client.refusal, names...)
							waitFor(t, func() bool { open := r.server.Streams(); return open[len(open)-1].Types[0].Unanswered == 0 })
						}
					}
					if i == 0 {
						before = live()
					}
				}
				if open := len(r.server.Streams()); (open < streams) != client.limited {
					t.Errorf("%d of %d streams are open", open, streams)
				}
				if taken := live() - before; taken > 2*limit { // the clients are in this process too
					t.Errorf("the streams take %d bytes, but the limit is %d", taken, limit)
				}
				if _, err := mustOpen(t, conn, method).exchange(EndpointType, "", names[0]); err != nil {
					t.Errorf("a stream with a short backlog: %v", err)
				}
				r.end()
				if left := r.server.budgets.of("").backlog.Load(); left != 0 {
					t.Errorf("%d bytes are left without streams", left)
				}
			})
		}
	})
}

// Each name that is dropped beside a wildcard needs an answer, although no set of names contains it any more.
func TestDroppedNamesDoNotPileUp(t *testing.T) {
	r := startRelayWith(t, newLog(t), "", nil, ServerOptions(), func(s *Server) { s.budgets.backlog = 100_000 })
	s := mustOpen(t, r.dial(), discovery.AggregatedDiscoveryService_DeltaAggregatedResources_FullMethodName)
	for range maxFlight {
		if _, err := s.exchange(ClusterType, "", "*", "a"); err != nil {
			t.Fatal(err)
		}
	}
	name := func(i int) []string { return []string{fmt.Sprintf("%01000d", i)} }
	for i := range 200 {
		_ = s.SendMsg(&discovery.DeltaDiscoveryRequest{TypeUrl: ClusterType, ResourceNamesSubscribe: name(i + 1), ResourceNamesUnsubscribe: name(i)})
	}
	if _, err := s.response(); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("got %v, want %v", err, codes.ResourceExhausted)
	}
}

func TestLargeAnswersUseUpTheBudgetAlsoForNewStreams(t *testing.T) {
	eachProtocol(t, func(t *testing.T, method string) {
		const burst = 10
		log := newLog(t, text(t, EndpointType, "large", strings.Repeat("x", burst*unitBytes)))
		r := startRelayWith(t, log, "", nil, ServerOptions(), func(s *Server) { s.budgets.burst, s.budgets.rate = burst, 0.001 })
		s := mustOpen(t, r.dial(), method)
		for _, name := range []string{"small", "large"} {
			if _, err := s.exchange(EndpointType, "", name); err != nil {
				t.Fatal(err)
			}
		}
		_ = s.request(EndpointType, "2", nil, "large")
		waitFor(t, func() bool { return r.server.budgets.of("").requests.Tokens() < 0 })
		late := mustOpen(t, r.dial(), method)
		_ = late.request(EndpointType, "", nil, "large")
		waitFor(t, func() bool { return len(r.server.Streams()) == 2 })
		r.end()
		if _, err := late.response(); status.Code(err) != codes.Unavailable {
			t.Errorf("a new stream got %v, want no response before the relay stops", err)
		}
	})
}

func TestEndpointsDoNotWakeAStreamThatCannotSendThem(t *testing.T) {
	suite.SingleThreaded(t)
	s := newScript(faults{})
	c := newDeltaClient(s.relay(""))
	c.subscribe(EndpointType, "a")
	c.settle(t)
	for i := range maxFlight {
		commitTo(t, s, fmt.Sprint("commit EDS/a=", i))
		expect(t, c.receive(t), fmt.Sprint("EDS a=", i))
	}
	if commitTo(t, s, "commit EDS/a=last"); c.core.inbox.awake {
		t.Error("endpoints woke the stream")
	}
	if commitTo(t, s, "commit CDS/b=1"); !c.core.inbox.awake {
		t.Error("a cluster did not wake the stream")
	}
	c.answer()
	expect(t, c.settle(t), "CDS b=1", "EDS a=last")
}
