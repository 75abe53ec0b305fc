package serve

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"pgregory.net/rapid"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/suite"
)

// deltaClient is the client's side of incremental streams, as in Envoy.
type deltaClient struct {
	core  *delta
	relay *scriptRelay
	now   time.Time
	// cache and versions are keyed by type and name.
	cache, versions map[string]map[string]string
	names           map[string]map[string]bool
	unanswered      []*response
}

func newDeltaClient(r *scriptRelay) *deltaClient {
	c := &deltaClient{
		relay: r, now: time.Unix(1_000_000, 0), cache: map[string]map[string]string{}, versions: map[string]map[string]string{},
		names: map[string]map[string]bool{},
	}
	for _, url := range []string{ClusterType, EndpointType, ListenerType, RouteType} {
		c.cache[url], c.versions[url], c.names[url] = map[string]string{}, map[string]string{}, map[string]bool{}
	}
	c.connect(r)
	return c
}

// connect opens a stream, requests everything again, and shows the versions that the client has.
func (c *deltaClient) connect(r *scriptRelay) {
	if c.core != nil {
		c.core.close()
	}
	cfg := scriptConfig().withDefaults()
	c.relay, c.core, c.unanswered = r, newDelta(cfg, r.table), nil
	for _, url := range []string{ClusterType, EndpointType, ListenerType, RouteType} {
		if names := slices.Sorted(maps.Keys(c.names[url])); kindOf(url).wildcard || len(names) > 0 {
			c.ask(&discovery.DeltaDiscoveryRequest{
				TypeUrl: url, ResourceNamesSubscribe: names, InitialResourceVersions: c.versions[url],
			})
		}
	}
}

func (c *deltaClient) ask(req *discovery.DeltaDiscoveryRequest) {
	if _, err := c.core.request(req, c.now); err != nil {
		panic(err)
	}
}

// subscribe requests endpoints or routes by name, and unsubscribe ends that.
func (c *deltaClient) subscribe(url string, names ...string) {
	for _, name := range names {
		c.names[url][name] = true
	}
	c.ask(&discovery.DeltaDiscoveryRequest{TypeUrl: url, ResourceNamesSubscribe: names})
}

func (c *deltaClient) unsubscribe(url string, names ...string) {
	for _, name := range names {
		delete(c.names[url], name)
		delete(c.cache[url], name)
		delete(c.versions[url], name)
	}
	c.ask(&discovery.DeltaDiscoveryRequest{TypeUrl: url, ResourceNamesUnsubscribe: names})
}

// receive receives all due responses without answering them, and returns them.
func (c *deltaClient) receive(t failing) []string {
	t.Helper()
	responses, _, err := c.core.respond(c.now)
	if err != nil {
		t.Fatalf("stream ended: %v", err)
	}
	var shown []string
	for _, r := range responses {
		words := []string{shortType(r.kind.url)}
		for _, res := range r.resources {
			if res.missing {
				words = append(words, "-"+res.name)
				delete(c.cache[r.kind.url], res.name)
				delete(c.versions[r.kind.url], res.name)
				continue
			}
			words = append(words, res.name+"="+string(res.body()))
			c.cache[r.kind.url][res.name], c.versions[r.kind.url][res.name] = string(res.body()), res.version()
		}
		shown = append(shown, strings.Join(words, " "))
		c.unanswered = append(c.unanswered, r)
	}
	return shown
}

// answer acknowledges everything, in order.
func (c *deltaClient) answer() {
	for _, r := range c.unanswered {
		c.ask(&discovery.DeltaDiscoveryRequest{TypeUrl: r.kind.url, ResponseNonce: r.nonce})
	}
	c.unanswered = nil
}

