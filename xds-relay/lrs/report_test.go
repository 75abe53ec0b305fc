package lrs

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	loadstats "github.com/envoyproxy/go-control-plane/envoy/service/load_stats/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"pentad.dev/pentad/federation/load"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// onlyOrders knows one cluster and one center.
func onlyOrders(cluster, center string) (string, load.Target, bool) {
	return "orders", load.Target{Center: center}, cluster == "orders:grpc" && (center == "" || center == "sh-a")
}

func named(name string, count uint64, sum float64) *endpointv3.EndpointLoadMetricStats {
	return &endpointv3.EndpointLoadMetricStats{MetricName: name, NumRequestsFinishedWithMetric: count, TotalMetricValue: sum}
}

// calls returns a report of 10 calls, 4 of them errors.
func calls(cluster, center string, metrics ...*endpointv3.EndpointLoadMetricStats) *endpointv3.ClusterStats {
	return &endpointv3.ClusterStats{
		ClusterName: cluster, LoadReportInterval: durationpb.New(2 * time.Second),
		UpstreamLocalityStats: []*endpointv3.UpstreamLocalityStats{{
			Locality: &corev3.Locality{Zone: center}, TotalIssuedRequests: 10, TotalSuccessfulRequests: 6, TotalErrorRequests: 4, LoadMetricStats: metrics,
		}},
	}
}

func report(clusters ...*endpointv3.ClusterStats) *loadstats.LoadStatsRequest {
	return &loadstats.LoadStatsRequest{ClusterStats: clusters}
}

func TestMetricsRefineTheCounts(t *testing.T) {
	plain := load.Counts{Issued: 10, Succeeded: 6, Failed: 4}
	for name, c := range map[string]struct {
		from   sender
		metric *endpointv3.EndpointLoadMetricStats
		want   load.Counts
	}{
		"gRPC counts refusals as errors":     {sender{}, named("named_metrics.shed", 3, 3), load.Counts{Issued: 10, Succeeded: 6, Failed: 1, Shed: 3}},
		"Envoy counts refusals as successes": {sender{envoy: true}, named("named_metrics.shed", 3, 3), load.Counts{Issued: 10, Succeeded: 3, Failed: 4, Shed: 3}},
		"more refusals than errors":          {sender{}, named("shed", 9, 9), load.Counts{Issued: 10, Succeeded: 6, Shed: 4}},
		"latency":                            {sender{}, named("named_metrics.ms", 2, 500), plain.Add(load.Counts{Latency: load.Mean{Sum: 0.5, Count: 2}})},
		"utilisation":                        {sender{}, named("cpu_utilization", 2, 1), plain.Add(load.Counts{Utilisation: load.Mean{Sum: 1, Count: 2}})},
		"utilisation of 0":                   {sender{}, named("application_utilization", 2, 0), plain},
		"not a number":                       {sender{}, named("named_metrics.ms", 2, math.NaN()), plain},
		"negative":                           {sender{}, named("named_metrics.shed", 2, -2), plain},
		"infinite":                           {sender{}, named("cpu_utilization", 2, math.Inf(1)), plain},
	} {
		got, err := c.from.read(report(calls("orders:grpc", "sh-a", c.metric)).GetClusterStats(), time.Second, onlyOrders)
		want := load.Report{Service: "orders", Target: load.Target{Center: "sh-a"}, Counts: c.want, Period: load.Period{Covers: 2 * time.Second, Every: time.Second}}
		if err != nil || len(got) != 1 || got[0] != want {
			t.Errorf("%s: got %+v, %v, want %+v", name, got, err, want)
		}
	}
}

func TestUnknownClustersAndCentersAreIgnored(t *testing.T) {
	r := report(calls("other:grpc", "sh-a"), calls("orders:grpc", "moon"), calls("orders:grpc", ""),
		&endpointv3.ClusterStats{ClusterName: "orders:grpc", TotalDroppedRequests: 7})
	if got, err := (sender{}).read(r.GetClusterStats(), time.Second, onlyOrders); err != nil || len(got) != 1 || got[0].Counts != (load.Counts{Dropped: 7, Failed: 7}) {
		t.Errorf("got %+v, %v, want only the dropped calls", got, err)
	}
}

func TestOversizedRequestsAreRefused(t *testing.T) {
	for want, r := range map[string]*loadstats.LoadStatsRequest{
		"node.id":       {Node: &corev3.Node{Id: strings.Repeat("x", maxNode+1)}},
		"node.metadata": {Node: &corev3.Node{Metadata: listening(strings.Repeat("x", maxBytes))}},
		"localities":    report(slices.Repeat([]*endpointv3.ClusterStats{calls("a", "b")}, maxLocalities+1)...),
		"bytes":         report(calls(strings.Repeat("x", maxBytes), "sh-a")),
	} {
		var got request
		if got.UnmarshalWire(must(proto.Marshal(r))); got.err == nil || !strings.Contains(got.err.Error(), want) {
			t.Errorf("got %v, want an error about %s", got.err, want)
		}
	}
}

// readsLikeProtobuf compares UnmarshalWire with the generated decoder.
func readsLikeProtobuf(t *testing.T, wire []byte) {
	var got request
	got.UnmarshalWire(wire)
	_, _ = sender{envoy: true, unanswered: newUnanswered(got.metadata)}.read(got.clusters, time.Second, onlyOrders) // must not panic
	reports, err := sender{}.read(got.clusters, time.Second, onlyOrders)
	var whole loadstats.LoadStatsRequest
	if got.err != nil || proto.Unmarshal(wire, &whole) != nil {
		return
	}
	want, wantErr := sender{}.read(whole.GetClusterStats(), time.Second, onlyOrders)
	if !slices.Equal(reports, want) || (err == nil) != (wantErr == nil) || got.node != whole.GetNode().GetId() {
		t.Errorf("%x: got %+v, %v and node %q, want %+v, %v and node %q", wire, reports, err, got.node, want, wantErr, whole.GetNode().GetId())
	}
}

func sampleRequest() []byte {
	r := report(calls("orders:grpc", "sh-a", named("shed", 1, 1), named("ms", 3, 9)), &endpointv3.ClusterStats{ClusterName: "idle"},
		&endpointv3.ClusterStats{ClusterName: "orders:grpc", TotalDroppedRequests: 7})
	r.Node = &corev3.Node{Id: "one", UserAgentName: "envoy", Metadata: listening("tcp/127.0.0.1:1/a:b"), Extensions: []*corev3.Extension{{Name: "router"}}}
	return must(proto.Marshal(r))
}

func TestRequestsAreReadAsProtobufReadsThem(t *testing.T) {
	var got request
	if got.UnmarshalWire(sampleRequest()); got.err != nil || got.node != "one" || got.agent != "envoy" || len(got.clusters) != 2 {
		t.Errorf("got %+v", got)
	}
	random := rand.New(rand.NewPCG(1, 0))
	for range 10_000 {
		wire := sampleRequest()
		for range random.IntN(3) {
			wire[random.IntN(len(wire))] = byte(random.Uint32())
		}
		readsLikeProtobuf(t, wire)
	}
}

func FuzzRequest(f *testing.F) {
	f.Add(sampleRequest())
	f.Fuzz(readsLikeProtobuf)
}
