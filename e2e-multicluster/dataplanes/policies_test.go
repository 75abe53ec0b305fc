//go:build linux && e2e

package dataplanes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
)

// Each check is repeated until it holds, because a policy takes a moment to arrive. None holds for the example before it.
func TestPoliciesOfTheManualDoWhatItSays(t *testing.T) {
	t.Parallel()
	f, all := startFleet(t), examples(t)
	ways := f.ways()
	for _, w := range ways {
		until(t, w.name+" reaches the service", func() error { return w.reaches(usualInHangzhou, anyMethod) })
	}
	for _, step := range []struct {
		example string
		check   func(way) error
	}{
		{"Timeouts 1", way.passesTimeouts}, // first, because its condition takes longest
		{"Centers 1", func(w way) error { return w.divides(map[string]int{"sh-": 100}, anyMethod) }},
		{"Centers 2", func(w way) error { return w.divides(map[string]int{"hz-": 25, "sh-": 75}, anyMethod) }},
		{"Versions and labels 1", func(w way) error { return w.divides(map[string]int{"hz-beta": 25, "hz-1": 37, "hz-2": 37}, anyMethod) }},
		{"Timeouts 2", way.exemptsStreams},
		{"Routes 1", way.followsRoutes},
		{"One user, one instance 1", way.keepsUsers},
		{"Retries 1", way.repeats},
		{"Circuit breaker 1", way.breaks},
		{"Rate limit 1", way.limitsRate},
		{"Importance 1", way.stampsImportance},
		{"Mirrors 1", way.mirrors},
		{"Faults 1", way.injectsFaults},
		{"Lanes 1", way.followsLanes},
		{"Outliers 1", way.ejects},
	} {
		if strings.HasPrefix(step.example, "Centers 1") {
			f.expectCondition(v1alpha1.ConditionTimeoutsFit, "payments (45s)")
		}
		f.applyPolicies(all[step.example])
		delete(all, step.example)
		for _, w := range ways {
			until(t, step.example+": "+w.name, func() error { return step.check(w) })
		}
		if step.example == "Lanes 1" {
			f.checkGateway()
		}
	}
	if len(all) > 0 {
		t.Errorf("no step applies the examples %q", slices.Collect(maps.Keys(all)))
	}
	f.expectNoRejection()
}

// divides checks the percentage of calls whose outcome begins with each text. There may be no other outcome.
func (w way) divides(want map[string]int, path string, headers ...string) error {
	calls, got := 200, map[string]int{}
	if len(want) == 1 {
		calls = 10
	}
	for range calls {
		outcome, _ := w.call(path, headers...)
		for start := range want {
			if strings.HasPrefix(outcome, start) {
				outcome = start
			}
		}
		if got[outcome]++; want[outcome] == 0 {
			return fmt.Errorf("%s %q: got %s, want %v", path, headers, outcome, want)
		}
	}
	for start, percent := range want {
		if math.Abs(float64(100*got[start]/calls-percent)) > 5 {
			return fmt.Errorf("%s %q: got %v of %d, want %v percent", path, headers, got, calls, want)
		}
	}
	return nil
}

// reaches checks that the outcome of calls is one of these.
func (w way) reaches(want, path string, headers ...string) error {
	for range 10 {
		if got, _ := w.call(path, headers...); !slices.Contains(strings.Fields(want), got) {
			return fmt.Errorf("%s %q: got %s, want one of %s", path, headers, got, want)
		}
	}
	return nil
}

const v1InHangzhou, usualInHangzhou = "hz-1 hz-2", "hz-1 hz-2 hz-beta"

func (w way) followsRoutes() error {
	err := errors.Join(
		w.reaches("hz-beta", anyMethod, "x-user-id", "1007", "x-app", "ios-18"),
		w.reaches(v1InHangzhou, anyMethod, "x-user-id", "1070", "x-app", "ios-18"),
		w.reaches(v1InHangzhou, anyMethod, "x-user-id", "1007"),
		w.reaches("hz-beta", "/shop.Reports/Yearly"),
		w.reaches(v1InHangzhou, "/shop.Reports2/Yearly"),
	)
	if !w.grpc {
		err = errors.Join(err, w.reaches("hz-beta", "/orders?preview=1"), w.reaches(v1InHangzhou, "/orders?preview=10"), w.reaches("hz-beta", "/shop.Reports?a"))
	}
	return err
}

