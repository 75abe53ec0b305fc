package server

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	loadstats "github.com/envoyproxy/go-control-plane/envoy/service/load_stats/v3"
	"google.golang.org/grpc"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents/queries"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

// testedShop has an agent and a relay, and reports real calls to one instance of orders.
type testedShop struct {
	*shopSite
	// tests calls a follower, if there is one.
	tests client.LoadTests
	spec  v1alpha1.LoadTestSpec
	// failing is the percentage of real calls that fail, and backlog is the result of every query.
	failing, backlog atomic.Uint64

	// The rest is about the latest test.
	runs             int
	name, credential string
	stopHeartbeats   func()
}

func newTestedShop(t *testing.T, servers int) *testedShop {
	s := newShop(t, servers)
	s.regions["s1"] = "east"
	create(t, s.api.Centers(), center("s1", "east"))
	create(t, s.api.Clusters(), &v1alpha1.Cluster{ObjectMeta: named(cluster("s1")), Spec: v1alpha1.ClusterSpec{Center: "s1"}})
	p := &testedShop{shopSite: s.newShopSite("s1"), tests: s.api.Only((s.leader() + 1) % servers).LoadTests(), spec: v1alpha1.LoadTestSpec{
		Services: []string{"orders"}, Unguarded: []string{"orders"}, MaxDuration: metav1.Duration{Duration: time.Hour},
		Checks: []v1alpha1.ShiftCheck{{MaxErrorPercent: &v1alpha1.Decimal{Text: "1"}}},
	}}
	prometheus := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"status": "success", "data": {"resultType": "scalar", "result": [1, "%d"]}}`, p.backlog.Load())
	}))
	t.Cleanup(prometheus.Close)
	p.agent.Prometheus = &queries.Config{URL: prometheus.URL, Allow: []string{"127.0.0.0/8"}}
	p.relay.LoadInterval = &metav1.Duration{Duration: 200 * time.Millisecond}
	p.startRelay()
	p.startAgent()
	for _, server := range s.servers {
		eventually(t, "the level", patient, func() bool { return server.machine.Level() == level.Known })
	}
	conn := p.dialRelay("shop")
	p.start("load reports", func(ctx context.Context) error {
		for backoff.Sleep(ctx, 100*time.Millisecond) {
			reports, err := loadstats.NewLoadReportingServiceClient(conn).StreamLoadStats(ctx)
			for err == nil && backoff.Sleep(ctx, 200*time.Millisecond) {
				failed := p.failing.Load()
				err = reports.Send(&loadstats.LoadStatsRequest{Node: &corev3.Node{Id: "one"}, ClusterStats: []*endpointv3.ClusterStats{{
					ClusterName: "orders:grpc", UpstreamLocalityStats: []*endpointv3.UpstreamLocalityStats{{
						Locality: &corev3.Locality{Zone: "s1"}, TotalIssuedRequests: 100, TotalSuccessfulRequests: 100 - failed, TotalErrorRequests: failed,
					}},
				}}})
			}
		}
		return nil
	})
	return p
}

func (p *testedShop) dialRelay(workload string) *grpc.ClientConn {
	conn, err := peering.Dial(p.relay.Listen.GRPC, p.source(identity.RoleWorkload, workload).Client(identity.RoleRelay), nil)
	check(p.t, err)
	p.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// begin creates and approves a test, and keeps it alive.
func (p *testedShop) begin() {
	p.t.Helper()
	p.runs++
	name, credential := fmt.Sprint("run-", p.runs), mark.NewCredential()
	p.name, p.credential, p.spec.CredentialSHA256 = name, credential, mark.Hash(credential)
	o, err := p.tests.Create(p.t.Context(), &v1alpha1.LoadTest{ObjectMeta: named(name), Spec: p.spec}, createOptions)
	check(p.t, err)
	p.stopHeartbeats = p.start("heartbeats", func(ctx context.Context) error {
		for backoff.Sleep(ctx, mark.HeartbeatEvery) {
			_, _ = p.tests.Heartbeat(ctx, name, credential) // the phase shows whether they arrive
		}
		return nil
	})
	_, err = p.tests.Approve(p.t.Context(), name, o.Status.PlanHash)
	check(p.t, err)
}

// await waits until the phase, the reason or a message of the test has a text.
func (p *testedShop) await(text string) *answers.LoadTest {
	p.t.Helper()
	state := ""
	for deadline := time.Now().Add(patient); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if a, err := p.tests.Explain(p.t.Context(), p.name); err == nil {
			if state = fmt.Sprintf("open=%t %s %s: %s; %s", a.Open, a.Phase, a.Reason, a.Message, a.Waits); strings.Contains(state, text) {
				return a
			}
		}
	}
	p.t.Fatalf("got %q, want %q", state, text)
	return nil
}

// stops opens the test, causes something, and expects it to stop the test. A stalled machine rightly stops a test for other reasons, so
// it tries three times.
func (p *testedShop) stops(want string, cause func() (undo func())) {
	p.t.Helper()
	got := ""
	for attempt := range 3 {
		if attempt > 0 {
			p.begin()
		}
		opened := false
		eventually(p.t, "start", patient, func() bool {
			time.Sleep(50 * time.Millisecond)
			a, err := p.tests.Heartbeat(p.t.Context(), p.name, p.credential)
			opened = err == nil && a.Open
			if err == nil && a.Waits != got {
				got = a.Waits
				p.t.Log(got)
			}
			return opened || err == nil && a.Reason != ""
		})
		undo := func() {}
		if opened {
			undo = cause()
		}
		p.await(" Stopp")
		undo()
		a := p.await(" Stopped")
		if got = a.Reason + ": " + a.Message; opened && strings.Contains(got, want) {
			return
		}
	}
	p.t.Fatalf("got %q, want %q", got, want)
}

func TestALoadTestStopsWhenItsCommandDies(t *testing.T) {
	t.Parallel()
	p := newTestedShop(t, 3)
	p.begin()
	recorded := func() bool {
		_, ok := p.servers[p.leader()].machine.Feed().Get(model.KindMarking, p.name)
		return ok
	}
	if _, err := p.tests.Heartbeat(t.Context(), p.name, p.spec.CredentialSHA256); !apierrors.IsForbidden(err) || !recorded() {
		t.Errorf("got %v for a heartbeat with the hash and a record: %t, want a refusal and a record", err, recorded())
	}
	p.stops("NoHeartbeat", func() func() { p.stopHeartbeats(); return func() {} })
	a, err := p.tests.Explain(t.Context(), p.name)
	check(t, err)
	if s := a.Services[0]; a.Open || s.Ready != 1 || s.Centers["s1"].Real.Succeeded == 0 || s.Marked.Issued != 0 {
		t.Errorf("got %+v, want a closed test with one instance and its real calls", a)
	}
	eventually(t, "removal of the record", patient, func() bool { return !recorded() })
}

func TestALoadTestStopsWhenTheLeaderChanges(t *testing.T) {
	t.Parallel()
	p := newTestedShop(t, 3)
	p.tests = p.api.LoadTests()
	p.begin()
	p.stops("LeaderChanged", func() func() {
		leader := p.leader()
		p.stop(leader)
		return func() { p.estate.start(leader) }
	})
}

func TestALoadTestStopsWhenACheckTurnsBad(t *testing.T) {
	t.Parallel()
	p := newTestedShop(t, 1)
	p.spec.Checks = append(p.spec.Checks, v1alpha1.ShiftCheck{Query: "backlog", Max: &v1alpha1.Decimal{Text: "5"}})
	p.begin()
	p.stops("CheckBad: checks[1] of real traffic is bad: in s1-vm the query gives 7", func() func() {
		p.backlog.Store(7)
		return func() { p.backlog.Store(0) }
	})
	p.begin()
	p.stops("CheckBad: checks[0] of real traffic is bad: orders", func() func() {
		p.failing.Store(30)
		return func() { p.failing.Store(0) }
	})
}

func TestALoadTestRunsOnlyWhileAllGuardsCheckMarks(t *testing.T) {
	t.Parallel()
	p := newTestedShop(t, 1)
	u := users(5 * time.Second)
	u.Spec.Units = []v1alpha1.Unit{{Name: "rz01", Shards: []v1alpha1.ShardRange{{To: 9}}, Cells: []v1alpha1.Cell{{Center: "s1"}}}}
	u.Spec.ReservedKeys = &v1alpha1.ReservedKeys{Prefix: "99", Length: 12}
	create(t, p.api.Unitizations(), u)
	p.begin() // spec.unguarded lists orders, which must not exempt it
	p.await("guards report the test for 0 of 1 ready instances")
	cells, workload := []string{"rz01.s1"}, "cell/rz01.s1"
	g, err := guard.New(guard.Config{Cells: cells, Service: "orders", Name: "new", Center: "s1", Log: p.log, Relays: []stream.Peer{{
		Name: "one", Address: p.relay.Listen.GRPC, TLS: p.source(identity.RoleWorkload, workload).Client(identity.RoleRelay),
	}}})
	check(t, err)
	stopGuard := p.start("guard", g.Run)
	p.stops(`Unsafe: real stores may have test data, so look for reserved keys there: guard "old" in cell rz01.s1 doesn't check marks`, func() func() {
		ctx, cancel := context.WithCancel(t.Context())
		old, err := permitpb.NewPermitsClient(p.dialRelay(workload)).Hold(ctx)
		check(t, err)
		check(t, old.Send(&permitpb.HoldRequest{Message: &permitpb.HoldRequest_Open{Open: &permitpb.Open{
			Session: "3f2b8c1e-7a4d-4e09-b5c6-0d91e8a7f234", Holder: permitpb.Holder_HOLDER_GUARD, Name: "old", Center: "s1", Cells: cells,
		}}}))
		check(t, old.Send(&permitpb.HoldRequest{Message: &permitpb.HoldRequest_Ask{Ask: &permitpb.Ask{Number: 1}}}))
		return cancel
	})
	stopGuard()
	p.begin()
	p.await("0 of 1 ready instances") // the relay has forgotten both
}