// settle receives and acknowledges responses until no more arrive, including those after Linger.
func (c *deltaClient) settle(t failing) (all []string) {
	t.Helper()
	for range 100 {
		got := c.receive(t)
		all = append(all, got...)
		c.answer()
		if len(got) == 0 {
			c.now = c.now.Add(time.Second)
			if got = c.receive(t); len(got) == 0 {
				return all
			}
			all = append(all, got...)
			c.answer()
		}
	}
	t.Fatalf("responses without end: %q", all)
	return nil
}

// failing is the common part of testing.TB and rapid.T.
type failing interface {
	Helper()
	Fatalf(format string, args ...any)
}

func expect(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("sent     %q\nexpected %q", got, want)
	}
}

func commitTo(t *testing.T, s *script, line string) {
	t.Helper()
	if _, err := s.step(line); err != nil {
		t.Fatal(err)
	}
}

func TestAnIncrementalStreamGetsWhatChanged(t *testing.T) {
	s := newScript(faults{})
	commitTo(t, s, "commit CDS/a=1 CDS/b=1 EDS/a=1 EDS/b=1 RDS/r=1")
	c := newDeltaClient(s.relay(""))
	expect(t, c.settle(t), "CDS a=1 b=1", "LDS") // the first answer to a wildcard is sent even if it is empty
	c.subscribe(EndpointType, "a", "b", "nowhere")
	expect(t, c.settle(t), "EDS a=1 b=1 -nowhere")
	commitTo(t, s, "commit EDS/a=2 EDS/c=1")
	expect(t, c.settle(t), "EDS a=2")
	commitTo(t, s, "commit CDS/b=2")
	expect(t, c.settle(t), "CDS b=2", "EDS b=1") // rule 4
	c.subscribe(EndpointType, "a")
	expect(t, c.settle(t), "EDS a=2") // every subscription gets an answer
	c.unsubscribe(EndpointType, "a")
	commitTo(t, s, "commit EDS/a=3")
	expect(t, c.settle(t))
}

func TestAnIncrementalStreamResumes(t *testing.T) {
	s := newScript(faults{})
	commitTo(t, s, "commit CDS/a=1 CDS/b=1 CDS/c=1 EDS/a=1 EDS/b=1 EDS/c=1")
	c := newDeltaClient(s.relay(""))
	c.subscribe(EndpointType, "a", "b", "c")
	c.settle(t)
	c.connect(c.relay)
	expect(t, c.settle(t), "CDS", "LDS")
	commitTo(t, s, "commit CDS/a=2 -CDS/b EDS/c=2")
	c.connect(c.relay)
	// The endpoints of a are sent because the client waits for them after its cluster, and those of c because they have changed.
	expect(t, c.settle(t), "CDS a=2 -b", "EDS a=1 c=2", "LDS")
}

func TestANameDroppedBesideAWildcardIsAnswered(t *testing.T) {
	s := newScript(faults{})
	commitTo(t, s, "commit CDS/a=1")
	c := newDeltaClient(s.relay(""))
	c.settle(t)
	c.ask(&discovery.DeltaDiscoveryRequest{TypeUrl: ClusterType, ResourceNamesSubscribe: []string{"a", "server/x"}})
	expect(t, c.settle(t), "CDS a=1 server/x=made")
	c.ask(&discovery.DeltaDiscoveryRequest{TypeUrl: ClusterType, ResourceNamesUnsubscribe: []string{"a", "server/x"}})
	expect(t, c.settle(t), "CDS a=1 -server/x")
	c.ask(&discovery.DeltaDiscoveryRequest{TypeUrl: ClusterType, ResourceNamesUnsubscribe: []string{"*"}})
	commitTo(t, s, "commit CDS/a=2")
	expect(t, c.settle(t))
}

func TestARemovedClusterStaysUntilTheRoutesAreAcknowledged(t *testing.T) {
	s := newScript(faults{})
	commitTo(t, s, "commit CDS/a=1 CDS/b=1 EDS/a=1 EDS/b=1 RDS/r=a")
	c := newDeltaClient(s.relay(""))
	c.subscribe(EndpointType, "a", "b")
	c.subscribe(RouteType, "r")
	c.settle(t)
	commitTo(t, s, "commit RDS/r=b -CDS/a -EDS/a")
	expect(t, c.receive(t), "RDS r=b")
	expect(t, c.receive(t))
	c.answer()
	expect(t, c.receive(t), "CDS -a", "EDS -a")
}