func (w way) keepsUsers() error {
	used := map[string]bool{}
	for user := range 20 {
		first, _ := w.call(anyMethod, "x-user-id", strconv.Itoa(user))
		if err := w.reaches(first, anyMethod, "x-user-id", strconv.Itoa(user)); err != nil {
			return err
		}
		used[first] = true
	}
	if len(used) < 2 || slices.ContainsFunc(slices.Collect(maps.Keys(used)), func(name string) bool { return !strings.HasPrefix(name, "hz-") }) {
		return fmt.Errorf("the users are at %v, want several instances in hz-a", used)
	}
	return nil
}

// left returns the time limit with which a call arrived, or 0.
func (w way) left(a arrival) time.Duration {
	text := a.header.Get("x-pentad-timeout-ms") + "ms"
	if w.grpc {
		text = strings.NewReplacer("m", "ms", "u", "us", "n", "ns", "S", "s").Replace(a.header.Get("grpc-timeout"))
	}
	d, _ := time.ParseDuration(text)
	return d
}

// exemptsStreams checks that the policy's 2 s apply to calls, but not to streams.
func (w way) exemptsStreams() error {
	limited := func(want bool, path string, headers ...string) error {
		got, seen := w.call(path, headers...)
		if len(seen) != 1 || (w.left(seen[0]) > 0 && w.left(seen[0]) < 3*time.Second) != want {
			return fmt.Errorf("%s %q: got %s with %v, want a limit of 2 s: %t", path, headers, got, seen, want)
		}
		return nil
	}
	return errors.Join(limited(true, anyMethod), limited(false, "/shop.Orders/Watch"), limited(false, anyMethod, "accept", "text/event-stream"))
}

// passesTimeouts calls with a deadline above the policy's 30 s, and with one below.
func (w way) passesTimeouts() error {
	if got, seen := w.call(anyMethod); len(seen) != 1 || w.left(seen[0]) < 20*time.Second || w.left(seen[0]) > 31*time.Second {
		return fmt.Errorf("got %s with %v, want a limit of 30 s", got, seen)
	}
	ctx, id := w.ctx, w.newID()
	if w.grpc {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, 300*time.Millisecond)
		defer cancel()
	}
	got := w.send(ctx, anyMethod, []string{"x-call", id, "x-hold", "1", "x-pentad-timeout-ms", "300"})
	if seen := w.arrived(id); got != "504" || len(seen) != 1 || w.left(seen[0]) <= 0 || w.left(seen[0]) > 300*time.Millisecond {
		return fmt.Errorf("got %s with %v, want 504 after 300 ms", got, seen)
	}
	return nil
}

func (w way) repeats() error {
	retries := 1
	if w.envoy {
		retries = 2
	}
	attempts := func(path string, failures int, fails bool, want int) error {
		if got, seen := w.call(path, "x-fail-first", strconv.Itoa(failures)); (got == "503") != fails || len(seen) != want {
			return fmt.Errorf("%s with %d failures: got %s after %d attempts, want %d attempts", path, failures, got, len(seen), want)
		}
		return nil
	}
	err := errors.Join(attempts(anyMethod, retries, false, retries+1), attempts(anyMethod, 9, true, retries+1), attempts("/shop.Orders/Create", 1, true, 1))
	if err != nil || !w.envoy {
		return err
	}
	// Without a budget, 100 calls that always fail would make 300 attempts.
	var group sync.WaitGroup
	made := make([]int, 100)
	for i := range made {
		group.Go(func() {
			_, seen := w.call(anyMethod, "x-fail-first", "9")
			made[i] = len(seen)
		})
	}
	if group.Wait(); !slices.Contains(made, 1) {
		return fmt.Errorf("every call was repeated: %v", made)
	}
	return nil
}

func (w way) breaks() error {
	ctx, cancel := context.WithCancel(w.ctx)
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	id, ended := w.newID(), make(chan string, 4)
	for range cap(ended) {
		group.Go(func() { ended <- w.send(ctx, anyMethod, []string{"x-call", id, "x-hold", "1"}) })
	}
	for len(w.arrived(id)) < cap(ended) {
		select {
		case got := <-ended:
			return fmt.Errorf("a call below the limit got %s", got)
		case <-time.After(lookEach):
		}
	}
	if got, seen := w.call(anyMethod); got != "503" || len(seen) > 0 {
		return fmt.Errorf("the fifth call got %s", got)
	}
	return nil
}

