package agent

import "github.com/prometheus/client_golang/prometheus"

// Metrics of each source. They are computed when Prometheus collects them.
var (
	servicesDesc  = describe("services", "Services in the registry.")
	endpointsDesc = describe("endpoints", "Endpoints in the registry, in any state.")
	answeredDesc  = describe("answered", "1 if the source has delivered its whole content since the agent started.")
	failingDesc   = describe("failing", "1 if reading the source fails; the agent's status gives the reason.")
)

func describe(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("pentad_agent_source_"+name, help, []string{"source"}, nil)
}

// numbers is a prometheus.Collector for an agent.
type numbers struct{ *Agent }

// Describe implements prometheus.Collector.
func (n numbers) Describe(out chan<- *prometheus.Desc) {
	out <- servicesDesc
	out <- endpointsDesc
	out <- answeredDesc
	out <- failingDesc
}

// Collect implements prometheus.Collector.
func (n numbers) Collect(out chan<- prometheus.Metric) {
	one := map[bool]float64{true: 1}
	for _, r := range n.allSources() {
		s := r.status()
		gauge := func(d *prometheus.Desc, v float64) {
			out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, r.name)
		}
		gauge(servicesDesc, float64(s.Services))
		gauge(endpointsDesc, float64(s.Endpoints))
		gauge(answeredDesc, one[s.Answered])
		gauge(failingDesc, one[s.Answered && s.Error != ""])
	}
}
