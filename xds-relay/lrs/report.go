package lrs

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"

	"pentad.dev/pentad/federation/load"
)

// Limits of one report.
const (
	// maxCalls limits each count. A million calls a second take a quarter of an hour to reach it.
	maxCalls = 1_000_000_000
	// maxLatency is in milliseconds. It and maxUtilisation limit means.
	maxLatency, maxUtilisation = 3_600_000, 100
)

// sender says how a data plane counts.
type sender struct {
	// envoy counts a guard's refusal (RESOURCE_EXHAUSTED or 429) as a success. gRPC libraries count it as an error.
	envoy bool
	// unanswered is nil for gRPC libraries, which report the end of every call.
	unanswered *unanswered
	// track is Config.Track.
	track func(center, subZone string) load.Track
}

// read returns the calls in a request. It leaves out clusters and localities that resolve doesn't know. After an error, no part
// of the request counts.
func (s sender) read(clusters []*endpointv3.ClusterStats, every time.Duration, resolve Resolver) (out []load.Report, _ error) {
	for _, cluster := range clusters {
		period := load.Period{Covers: cluster.GetLoadReportInterval().AsDuration(), Every: every}
		if period.Covers > 0 {
			period.Covers = max(period.Covers, time.Millisecond)
		}
		reports, err := s.readCluster(cluster, period, resolve)
		if err != nil {
			return nil, fmt.Errorf("cluster %.128q: %w", cluster.GetClusterName(), err)
		}
		out = append(out, reports...)
	}
	out = append(out, s.unanswered.endReport(every)...)
	return slices.DeleteFunc(out, func(r load.Report) bool { return r.Counts == load.Counts{} }), nil
}

// sent has the calls of one cluster to one center and track.
type sent struct {
	load.Report
	// active counts the calls in progress at the time of the report.
	active uint64
}

// readCluster returns the calls to each center, and those that were not sent.
func (s sender) readCluster(cluster *endpointv3.ClusterStats, period load.Period, resolve Resolver) (out []load.Report, _ error) {
	name, dropped := cluster.GetClusterName(), cluster.GetTotalDroppedRequests()
	if dropped > maxCalls {
		return nil, fmt.Errorf("total_dropped_requests: %d: must be at most %d", dropped, maxCalls)
	}
	centers, err := s.byCenter(cluster, period, resolve)
	if err != nil {
		return nil, err
	}
	var refused uint64 // by an open circuit, or for lack of an endpoint
	if dropped > 0 {
		if service, to, ok := resolve(name, ""); ok {
			out = append(out, load.Report{Service: service, Target: to, Counts: load.Counts{Dropped: dropped}, Period: period})
			if to.Importance == 0 {
				refused = dropped
			}
		}
	}
	// A drop names no center. The center with the most calls in progress has opened the circuit.
	blamed, most := 0, uint64(0)
	for _, c := range centers {
		lost, counted := s.unanswered.settle(name, c, refused)
		c.Counts.Failed, refused = c.Counts.Failed+lost, refused-counted
		if c.active >= most {
			blamed, most = len(out), c.active
		}
		out = append(out, c.Report)
	}
	if refused > 0 {
		out[blamed].Counts.Failed += refused
	}
	return out, nil
}

// byCenter sums the localities of each center and track.
func (s sender) byCenter(cluster *endpointv3.ClusterStats, period load.Period, resolve Resolver) (all []sent, _ error) {
	for j, locality := range cluster.GetUpstreamLocalityStats() {
		counts, err := s.counts(locality)
		if err != nil {
			return nil, fmt.Errorf("upstream_locality_stats[%d]: %w", j, err)
		}
		center, active := locality.GetLocality().GetZone(), min(locality.GetTotalRequestsInProgress(), maxCalls)
		if center == "" || counts == (load.Counts{}) && active == 0 {
			continue
		}
		var track load.Track
		if s.track != nil {
			track = s.track(center, locality.GetLocality().GetSubZone())
		}
		if i := slices.IndexFunc(all, func(c sent) bool { return c.Target.Center == center && c.Target.Track == track }); i >= 0 {
			all[i].Counts, all[i].active = all[i].Counts.Add(counts), all[i].active+active
		} else if service, to, ok := resolve(cluster.GetClusterName(), center); ok {
			to.Track = track
			all = append(all, sent{load.Report{Service: service, Target: to, Counts: counts, Period: period}, active})
		}
	}
	return all, nil
}

func (s sender) counts(l *endpointv3.UpstreamLocalityStats) (load.Counts, error) {
	c := load.Counts{Issued: l.GetTotalIssuedRequests(), Succeeded: l.GetTotalSuccessfulRequests(), Failed: l.GetTotalErrorRequests()}
	if most := max(c.Issued, c.Succeeded, c.Failed); most > maxCalls {
		return load.Counts{}, fmt.Errorf("%d requests: must be at most %d", most, maxCalls)
	}
	application, cpu := mean(l.GetApplicationUtilization(), maxUtilisation), mean(l.GetCpuUtilization(), maxUtilisation)
	var shed float64
	for _, m := range l.GetLoadMetricStats() {
		switch strings.TrimPrefix(m.GetMetricName(), "named_metrics.") { // libraries without gRFC A85 send no prefix
		case "shed":
			shed = mean(m, 1).Sum
		case "ms":
			c.Latency = mean(m, maxLatency)
			c.Latency.Sum /= 1000
		case "application_utilization": // a data plane may send these two by name
			application = mean(m, maxUtilisation)
		case "cpu_utilization":
			cpu = mean(m, maxUtilisation)
		}
	}
	// ORCA can't tell 0 from a missing value.
	if application.Sum > 0 {
		c.Utilisation = application
	} else if cpu.Sum > 0 {
		c.Utilisation = cpu
	}
	countedAs := &c.Failed
	if s.envoy {
		countedAs = &c.Succeeded
	}
	c.Shed = min(uint64(math.Round(shed)), *countedAs)
	*countedAs -= c.Shed
	return c, nil
}

type metric interface {
	GetNumRequestsFinishedWithMetric() uint64
	GetTotalMetricValue() float64
}

// mean returns a metric, or nothing if its mean isn't between 0 and most. That is no error of the data plane: the values come from
// the instances that it calls, and a faulty instance must not stop the reports about others.
func mean(m metric, most float64) load.Mean {
	sum, count := m.GetTotalMetricValue(), float64(m.GetNumRequestsFinishedWithMetric())
	if count <= maxCalls && sum >= 0 && sum <= most*count { // false for NaN
		return load.Mean{Sum: sum, Count: count}
	}
	return load.Mean{}
}