func (w way) limitsRate() error {
	if !w.envoy {
		return w.reaches(usualInHangzhou, anyMethod)
	}
	passed := 0
	for ; passed < 50; passed++ {
		if got, seen := w.call(anyMethod); got == "429" && len(seen) == 0 {
			break
		}
	}
	if passed == 0 || passed == 50 {
		return fmt.Errorf("%d calls passed before the first was refused", passed)
	}
	return nil
}

func (w way) mirrors() error {
	copies := func(path, receiver string, calls int) (n int) {
		var ids []string
		for range calls {
			ids = append(ids, w.newID())
			if got := w.send(w.ctx, path, []string{"x-call", ids[len(ids)-1]}); !strings.HasPrefix(got, "hz-") {
				return -1
			}
		}
		time.Sleep(lookEach) // the last copies may be on their way; if they are late, the check is repeated
		for _, id := range ids {
			if slices.ContainsFunc(w.arrived(id), func(a arrival) bool {
				return a.instance == receiver && (receiver != "shadow" || a.header.Get(v1alpha1.HeaderLane) == "shadow")
			}) {
				n++
			}
		}
		return n
	}
	toService, toLane := copies("/shop.Reports/Yearly", "payments", 10), copies(anyMethod, "shadow", 100)
	if w.envoy && (toService != 10 || toLane < 40 || toLane > 60) || !w.envoy && (toService != 0 || toLane != 0) {
		return fmt.Errorf("%d of 10 calls were copied to the service, and %d of 100 to the lane", toService, toLane)
	}
	return nil
}

func (w way) injectsFaults() error {
	if got, seen := w.call(anyMethod, "x-chaos", "fail"); got != "503" || len(seen) > 0 {
		return fmt.Errorf("got %s after %d attempts, want 503 without any", got, len(seen))
	}
	begun := time.Now()
	if got, _ := w.call(anyMethod, "x-chaos", "slow"); !strings.HasPrefix(got, "hz-") || time.Since(begun) < 200*time.Millisecond {
		return fmt.Errorf("got %s after %s, want a delay", got, time.Since(begun))
	}
	return w.reaches(usualInHangzhou, anyMethod)
}

func (w way) followsLanes() error {
	return errors.Join(w.reaches("blue", anyMethod, v1alpha1.HeaderLane, "blue"), w.reaches(usualInHangzhou, anyMethod, v1alpha1.HeaderLane, "green"),
		w.reaches(usualInHangzhou, anyMethod, "x-chaos", "fail"))
}

// ejects lets one instance fail until it is ejected, and then all of hz-a for some intervals.
func (w way) ejects() error {
	for range 10 {
		if err := w.reaches("hz-2 hz-beta sh-1 sh-2", anyMethod, "x-fail", "hz-1"); err != nil {
			return err
		}
	}
	for end := time.Now().Add(2500 * time.Millisecond); time.Now().Before(end); time.Sleep(lookEach) {
		w.call(anyMethod, "x-fail", "hz-")
	}
	for range 30 {
		if got, _ := w.call(anyMethod); strings.HasPrefix(got, "hz-") {
			return nil
		}
	}
	w.Fatalf("%s: every instance in hz-a is ejected", w.name)
	return nil
}

// checkGateway checks who may choose a lane at a gateway. It ends with another policy.
func (f *fleet) checkGateway() {
	w := f.throughGateway()
	for caller, want := range map[string]string{
		"203.0.113.9": "blue", "2001:db8::1": "blue", "2001:db8:1:2:3:4:5:6": "blue",
		"203.0.112.9": usualInHangzhou, "2001:db9::1": usualInHangzhou, "cb00:7100::1": usualInHangzhou, "203.0.113.9, 192.0.2.1": usualInHangzhou,
	} {
		for _, header := range []string{v1alpha1.HeaderLane, "pentad-wanted-lane"} {
			until(f.T, "a request from "+caller, func() error { return w.reaches(want, "/", header, "blue", "x-forwarded-for", caller) })
		}
	}
	f.applyPolicies(ordersPolicy("gateway: {hosts: [" + publicHost + "], port: http}, timeouts: {request: 30s}, limits: {callsPerSecond: 1, burst: 5}"))
	until(f.T, "the gateway passes the timeout on", func() error {
		if got, seen := w.call("/", "x-pentad-timeout-ms", "1"); len(seen) != 1 || seen[0].header.Get("x-pentad-timeout-ms") != "30000" {
			return fmt.Errorf("got %s with %v", got, seen)
		}
		return nil
	})
	until(f.T, "the gateway limits the rate", w.limitsRate)
}

