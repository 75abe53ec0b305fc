//go:build linux && e2e

package dataplanes

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

// startReportingFleet returns a fleet whose calls time out after a second, and all ways to it. The gateway is the last one.
func startReportingFleet(t *testing.T, policy string) (*fleet, []way) {
	f := startFleet(t)
	f.reportOften()
	f.applyPolicies(ordersPolicy("timeouts: {request: 1s}, gateway: {hosts: [" + publicHost + "], port: http}, " + policy))
	ways := append(f.ways(), f.throughGateway())
	for _, w := range ways {
		until(t, w.name+" reaches the service", func() error { return w.reaches(usualInHangzhou+" sh-1 sh-2", anyMethod) })
	}
	return f, ways
}

// awaitLoad waits until the load of orders has a property.
func (f *fleet) awaitLoad(what string, holds func(*answers.Load) bool) {
	f.Helper()
	until(f.T, what, func() error {
		s, err := f.operator.Service(f.ctx, "orders", client.Page{})
		if err == nil && !holds(s.Load) {
			err = fmt.Errorf("got %+v", s.Load)
		}
		return err
	})
}

// together makes calls at the same time, cancels them after a limit, and counts their outcomes.
func (w way) together(calls int, limit time.Duration, headers ...string) map[string]int {
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	defer time.AfterFunc(limit, cancel).Stop()
	results, got := make(chan string), map[string]int{}
	for range calls {
		go func() { results <- w.send(ctx, anyMethod, headers) }()
	}
	for range calls {
		got[<-results]++
	}
	return got
}

func TestServersCountEachKindOfFailureAsItsCallerDoes(t *testing.T) {
	t.Parallel()
	f, ways := startReportingFleet(t, "limits: {calls: 4}")
	counted := func() int {
		got, err := loadEstate{f.estate}.totals("orders")
		f.must(err)
		return got["failed"]
	}
	// settled returns the count once all calls are reported. Rates last longer than one report.
	settled := func() int {
		f.awaitLoad("calls are reported", func(l *answers.Load) bool {
			ways[0].call(anyMethod)
			return l.Known && len(l.Calls) > 0
		})
		f.awaitLoad("no calls are reported", func(l *answers.Load) bool { return l.Known && len(l.Calls) == 0 })
		return counted()
	}
	want := settled()
	compare := func(kind string, w way, outcomes map[string]int) {
		t.Logf("%s, %s: %v", kind, w.name, outcomes)
		for outcome, n := range outcomes {
			if !strings.HasPrefix(outcome, "hz-") && !strings.HasPrefix(outcome, "sh-") {
				want += n
			}
		}
		until(t, kind+", "+w.name, func() error {
			time.Sleep(5 * lookEach) // the page of metrics is large
			if got := counted(); got != want {
				return fmt.Errorf("the server counts %d failures, and callers %d", got, want)
			}
			return nil
		})
	}
	for _, c := range []struct {
		kind, header string
		calls        int
		limit        time.Duration
	}{
		{"slow successes", "x-slow", 3, patience},
		{"streams", "x-stream", 3, patience},
		{"errors", "x-fail", 3, patience},
		{"the policy's timeout", "x-hold", 3, patience},
		{"the caller gives up", "x-hold", 3, slowAnswer},
		{"an open circuit", "x-hold", 12, patience},
		{"resets", "x-reset", 3, patience},
	} {
		for _, w := range ways {
			compare(c.kind, w, w.together(c.calls, c.limit, c.header, "-"))
		}
	}
	if got := settled(); got != want {
		t.Errorf("in the end, the server counts %d failures, and callers %d", got, want)
	}

	instances := f.more
	f.more = func() []object { return []object{f.service("orders", []object{}...)} }
	f.register()
	f.must(process.ReplaceFile(f.path("registry", "sh-a.yaml"), []byte(`{services: [{name: other, instances: [], ports: [{name: http, port: 80}]}]}`), 0o644))
	for _, w := range ways {
		until(t, w.name+" has no endpoint", func() error { return w.reaches("503", anyMethod) })
	}
	if _, err := httpCall(t, f.proxies[0].egress, "orders", false)(f.ctx); err == nil || !strings.HasSuffix(err.Error(), "no healthy upstream") {
		t.Errorf("got %v, want Envoy's usual answer", err)
	}
	want = settled()
	for _, w := range ways {
		if outcomes := w.together(3, patience); w.envoy { // gRPC libraries report nothing
			compare("no endpoint", w, outcomes)
		}
	}
	f.more = instances
	f.register()
	for _, w := range ways {
		until(t, w.name+" has endpoints again", func() error { return w.reaches(usualInHangzhou, anyMethod) })
	}
	f.expectNoRejection()
}

