//go:build linux && e2e

package dataplanes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/xds"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/lrs"
	"pentad.dev/pentad/xds-relay/render"
)

// forbidden matches the outcome of a call that is refused because of its mark.
const forbidden = `403|(?s:.*PermissionDenied.*)`

// rehearsal is a stand with the public services orders, carts and mail. carts has units and reserved keys, and mail is outside the chain.
type rehearsal struct {
	*stand
	credential      string
	egress, gateway string
	accessLog       string
	library         grpc.DialOption

	counting sync.Mutex
	// counted has the reported calls to orders, by whether they are marked.
	counted map[bool]load.Counts
}

func startRehearsal(t *testing.T, ordersPolicy string) *rehearsal {
	r := &rehearsal{stand: startStand(t), credential: mark.NewCredential(), accessLog: filepath.Join(t.TempDir(), "calls.log"), counted: map[bool]load.Counts{}}
	for service, more := range map[string]string{"orders": ordersPolicy, "carts": "", "mail": ""} {
		r.declare(v1alpha1.KindServicePolicy, service, fmt.Sprintf("{service: %s, gateway: {hosts: [%[1]s], port: grpc}, %s}", service, more))
		r.export(service, "hz-a")
		r.export(service, "sh-a")
	}
	r.declare(v1alpha1.KindUnitization, "users", `{shards: 10, key: {header: x-user-id, function: LastDigits}, reservedKeys: {prefix: "99", length: 5},
  units: [{name: rz01, cells: [{center: hz-a}]}, {name: rz02, cells: [{center: sh-a}]}], services: [{name: carts}]}`)
	r.apply(feed.IntentID, r.record(model.KindOwnership, "users", &modelpb.Ownership{}, `{unitization: users, epoch: 1, shards: 10, ranges: [
  {to: 4, unit: rz01, cells: [rz01.hz-a], state: RANGE_STATE_OPEN, since: 1}, {from: 5, to: 9, unit: rz02, cells: [rz02.sh-a], state: RANGE_STATE_OPEN, since: 1}]}`))
	r.countCalls()
	config, err := bootstrap.GRPC(r.relay(render.ClassGRPC))
	r.must(err)
	resolver, err := xds.NewXDSResolverWithConfigForTesting(config)
	r.must(err)
	r.telemetry = bootstrap.Telemetry{AccessLog: r.accessLog, Metrics: freeAddresses(t, 1)[0]}
	r.gateway = r.proxy(render.ClassGateway)
	r.telemetry.Metrics = freeAddresses(t, 1)[0]
	r.egress, r.library = r.proxy(render.ClassEnvoy), grpc.WithResolvers(resolver)
	t.Cleanup(r.expectAccepted)
	return r
}

func (r *rehearsal) countCalls() {
	services := r.catalog.Snapshot()
	server, err := lrs.New(lrs.Config{
		Interval: 2 * lrs.MinInterval,
		Identity: func(context.Context) (string, error) { return "caller", nil },
		Resolve: func(cluster, center string) (string, load.Target, bool) {
			called, ok := render.CalledBy(cluster, services)
			return "orders", load.Target{Center: center, Importance: called.Importance, Marked: called.Marked}, ok && called.Service.Name == "orders"
		},
		Add: func(reports []load.Report) {
			r.counting.Lock()
			defer r.counting.Unlock()
			for _, report := range reports {
				r.counted[report.Target.Marked] = r.counted[report.Target.Marked].Add(report.Counts)
			}
		},
	})
	r.must(err)
	r.reports = []func(*grpc.Server){func(g *grpc.Server) { server.Register(g) }}
}

func (r *rehearsal) counts(marked bool) load.Counts {
	r.counting.Lock()
	defer r.counting.Unlock()
	return r.counted[marked]
}

// enter writes the test's record with a state.
func (r *rehearsal) enter(state string) {
	r.apply(feed.IntentID, r.record(model.KindMarking, "sale", &modelpb.Marking{},
		fmt.Sprintf("{name: sale, credentialSha256: %q, services: [carts, orders], state: MARKING_STATE_%s}", mark.Hash(r.credential), state)))
}

func (r *rehearsal) outside(service string) []way {
	return []way{r.overHTTP("HTTP through the gateway", r.gateway, service), r.overGRPC("gRPC through the gateway", r.gateway, grpc.WithAuthority(service))}
}

func (r *rehearsal) inside(service string) []way {
	return []way{
		r.overHTTP("HTTP through Envoy", r.egress, service), r.overGRPC("gRPC through Envoy", r.egress, grpc.WithAuthority(service+":9002")),
		r.overGRPC("gRPC library", "xds:///"+service+":9002", r.library),
	}
}

func (r *rehearsal) everywhere(service string) []way {
	return append(r.outside(service), r.inside(service)...)
}