// expectCondition waits until a condition of the policy of orders is False, with a text in its message.
func (f *fleet) expectCondition(condition, text string) {
	f.Helper()
	until(f.T, "the condition "+condition+" names "+text, func() error {
		policy, err := f.operator.ServicePolicies().Get(f.ctx, "orders", metav1.GetOptions{})
		if err != nil {
			return err
		}
		if c := meta.FindStatusCondition(policy.Status.Conditions, condition); c == nil || c.Status != metav1.ConditionFalse || !strings.Contains(c.Message, text) {
			return fmt.Errorf("got %+v", policy.Status.Conditions)
		}
		return nil
	})
}

// expectNoRejection checks the counters of the relays, which remember every rejected response.
func (f *fleet) expectNoRejection() {
	f.Helper()
	for i := range f.site.Relays(f.callersIn) {
		admin := &envoy{admin: f.site.Admin(dev.RelayName(f.callersIn, i+1))}
		text, err := admin.page("/metrics")
		f.must(err)
		found := false
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, "# TYPE pentad_xds_") {
				found = true
			}
			if strings.HasPrefix(line, "pentad_xds_nacks_total") && !strings.HasSuffix(line, " 0\n") {
				f.Errorf("a data plane has rejected a response: %s", line)
			}
		}
		if !found {
			f.Errorf("the relay has no metrics of xDS:\n%s", text)
		}
	}
}

// The programs can send only the header with the shard, so the routes match that.
func TestPoliciesChangeUnderCallsOfEveryLanguage(t *testing.T) {
	t.Parallel()
	packages, f := executable(t, "PENTAD_GRPC"), startFleet(t)
	ways := f.ways()
	socket, _ := f.sidecar()
	for language, address := range map[string]string{"Java": f.loopback, "Node": socket, "Python": socket, "Python of Debian": socket} {
		f.program(language, packages, address)
	}
	f.applyPolicies(ordersPolicy(`weights: {hz-a: 1, sh-a: 1}, split: [{version: v1, weight: 1}, {version: v2, weight: 1}], hashHeader: x-user-id,
		retries: {count: 2}, outliers: {errorPercent: 90}, limits: {calls: 1000}, routes: [
		{match: {headers: [{name: x-pentad-shard, exact: "1"}]}, split: [{version: v2}]},
		{match: {headers: [{name: x-pentad-shard, prefix: "2"}], path: {prefix: /grpc.health.v1.Health}}, fault: {status: 403, percent: 100}},
		{match: {headers: [{name: x-pentad-shard, regex: "3+"}, {name: x-pentad-shard}], path: {regex: "/.*/Check"}}, fault: {status: 401, percent: 100}}]`))
	for shard, want := range map[string]string{"1": "hz-beta", "25": "PermissionDenied", "33": "Unauthenticated"} {
		f.expect("orders", shard, want)
	}
	for _, instance := range []string{"sh-1", "sh-2", "hz-1", "hz-2", "hz-beta"} {
		f.expect("orders", "0", instance)
	}
	f.expectCondition(v1alpha1.ConditionSupported, "grpc: has no budget of retries")

	// Weights change under all callers. New subsets, whose clusters replace the previous ones, come only under those through Envoy.
	change := func(ways []way, steps map[string]string) {
		for range 3 {
			for fields, want := range steps {
				f.applyPolicies(ordersPolicy(fields))
				for _, w := range ways {
					until(t, fields+": "+w.name, func() error { return w.reaches(want, anyMethod) })
				}
			}
		}
	}
	call := func(w way) {
		f.beginCalling(&caller{name: w.name, call: func(context.Context) (string, error) {
			if got, _ := w.call(anyMethod); !strings.HasPrefix(got, "hz-") && !strings.HasPrefix(got, "sh-") {
				return "", errors.New(got)
			}
			return "orders", nil
		}})
	}
	call(ways[0])
	call(ways[1])
	change(ways[:2], map[string]string{"split: [{version: v1}]": v1InHangzhou, "split: [{labels: {track: beta}}]": "hz-beta", "weights: {sh-a: 1}": "sh-1 sh-2"})
	weights := map[string]string{
		"weights: {hz-a: 1, sh-a: 0}, split: [{version: v1, weight: 1}, {version: v2, weight: 0}]": v1InHangzhou,
		"weights: {hz-a: 0, sh-a: 1}, split: [{version: v1, weight: 1}, {version: v2, weight: 0}]": "sh-1 sh-2",
		"weights: {hz-a: 1, sh-a: 0}, split: [{version: v1, weight: 0}, {version: v2, weight: 1}]": "hz-beta",
	}
	change(ways, weights)
	call(ways[2])
	change(ways, weights)
	f.settle("the policy changed", 0)
	f.expectNoRejection()

	_, err := f.operator.ServicePolicies().Create(f.ctx, &v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: "payments"}, Spec: v1alpha1.ServicePolicySpec{
		Service: "payments", Routes: []v1alpha1.Route{{Match: v1alpha1.RouteMatch{Path: &v1alpha1.PathMatch{Regex: "/[0-9a-f]{64}"}}}},
	}}, metav1.CreateOptions{})
	if !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "spec.routes[0].match.path.regex") {
		t.Errorf("a policy that Envoy would reject: got %v", err)
	}
}

