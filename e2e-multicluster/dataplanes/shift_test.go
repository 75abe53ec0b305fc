//go:build linux && e2e

package dataplanes

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/xds"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/route"
	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/render"
)

// The policies give these paths the importances 3 and 4.
const reportPath, crawlPath = "/shop.Orders/Report", "/shop.Orders/Crawl"

// dropped is the outcome of a dropped call.
const dropped = "503"

// The service orders is plain. The service carts has a unit, with active cells in hz-a and sh-a.
func TestAShiftMovesAndDropsCallsAndFailsNoOthers(t *testing.T) {
	t.Parallel()
	s := startStand(t)
	for service, host := range map[string]string{"orders": publicHost, "carts": "carts.example.com"} {
		s.declare(v1alpha1.KindServicePolicy, service, fmt.Sprintf(`{service: %s, retries: {count: 2}, gateway: {hosts: [%s], port: http},
  routes: [{match: {path: {exact: %s}}, importance: 3}, {match: {path: {exact: %s}}, importance: 4}]}`, service, host, reportPath, crawlPath))
		for _, center := range []string{"hz-a", "sh-a", "sh-b"} {
			s.export(service, center)
		}
	}
	s.declare(v1alpha1.KindUnitization, "users", "{shards: 1, units: [{name: rz01, cells: [{center: hz-a}, {center: sh-a}, {center: sh-b}]}], services: [{name: carts}]}")
	s.apply(feed.IntentID, s.record(model.KindOwnership, "users", &modelpb.Ownership{},
		"{unitization: users, epoch: 1, shards: 1, ranges: [{unit: rz01, cells: [rz01.hz-a, rz01.sh-a], state: RANGE_STATE_OPEN, since: 1}]}"))

	config, err := bootstrap.GRPC(s.relay(render.ClassGRPC))
	s.must(err)
	resolver, err := xds.NewXDSResolverWithConfigForTesting(config)
	s.must(err)
	egress, gateway, attempts := s.proxy(render.ClassEnvoy), s.proxy(render.ClassGateway), &attemptCounter{}
	repeating := grpc.WithDefaultServiceConfig(`{"methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 3, "initialBackoff": "0.001s",
		"maxBackoff": "0.001s", "backoffMultiplier": 1, "retryableStatusCodes": ["UNAVAILABLE"]}}]}`)
	overHTTP, outside := s.overHTTP("HTTP through Envoy", egress, "orders"), s.overHTTP("the gateway", gateway, publicHost)
	overGRPC := []way{
		s.overGRPC("gRPC through Envoy", egress, grpc.WithAuthority("orders:9002"), repeating, grpc.WithStatsHandler(attempts)),
		s.overGRPC("gRPC library", "xds:///orders:9002", grpc.WithResolvers(resolver), grpc.WithStatsHandler(attempts)),
	}
	inside := append([]way{overHTTP}, overGRPC...)
	plain := append([]way{outside}, inside...)
	units := []way{s.overHTTP("the gateway with units", gateway, "carts.example.com"), s.overGRPC("gRPC library with units", "xds:///carts:9002", grpc.WithResolvers(resolver))}
	all := slices.Concat(plain, units)
	expect := func(what string, ways []way, want map[string]float64, path string, headers ...string) {
		t.Helper()
		for _, w := range ways {
			until(t, what+": "+w.name, func() error { return w.shares(want, path, headers...) })
		}
	}
	home := map[string]float64{"hz-a": 100}
	expect("before the shift", all, home, anyMethod)

	stop := keepCalling(t, all)
	s.steer("")
	for _, w := range []way{overGRPC[1], units[1]} {
		until(t, w.name+" has the route that names the clusters", func() error {
			got, _ := w.call("/pentad.None/None")
			return matches(got, ".*FailedPrecondition.*")
		})
	}
	expect("at the start", all, home, anyMethod)
	s.steer("table: [{from: hz-a, to: {hz-a: 2500, sh-a: 2500, sz-a: 5000}}]")
	expect("a step", all, map[string]float64{"hz-a": 50, "sh-a": 50}, anyMethod)
	s.export("orders", "sz-a")
	expect("a new center", plain, map[string]float64{"hz-a": 25, "sh-a": 25, "sz-a": 50}, anyMethod)

	s.steer("drops: [{importance: 2, share: 10}, {importance: 3, share: 5000}, {importance: 4, share: 10000}]")
	none, half := map[string]float64{dropped: 100}, map[string]float64{"hz-a": 50, dropped: 50}
	expect("importance 4 by the route", all, none, crawlPath)
	expect("importance 4 by the header", inside, none, reportPath, route.HeaderImportance, "4")
	expect("importance 3 despite the header", all, half, reportPath, route.HeaderImportance, "1")
	expect("importance 2", overGRPC, map[string]float64{"hz-a": 99.9, dropped: 0.1}, anyMethod, route.HeaderImportance, "2")
	expect("a header from outside", []way{outside}, home, anyMethod, route.HeaderImportance, "4")
	expect("a wrong header", inside, home, anyMethod, route.HeaderImportance, "44")
	expect("health checks", overGRPC, home, "/grpc.health.v1.Health/Check", route.HeaderImportance, "4")
	for _, w := range overGRPC {
		before := attempts.Load()
		if got, arrived := w.call(crawlPath); got != dropped || len(arrived) > 0 || attempts.Load() != before+1 {
			t.Errorf("%s: got %s after %d attempts, and %d arrived: want one attempt that is dropped", w.name, got, attempts.Load()-before, len(arrived))
		}
	}

	s.steer("")
	expect("without drops", all, home, crawlPath)
	for _, test := range []struct {
		way
		header, want string
	}{{overHTTP, "2", "3"}, {overHTTP, "4", "4"}, {outside, "4", "3"}} {
		_, arrived := test.call(reportPath, route.HeaderImportance, test.header)
		if got := arrived[0].header.Values(route.HeaderImportance); !slices.Equal(got, []string{test.want}) {
			t.Errorf("%s: a report with the importance %s arrives with %q, want %s", test.name, test.header, got, test.want)
		}
	}
	s.apply(feed.IntentID, &feed.Record{Kind: model.KindShift, Key: "sale"})
	for end := time.Now().Add(2 * time.Second); time.Now().Before(end); { // relays keep removed clusters for a second
		expect("after the end", all, home, anyMethod)
		time.Sleep(200 * time.Millisecond)
	}
	stop()

	// The relay doesn't learn of this death. The part of sh-a goes to its neighbour, and hz-a keeps its own.
	s.steer("table: [{from: hz-a, to: {hz-a: 1000, sh-a: 9000}}]")
	expect("before the death", plain, map[string]float64{"hz-a": 10, "sh-a": 90}, anyMethod)
	s.must(s.servers["sh-a"].Close())
	expect("after the death", plain, map[string]float64{"hz-a": 10, "sh-b": 90}, anyMethod)
	s.expectAccepted()
}