func TestALoadTestNeedsTwoApproversAndNoFreeze(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	const path = "loadtests/shop"
	plan := e.planOf(path)
	e.do(asAdmin, "PATCH estates/estate", twoApprovals).ok()
	alice, bob := e.person("alice", "team:shop-operator"), e.person("bob", "team:all-operator")
	e.do(alice, "POST "+path+"/approve", plan).waits()
	e.do(alice, "POST "+path+"/approve", plan).is(unprocessable, "one person counts once")
	e.shows("/v1/"+path, "pentad load-test approve shop")
	e.do(bob, "POST "+path+"/approve", plan).is(http.StatusCreated, "approved by alice and bob")
	e.do(bob, "POST loadtests/bank/approve", e.planOf("loadtests/bank")).is(unprocessable, "one at a time")
	e.do(bob, "DELETE "+path, "").is(unprocessable, "pentad load-test stop shop")
	if got := e.servers[e.at].status().LoadTest; got == nil || got.Name != "shop" {
		t.Errorf("the status has the load test %+v, want shop", got)
	}
	e.apply(asAdmin, "ChangeFreeze", "sale", saleFreeze).ok()
	e.shows(path, `"phase":"Stopped"`)
	e.do(bob, "POST loadtests/bank/approve", e.planOf("loadtests/bank")).is(unprocessable, "change freeze sale")
	e.do(bob, "POST loadtests/bank/stop", "reason: too late").is(http.StatusCreated, "stopped by bob: too late")
}

