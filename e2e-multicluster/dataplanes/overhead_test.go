//go:build linux && e2e

package dataplanes

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/render"
)

// BenchmarkOverhead compares requests through Pentad's listener with requests through one plain route of the same Envoy, in turns. The
// service has eight units and the most overrides that are allowed. It answers at once, and there is no TLS. The cases with + add one
// kind of telemetry.
func BenchmarkOverhead(b *testing.B) {
	backend := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer backend.Close()
	collector := (&collector{discard: true}).listen(b)
	for _, class := range []render.Class{render.ClassEnvoy, render.ClassGateway} {
		for _, option := range []string{"", "+metrics", "+log", "+traces1", "+traces100"} {
			b.Run(class.String()+option, func(b *testing.B) {
				free := freeAddresses(b, 4)
				reports := map[string]bootstrap.Telemetry{
					"+metrics": {Metrics: free[3]}, "+log": {AccessLog: filepath.Join(b.TempDir(), "calls.log")},
					"+traces1": {OTLP: collector, TracePercent: "1"}, "+traces100": {OTLP: collector, TracePercent: "100"},
				}[option]
				relay := serveResources(b, class, eightUnits(b, class, netip.MustParseAddrPort(backend.Listener.Addr().String())))
				own := bootstrap.Config{Node: "test", Region: "hangzhou", Center: center, Relays: []string{relay}, SingleRelay: true}
				config, _, err := bootstrap.Envoy(bootstrap.EnvoyConfig{Config: own, Listen: free[0], Admin: free[1], Telemetry: reports})
				call := request{host: "orders", status: http.StatusOK, headers: map[string]string{render.HeaderShard: "79"}}
				if class == render.ClassGateway {
					config, _, err = bootstrap.Gateway(bootstrap.GatewayConfig{Config: own, Listen: free[0], Admin: free[1], Plaintext: true, Telemetry: reports})
					call.headers = map[string]string{"x-user-id": "2088000000000079"}
				}
				if err != nil {
					b.Fatal(err)
				}
				proxy := startEnvoy(b, "Envoy", free[0], free[1], "delta", withPlainRoute(b, config, free[2], "orders:http/rz7."+center))
				compareLatency(b, call, free[0], free[2])
				compareProcessorTime(b, proxy, call, free[0], free[2])
			})
		}
	}
	b.Run("guard", func(b *testing.B) {
		s, free, application := startGuardedShop(b), freeAddresses(b, 4), backend.Listener.Addr().String()
		config := s.printBootstrap("envoy", "test", "--sidecar", s.old.folder+"/socket", "--listen", free[0], "--admin", free[1], "--inbound", free[2]+"="+application)
		startEnvoy(b, "Envoy", free[0], free[1], "delta", withPlainRoute(b, config, free[3], "inbound/"+application))
		for name, path := range map[string]string{"read": "/orders/7", "write": "/orders/7/cancel"} {
			call := request{host: "orders", path: path, status: http.StatusOK, headers: map[string]string{render.HeaderShard: "7"}}
			b.Run(name, func(b *testing.B) { compareLatency(b, call, free[2], free[3]) })
		}
	})
	b.Run("run", func(b *testing.B) { compareRun(b, backend.Listener.Addr().String()) })
}

// compareLatency reports how many times longer a request takes at one address than at the plain one.
func compareLatency(b *testing.B, call request, ours, plain string) {
	until(b, "both listeners answer", func() error { return errors.Join(call.check(ours), call.check(plain)) })
	var took [2][]float64
	for b.Loop() {
		for i, address := range []string{ours, plain} {
			begun := time.Now()
			if err := call.check(address); err != nil {
				b.Fatal(err)
			}
			took[i] = append(took[i], time.Since(begun).Seconds())
		}
	}
	slices.Sort(took[0])
	slices.Sort(took[1])
	for _, percent := range []int{50, 99} {
		i := len(took[0]) * percent / 100
		b.ReportMetric(took[0][i]/took[1][i], fmt.Sprintf("p%d/plain", percent))
		b.ReportMetric(took[1][i]*1e6, fmt.Sprintf("plain-p%d-µs", percent))
	}
}

// compareProcessorTime is like compareLatency, for the time that Envoy computes. Other work on the machine disturbs it far less.
func compareProcessorTime(b *testing.B, proxy *envoy, call request, ours, plain string) {
	const rounds, calls = 41, 100
	var ratios, plains []float64
	for range rounds {
		var took [2]float64
		for i, address := range []string{ours, plain} {
			before := processorTime(b, proxy)
			for range calls {
				if err := call.check(address); err != nil {
					b.Fatal(err)
				}
			}
			took[i] = (processorTime(b, proxy) - before).Seconds()
		}
		ratios, plains = append(ratios, took[0]/took[1]), append(plains, took[1]/calls*1e6)
	}
	slices.Sort(ratios)
	slices.Sort(plains)
	b.ReportMetric(ratios[rounds/2], "cpu/plain")
	b.ReportMetric(plains[rounds/2], "plain-cpu-µs")
}