// The instances in sh-a stay ready all the time.
func TestAShiftGoesBackWhenTheGainingCenterStallsOrIsSlow(t *testing.T) {
	t.Parallel()
	f, ways := startReportingFleet(t, "capacity: {callsPerInstance: 1000, warmUp: 1s}, weights: {hz-a: 90, sh-a: 10}")
	for _, c := range []struct{ header, check, want string }{
		{"x-stall", "maxErrorPercent: 10", "calls failed"}, {"x-slow", "maxMeanLatency: 300ms", "ms on average"},
	} {
		ctx, stop := context.WithCancel(f.ctx)
		var calling sync.WaitGroup
		calling.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(3 * lookEach) {
				for _, w := range ways {
					if w.envoy {
						calling.Go(func() { w.call(anyMethod, c.header, "sh-") })
					}
				}
			}
		})
		f.awaitLoad("sh-a gets calls", func(l *answers.Load) bool { return l.Known && len(l.Calls) > 1 })
		o := approveShift(t, f.operator, fmt.Sprintf(`{metadata: {name: %s}, spec: {end: "2100-01-01T00:00Z", services: [{name: orders, peak: 100}],
  weights: {hz-a: 32, sh-a: 68}, ramp: {stepPercent: 100, hold: 2s}, checks: [{%s}]}}`, c.header, c.check))
		if got := awaitShift(t, f.operator, o, v1alpha1.ShiftRolledBack).Message; !strings.Contains(got, "orders in sh-a") || !strings.Contains(got, c.want) {
			t.Errorf("got %q, want %q in sh-a", got, c.want)
		}
		_, err := f.operator.TrafficShifts().Decide(f.ctx, o, v1alpha1.ShiftEnd, v1alpha1.ShiftDecision{})
		f.must(err)
		awaitShift(t, f.operator, o, v1alpha1.ShiftDone)
		stop()
		calling.Wait()
	}
}

func TestUnknownLoadNamesTheEnvoyThatDoesNotReport(t *testing.T) {
	t.Parallel()
	f, _ := startReportingFleet(t, "")
	free := freeAddresses(t, 2)
	var config object
	f.must(json.Unmarshal(f.printBootstrap("envoy", "mute", append(f.directly(f.site.Relays(center)...),
		"--listen", free[0], "--admin", free[1], "--secrets", t.TempDir())...), &config))
	delete(config, "cluster_manager") // it has load_stats_config
	text, err := json.Marshal(config)
	f.must(err)
	startEnvoy(t, "mute", free[0], free[1], "delta", text)
	f.awaitLoad("only that Envoy is named", func(l *answers.Load) bool {
		return matches(l.Why, `only 3 of 4 .* missing from "mute \([^"]*"$`) == nil
	})
}

// approveShift creates and approves a shift, and returns its name.
func approveShift(t *testing.T, c *client.Client, manifest string) string {
	t.Helper()
	o := &v1alpha1.TrafficShift{}
	if err := yaml.UnmarshalStrict([]byte(manifest), o); err != nil {
		t.Fatal(err)
	}
	until(t, o.Name+" is approved", func() error {
		made, err := c.TrafficShifts().Apply(t.Context(), o, metav1.ApplyOptions{FieldManager: "test"})
		if err == nil {
			_, err = c.TrafficShifts().Approve(t.Context(), o.Name, made.Status.PlanHash)
		}
		return err
	})
	return o.Name
}

// awaitShift waits for a phase, and returns the explanation of the shift then.
func awaitShift(t *testing.T, c *client.Client, name string, phase v1alpha1.ShiftPhase) *answers.Shift {
	t.Helper()
	for end := time.Now().Add(5 * patience); ; time.Sleep(10 * lookEach) {
		got, err := c.TrafficShifts().Explain(t.Context(), name)
		if err == nil && got.Phase == string(phase) {
			t.Logf("%s is %s: %s %v", name, phase, got.Message, got.Checks)
			return got
		}
		if time.Now().After(end) {
			t.Fatalf("got %+v (%v), want the phase %s", got, err, phase)
		}
	}
}