func TestASwitchoverGoesBeforeALoadTest(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	for _, path := range []string{"loadtests/shop", "switchovers/bank"} {
		e.do(asAdmin, "POST "+path+"/approve", e.planOf(path)).ok()
	}
	e.shows("loadtests/shop", `"reason":"Switchover"`)
	e.do(asAdmin, "POST loadtests/shop/approve", e.planOf("loadtests/shop")).is(unprocessable, "each runs once")
	e.do(asAdmin, "POST loadtests/bank/approve", e.planOf("loadtests/bank")).is(unprocessable, "switchover bank has begun")
}

func TestALoadTestAnswersForItsWholeChain(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	e.do(asAdmin, "PATCH servicepolicies/shop", `{"spec":{"calls":["bank"]}}`).ok()
	e.do(asAdmin, "POST loadtests/shop/approve", e.planOf("loadtests/shop")).is(unprocessable, "have changed since the test was planned")
	spec := teamSpec("LoadTest", "shop")
	e.apply(asAdmin, "LoadTest", "next", spec).is(unprocessable, "service bank of the chain has no guards")
	e.do(asAdmin, "PATCH unitizations/bank", `{"spec":{"guard":true}}`).ok()
	e.apply(asAdmin, "LoadTest", "next", spec).is(unprocessable, "set spec.reservedKeys in Unitization bank")
	e.do(asAdmin, "PATCH unitizations/bank", `{"spec":{"reservedKeys":{"prefix":"99","length":12}}}`).ok()
	e.apply("team:shop-operator", "LoadTest", "next", spec).is(http.StatusForbidden, "bank")
	e.apply(asAdmin, "LoadTest", "next", spec).ok()
	e.shows("/v1/loadtests/next", "each needs a Store with spec.shadow")
	e.do(asAdmin, "POST loadtests/next/approve", e.planOf("loadtests/next")).ok()
	e.do(asAdmin, "PATCH unitizations/bank", `{"spec":{"reservedKeys":null}}`).ok()
	e.shows("loadtests/next", `"reason":"Unsafe"`)
}

func TestAShiftsPlanSaysWhereItsCapacityComesFrom(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	plan := e.planOf("trafficshifts/shop")
	e.shows("/v1/shifts/shop", "10 calls/s for each instance, not measured")
	e.do(asAdmin, "PATCH servicepolicies/shop",
		`{"spec":{"capacity":{"measured":{"loadTest":"one","at":"2037-10-20T18:00:00Z","callsPerInstance":8,"release":"shop/7"}}}}`).ok()
	e.shows("/v1/shifts/shop", "needs a new load test: 10 calls/s for each instance, but 8 were measured on 2037-10-20 by load test one at release shop/7")
	e.do(asAdmin, "POST trafficshifts/shop/approve", plan).ok()
}