func TestIncrementalClientsKeepNewerRoutes(t *testing.T) {
	s := newScript(faults{})
	commitTo(t, s, "commit @ahead RDS/r=new@7")
	commitTo(t, s, "commit @behind RDS/r=old@5")
	c := newDeltaClient(s.relay("ahead"))
	c.subscribe(RouteType, "r")
	c.settle(t)
	c.connect(s.relay("behind"))
	expect(t, c.receive(t), "CDS", "LDS")
	c.answer()
	expect(t, c.receive(t))
	commitTo(t, s, "commit @behind RDS/r=newer@8")
	expect(t, c.receive(t), "RDS r=newer@8")
}

// A client that returns with the present endpoints gets none, so it can't acknowledge any. It has them all the same.
func TestAFreezeAfterAReconnectDoesNotWaitForEndpoints(t *testing.T) {
	s := newScript(faults{})
	commitTo(t, s, "commit CDS/a=1 EDS/a=1 RDS/r=a@1")
	c := newDeltaClient(s.relay(""))
	c.subscribe(EndpointType, "a")
	c.subscribe(RouteType, "r")
	c.settle(t)
	c.connect(c.relay)
	c.settle(t)
	commitTo(t, s, "commit EDS/a=2")
	expect(t, c.receive(t), "EDS a=2")
	commitTo(t, s, "commit RDS/r=a@2")
	expect(t, c.receive(t), "RDS r=a@2")
}

// TestIncrementalClientsEndEqualToTheFeed checks that a client ends with the content of the feed after random commits, requests,
// removals and broken connections.
func TestIncrementalClientsEndEqualToTheFeed(t *testing.T) {
	suite.SingleThreaded(t)
	rapid.Check(t, func(t *rapid.T) {
		s := newScript(faults{})
		relays := []*scriptRelay{s.relay("0"), s.relay("1")}
		c := newDeltaClient(relays[0])
		names, types := []string{"a", "b", "c", "server/x", "gone/y"}, []string{ClusterType, EndpointType, ListenerType, RouteType}
		name, url := rapid.SampledFrom(names), rapid.SampledFrom(types)
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			switch rapid.IntRange(0, 6).Draw(t, "step") {
			case 0, 1:
				change := feed.Change{Kind: url.Draw(t, "type"), Key: name.Draw(t, "name")}
				if rapid.Bool().Draw(t, "set") {
					change.Value = []byte(fmt.Sprint(rapid.IntRange(0, 3).Draw(t, "content")))
				}
				for _, r := range relays[:rapid.IntRange(1, 2).Draw(t, "relays")] {
					if _, err := r.log.Commit(change); err != nil {
						t.Fatal(err)
					}
					s.pump(r)
				}
			case 2:
				c.subscribe(rapid.SampledFrom([]string{EndpointType, RouteType}).Draw(t, "named"), name.Draw(t, "name"))
			case 3:
				c.unsubscribe(rapid.SampledFrom([]string{EndpointType, RouteType}).Draw(t, "named"), name.Draw(t, "name"))
			case 4:
				c.connect(rapid.SampledFrom(relays).Draw(t, "relay"))
			case 5:
				c.receive(t)
			case 6:
				c.answer()
			}
		}
		c.settle(t)
		for _, url := range types {
			want := map[string]string{}
			for r := range c.relay.log.All() {
				if r.Kind == url && (kindOf(url).wildcard || c.names[url][r.Key]) {
					want[r.Key] = string(r.Value)
				}
			}
			for name := range c.names[url] {
				if body, ok := scriptConfig().OnDemand(url, name); ok && want[name] == "" {
					want[name] = string(body)
				}
			}
			if !maps.Equal(want, c.cache[url]) {
				t.Fatalf("%s: the client has %v, the feed %v", shortType(url), c.cache[url], want)
			}
		}
	})
}

