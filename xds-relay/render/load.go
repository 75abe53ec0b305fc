package render

import (
	"slices"
	"strconv"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"

	"pentad.dev/pentad/federation/catalog"
)

// headerLoadMetrics has an ORCA report as text.
const headerLoadMetrics = "endpoint-load-metrics"

// reportLoad makes data planes report the calls to a cluster by LRS, with the ORCA metrics that xds-relay/lrs reads (gRFC A85).
// Envoy's bootstrap names the server. MOSN has no LRS, and the callers of a network gateway have counted its calls.
func (v View) reportLoad(c *clusterv3.Cluster) {
	if !v.Reports || v.Class == ClassNetworkGateway || v.Class == ClassMOSN {
		return
	}
	c.LrsReportEndpointMetrics = []string{"application_utilization", "cpu_utilization", "named_metrics.shed"}
	if v.Class.isEnvoy() {
		c.LrsReportEndpointMetrics = append(c.LrsReportEndpointMetrics, "named_metrics.ms")
		return
	}
	c.LrsServer = &corev3.ConfigSource{ConfigSourceSpecifier: &corev3.ConfigSource_Self{Self: &corev3.SelfConfigSource{}}}
}

// measureLatency adds an ORCA report to a response that has none. It contains the time from the end of the request to the
// beginning of the response.
func measureLatency() []*mutationv3.HeaderMutation {
	return []*mutationv3.HeaderMutation{
		addHeader(headerLoadMetrics, "TEXT named_metrics.ms=%COMMON_DURATION(US_TX_END:US_RX_BEG:ms)%", corev3.HeaderValueOption_ADD_IF_ABSENT),
	}
}

// StartReports sets View.Reports. If it wasn't set, StartReports returns true, and the next Update must name all services.
func (r *Renderer) StartReports() bool {
	if r.view.Reports {
		return false
	}
	r.view.Reports = true
	for name, now := range r.served {
		now.service = nil // so that no part is reused
		r.served[name] = now
	}
	return true
}

// Called says what the calls to a cluster are for.
type Called struct {
	Service *catalog.Service
	// Unit is empty if the cluster is in no cell.
	Unit string
	// Importance is 0, except for a cluster that drops the calls of this importance.
	Importance int
	// Marked says that the cluster takes the calls of a load test.
	Marked bool
}

// CalledBy reads the name of a cluster. It returns false if the catalog has no such service and port, and for the copies that a
// mirror sends to a lane.
func CalledBy(cluster string, c Services) (Called, bool) {
	name, rest, _ := strings.Cut(cluster, ":")
	s, ok := c.Service(name)
	if !ok {
		return Called{}, false
	}
	called := Called{Service: s, Marked: strings.Contains(rest, twinInfix)}
	rest = strings.Replace(rest, twinInfix, "", 1)
	if at := strings.LastIndexByte(rest, '/'); at >= 0 { // the key of a label may contain a slash, too
		cells := unitCells(s)
		if i := slices.IndexFunc(cells, func(c *catalog.Cell) bool { return c.Name == rest[at+1:] }); i >= 0 {
			called.Unit, rest = cells[i].Unit, rest[:at]
		}
	}
	port, pool, _ := strings.Cut(rest, "|")
	if text, drops := strings.CutPrefix(pool, "shed="); drops && len(text) == 1 && text >= "1" && text <= "4" {
		called.Importance, _ = strconv.Atoi(text)
	}
	for _, p := range s.Ports {
		if p.GetName() == port {
			return called, !strings.HasPrefix(pool, "mirror:")
		}
	}
	return Called{}, false
}
