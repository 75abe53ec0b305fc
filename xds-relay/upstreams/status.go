package upstreams

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Status is the state of one upstream as operators see it.
type Status struct {
	Name    string      `json:"name"`
	Address string      `json:"address"`
	Keys    []KeyStatus `json:"keys"`
	// Problems says what is wrong, and what to do.
	Problems []string `json:"problems,omitempty"`
}

// KeyStatus is the state of one key for one class of data planes.
type KeyStatus struct {
	Key   string `json:"key"`
	Class string `json:"class"`
	// Streams counts the streams of data planes.
	Streams int `json:"streams"`
	// Connected says that the key has a stream to the upstream. Answered is the time of the last response since the relay started.
	Connected bool      `json:"connected"`
	Answered  time.Time `json:"answered,omitzero"`
	Resources int       `json:"resources"`
	Bytes     int       `json:"bytes"`
	// Unanswered contains the first ten requested names about which the upstream has said nothing.
	Unanswered []string `json:"unanswered,omitempty"`
}

// Status returns the state of the upstreams, in the order of the configuration.
func (c *Cache) Status() (all []Status) {
	for _, u := range c.upstreams {
		s := Status{Name: u.Name, Address: u.Address, Keys: []KeyStatus{}}
		streams := make(map[*key]int)
		c.mu.Lock()
		for _, k := range u.keys {
			streams[k] = k.use.streams
		}
		if u.keyless > 0 {
			s.Problems = append(s.Problems, fmt.Sprintf("%d streams get only Pentad's resources, because %v", u.keyless, u.errFull()))
		}
		c.mu.Unlock()
		for k, n := range streams {
			k.report(&s, n)
		}
		slices.SortFunc(s.Keys, func(a, b KeyStatus) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Class, b.Class)) })
		slices.Sort(s.Problems)
		s.Problems = slices.Compact(s.Problems) // all keys fail together
		all = append(all, s)
	}
	return all
}

func (k *key) report(s *Status, streams int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	unanswered := k.store.unanswered()
	s.Keys = append(s.Keys, KeyStatus{
		Key: k.Key, Class: k.Class, Streams: streams, Connected: k.connected, Answered: k.answered,
		Resources: k.store.count, Bytes: k.store.size, Unanswered: unanswered[:min(len(unanswered), maxShown)],
	})
	if k.failure != nil {
		s.Problems = append(s.Problems, fmt.Sprintf("no stream to %s, so data planes get its last answers: %.1000s", s.Address, k.failure))
	}
	for _, err := range k.refused {
		s.Problems = append(s.Problems, fmt.Sprintf("key %s: %v", k.Key, err))
	}
	if k.excess > 0 {
		s.Problems = append(s.Problems, fmt.Sprintf("key %s: data planes request more than %d names, and get no answer for the rest: raise limits.names",
			k.Key, k.upstream.Limits.Names))
	}
}

// Describe implements prometheus.Collector.
func (c *Cache) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, out) }

// Collect implements prometheus.Collector.
func (c *Cache) Collect(out chan<- prometheus.Metric) {
	for i, s := range c.Status() {
		metric := func(kind prometheus.ValueType, name, help string, value float64) {
			desc := prometheus.NewDesc("pentad_xds_upstream_"+name, help, nil, prometheus.Labels{"upstream": s.Name})
			out <- prometheus.MustNewConstMetric(desc, kind, value)
		}
		var disconnected, size float64
		for _, k := range s.Keys {
			if size += float64(k.Bytes); !k.Connected {
				disconnected++
			}
		}
		metric(prometheus.GaugeValue, "keys", "Cached keys.", float64(len(s.Keys)))
		metric(prometheus.GaugeValue, "disconnected_keys", "Keys without a stream to the upstream.", disconnected)
		metric(prometheus.GaugeValue, "bytes", "Size of the cached resources.", size)
		metric(prometheus.GaugeValue, "problems", "Problems that the status page lists.", float64(len(s.Problems)))
		metric(prometheus.CounterValue, "accepted_total", "Responses that the relay accepted.", float64(c.upstreams[i].accepted.Load()))
		metric(prometheus.CounterValue, "refused_total", "Responses of which the relay refused some or all.", float64(c.upstreams[i].refused.Load()))
	}
}