// stampsImportance checks the example of docs/guides/traffic/policies.md.
func (w way) stampsImportance() error {
	for path, want := range map[string]string{anyMethod: "2", "/shop.Reports/Yearly": "4"} {
		if !w.envoy {
			want = "1"
		}
		if got, arrived := w.call(path, route.HeaderImportance, "1"); len(arrived) != 1 || arrived[0].header.Get(route.HeaderImportance) != want {
			return fmt.Errorf("%s: got %s after %v, want the importance %s", path, got, arrived, want)
		}
	}
	return nil
}

// shares checks the percentage of the calls with each outcome, within four standard deviations. Each outcome must occur, and no other.
func (w way) shares(want map[string]float64, path string, headers ...string) error {
	calls, got := 20, map[string]int{}
	for _, percent := range want {
		if percent < 100 {
			calls = max(calls, 200, int(300/percent))
		}
	}
	const together = 20
	for range calls / together {
		outcomes := make(chan string)
		for range together {
			go func() {
				outcome, _ := w.call(path, headers...)
				outcomes <- outcome
			}()
		}
		for range together {
			got[<-outcomes]++
		}
		for outcome := range got {
			if want[outcome] == 0 {
				return fmt.Errorf("got %v, want %v percent", got, want)
			}
		}
	}
	for outcome, percent := range want {
		mean := float64(calls) * percent / 100
		if got[outcome] == 0 || math.Abs(float64(got[outcome])-mean) > 4*math.Sqrt(mean*(1-percent/100)) {
			return fmt.Errorf("got %v, want %v percent", got, want)
		}
	}
	if calls > 20 {
		w.Logf("%s: %v", w.name, got)
	}
	return nil
}

// keepCalling makes calls of importance 1 in each way until stop is called. None may fail.
func keepCalling(t *testing.T, ways []way) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	for _, w := range ways {
		group.Go(func() {
			calls, failed := 0, map[string]int{}
			for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
				got, arrived := w.call(anyMethod)
				if calls++; len(arrived) != 1 || got != arrived[0].instance {
					failed[got]++
				}
			}
			if t.Logf("%s: %d calls during the changes", w.name, calls); len(failed) > 0 {
				t.Errorf("%s: calls failed: %v", w.name, failed)
			}
		})
	}
	stop = func() { cancel(); group.Wait() }
	t.Cleanup(stop)
	return stop
}

// attemptCounter counts the attempts of gRPC clients to call crawlPath.
type attemptCounter struct{ atomic.Int64 }

func (c *attemptCounter) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	if info.FullMethodName == crawlPath {
		c.Add(1)
	}
	return ctx
}

func (*attemptCounter) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*attemptCounter) HandleRPC(context.Context, stats.RPCStats)                         {}
func (*attemptCounter) HandleConn(context.Context, stats.ConnStats)                       {}
