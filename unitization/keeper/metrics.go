package keeper

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct {
	orders *prometheus.CounterVec
	steps  *prometheus.HistogramVec
}

func newMetrics() metrics {
	return metrics{
		orders: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "pentad_keeper_orders_total", Help: "Orders that the keeper has accepted or refused.",
		}, []string{"decision"}),
		steps: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "pentad_keeper_step_seconds", Help: "Time of the attempts at steps, by action and result.",
			Buckets: prometheus.ExponentialBuckets(0.01, 3, 10),
		}, []string{"action", "result"}),
	}
}

// count records an attempt at a step.
func (m *member) count(j *job, err error, now time.Time) {
	result := "done"
	if errors.Is(err, errReplaced) {
		result = "replaced"
	} else if err != nil {
		result = "failed"
	}
	m.metrics.steps.WithLabelValues(j.name, result).Observe(now.Sub(j.began).Seconds())
}

// collectors returns all metrics of the member.
func (m *member) collectors() []prometheus.Collector {
	flag := func(name, help string, get func() bool) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			m.mu.Lock()
			defer m.mu.Unlock()
			if get() {
				return 1
			}
			return 0
		})
	}
	all := []prometheus.Collector{
		m.metrics.orders, m.metrics.steps,
		flag("pentad_keeper_open", "1 while the member accepts writes, otherwise 0.", func() bool { return m.role.Open }),
		flag("pentad_keeper_obeys", "1 while the member has carried out the order in force, otherwise 0.", func() bool { return m.core.holds }),
		flag("pentad_keeper_maintenance", "1 while the member is in maintenance, otherwise 0.", func() bool { return !m.maintenanceSince().IsZero() }),
		flag("pentad_keeper_stray", "1 while the member keeps writes that no order allowed, otherwise 0.", func() bool { return m.core.mark.Stray }),
	}
	if m.server == nil {
		return all
	}
	return append(all, prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "pentad_keeper_server_starts_total", Help: "Starts of the database's server.",
	}, func() float64 { return float64(m.server.starts()) }))
}
