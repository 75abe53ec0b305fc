package autoscaling

import "github.com/prometheus/client_golang/prometheus"

var plannedDesc = prometheus.NewDesc(Metric,
	"Calls a second that TrafficShifts plan for the service in this cluster. 0 if none does; absent while that is unknown.",
	[]string{"cluster", ServiceLabel}, nil)

// Describe implements prometheus.Collector.
func (l Load) Describe(out chan<- *prometheus.Desc) { out <- plannedDesc }

// Collect implements prometheus.Collector.
func (l Load) Collect(out chan<- prometheus.Metric) {
	all, _ := l.All() // an unknown load has no series
	for service, calls := range all {
		out <- prometheus.MustNewConstMetric(plannedDesc, prometheus.GaugeValue, float64(calls), l.Cluster, service)
	}
}