// await waits until the outcome of a call matches an expression, in each way.
func (r *rehearsal) await(what string, ways []way, want string, headers ...string) {
	r.Helper()
	for _, w := range ways {
		until(r.T, what+": "+w.name, func() error {
			got, _ := w.call(anyMethod, headers...)
			return matches(got, want)
		})
	}
}

// expect is like await, but the first call must match. A refused call must reach no instance.
func (r *rehearsal) expect(what string, ways []way, want string, headers ...string) {
	r.Helper()
	for _, w := range ways {
		if got, arrived := w.call(anyMethod, headers...); matches(got, want) != nil || want == forbidden && len(arrived) > 0 {
			r.Errorf("%s: %s: got %s after %d arrivals, want %s", what, w.name, got, len(arrived), want)
		}
	}
}

func TestOnlyTheCredentialOfARunningTestMarksRequests(t *testing.T) {
	t.Parallel()
	r := startRehearsal(t, "")
	orders, carts, all := r.outside("orders"), r.outside("carts"), r.everywhere("orders")
	r.await("real calls", all, "hz-a")
	stop := keepCalling(t, all)
	r.expect("without a test", all, forbidden, mark.Header, r.credential)
	r.enter("PREPARING")
	r.await("while it prepares", r.inside("orders"), "hz-a", mark.Header, r.credential)
	r.expect("while it prepares", orders, forbidden, mark.Header, r.credential)
	for range 20 { // the script's SHA-256 must agree with Go's
		old := r.credential
		r.credential = mark.NewCredential()
		r.enter("RUNNING")
		r.await("while it runs", orders, "hz-a", mark.Header, r.credential)
		r.expect("an earlier credential", orders, forbidden, mark.Header, old)
	}
	for _, wrong := range []string{r.credential + "0", "Bearer " + r.credential, mark.Prefix, mark.Prefix + strings.Repeat("0", 5000)} {
		r.expect("a wrong credential", orders, forbidden, mark.Header, wrong)
	}
	for value, want := range map[string]string{r.credential: r.credential, "true": "", "": "", mark.Hash(r.credential): ""} {
		if _, arrived := orders[0].call(anyMethod, mark.Header, value); len(arrived) != 1 || arrived[0].header.Get(mark.Header) != want || arrived[0].header.Get("pentad-wanted-mark") != "" {
			t.Errorf("the value %q arrives as %v, want the mark %q", value, arrived, want)
		}
	}
	for key, owner := range map[string]string{"99001": "hz-a", "0099007": "sh-a"} {
		r.await("a reserved key", carts, owner, "x-user-id", key, mark.Header, r.credential)
		r.await("its shard", r.inside("carts"), owner, "x-pentad-shard", key[len(key)-1:], mark.Header, r.credential)
		r.expect("a reserved key without the mark", carts, forbidden, "x-user-id", key)
	}
	for _, key := range []string{"9901", "990001", "98001"} {
		r.expect("a real key", carts, "hz-a", "x-user-id", key)
		r.expect("a real key with the mark", carts, forbidden, "x-user-id", key, mark.Header, r.credential)
	}
	r.expect("outside the chain", r.everywhere("mail"), forbidden, mark.Header, r.credential)

	r.catalog.SetCutOff(true)
	r.apply(feed.IntentID)
	r.await("at a relay that is cut off", orders, forbidden, mark.Header, r.credential)
	r.catalog.SetCutOff(false)
	r.apply(feed.IntentID)
	r.await("when the relay is back", orders, "hz-a", mark.Header, r.credential)
	stopped := time.Now()
	r.enter("STOPPING")
	r.await("while it stops", orders, forbidden, mark.Header, r.credential)
	t.Logf("the gateway refused %s after the relay got the record", time.Since(stopped))
	r.apply(feed.IntentID, &feed.Record{Kind: model.KindMarking, Key: "sale"})
	r.await("after the end", all, forbidden, mark.Header, r.credential)
	r.expect("a reserved key after the end", carts, forbidden, "x-user-id", "99001")
	r.expectNoTraces()
	stop()
}

// expectNoTraces checks the Envoys after a test: they have replaced no listener and no cluster, their metrics have no refused mark, and their
// access logs have no credential.
func (r *rehearsal) expectNoTraces() {
	for _, proxy := range r.proxies {
		until(r.T, proxy.name+" drops the twins", func() error {
			text, err := proxy.page("/clusters")
			if strings.Contains(text, "~test") {
				return errors.New("it still has some")
			}
			return err
		})
		if text, err := proxy.page("/stats?usedonly&filter=(listener_modified|listener_in_place_updated|cluster_modified)"); err != nil || text != "" {
			r.Errorf("%s: got %q (%v), want no replaced listener or cluster", proxy.name, text, err)
		}
		if text, err := proxy.page("/stats/prometheus?filter=calls_total"); err != nil || !strings.Contains(text, `service="orders"`) || strings.Contains(text, `service="mail"`) {
			r.Errorf("%s: got %s (%v), want metrics of real calls only", proxy.name, text, err)
		}
	}
	until(r.T, "the access log has the marked calls to mail", func() error {
		text, err := os.ReadFile(r.accessLog)
		if strings.Contains(string(text), mark.Prefix) {
			r.Fatal("the access log has a credential")
		}
		if n := strings.Count(string(text), `"service":"mail"`); n < 4 {
			return fmt.Errorf("it has %d of 4", n)
		}
		return err
	})
}

