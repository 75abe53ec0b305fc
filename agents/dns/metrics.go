package dns

import (
	"github.com/miekg/dns"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"pentad.dev/pentad/agents/mirror"
)

// metrics count what a Server does. Their labels contain nothing that a caller chooses.
type metrics struct {
	answers                                map[int]prometheus.Counter
	truncated, ignored, refusedConnections prometheus.Counter
}

func newMetrics(registry prometheus.Registerer, state func() mirror.State) *metrics {
	with := promauto.With(registry)
	counter := func(name, help string) prometheus.Counter {
		return with.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	m := &metrics{
		answers:   map[int]prometheus.Counter{},
		truncated: counter("pentad_dns_truncated_answers_total", "Answers that did not fit into a datagram."),
		ignored:   counter("pentad_dns_ignored_messages_total", "Messages that were not queries."),
		refusedConnections: counter("pentad_dns_refused_connections_total",
			"TCP connections that were closed at once, because they came from another network or too many were open."),
	}
	answers := with.NewCounterVec(prometheus.CounterOpts{Name: "pentad_dns_answers_total", Help: "Answers, by response code."}, []string{"code"})
	for code, name := range map[int]string{
		dns.RcodeSuccess: "NOERROR", dns.RcodeFormatError: "FORMERR", dns.RcodeServerFailure: "SERVFAIL", dns.RcodeNameError: "NXDOMAIN",
		dns.RcodeNotImplemented: "NOTIMP", dns.RcodeRefused: "REFUSED", dns.RcodeBadVers: "BADVERS",
	} {
		m.answers[code] = answers.WithLabelValues(name)
	}
	with.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "pentad_dns_catalog_fresh", Help: "1 while a server is heard; 0 while the answers come from the last known good catalog, or there is none.",
	}, func() float64 {
		if state() == mirror.Fresh {
			return 1
		}
		return 0
	})
	return m
}

// count counts a result of responder.respond.
func (m *metrics) count(answer []byte, code int) {
	if answer == nil {
		m.ignored.Inc()
		return
	}
	m.answers[code].Inc()
	if answer[2]&0x02 != 0 { // the flag TC
		m.truncated.Inc()
	}
}
