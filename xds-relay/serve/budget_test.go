package serve

import (
	"fmt"
	"strings"
	"testing"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc/codes"

	"pentad.dev/pentad/process/suite"
)

func TestStreamsOfAnIdentityShareABudgetForNames(t *testing.T) {
	r := startRelay(t, newLog(t, text(t, EndpointType, "e", "1")), "", func(c *Config) { c.IdentityBytes = 100 * (nameCost + absentCost + 200) })
	conn := r.dial()
	names := func(of string, n int) (all []string) {
		for i := range n {
			all = append(all, fmt.Sprint(of, i))
		}
		return all
	}
	subscribe := func(names ...string) rawStream {
		s := openStream(t, conn)
		s.ask("n", EndpointType, "", "", names...)
		return s
	}
	first := subscribe(names("a", 60)...)
	first.receive()
	// The same names in another stream cost nothing more.
	subscribe(names("a", 60)...).receive()
	if m := subscribe(names("b", 60)...).ended(codes.ResourceExhausted); !strings.Contains(m, "request fewer names") {
		t.Errorf("%q does not say what to do", m)
	}
	subscribe("e").receive()
	// Names are free again when they are no longer requested.
	budget := r.server.budgets.of("")
	for _, s := range r.server.Streams() {
		if s.Types[0].Names == 0 {
			t.Errorf("%+v", s)
		}
	}
	r.end()
	if budget.bytes != 0 || len(budget.sets) != 0 {
		t.Errorf("%d bytes in %d sets are left without streams", budget.bytes, len(budget.sets))
	}
}

// A new set of names costs processor time for each of its names, however few of them a request adds. Replicas share the set.
func TestANewSetOfNamesCostsUnits(t *testing.T) {
	suite.SingleThreaded(t)
	table := newScript(faults{}).relay("").table
	names := make([]string, 10*unitNames)
	for i := range names {
		names[i] = fmt.Sprint("e", i)
	}
	costs := func(s *delta, added, dropped []string, nonce string) int {
		t.Helper()
		s.units = 0
		_, err := s.request(&discovery.DeltaDiscoveryRequest{
			TypeUrl: EndpointType, ResourceNamesSubscribe: added, ResourceNamesUnsubscribe: dropped, ResponseNonce: nonce,
		}, time.Now())
		if err == nil {
			_, _, err = s.respond(time.Now())
		}
		if err != nil {
			t.Fatal(err)
		}
		return s.units
	}
	first, replica := newDelta(Config{}.withDefaults(), table), newDelta(Config{}.withDefaults(), table)
	for _, c := range []struct {
		what      string
		got, want int
	}{
		{"the first request", costs(first, names, nil, ""), 11 + 11},
		{"that of a replica", costs(replica, names, nil, ""), 11},
		{"an acknowledgement", costs(first, nil, nil, "1"), 0},
		{"one other name", costs(first, []string{"x"}, names[:1], ""), 1 + 11},
		{"one other name in an acknowledgement", costs(first, []string{"y"}, []string{"x"}, "2"), 11},
		{"the same name again in an acknowledgement", costs(first, []string{"y"}, nil, "3"), 11},
	} {
		if c.got != c.want {
			t.Errorf("%s costs %d units, want %d", c.what, c.got, c.want)
		}
	}
}

// TestAClientThatAsksWithoutPauseIsSlowedDown checks that its requests wait when its budget is used up, but changes don't.
func TestAClientThatAsksWithoutPauseIsSlowedDown(t *testing.T) {
	const burst = 50
	r := startRelayWith(t, newLog(t, text(t, EndpointType, "e", "1")), "", nil, ServerOptions(), func(s *Server) {
		s.budgets.burst, s.budgets.rate = burst, 0.001
	})
	s := openStream(t, r.dial())
	s.ask("n", EndpointType, "", "", "e")
	resp := s.receive()
	s.ask("", EndpointType, resp.GetVersionInfo(), resp.GetNonce(), "e")
	for i := range 2 * burst {
		s.ask("", RouteType, "", "", fmt.Sprint("r", i))
	}
	requested := func() string {
		r.server.mu.Lock()
		defer r.server.mu.Unlock()
		for st := range r.server.streams {
			st.mu.Lock()
			defer st.mu.Unlock()
			if routes := st.core.types[RouteType]; routes != nil {
				return routes.set.names[0]
			}
		}
		return ""
	}
	const last = "r24" // each request costs one unit, and its new name another one; the request that exceeds the budget is still processed
	waitFor(t, func() bool { return requested() == last })
	r.commit(text(t, EndpointType, "e", "2"))
	for resp = s.receive(); resp.GetTypeUrl() != EndpointType; {
		resp = s.receive()
	}
	if got := body(t, resp); got[0] != "2" || requested() != last {
		t.Errorf("got %q, and the client's request for %s was processed", got, requested())
	}
}