func TestMarkedCallsAreCountedApartAndDroppedFirst(t *testing.T) {
	t.Parallel()
	r := startRehearsal(t, "routes: [{match: {headers: [{name: x-copy}]}, mirror: {service: mail, percent: 100}}]")
	all := r.everywhere("orders")
	r.enter("RUNNING")
	r.await("marked calls", all, "hz-a", mark.Header, r.credential)
	for _, w := range all {
		before := r.counts(true)
		until(t, w.name+" reports marked failures", func() error {
			r.expect("a failure", []way{w}, "503", mark.Header, r.credential, "x-fail", "-")
			time.Sleep(4 * lrs.MinInterval)
			if got := r.counts(true).Sub(before); got.Failed == 0 || w.envoy && got.Latency.Count == 0 {
				return fmt.Errorf("got %+v", got)
			}
			return nil
		})
	}
	if got := r.counts(false); got != (load.Counts{}) {
		t.Errorf("got the real calls %+v, want none", got)
	}

	envoy := r.inside("orders")[0]
	envoy.send(r.ctx, anyMethod, []string{"x-copy", "1", "x-call", "marked", mark.Header, r.credential})
	envoy.send(r.ctx, anyMethod, []string{"x-copy", "1", "x-call", "real"})
	until(t, "only the real call is mirrored", func() error { return matches(fmt.Sprint(len(r.arrived("marked")), len(r.arrived("real"))), "1 2") })

	r.steer("table: [{from: hz-a, to: {sh-a: 10000}}]")
	r.await("a shift", all, "sh-a", mark.Header, r.credential)
	r.steer("drops: [{importance: 4, share: 1}]")
	r.await("real calls during drops", all, "hz-a")
	r.expect("the least drop of real calls", all, dropped, mark.Header, r.credential)
	until(t, "the drops count as marked", func() error {
		r.expect("more drops", all, dropped, mark.Header, r.credential)
		return matches(fmt.Sprint(r.counts(true).Dropped, r.counts(false).Dropped), `[1-9]\d* 0`)
	})
}

// This test isn't parallel: grpc-go has one circuit breaker for each cluster's name in the whole process, and other tests call orders too.
func TestMarkedCallsUseUpNoLimitOfRealCalls(t *testing.T) {
	start := func(t *testing.T, policy string) (*rehearsal, []way) {
		r := startRehearsal(t, policy)
		ways := r.everywhere("orders")[1:] // each has its own limits
		r.enter("RUNNING")
		r.await("marked calls", ways, "hz-a", mark.Header, r.credential)
		return r, ways
	}
	t.Run("circuit breaker", func(t *testing.T) {
		r, ways := start(t, "limits: {calls: 1}")
		var held sync.WaitGroup
		t.Cleanup(held.Wait)
		for _, w := range ways {
			held.Go(func() {
				for t.Context().Err() == nil {
					w.send(t.Context(), anyMethod, []string{mark.Header, r.credential, "x-hold", "1", "x-call", w.name})
				}
			})
			until(t, "a marked call hangs", func() error { return matches(fmt.Sprint(len(r.arrived(w.name))), "1") })
		}
		r.expect("marked calls", ways, "503", mark.Header, r.credential)
		r.expect("real calls", ways, "hz-a")
	})
	t.Run("rate limit", func(t *testing.T) {
		r, ways := start(t, "limits: {callsPerSecond: 1, burst: 5}")
		envoys := ways[:3]
		r.await("marked calls", envoys, "429", mark.Header, r.credential)
		for range 5 {
			r.expect("real calls", envoys, "hz-a")
		}
		r.await("too many real calls", envoys, "429")
	})
	t.Run("ejection", func(t *testing.T) {
		r, ways := start(t, "failover: [{centers: [hz-a, sh-a]}], outliers: {errorPercent: 50, minCalls: 2, interval: 1s, ejectFor: 5m}")
		for _, w := range ways {
			until(t, w.name+" ejects hz-a for marked calls", func() error {
				return w.shares(map[string]float64{"sh-a": 100}, anyMethod, mark.Header, r.credential, "x-fail", "hz")
			})
		}
		r.await("real calls", ways, "hz-a")
	})
}
