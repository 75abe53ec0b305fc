package bootstrap

import (
	"fmt"
	"net/netip"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/xds-relay/telemetry"
)

// Telemetry says what an Envoy reports about calls. The zero value reports nothing.
type Telemetry struct {
	// Metrics is the IP address and port at which Prometheus reads /metrics, or empty.
	Metrics string
	// AccessLog, OTLP and TracePercent are as in telemetry.Settings.
	AccessLog, OTLP, TracePercent string
	// OTLPCA is the PEM file that verifies the collector. If it is empty, traces are sent without TLS.
	OTLPCA string
}

const (
	// metricsName names the listener for Prometheus, and its cluster, which leads to Envoy's own admin page.
	metricsName = "pentad-metrics"
	// metricsPage leaves out the statistics of clusters and routes. Envoy has more than 100 for each service, even if nobody calls it.
	metricsPage = "/stats/prometheus?usedonly&filter=%5E(" + telemetry.Scope + "%7Cserver%7Ccontrol_plane%7Clistener_manager%7Ctracing%7Cfilesystem)%5C."
	// maxScrapers limits the connections to that listener. They must not use up those of callers.
	maxScrapers = 32
)

func (c EnvoyConfig) reporting() telemetry.Settings {
	t := c.Telemetry
	return telemetry.Settings{
		Workload: c.Workload, Center: c.Center, Metrics: t.Metrics != "", AccessLog: t.AccessLog, OTLP: t.OTLP, TracePercent: t.TracePercent,
	}
}

// reportInbound makes an inbound listener report its calls. The last filter of each chain is the HttpConnectionManager.
func (c EnvoyConfig) reportInbound(listener tree) {
	for _, chain := range listener["filter_chains"].([]tree) {
		filters := chain["filters"].([]tree)
		c.reporting().AddTo(filters[len(filters)-1]["typed_config"].(tree), telemetry.Inbound)
	}
}

// reportingListener returns the name from which relays render a listener that reports its calls, and the mistakes in Telemetry. taken are
// Envoy's other addresses.
func (c EnvoyConfig) reportingListener(listener string, taken ...netip.AddrPort) (string, field.ErrorList) {
	t, errs := c.Telemetry, c.reporting().Validate()
	if t.OTLPCA != "" && t.OTLP == "" {
		errs = append(errs, field.Invalid(field.NewPath("otlp-ca"), t.OTLPCA, "needs otlp, the collector of the traces"))
	}
	at, err := netip.ParseAddrPort(t.Metrics)
	clashes := func(other netip.AddrPort) bool {
		return other == at || other.Port() == at.Port() && (at.Addr().IsUnspecified() || other.Addr().IsUnspecified())
	}
	switch {
	case t.Metrics == "":
	case err != nil || at.Port() == 0 || at.Addr().Zone() != "":
		errs = append(errs, field.Invalid(field.NewPath("metrics"), t.Metrics, "must be an IP address with a port, as in 0.0.0.0:15090"))
	case slices.ContainsFunc(taken, clashes):
		errs = append(errs, field.Invalid(field.NewPath("metrics"), t.Metrics, "must have a port that this Envoy doesn't use otherwise"))
	}
	name := c.reporting().Name(listener)
	if over := len(name) - maxListenerName; over > 0 && len(listener) <= maxListenerName && len(errs) == 0 {
		errs = append(errs, field.Invalid(field.NewPath("access-log"), t.AccessLog, fmt.Sprintf("together with otlp and workload, must be %d bytes shorter", over)))
	}
	return name, errs
}

// addTelemetry applies Telemetry to a bootstrap that is complete otherwise. Its static listeners are the inbound ones.
func (c EnvoyConfig) addTelemetry(file tree) {
	static := file["static_resources"].(tree)
	listeners, _ := static["listeners"].([]tree)
	for _, listener := range listeners {
		c.reportInbound(listener)
	}
	add := func(kind string, resource tree) {
		others, _ := static[kind].([]tree)
		static[kind] = append(others, resource)
	}
	if t := c.Telemetry; t.OTLP != "" {
		const options = "upstreams.http.v3.HttpProtocolOptions"
		collector := remoteCluster(telemetry.CollectorCluster, t.OTLP, t.OTLPCA, "h2")
		collector["wait_for_warm_on_init"] = false // calls don't wait for the collector's name to resolve
		collector["typed_extension_protocol_options"] = tree{
			"envoy.extensions." + options: typed(options, tree{"explicit_http_config": tree{"http2_protocol_options": tree{}}}),
		}
		add("clusters", collector)
	}
	if c.Telemetry.Metrics == "" {
		return
	}
	admin := remoteCluster(metricsName, c.Admin, "")
	// The thread that writes the page also applies changes from relays. So it gets one request at a time.
	admin["circuit_breakers"] = tree{"thresholds": []tree{{"max_connections": 1, "max_pending_requests": maxScrapers}}}
	add("clusters", admin)
	add("listeners", metricsListener(netip.MustParseAddrPort(c.Telemetry.Metrics)))
	file["stats_eviction_interval"] = "3600s"
	delete(file, "stats_flush_on_admin") // Envoy drops unused series only when its timer flushes
	file["stats_config"] = tree{"histogram_bucket_settings": []tree{{
		"match":   tree{"prefix": telemetry.Scope + "."},
		"buckets": []int{1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000, 30_000},
	}}}
}

// metricsListener passes GET /metrics to the admin page, and nothing else. The match includes the query, by which a request could choose
// other statistics.
func metricsListener(at netip.AddrPort) tree {
	exactly := func(name, value string) tree { return tree{"name": name, "string_match": tree{"exact": value}} }
	limit := extension("limit", "filters.network.connection_limit.v3.ConnectionLimit", tree{"stat_prefix": "metrics", "max_connections": maxScrapers})
	manager := extension("http", "filters.network.http_connection_manager.v3.HttpConnectionManager", tree{
		"stat_prefix": "metrics", "codec_type": "HTTP1", "use_remote_address": true, "request_timeout": "10s",
		"common_http_protocol_options": tree{"idle_timeout": "120s"},
		"http_filters":                 []tree{extension("router", "filters.http.router.v3.Router", tree{"suppress_envoy_headers": true})},
		"route_config": tree{"virtual_hosts": []tree{{"name": "metrics", "domains": []string{"*"}, "routes": []tree{{
			"match": tree{"path": "/metrics", "headers": []tree{exactly(":method", "GET"), exactly(":path", "/metrics")}},
			"route": tree{"cluster": metricsName, "prefix_rewrite": metricsPage},
		}}}}},
	})
	address := socket(at.String())
	address["socket_address"].(tree)["ipv4_compat"] = at.Addr() == netip.IPv6Unspecified()
	// An Envoy at its limit of connections must still be seen.
	return tree{"name": metricsName, "address": address, "ignore_global_conn_limit": true, "filter_chains": []tree{{"filters": []tree{limit, manager}}}}
}
