package upstreams

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/xds-relay/serve"
	"pentad.dev/pentad/xds-relay/upstreams/upstreamtest"
)

// smallStore returns a store that requests these clusters.
func smallStore(names ...string) *store {
	log := feed.NewLog(answersID, feed.Filter{}, feed.Options{})
	must(log.Begin(1, nil))
	s := newStore(log, Limits{Names: 4, Bytes: 400}, time.Time{})
	must(s.replace(serve.ClusterType, nil, names, time.Time{}))
	return s
}

// response returns a response of clusters. It packs the resources that are not packed yet.
func response(resources ...proto.Message) *discovery.DiscoveryResponse {
	r := &discovery.DiscoveryResponse{TypeUrl: serve.ClusterType}
	for _, m := range resources {
		packed, ok := m.(*anypb.Any)
		if !ok {
			packed = upstreamtest.Pack(m)
		}
		r.Resources = append(r.Resources, packed)
	}
	return r
}

// checkStore checks what must hold after any answer.
func checkStore(t *testing.T, s *store) {
	t.Helper()
	count, size := 0, 0
	for r := range s.feed.All() {
		if r.Kind == serve.AbsentKind(serve.ClusterType) {
			if _, both := s.feed.Get(serve.ClusterType, r.Key); both || !s.named(serve.ClusterType, r.Key) {
				t.Fatalf("%q is marked as absent, but exists or is not requested", r.Key)
			}
			continue
		}
		packed := &anypb.Any{}
		name, err := decode(r.Kind, must(packed, proto.Unmarshal(r.Value, packed)))
		if err != nil || name != r.Key || !strings.HasPrefix(name, prefix) || !s.wants(r.Kind, name) {
			t.Fatalf("%s %q is stored with the name %q (%v)", r.Kind, r.Key, name, err)
		}
		count, size = count+1, size+len(r.Value)
	}
	if count != s.count || size != s.size || max(count, len(s.wanted)) > s.limits.Names || size > s.limits.Bytes {
		t.Fatalf("the feed has %d resources with %d bytes, the store is %+v", count, size, s)
	}
}

func TestBadResourcesAndHeartbeatsChangeNothing(t *testing.T) {
	renamed := upstreamtest.Pack(cluster("old_a", "")) // of two names, the last counts
	renamed.Value = append(renamed.Value, must(proto.Marshal(cluster("own", "")))...)
	for want, bad := range map[string]*discovery.DiscoveryResponse{
		"<nil>":                response(&discovery.Resource{Name: "old_b"}),
		"can't be decoded":     response(&anypb.Any{TypeUrl: serve.ClusterType, Value: []byte{0xff}}),
		"that of its response": response(&tlsv3.Secret{Name: "old_a"}),
		`has the name "own"`:   response(&discovery.Resource{Name: "old_a", Resource: renamed}),
		"private key":          response(cluster("old_a", "-----BEGIN EC PRIVATE KEY-----")),
		"at most 1048576":      response(cluster("old_a", strings.Repeat("x", feed.MaxValue))),
		"2 times":              response(cluster("old_a", "2"), cluster("old_a", "3")),
	} {
		s := smallStore(wildcard)
		must(s.apply(readSotW(response(cluster("old_a", "1")), prefix), true))
		before := s.feed.Position()
		got := append(must(s.apply(readSotW(bad, prefix), true)), resource{})[0].err
		if !strings.Contains(fmt.Sprint(got), want) || s.feed.Position() != before {
			t.Errorf("got %v at %s, want %q at %s", got, s.feed.Position(), want, before)
		}
	}
}

func TestRoutesOfAnUpstreamCarryNoEpoch(t *testing.T) {
	routes := &routev3.RouteConfiguration{Metadata: &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{"pentad.dev": {}}}}
	if _, err := decode(serve.RouteType, upstreamtest.Pack(routes)); err == nil {
		t.Error("routes with Pentad's metadata are accepted")
	}
}

func TestRandomRequestsAndAnswersKeepTheStoreWithinItsRules(t *testing.T) {
	for seed := range uint64(100) {
		random, s := rand.New(rand.NewPCG(seed, 0)), smallStore()
		some := func() []string {
			return slices.DeleteFunc(strings.Fields("* own old_a old_b old_c old_d old_e"), func(string) bool { return random.IntN(2) == 0 })
		}
		var held [2][]string
		for range 30 {
			stream := random.IntN(2)
			held[stream] = must(s.replace(serve.ClusterType, held[stream], some(), time.Time{}))
			var resources []proto.Message
			for _, name := range some() {
				resources = append(resources, cluster(name, strings.Repeat("x", random.IntN(100))))
			}
			a := readSotW(response(resources...), prefix)
			a.whole, a.absent = random.IntN(2) == 0, some()
			refused := must(s.apply(a, random.IntN(2) == 0))
			checkStore(t, s)
			for _, r := range a.resources {
				stored, ok := s.feed.Get(a.typeURL, r.name)
				if slices.Contains(held[1-stream], r.name) && (!ok || !slices.Equal(stored.Value, r.body)) &&
					!slices.ContainsFunc(refused, func(other resource) bool { return other.name == r.name }) {
					t.Fatalf("seed %d: %s is requested, but neither stored nor refused", seed, r.name)
				}
			}
		}
	}
}

func FuzzResponses(f *testing.F) {
	wrapped := &discovery.Resource{Name: "old_b", Resource: upstreamtest.Pack(cluster("old_b", "1"))}
	f.Add(must(proto.Marshal(response(cluster("old_a", "1"), cluster("own", "1"), wrapped))), must(proto.Marshal(&discovery.DeltaDiscoveryResponse{
		TypeUrl: serve.ClusterType, Resources: []*discovery.Resource{wrapped}, RemovedResources: []string{"old_a"},
	})))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		s, sotw, delta := smallStore(wildcard, "old_a"), &discovery.DiscoveryResponse{}, &discovery.DeltaDiscoveryResponse{}
		if proto.Unmarshal(first, sotw) == nil {
			must(s.apply(readSotW(sotw, prefix), true))
		}
		if proto.Unmarshal(second, delta) == nil {
			must(s.apply(readDelta(delta, prefix), true))
		}
		checkStore(t, s)
	})
}
