package lrs

import (
	"math/rand/v2"
	"slices"
	"testing"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"pentad.dev/pentad/federation/load"
)

func listening(listener string) *structpb.Struct {
	return must(structpb.NewStruct(map[string]any{"pentad.dev": map[string]any{"listeners": []any{listener}}}))
}

// figures is one report of an Envoy about orders in sh-a.
type figures struct{ issued, succeeded, errors, active, dropped uint64 }

// failuresIn returns how many calls fail in sh-a according to the reports of an Envoy with one listener.
func failuresIn(listener string, reports []figures) (failed uint64) {
	from := sender{envoy: true, unanswered: newUnanswered(must(proto.Marshal(listening(listener))))}
	for _, f := range reports {
		var clusters []*endpointv3.ClusterStats
		if f != (figures{}) {
			clusters = append(clusters, calls("orders:grpc", "sh-a"))
			l := clusters[0].GetUpstreamLocalityStats()[0]
			l.TotalIssuedRequests, l.TotalSuccessfulRequests, l.TotalErrorRequests, l.TotalRequestsInProgress = f.issued, f.succeeded, f.errors, f.active
			clusters[0].TotalDroppedRequests = f.dropped
		}
		for _, r := range must(from.read(clusters, DefaultInterval, onlyOrders)) {
			if r.Target.Center == "sh-a" {
				failed += r.Counts.Failed
			}
		}
	}
	return failed
}

func TestCallsThatEnvoyEndsWithoutAnOutcomeHaveFailed(t *testing.T) {
	streams := figures{issued: 5, succeeded: 5, active: 5}
	for name, c := range map[string]struct {
		listener string
		reports  []figures
		want     uint64
	}{
		"timeouts":                {"", []figures{{issued: 100, succeeded: 32}}, 68},
		"timeouts after a report": {"", []figures{{issued: 4, active: 4}, {}}, 4},
		"slow successes":          {"", []figures{{issued: 4, active: 4}, {active: 4}, {succeeded: 4}, {}}, 0},
		"streams that end":        {"", []figures{streams, {active: 5}, {}}, 0},
		"timeouts beside streams": {"", []figures{streams, {issued: 20, active: 5}, {}}, 20},
		"failures of long ago":    {"", slices.Concat([]figures{streams, {issued: 3, active: 5}}, slices.Repeat([]figures{{active: 5}}, 30), []figures{{}}), 0},
		"calls before the stream": {"", []figures{{succeeded: 9, active: 3}, {issued: 2}}, 2},
		"connections of TCP":      {"tcp/127.0.0.1:1/orders:grpc", []figures{{issued: 9, active: 1}, {}}, 0},
		"calls of Dubbo":          {"dubbo/127.0.0.1:1/orders:grpc", []figures{{issued: 9}}, 0},
		"TCP to another port":     {"tcp/127.0.0.1:1/orders:db", []figures{{issued: 9}}, 9},
	} {
		if got := failuresIn(c.listener, c.reports); got != c.want {
			t.Errorf("%s: got %d failures, want %d", name, got, c.want)
		}
	}
}

func TestEachFailureOfRandomCallsCountsOnce(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		var reports []figures
		var active, want uint64
		end := func() uint64 {
			n := random.Uint64N(active/2 + 1)
			active -= n
			return n
		}
		for range 10 {
			f := figures{issued: 1 + random.Uint64N(50), dropped: random.Uint64N(20)}
			active += f.issued
			f.succeeded, f.errors = end(), end()
			want += f.errors + f.dropped + end()
			f.errors, f.active = f.errors+random.Uint64N(f.dropped+1), active
			reports = append(reports, f)
		}
		if got := failuresIn("", reports); got != want {
			t.Fatalf("seed %d: got %d failures, want %d: %+v", seed, got, want, reports)
		}
	}
}

func TestPlannedDropsAreNoFailures(t *testing.T) {
	planned := func(string, string) (string, load.Target, bool) { return "orders", load.Target{Importance: 4}, true }
	got := must(sender{}.read([]*endpointv3.ClusterStats{{TotalDroppedRequests: 7}}, DefaultInterval, planned))
	if len(got) != 1 || got[0].Counts != (load.Counts{Dropped: 7}) {
		t.Errorf("got %+v, want only drops", got)
	}
}
