//go:build linux && e2e

package dataplanes

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/xds-relay/lrs"
)

func TestAGatewayRefusesTheMarkAfterAStopAndWithoutAQuorum(t *testing.T) {
	text := strings.Replace(estateFile, "[{name: hz-a}]", "[{name: hz-a}, {name: hz-b}, {name: hz-c}]", 1)
	f := &fleet{estate: startEstateOf(t, text, center), arrivals: map[string][]arrival{}}
	orders := f.service("orders", f.instance("hz-1", nil))
	f.more = func() []object { return []object{orders} }
	f.register()
	f.reportOften()
	f.applyPolicies(ordersPolicy("gateway: {hosts: [" + publicHost + "], port: http}"))
	gateway := f.throughGateway()
	until(t, "real calls pass", func() error { return gateway.reaches("hz-1", anyMethod) })
	keepCalling(t, []way{gateway})
	refusedAfter := func(what, credential string, cause func()) {
		begun := time.Now()
		cause()
		until(t, "the gateway refuses after "+what, func() error { return gateway.reaches("403", anyMethod, mark.Header, credential) })
		t.Logf("the gateway refused %s after %s", time.Since(begun), what)
	}

	name, credential := f.runLoadTest(func(credential string) error {
		return errors.Join(gateway.reaches("503", anyMethod, mark.Header, credential, "x-fail", "-"), f.showsMarkedLoad())
	})
	refusedAfter("the stop", credential, func() {
		_, err := f.operator.LoadTests().Stop(f.ctx, name, "enough")
		f.must(err)
	})
	if got, err := (loadEstate{f.estate}).totals("orders"); err != nil || got["failed"] > 0 || got["succeeded"] == 0 {
		t.Errorf("got the metrics %v (%v), want only the successes of real calls", got, err)
	}

	_, credential = f.runLoadTest(func(credential string) error { return gateway.reaches("hz-1", anyMethod, mark.Header, credential) })
	servers := f.site.Supervisor().Names(dev.RoleServer)
	refusedAfter("the loss of the quorum", credential, func() { f.site.Supervisor().Kill(servers[1], servers[2]) })
	for end := time.Now().Add(3 * time.Second); time.Now().Before(end); time.Sleep(10 * lookEach) { // relays find the last server
		f.must(gateway.reaches("403", anyMethod, mark.Header, credential))
	}
}

// BenchmarkLoadTestStop measures the time from the first failure of a real call until a gateway refuses the mark. The floor is an operator's
// stop. Relays have their default interval.
func BenchmarkLoadTestStop(b *testing.B) {
	f := &fleet{estate: startEstate(b), arrivals: map[string][]arrival{}}
	orders := f.service("orders", f.instance("hz-1", nil))
	f.more = func() []object { return []object{orders} }
	f.register()
	f.applyPolicies(ordersPolicy("gateway: {hosts: [" + publicHost + "], port: http}"))
	gateway := f.throughGateway()
	var failing atomic.Bool
	f.calling.Go(func() {
		for ; f.ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
			gateway.call(anyMethod, "x-fail", map[bool]string{true: "hz-1", false: "none"}[failing.Load()])
		}
	})
	measure := func(want v1alpha1.StopReason, cause func(name string)) time.Duration {
		name, credential := f.runLoadTest(func(credential string) error { return gateway.reaches("hz-1", anyMethod, mark.Header, credential) })
		time.Sleep(rand.N(lrs.DefaultInterval)) // a test starts just after a report
		begun := time.Now()
		cause(name)
		for gateway.reaches("403", anyMethod, mark.Header, credential) != nil && time.Since(begun) < patience {
			time.Sleep(5 * time.Millisecond)
		}
		took := time.Since(begun)
		test, err := f.operator.LoadTests().Get(f.ctx, name, metav1.GetOptions{})
		if f.must(err); test.Status.Reason != want {
			b.Fatalf("the test is %s (%s), want the reason %s", test.Status.Phase, test.Status.Message, want)
		}
		return took
	}
	floor := measure(v1alpha1.StopRequested, func(name string) {
		_, err := f.operator.LoadTests().Stop(f.ctx, name, "enough")
		f.must(err)
	})
	var times []time.Duration
	for b.Loop() {
		times = append(times, measure(v1alpha1.StopCheckBad, func(string) { failing.Store(true) }))
		failing.Store(false)
	}
	slices.Sort(times)
	median := times[len(times)/2]
	b.ReportMetric(median.Seconds(), "median-s")
	b.ReportMetric(slices.Max(times).Seconds(), "longest-s")
	b.ReportMetric(median.Seconds()/floor.Seconds(), "x-operator")
}

func (f *fleet) showsMarkedLoad() error {
	time.Sleep(10 * lookEach)
	shown := f.printed("service", "show", "orders", "--kubeconfig", f.site.Kubeconfig())
	if !regexp.MustCompile(`LOAD TEST ON .*LATENCY\nhz-a +hz-a +\d`).Match(shown) {
		return fmt.Errorf("pentad service shows no marked load:\n%s", shown)
	}
	return nil
}

// runLoadTest keeps a test of orders alive, and returns when try succeeds during it. A busy machine may miss heartbeats, so it replaces a
// test that has stopped.
func (f *fleet) runLoadTest(try func(credential string) error) (name, credential string) {
	tests := f.operator.LoadTests()
	until(f.T, "a load test runs", func() error {
		time.Sleep(5 * lookEach)
		if name == "" {
			var err error
			if name, credential, err = f.createLoadTest(); err != nil {
				return err
			}
		}
		test, err := tests.Get(f.ctx, name, metav1.GetOptions{})
		switch {
		case err != nil:
			return err
		case test.Status.Phase == v1alpha1.LoadTestRunning:
			return try(credential)
		case test.Status.Phase == v1alpha1.LoadTestPlanned:
			_, err = tests.Approve(f.ctx, name, test.Status.PlanHash)
		case test.Status.Phase.Ended():
			f.Logf("test %s has stopped: %s", name, test.Status.Message)
			name = ""
		}
		return errors.Join(err, fmt.Errorf("it is %s: %s", test.Status.Phase, test.Status.Message))
	})
	return name, credential
}

func (f *fleet) createLoadTest() (name, credential string, _ error) {
	test, credential := &v1alpha1.LoadTest{}, mark.NewCredential()
	f.must(yaml.UnmarshalStrict([]byte("spec: {services: [orders], unguarded: [orders], checks: [{maxErrorPercent: 5}], maxDuration: 5m}"), test))
	test.Name, test.Spec.CredentialSHA256 = "sale-"+f.newID(), mark.Hash(credential)
	if _, err := f.operator.LoadTests().Create(f.ctx, test, metav1.CreateOptions{}); err != nil {
		return "", "", err
	}
	f.calling.Go(func() {
		for ; f.ctx.Err() == nil; time.Sleep(mark.HeartbeatEvery) {
			_, _ = f.operator.LoadTests().Heartbeat(f.ctx, test.Name, credential) // the test's phase shows a failure
		}
	})
	return test.Name, credential, nil
}
