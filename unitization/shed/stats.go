package shed

import (
	"math"

	"github.com/prometheus/client_golang/prometheus"
)

// Counts contains counts of requests since the start. A request that was held also counts as admitted or refused, unless its caller
// left first.
type Counts struct {
	Admitted uint64 `json:"admitted"`
	Held     uint64 `json:"held"`
	Refused  uint64 `json:"refused"`
}

// Stats is the state of a Limiter at one moment.
type Stats struct {
	// Limit is the number of requests that may be in flight. After a cut, InFlight is higher for a moment.
	Limit    int `json:"limit"`
	InFlight int `json:"inFlight"`
	Waiting  int `json:"waiting"`
	// ByImportance has an entry for each importance, and for Stress.
	ByImportance map[Importance]Counts `json:"byImportance"`
}

// Stats returns the current state.
func (l *Limiter) Stats() Stats {
	l.mu.Lock()
	s := Stats{Limit: int(math.Ceil(l.gate.search.limit)), InFlight: l.gate.inFlight, Waiting: l.gate.waiting}
	counts := l.gate.counts
	l.mu.Unlock()
	s.ByImportance = make(map[Importance]Counts, len(counts))
	for i, c := range counts {
		s.ByImportance[Importance(i+1)] = c
	}
	return s
}

// collector exports Stats as metrics.
type collector struct {
	limiter                                           *Limiter
	admitted, held, refused, limit, inFlight, waiting *prometheus.Desc
}

func newCollector(l *Limiter) *collector {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("pentad_shed_"+name, help, labels, prometheus.Labels{"service": l.cfg.Service, "guard": l.cfg.Name})
	}
	return &collector{
		limiter:  l,
		admitted: desc("admitted_total", "Requests that the limit admitted.", "importance"),
		held:     desc("held_total", "Requests that had to wait for the limit.", "importance"),
		refused:  desc("refused_total", "Requests that were refused because of overload.", "importance"),
		limit:    desc("limit", "Requests that may be in flight."),
		inFlight: desc("in_flight", "Admitted requests whose handlers have not ended."),
		waiting:  desc("waiting", "Requests that wait for the limit."),
	}
}

func (c *collector) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, to) }

func (c *collector) Collect(to chan<- prometheus.Metric) {
	send := func(desc *prometheus.Desc, kind prometheus.ValueType, value float64, labels ...string) {
		metric, err := prometheus.NewConstMetric(desc, kind, value, labels...)
		if err != nil { // Service or Name is not UTF-8, and Register fails
			metric = prometheus.NewInvalidMetric(desc, err)
		}
		to <- metric
	}
	s := c.limiter.Stats()
	send(c.limit, prometheus.GaugeValue, float64(s.Limit))
	send(c.inFlight, prometheus.GaugeValue, float64(s.InFlight))
	send(c.waiting, prometheus.GaugeValue, float64(s.Waiting))
	for importance, counts := range s.ByImportance {
		send(c.admitted, prometheus.CounterValue, float64(counts.Admitted), importance.String())
		send(c.held, prometheus.CounterValue, float64(counts.Held), importance.String())
		send(c.refused, prometheus.CounterValue, float64(counts.Refused), importance.String())
	}
}