// The callers are in sh-a, and reach hz-a only through its network gateway.
func TestPoliciesAndLanesApplyInAnotherNetworkAndWithinACell(t *testing.T) {
	t.Parallel()
	f := startFleet(t)
	f.callersIn = "sh-a"
	f.separate(f.networkGateway("network gateway"))
	ways := append(f.ways(), f.throughGateway())
	const fields = `gateway: {hosts: [` + publicHost + `], port: http, lanesFrom: [127.0.0.0/8]}, failover: [{centers: [hz-a]}],
		routes: [{match: {headers: [{name: x-beta}]}, split: [{version: v2}]}], `
	check := func(call ...string) {
		for _, w := range ways {
			until(t, w.name, func() error {
				return errors.Join(
					w.divides(map[string]int{"hz-beta": 50, "hz-1": 25, "hz-2": 25}, anyMethod, call...),
					w.reaches("hz-beta", anyMethod, append(call, "x-beta", "1")...),
					w.reaches("blue", anyMethod, append(call, v1alpha1.HeaderLane, "blue")...))
			})
		}
	}
	f.applyPolicies(ordersPolicy(fields + "split: [{version: v1, weight: 1}, {version: v2, weight: 1}]"))
	check()

	unit := func(name, center string, from, to int32) v1alpha1.Unit {
		return v1alpha1.Unit{Name: name, Shards: []v1alpha1.ShardRange{{From: from, To: to}}, Cells: []v1alpha1.Cell{{Center: center}}}
	}
	_, err := f.operator.Unitizations().Create(f.ctx, &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: v1alpha1.UnitizationSpec{
		Shards: 10, Key: &v1alpha1.ShardingKey{Header: "x-user-id", Function: v1alpha1.KeyLastDigits}, Guard: true,
		Units: []v1alpha1.Unit{unit("rz01", "hz-a", 0, 4), unit("rz02", "sh-a", 5, 9)}, Services: []v1alpha1.ServiceBinding{{Name: "orders"}},
	}}, metav1.CreateOptions{})
	f.must(err)
	// The cell in sh-a has neither v2 nor the lane, and its calls stay there.
	for _, w := range ways {
		until(t, w.name, func() error {
			return w.reaches("sh-1 sh-2", anyMethod, "x-user-id", "7", "x-pentad-shard", "7", "x-beta", "1", v1alpha1.HeaderLane, "blue")
		})
	}
	check("x-user-id", "1", "x-pentad-shard", "1")

	f.applyPolicies(ordersPolicy(fields + "split: [{version: v1, weight: 1}, {version: v2, weight: 1}], hashHeader: x-session"))
	until(t, "the gateway keeps each session with one instance", func() (err error) {
		for session := range 10 {
			call := []string{"x-user-id", "1", "x-session", strconv.Itoa(session)}
			first, _ := ways[3].call(anyMethod, call...)
			if !strings.HasPrefix(first, "hz-") {
				return fmt.Errorf("got %s", first)
			}
			err = errors.Join(err, ways[3].reaches(first, anyMethod, call...))
		}
		return err
	})
	f.expectNoRejection()
}
