//go:build linux && e2e

package dataplanes

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"golang.org/x/time/rate"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/internal/tooling/loadtest/report"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/permit/stream"
)

// stockLimit is how many marked calls a second the service stock answers.
const stockLimit = 100

const rehearsalFile = `name: rehearsal
services: [orders]
unguarded: [stock]
checks: [{maxErrorPercent: 5}]
good: {maxErrorPercent: 2, maxMeanLatency: 2s}
gateways: {one: "http://%[1]s", two: "http://%[1]s"}
steps: {from: 80, to: 200, hold: 4s, delay: 1s}
requests: [{host: %[2]s, path: /cart, weight: 3}, {host: %[2]s, grpc: shop.Orders/Get}]
`

// startNarrowChain starts a gateway with real calls to orders, which passes marked calls on to stock through an Envoy.
func startNarrowChain(t *testing.T) *fleet {
	f := &fleet{estate: startEstate(t), arrivals: map[string][]arrival{}}
	f.reportOften()
	serve := func(name string, g *guard.Guard, succeeds func(*http.Request) bool) object {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get(mark.Header) != "" && !succeeds(r) {
				r.Header.Set("x-fail", name)
			}
			f.answer(name, w, r)
		}))
		server.Config.Protocols = &http.Protocols{}
		server.Config.Protocols.SetUnencryptedHTTP2(true)
		instance := object{"name": name, "address": "127.0.0.1", "ports": object{"http": server.Listener.Addr().(*net.TCPAddr).Port}}
		if g != nil {
			server.Config.Handler, instance["unit"] = g.Handler(server.Config.Handler), "rz01"
		}
		server.Start()
		t.Cleanup(func() { _ = server.Config.Close() })
		return object{
			"name": name, "instances": []object{instance},
			"ports": []object{{"name": "http", "port": 80, "protocol": "HTTP", "appProtocol": "kubernetes.io/h2c"}},
		}
	}
	stock, tokens := f.waysTo("stock")[0], rate.NewLimiter(stockLimit, stockLimit/5)
	services := []object{
		serve("stock", nil, func(*http.Request) bool { return tokens.Allow() }),
		serve("orders", f.guardOfOrders(), func(r *http.Request) bool {
			return stock.send(r.Context(), anyMethod, []string{mark.Header, r.Header.Get(mark.Header)}) == "stock"
		}),
	}
	f.more = func() []object { return services }
	f.register()
	f.applyPolicies(ordersPolicy("calls: [stock], gateway: {hosts: [" + publicHost + "], port: http}"))
	gateway := f.throughGateway()
	send := gateway.send
	gateway.send = func(ctx context.Context, path string, headers []string) string {
		return send(ctx, path, append(headers, "x-user-id", "7"))
	}
	until(t, "real calls pass", func() error { return cmp.Or(gateway.reaches("orders", anyMethod), stock.reaches("stock", anyMethod)) })
	keepCalling(t, []way{gateway})
	f.must(os.WriteFile(filepath.Join(f.data, "test.yaml"), fmt.Appendf(nil, rehearsalFile, f.proxies[1].egress, publicHost), 0o644))
	return f
}

// guardOfOrders returns a guard that refuses marked requests without a reserved key.
func (f *fleet) guardOfOrders() *guard.Guard {
	users := &v1alpha1.Unitization{}
	f.must(yaml.UnmarshalStrict([]byte(`{metadata: {name: users}, spec: {shards: 10, guard: true, key: {header: x-user-id, function: Modulo},
 reservedKeys: {prefix: "99", length: 8}, units: [{name: rz01, cells: [{center: hz-a}], shards: [{from: 0, to: 9}]}],
 services: [{name: orders, reads: ["GET /**", "POST /shop.Orders/Get", /shop.Orders/Get]}]}}`), users))
	until(f.T, "the estate has the level for reserved keys", func() error {
		_, err := f.operator.Unitizations().Create(f.ctx, users, metav1.CreateOptions{})
		return err
	})
	source, err := identity.Load(f.issueWorkload("cell/rz01.hz-a"))
	f.must(err)
	g, err := guard.New(guard.Config{
		Service: "orders", Name: "orders", Center: center, Cells: []string{"rz01.hz-a"},
		Relays: []stream.Peer{{Name: "relay", Address: f.site.Relays(center)[0], TLS: source.Client(identity.RoleRelay)}},
	})
	f.must(err)
	f.calling.Go(func() { _ = g.Run(f.ctx) })
	return g
}

