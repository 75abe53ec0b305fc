package metrics

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/federation/load"
)

func loadNumber(name, help string, more ...string) *prometheus.Desc {
	return number("load_"+name, help, append([]string{"service", "from", "center", "unit"}, more...)...)
}

var (
	gaugeLoadKnown     = number("load_known", "1 while enough data planes and relays report their calls.")
	counterCalls       = loadNumber("calls_total", "Calls that data planes reported, by result: succeeded, failed, shed or dropped. An unplanned drop also counts as failed.", "result")
	gaugeDemand        = loadNumber("demand_per_second", "Calls a second that were sent or dropped lately.")
	gaugeLatency       = loadNumber("latency_seconds", "The mean time that Envoys waited for a response lately.")
	gaugeUtilisation   = loadNumber("utilisation", "The mean utilisation that instances reported lately; 1 is fully used.")
	counterPlannedDrop = number("load_planned_drops_total", "Calls that planned shedding dropped.", "service", "from", "importance")
)

// Load collects the load of all services. Every server has the figures of the whole estate.
type Load struct{ Reader *load.Reader }

// Describe implements prometheus.Collector.
func (Load) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{gaugeLoadKnown, counterCalls, gaugeDemand, gaugeLatency, gaugeUtilisation, counterPlannedDrop} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m Load) Collect(out chan<- prometheus.Metric) {
	send := func(d *prometheus.Desc, kind prometheus.ValueType, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, kind, value, labels...)
	}
	all, why := m.Reader.All()
	known := 0.0
	if why == "" {
		known = 1
	}
	send(gaugeLoadKnown, prometheus.GaugeValue, known)
	for service, l := range all {
		for key, total := range l.Totals {
			count := func(result string, n uint64) {
				send(counterCalls, prometheus.CounterValue, float64(n), service, key.From, key.Center, key.Unit, result)
			}
			count("failed", total.Failed)
			if key.Center == "" {
				count("dropped", total.Dropped)
			} else {
				count("succeeded", total.Succeeded)
				count("shed", total.Shed)
			}
			if !l.Known { // a figure that is too low would make an autoscaler remove instances
				continue
			}
			rate := l.Rates[key]
			send(gaugeDemand, prometheus.GaugeValue, rate.Demand(), service, key.From, key.Center, key.Unit)
			for d, mean := range map[*prometheus.Desc]load.Mean{gaugeLatency: rate.Latency, gaugeUtilisation: rate.Utilisation} {
				if value, ok := mean.Value(); ok {
					send(d, prometheus.GaugeValue, value, service, key.From, key.Center, key.Unit)
				}
			}
		}
		for drop, dropped := range l.Dropped {
			send(counterPlannedDrop, prometheus.CounterValue, float64(dropped.Total), service, drop.From, strconv.Itoa(drop.Importance))
		}
	}
}
