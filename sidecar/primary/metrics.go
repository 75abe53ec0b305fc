package primary

import "github.com/prometheus/client_golang/prometheus"

// Metrics are the metrics of all Forwarders of a sidecar.
type Metrics struct {
	open, keepers, connections *prometheus.GaugeVec
	accepted, cut              *prometheus.CounterVec
}

// NewMetrics registers the metrics.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	gauge := func(name, help string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, []string{"store"})
	}
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	}
	m := &Metrics{
		open:        gauge("pentad_sidecar_store_open", "1 while connections go to a primary, and 0 while they wait."),
		keepers:     gauge("pentad_sidecar_store_keepers", "Keepers of the store that answer."),
		connections: gauge("pentad_sidecar_store_connections", "Connections that are forwarded, or wait for a primary."),
		accepted: counter("pentad_sidecar_store_connections_total", "Connections by their result: forwarded, no_primary or over_limit.",
			"store", "result"),
		cut: counter("pentad_sidecar_store_cut_total", "Connections that were closed because their member was no longer the primary.", "store"),
	}
	registry.MustRegister(m.open, m.keepers, m.connections, m.accepted, m.cut)
	return m
}

type storeMetrics struct {
	open, keepers, connections           prometheus.Gauge
	forwarded, noPrimary, overLimit, cut prometheus.Counter
}

func (m *Metrics) of(store string) storeMetrics {
	return storeMetrics{
		open: m.open.WithLabelValues(store), keepers: m.keepers.WithLabelValues(store), connections: m.connections.WithLabelValues(store),
		forwarded: m.accepted.WithLabelValues(store, "forwarded"), noPrimary: m.accepted.WithLabelValues(store, "no_primary"),
		overLimit: m.accepted.WithLabelValues(store, "over_limit"), cut: m.cut.WithLabelValues(store),
	}
}