func (f *fleet) loadTestCommand(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(f.ctx, f.binary, append([]string{"load-test", "--kubeconfig", f.site.Kubeconfig()}, args...)...)
	cmd.Dir = f.data
	return cmd
}

// rehearse runs a test, and calls then at the line of progress that begins with at.
func (f *fleet) rehearse(at string, then func(*os.Process), args ...string) (found report.Report) {
	until(f.T, "the last test has stopped", func() error {
		list, err := f.loadTestCommand("list").Output()
		if bytes.Contains(list, []byte("Stopping")) {
			return fmt.Errorf("%s", list)
		}
		return err
	})
	var out bytes.Buffer
	cmd := f.loadTestCommand(append([]string{"run", "test.yaml", "-o", "json"}, args...)...)
	cmd.Stdout = &out
	progress, err := cmd.StderrPipe()
	f.must(err)
	f.must(cmd.Start())
	for lines := bufio.NewScanner(progress); lines.Scan(); {
		if f.Log(lines.Text()); strings.HasPrefix(lines.Text(), at) {
			then(cmd.Process)
		}
	}
	err = cmd.Wait()
	f.must(json.Unmarshal(out.Bytes(), &found))
	if f.Log(found.Text()); (err != nil) != (found.Verdict == report.Unknown) || strings.Contains(out.String(), mark.Prefix) {
		f.Errorf("got %v with the report %s", err, &out)
	}
	return found
}

func TestTwoCommandsFindTheLimitAndTheBottleneck(t *testing.T) {
	f := startNarrowChain(t)
	var found report.Report
	until(t, "a limit is measured", func() error { // a busy machine may miss heartbeats or the rate
		var joined sync.WaitGroup
		defer joined.Wait()
		found = f.rehearse("the credential is in", func(*os.Process) {
			joined.Go(func() {
				out, err := f.loadTestCommand("join", "test.yaml", "--gateway", "two", "--credential-file", "credential.json").CombinedOutput()
				t.Logf("the second command ended with %v:\n%s", err, out)
			})
		}, "--gateway", "one", "--credential-file", "credential.json", "--chart", "chart.svg")
		if found.Verdict != report.Measured {
			return fmt.Errorf("%s: %s", found.Verdict, found.Why)
		}
		return nil
	})
	if found.Bottleneck != "stock" || found.Limit < 0.85*stockLimit || found.Limit > 1.15*stockLimit {
		t.Errorf("got %q at %v, want stock at %d", found.Bottleneck, found.Limit, stockLimit)
	}
	if _, err := os.Stat(filepath.Join(f.data, "credential.json")); err == nil {
		t.Error("the credential's file is left")
	}
	if chart, err := os.ReadFile(filepath.Join(f.data, "chart.svg")); string(chart) != found.SVG() {
		t.Errorf("the chart doesn't show the report (%v)", err)
	}
	capacity, err := json.Marshal(found.Capacities[1].Capacity)
	f.must(err)
	f.applyPolicies(fmt.Sprintf("{metadata: {name: stock}, spec: {service: stock, capacity: %s}}", capacity))

	until(t, "Ctrl-C gives a lower bound", func() error {
		found = f.rehearse("step 1,", func(p *os.Process) { _ = p.Signal(os.Interrupt) })
		if found.Verdict != report.AtLeast || !strings.Contains(found.End, "interrupted") {
			return fmt.Errorf("%s: %s", found.Verdict, found.End)
		}
		return nil
	})
}
