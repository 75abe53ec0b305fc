package load

import "time"

// Key says which calls a figure is about.
type Key struct {
	Service string
	// From is the center of the callers.
	From string
	// Center is the center of the endpoints that got the calls, also after a failover. It is empty for dropped calls, which
	// reached no endpoint.
	Center string
	// Unit is the unit of these endpoints. It is empty if the service has no units.
	Unit string
}

// Track is either the canary of a service in a cluster, or all its other endpoints there.
type Track struct {
	Cluster string
	Canary  bool
}

// Counts are numbers of calls. Each attempt of a retried call counts. A call is counted as Issued when it begins, and as
// one of Succeeded, Failed and Shed when it ends. A call that is not sent is counted as Dropped, and also as Failed unless a shift
// planned the drop.
type Counts struct {
	// Issued calls were sent to an endpoint.
	Issued uint64
	// Succeeded and Failed follow the data plane: gRPC clients count every status but OK as a failure, and Envoy counts only
	// the errors of servers. Timeouts, resets, cancelled calls and open circuits are failures for both.
	Succeeded, Failed uint64
	// Shed calls were refused by the guard of an overloaded instance.
	Shed uint64
	// Dropped calls were refused by the caller's own data plane: by planned shedding, by a circuit breaker, or for lack of an endpoint.
	Dropped uint64
	// Latency is in seconds. Only Envoy measures it.
	Latency Mean
	// Utilisation is what instances say about themselves in their responses. 1 means fully used.
	Utilisation Mean
}

// Add returns the sum of c and d.
func (c Counts) Add(d Counts) Counts {
	return Counts{
		c.Issued + d.Issued, c.Succeeded + d.Succeeded, c.Failed + d.Failed, c.Shed + d.Shed, c.Dropped + d.Dropped,
		c.Latency.add(d.Latency), c.Utilisation.add(d.Utilisation),
	}
}

// Sub returns what was counted since earlier. No field of the result is below zero.
func (c Counts) Sub(earlier Counts) Counts {
	return Counts{
		above(c.Issued, earlier.Issued), above(c.Succeeded, earlier.Succeeded), above(c.Failed, earlier.Failed),
		above(c.Shed, earlier.Shed), above(c.Dropped, earlier.Dropped), c.Latency.sub(earlier.Latency), c.Utilisation.sub(earlier.Utilisation),
	}
}

func above[T uint64 | float64](a, b T) T { return a - min(a, b) }

// Ended returns the number of calls that an endpoint answered or failed to answer.
func (c Counts) Ended() uint64 { return c.Succeeded + c.Failed + c.Shed }

// Demand returns the number of calls that callers wanted to make.
func (c Counts) Demand() uint64 { return c.Issued + c.Dropped }

// Rate has the fields of Counts, in calls a second.
type Rate struct {
	Issued, Succeeded, Failed, Shed, Dropped float64
	Latency, Utilisation                     Mean
}

// Add returns the sum of r and s. The means of the result are weighted by calls.
func (r Rate) Add(s Rate) Rate {
	return Rate{
		r.Issued + s.Issued, r.Succeeded + s.Succeeded, r.Failed + s.Failed, r.Shed + s.Shed, r.Dropped + s.Dropped,
		r.Latency.add(s.Latency), r.Utilisation.add(s.Utilisation),
	}
}

// Demand returns the calls a second that callers want to make.
func (r Rate) Demand() float64 { return r.Issued + r.Dropped }

// times returns the counts multiplied by a factor.
func (c Counts) times(f float64) Rate {
	return Rate{
		f * float64(c.Issued), f * float64(c.Succeeded), f * float64(c.Failed), f * float64(c.Shed), f * float64(c.Dropped),
		Mean{f * c.Latency.Sum, f * c.Latency.Count}, Mean{f * c.Utilisation.Sum, f * c.Utilisation.Count},
	}
}

// Mean is a sum of values, and the number of calls that had a value.
type Mean struct{ Sum, Count float64 }

// Value returns the mean, or false if no call had a value.
func (m Mean) Value() (float64, bool) {
	if m.Count <= 0 {
		return 0, false
	}
	return m.Sum / m.Count, true
}

func (m Mean) add(n Mean) Mean { return Mean{m.Sum + n.Sum, m.Count + n.Count} }
func (m Mean) sub(n Mean) Mean { return Mean{above(m.Sum, n.Sum), above(m.Count, n.Count)} }

// Drop says which calls planned shedding dropped.
type Drop struct {
	// From is the center of the callers.
	From string
	// Importance is 1 for the most important calls, and 4 for the least important ones.
	Importance int
}

// Dropped is the number of calls that planned shedding dropped.
type Dropped struct {
	// Rate is in calls a second.
	Rate float64
	// Total is a running count, like Load.Totals.
	Total uint64
}

// Load is what one server knows about the calls to a service. The caller owns its maps.
type Load struct {
	// Known is false while reports are missing, and Why then gives the reason as a sentence. The maps still contain what was
	// reported, which may be too little. A service without calls has a known load, and empty maps.
	Known bool
	Why   string
	// Silence is the longest time for which one of the relays behind Rates has not been heard. Only Reader.Service sets it.
	Silence time.Duration
	// Rates covers the last two or three reports of each data plane. It has no entry for a key without recent calls.
	Rates map[Key]Rate
	// Totals are running counts since this server started. They never decrease, even when relays restart or leave. Subtract
	// two of them to get the calls of a period. Totals of different servers, or of two runs of a server, can't be compared.
	Totals map[Key]Counts
	// Dropped lists planned drops by importance. Rates and Totals include them, under keys without a Center.
	Dropped map[Drop]Dropped
	// Tracks is like Totals, by the endpoints that got the calls. It lacks dropped calls, and those that older relays report. It may be nil.
	Tracks map[Track]Counts
	// MarkedRates and MarkedTotals have the calls of load tests, which all other fields leave out. They may be nil.
	MarkedRates  map[Key]Rate
	MarkedTotals map[Key]Counts
}

// Rate returns the sum of the rates whose keys match. If match is nil, all keys match.
func (l Load) Rate(match func(Key) bool) (sum Rate) {
	for key, rate := range l.Rates {
		if match == nil || match(key) {
			sum = sum.Add(rate)
		}
	}
	return sum
}

// Total returns the sum of the totals whose keys match. If match is nil, all keys match.
func (l Load) Total(match func(Key) bool) (sum Counts) {
	for key, counts := range l.Totals {
		if match == nil || match(key) {
			sum = sum.Add(counts)
		}
	}
	return sum
}