// processorTime returns how long all threads of an Envoy have run.
func processorTime(b *testing.B, proxy *envoy) (sum time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", proxy.process.Pid)) // the pattern is valid
	for _, thread := range threads {
		var ran time.Duration
		text, err := os.ReadFile(thread)
		if _, scanErr := fmt.Sscan(string(text), &ran); err != nil || scanErr != nil {
			b.Fatal(err, scanErr)
		}
		sum += ran
	}
	return sum
}

// withPlainRoute adds a listener with one route, and no filter but the router, to a bootstrap.
func withPlainRoute(b *testing.B, config []byte, address, cluster string) []byte {
	var file map[string]any
	if err := json.Unmarshal(config, &file); err != nil {
		b.Fatal(err)
	}
	at := netip.MustParseAddrPort(address)
	static := file["static_resources"].(map[string]any)
	others, _ := static["listeners"].([]any)
	static["listeners"] = append(others, json.RawMessage(fmt.Sprintf(`{
		"address": {"socket_address": {"address": %q, "port_value": %d}},
		"filter_chains": [{"filters": [{"name": "plain", "typed_config": {
			"@type": "type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager",
			"stat_prefix": "plain",
			"http_filters": [{"name": "router", "typed_config": {"@type": "type.googleapis.com/envoy.extensions.filters.http.router.v3.Router"}}],
			"route_config": {"validate_clusters": false, "virtual_hosts": [
				{"name": "all", "domains": ["*"], "routes": [{"match": {"prefix": ""}, "route": {"cluster": %q}}]}]}}}]}]}`, at.Addr(), at.Port(), cluster)))
	config, err := json.Marshal(file)
	if err != nil {
		b.Fatal(err)
	}
	return config
}

// eightUnits renders the service orders, whose units all have the same endpoint.
func eightUnits(b *testing.B, class render.Class, at netip.AddrPort) *feed.Log {
	slice, sliceErr := catalog.NewSlice(&modelpb.EndpointSlice{
		Service: "orders", PortNames: []string{"http"}, Endpoints: []*modelpb.Endpoint{{Address: at.Addr().String(), Ports: []uint32{uint32(at.Port())}}},
	})
	public := &v1alpha1.GatewayRoutes{Hosts: []string{"orders"}, Port: "http"}
	orders := &catalog.Service{
		Name: "orders", Ports: []*modelpb.Port{{Name: "http", Number: 80, Protocol: modelpb.Protocol_PROTOCOL_HTTP}},
		Clusters: []catalog.ClusterEndpoints{{Cluster: center, Center: center, Region: "hangzhou", Slices: []*catalog.Slice{slice}}},
		Policy:   &v1alpha1.ServicePolicySpec{Gateway: public}, Units: &catalog.Units{Shards: 80},
	}
	for i := range 8 {
		cell := &catalog.Cell{Name: fmt.Sprintf("rz%d.%s", i, center), Unit: fmt.Sprint("rz", i), Center: center, Region: "hangzhou", Clusters: orders.Clusters}
		orders.Units.Cells = append(orders.Units.Cells, cell)
		orders.Units.Ranges = append(orders.Units.Ranges, catalog.Range{From: 10 * i, To: 10*i + 9, Unit: cell.Unit, Cells: []string{cell.Name}})
	}
	users := &v1alpha1.UnitizationSpec{Shards: 80, Key: &v1alpha1.ShardingKey{Header: "x-user-id", Function: v1alpha1.KeyModulo}}
	for i := range v1alpha1.MaxOverrides {
		users.Overrides = append(users.Overrides, v1alpha1.KeyOverride{Key: fmt.Sprint(i)})
	}
	renderer, err := render.New(render.View{Class: class, Region: "hangzhou", Center: center})
	front, frontErr := render.Front([]catalog.Public{{Service: "orders", Policy: orders.Policy, Unitization: "users", Spec: users}})
	if err := errors.Join(sliceErr, err, frontErr); err != nil {
		b.Fatal(err)
	}
	log := feed.NewLog("resources", feed.Filter{}, feed.Options{})
	_, err = renderer.Begin(catalog.Snapshot{"orders": orders}, 1, log)
	for _, r := range front {
		if err == nil && class == render.ClassGateway {
			_, err = log.Commit(feed.Change{Kind: r.Type, Key: r.Name, Value: r.Body})
		}
	}
	if err != nil {
		b.Fatal(err)
	}
	return log
}
