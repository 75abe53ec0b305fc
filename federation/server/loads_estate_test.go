package server

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	loadstats "github.com/envoyproxy/go-control-plane/envoy/service/load_stats/v3"
	"google.golang.org/grpc"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/server/internal/handlers"
	"pentad.dev/pentad/process/peering"
)

// Two relays share an identity. Their data planes report calls that went to another center.
func TestEveryServerSumsTheLoadOfAllRelays(t *testing.T) {
	t.Parallel()
	s := newShop(t, 3)
	s.regions["s2"] = "east"
	create(t, s.api.Centers(), center("s1", "east"))
	create(t, s.api.Centers(), center("s2", "east"))
	create(t, s.api.Clusters(), &v1alpha1.Cluster{ObjectMeta: named(cluster("s2")), Spec: v1alpha1.ClusterSpec{Center: "s2"}})
	var sites []*shopSite
	for range 2 {
		site := s.newShopSite("s2")
		site.relay.LoadInterval = &metav1.Duration{Duration: 200 * time.Millisecond}
		site.startRelay()
		site.startDataPlane()
		sites = append(sites, site)
	}
	sites[0].startAgent()
	everyServer := func(what string, holds func(*Server) bool) {
		t.Helper()
		for _, server := range s.servers {
			eventually(t, what+" at "+server.config.Name, patient, func() bool { return holds(server) })
		}
	}
	revision := s.servers[s.leader()].machine.Revision()
	everyServer("both relays with the revision", func(server *Server) bool {
		return len(server.loads.set.IDs()) == 2 && server.Load().InForce(revision) && !server.Load().InForce(revision+1000)
	})
	for _, site := range sites {
		site.waitFor("s2:1", patient)
		conn, err := peering.Dial(site.relay.Listen.GRPC, s.source(identity.RoleWorkload, "shop").Client(identity.RoleRelay), nil)
		check(t, err)
		defer conn.Close()
		stream, err := loadstats.NewLoadReportingServiceClient(conn).StreamLoadStats(t.Context(), grpc.WaitForReady(true))
		check(t, err)
		// The node claims another center, which doesn't count.
		check(t, stream.Send(&loadstats.LoadStatsRequest{Node: &corev3.Node{Id: "one", Locality: &corev3.Locality{Zone: "s1"}}}))
		check(t, stream.Send(&loadstats.LoadStatsRequest{ClusterStats: []*endpointv3.ClusterStats{
			{ClusterName: "orders:grpc|shed=4", TotalDroppedRequests: 3},
			{ClusterName: "orders:grpc", UpstreamLocalityStats: []*endpointv3.UpstreamLocalityStats{
				{Locality: &corev3.Locality{Zone: "s1"}, TotalIssuedRequests: 10}, {Locality: &corev3.Locality{Zone: "moon"}, TotalIssuedRequests: 1},
			}},
		}}))
	}
	everyServer("the calls", func(server *Server) bool {
		l := server.Load().Service("orders")
		return l.Known && len(l.Totals) == 2 && l.Totals[load.Key{Service: "orders", From: "s2", Center: "s1"}].Issued == 20 &&
			l.Dropped[load.Drop{From: "s2", Importance: 4}].Total == 6
	})
	found, err := s.api.Load(t.Context(), "orders")
	check(t, err)
	if len(found.History) > 0 || !slices.ContainsFunc(found.Centers, func(c answers.CenterLoad) bool { return c.Center == "s2" }) {
		t.Errorf("got %+v, want center s2, and no history without a shift", found)
	}
	if _, err := s.api.Load(t.Context(), make([]string, handlers.MaxHistories+1)...); err == nil ||
		!strings.Contains(err.Error(), "the limit is 20") {
		t.Errorf("too many services: got %v, want the limit", err)
	}
	for _, id := range s.servers[0].feeds.IDs() {
		if _, isLoad := load.RelayOf(id); isLoad {
			t.Errorf("the load feed %s is among the feeds that are stored and sent to relays", id)
		}
	}
}

func TestOnlyItsRelayWritesALoadFeedAndOnlyServersReadIt(t *testing.T) {
	t.Parallel()
	e := newEstate(t, 1)
	e.leader()
	id := load.FeedID("vm/one", 1)
	peer := func(role identity.Role, name string) []feed.Peer {
		return []feed.Peer{{Name: "s1", Address: e.configs[0].Listen.GRPC, TLS: e.source(role, name).Client(identity.RoleServer), Service: load.Service}}
	}
	run := func(run func(context.Context) error) {
		done := make(chan error)
		go func() { done <- run(t.Context()) }()
		t.Cleanup(func() { check(t, <-done) })
	}
	newSet := func() *feed.Set {
		set, err := feed.OpenSet("", feed.Options{})
		check(t, err)
		return set
	}
	publish := func(role identity.Role, name string) (refusal string) {
		set := newSet()
		check(t, load.NewWriter(set.Log(id), time.Second).Write(load.Status{Center: "s1"}))
		p, err := feed.NewPublisher(feed.PublisherConfig{Set: set, One: peer(role, name), Heartbeat: load.Heartbeat, OnAhead: func(feed.ID, feed.Position) {}})
		check(t, err)
		run(p.Run)
		eventually(t, "an answer to "+name, patient, func() bool {
			feeds := p.Status()[0].Feeds
			if len(feeds) > 0 {
				refusal = feeds[0].Refused
			}
			return len(feeds) > 0 && (refusal != "" || !feeds[0].Position.IsZero())
		})
		return refusal
	}
	for name, role := range map[string]identity.Role{"vm/two": identity.RoleRelay, "vm": identity.RoleAgent} {
		if got := publish(role, name); !strings.Contains(got, "only the relay that the feed names") {
			t.Errorf("%s %s got the refusal %q", role, name, got)
		}
	}
	if got := publish(identity.RoleRelay, "vm/one"); got != "" {
		t.Errorf("the relay itself got the refusal %q", got)
	}
	// A reader gets the announcements in the first message.
	for name, role := range map[string]identity.Role{"vm/one": identity.RoleRelay, "vm": identity.RoleAgent, "s9": identity.RoleServer} {
		f, err := feed.NewFollower(feed.FollowerConfig{Set: newSet(), Peers: peer(role, name), Heartbeat: load.Heartbeat})
		check(t, err)
		run(f.Run)
		may := role == identity.RoleServer
		eventually(t, "the stream of "+name, patient, func() bool { return f.Status()[0].Connected && (!may || len(f.Status()[0].Feeds) > 0) })
		if got := f.Status()[0].Feeds; !may && len(got) > 0 {
			t.Errorf("%s %s was offered %v", role, name, got)
		}
	}
}
