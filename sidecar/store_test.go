package sidecar

import (
	"log/slog"
	"testing"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/xds-relay/serve"
)

func newStore(t *testing.T) *store {
	t.Helper()
	s, err := openStore(t.TempDir(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAResourceStaysForAWeekAfterTheLastStreamRequestedIt(t *testing.T) {
	suite.SingleThreaded(t)
	s := newStore(t)
	f := s.follow("gRPC Python")
	f.see(func(r *record) *answer {
		r.request(&discovery.DiscoveryRequest{TypeUrl: serve.ClusterType, ResourceNames: []string{"orders"}})
		return &answer{typeURL: serve.ClusterType, changes: changes(t, cluster("orders", ""), cluster("stock", ""))}
	})
	now := time.Now()
	for _, step := range []struct {
		after time.Duration
		want  int
	}{{0, 2}, {keepUnused - time.Hour, 2}, {keepUnused, 1}, {2 * keepUnused, 1}} {
		s.removeUnused(now.Add(step.after))
		if got := s.count()["gRPC Python"]; got != step.want {
			t.Errorf("after %s there are %d resources, want %d", step.after, got, step.want)
		}
	}
	f.end()
	s.removeUnused(now.Add(2 * keepUnused))
	s.removeUnused(now.Add(3 * keepUnused))
	if got := s.count()["gRPC Python"]; got != 0 {
		t.Errorf("after the stream there are %d resources", got)
	}
	if s.size != 0 {
		t.Errorf("an empty store has %d bytes", s.size)
	}
}

// Envoy requests all listeners, clusters and scopes without a name. With on-demand discovery, it gets only some of them.
func TestWhatAStreamRequestsWithoutNamesStays(t *testing.T) {
	suite.SingleThreaded(t)
	for _, typeURL := range []string{serve.ListenerType, serve.ClusterType, serve.ScopeType} {
		s := newStore(t)
		s.follow("envoy").see(func(r *record) *answer {
			r.requestDelta(&discovery.DeltaDiscoveryRequest{TypeUrl: typeURL, InitialResourceVersions: map[string]string{"orders": "1"}})
			return &answer{typeURL: typeURL, changes: []feed.Change{
				{Kind: typeURL, Key: "orders", Value: []byte("x")}, {Kind: typeURL, Key: "of-an-earlier-envoy", Value: []byte("x")},
			}}
		})
		now := time.Now()
		s.removeUnused(now)
		s.removeUnused(now.Add(keepUnused))
		if _, kept := s.programs["envoy"].feed.Get(typeURL, "orders"); !kept || s.count()["envoy"] != 1 {
			t.Errorf("%s: got %d resources, want only the one in use", typeURL, s.count()["envoy"])
		}
	}
}

func TestTheStoreHasLimits(t *testing.T) {
	suite.SingleThreaded(t)
	s := newStore(t)
	for i := range 2 * maxPrograms {
		s.follow(string(rune('a' + i))).end()
	}
	if got := len(s.count()); got != maxPrograms {
		t.Errorf("there are %d kinds of programs, want %d", got, maxPrograms)
	}
	s.size = maxStored
	if err := s.commit(s.programs["a"], []feed.Change{{Kind: serve.ClusterType, Key: "a", Value: []byte("x")}}); err == nil || s.programs["a"].feed.Len() > 0 {
		t.Errorf("a full store took more: %v", err)
	}
}