// TestIncrementalBytesAreThoseOfProtobuf checks the same as TestResponseBytesAreThoseOfProtobuf.
func TestIncrementalBytesAreThoseOfProtobuf(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]string{"", "a", "服务", strings.Repeat("n", 300)})
		r := &response{
			kind: kindOf(EndpointType), version: name.Draw(t, "version"), nonce: name.Draw(t, "nonce"),
			controlPlane: name.Draw(t, "relay"),
		}
		r.kind.incremental = true
		want := &discovery.DeltaDiscoveryResponse{SystemVersionInfo: r.version, TypeUrl: r.kind.url, Nonce: r.nonce}
		if r.controlPlane != "" {
			want.ControlPlane = &corev3.ControlPlane{Identifier: r.controlPlane}
		}
		for range rapid.IntRange(0, 5).Draw(t, "resources") {
			n := name.Draw(t, "name")
			if rapid.Bool().Draw(t, "missing") {
				r.resources = append(r.resources, newMissing(n, nil, feed.Position{}))
				want.RemovedResources = append(want.RemovedResources, n)
				continue
			}
			resource := &anypb.Any{TypeUrl: r.kind.url, Value: rapid.SliceOfN(rapid.Byte(), 0, 300).Draw(t, "value")}
			encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(resource)
			if err != nil {
				t.Fatal(err)
			}
			res := newResource(n, encoded, 1, feed.Position{})
			r.resources = append(r.resources, res)
			want.Resources = append(want.Resources, &discovery.Resource{Version: res.version(), Name: n, Resource: resource})
		}
		wire, err := proto.MarshalOptions{Deterministic: true}.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		if got := r.buffers().Materialize(); !bytes.Equal(got, wire) {
			t.Fatalf("sent     %q\nprotobuf %q", got, wire)
		}
	})
}

// TestEachStreamGetsTheViewOfItsNode checks both variants of the protocol.
func TestEachStreamGetsTheViewOfItsNode(t *testing.T) {
	r := startRelay(t, newLog(t, text(t, ClusterType, "a", "plain")), "", func(c *Config) {
		c.Class = "grpc"
		envoy := &View{Class: "envoy", Resources: newLog(t, text(t, ClusterType, "a", "rich"))}
		c.Choose = func(n Node) (*View, error) { return map[string]*View{"envoy": envoy}[n.Agent], nil }
	})
	conn := r.dial()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for agent, want := range map[string]string{"envoy": "rich", "gRPC Go": "plain", "": "plain"} {
		node := &corev3.Node{Id: "n-" + agent, UserAgentName: agent}
		whole, err := discovery.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if err := whole.Send(&discovery.DiscoveryRequest{Node: node, TypeUrl: ClusterType}); err != nil {
			t.Fatal(err)
		}
		if got, err := whole.Recv(); err != nil || string(got.GetResources()[0].GetValue()) != want {
			t.Errorf("%q: %v, %v, want %q", agent, got, err, want)
		}
		changes, err := discovery.NewAggregatedDiscoveryServiceClient(conn).DeltaAggregatedResources(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if err := changes.Send(&discovery.DeltaDiscoveryRequest{Node: node, TypeUrl: ClusterType}); err != nil {
			t.Fatal(err)
		}
		if got, err := changes.Recv(); err != nil || string(got.GetResources()[0].GetResource().GetValue()) != want {
			t.Errorf("%q, incremental: %v, %v, want %q", agent, got, err, want)
		}
	}
	for _, s := range r.server.Streams() {
		if (s.View == "envoy") != (s.Node == "n-envoy") {
			t.Errorf("node %q has view %q", s.Node, s.View)
		}
	}
}
