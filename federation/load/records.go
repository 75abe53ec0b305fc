package load

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/load/loadpb"
)

const (
	// Level is the level of the estate from which load is reported.
	Level = 4
	// TracksLevel is the level from which targets have a Track. An older server would keep only one of the rows of a center.
	TracksLevel = 5
	// Service is the name of the gRPC service for load feeds. It has the methods of pentad.feed.v1.Feeds.
	Service = "pentad.load.v1.Feeds"
	// Heartbeat is the time between two signs of life on the streams of load feeds.
	Heartbeat = 2 * time.Second
)

// The kinds of records in a load feed.
const (
	kindRelay   = "relay"
	kindService = "service"
)

// Limits of records.
const (
	maxName       = 253
	maxRows       = 4096 // of one service at one relay
	maxImportance = 4
	// maxValue is far above any real figure, and keeps sums of figures finite.
	maxValue = 1 << 56
)

// FeedID returns the name of a load feed. relay is the name in the relay's identity, CLUSTER/NAME. Replicas share that
// name, so each process adds a random number.
func FeedID(relay string, run uint32) feed.ID { return feed.ID(fmt.Sprintf("%s/%08x", relay, run)) }

// RelayOf returns the name of the relay that may write a load feed, or false if FeedID can't have returned id.
func RelayOf(id feed.ID) (string, bool) {
	parts := strings.Split(string(id), "/")
	if len(parts) != 3 || parts[0] == "" || parts[1] == "" || len(parts[2]) != 8 || strings.Trim(parts[2], "0123456789abcdef") != "" {
		return "", false
	}
	return parts[0] + "/" + parts[1], true
}

// Status says how complete the figures of a relay are.
type Status struct {
	// Center is the relay's center.
	Center string
	// DataPlanes get their clusters from the relay, and Reporting report to it. An Envoy may use one relay for each purpose.
	DataPlanes, Reporting int
	// Revision is the revision of the intent that the relay has given to its data planes.
	Revision uint64
	// Starting is true until the relay's data planes have had time to connect and report.
	Starting bool
	// Unmatched names the data planes that count in only one of DataPlanes and Reporting. It may be nil.
	Unmatched *Unmatched
}

// Target says where calls to a service went, as a relay sees it.
type Target struct {
	// Center and Unit are as in Key.
	Center, Unit string
	// Importance is 0, except for planned drops.
	Importance int
	// Track is empty for dropped calls, and if the relay doesn't know the cluster.
	Track Track
	// Marked says that the calls belong to a load test.
	Marked bool
}

// row has the calls to one target.
type row struct {
	// since is the time at which totals were zero, on the relay's clock.
	since  time.Duration
	totals Counts
	rate   Rate
}

// calls has the calls to one service at one relay.
type calls struct {
	// until is the time up to which the totals are counted, on the relay's clock.
	until time.Duration
	rows  map[Target]row
	// early says that the record was written before the end of a step.
	early bool
}

func encodeStatus(s Status) ([]byte, error) {
	names := cmp.Or(s.Unmatched, &Unmatched{})
	return proto.Marshal(&loadpb.Relay{
		Center: s.Center, DataPlanes: uint32(s.DataPlanes), Reporting: uint32(s.Reporting), Revision: s.Revision, Starting: s.Starting,
		OnlyServed: firstNames(names.Served), OnlyReporting: firstNames(names.Reporting),
	})
}

func decodeStatus(value []byte) (Status, error) {
	var m loadpb.Relay
	if err := proto.Unmarshal(value, &m); err != nil {
		return Status{}, err
	}
	if n := len(m.GetCenter()); n == 0 || n > maxName {
		return Status{}, fmt.Errorf("center: has %d bytes, but must have 1 to %d", n, maxName)
	}
	s := Status{m.GetCenter(), int(m.GetDataPlanes()), int(m.GetReporting()), m.GetRevision(), m.GetStarting(), nil}
	if len(m.GetOnlyServed())+len(m.GetOnlyReporting()) > 0 {
		s.Unmatched = &Unmatched{Served: firstNames(m.GetOnlyServed()), Reporting: firstNames(m.GetOnlyReporting())}
	}
	return s, nil
}

func encodeCalls(c calls) ([]byte, error) {
	m := &loadpb.Service{UntilMs: uint64(c.until.Milliseconds()), Early: c.early}
	for to, r := range c.rows {
		t := r.totals
		out := &loadpb.Row{
			Center: to.Center, Unit: to.Unit, Importance: uint32(to.Importance), SinceMs: uint64(r.since.Milliseconds()),
			Cluster: to.Track.Cluster, Canary: to.Track.Canary, Marked: to.Marked,
			Totals: &loadpb.Counts{
				Issued: t.Issued, Succeeded: t.Succeeded, Failed: t.Failed, Shed: t.Shed, Dropped: t.Dropped,
				Latency: encodeMean(t.Latency), Utilisation: encodeMean(t.Utilisation),
			},
		}
		if now := r.rate; now != (Rate{}) {
			out.Rate = &loadpb.Rate{
				Issued: now.Issued, Succeeded: now.Succeeded, Failed: now.Failed, Shed: now.Shed, Dropped: now.Dropped,
				Latency: encodeMean(now.Latency), Utilisation: encodeMean(now.Utilisation),
			}
		}
		m.Rows = append(m.Rows, out)
	}
	return proto.Marshal(m)
}

func encodeMean(m Mean) *loadpb.Mean {
	if m == (Mean{}) {
		return nil
	}
	return &loadpb.Mean{Sum: m.Sum, Count: m.Count}
}

func decodeMean(m *loadpb.Mean) Mean { return Mean{m.GetSum(), m.GetCount()} }

func decodeCalls(service string, value []byte) (calls, error) {
	var m loadpb.Service
	if err := proto.Unmarshal(value, &m); err != nil {
		return calls{}, err
	}
	if n := len(service); n == 0 || n > maxName {
		return calls{}, fmt.Errorf("name: has %d bytes, but must have 1 to %d", n, maxName)
	}
	if n := len(m.GetRows()); n > maxRows {
		return calls{}, fmt.Errorf("rows: there are %d, at most %d are allowed", n, maxRows)
	}
	c := calls{until: time.Duration(m.GetUntilMs()) * time.Millisecond, rows: make(map[Target]row, len(m.GetRows())), early: m.GetEarly()}
	for i, in := range m.GetRows() {
		t, now := in.GetTotals(), in.GetRate()
		to := Target{in.GetCenter(), in.GetUnit(), int(in.GetImportance()), Track{in.GetCluster(), in.GetCanary()}, in.GetMarked()}
		r := row{
			since: time.Duration(in.GetSinceMs()) * time.Millisecond,
			totals: Counts{
				t.GetIssued(), t.GetSucceeded(), t.GetFailed(), t.GetShed(), t.GetDropped(), decodeMean(t.GetLatency()), decodeMean(t.GetUtilisation()),
			},
			rate: Rate{
				now.GetIssued(), now.GetSucceeded(), now.GetFailed(), now.GetShed(), now.GetDropped(),
				decodeMean(now.GetLatency()), decodeMean(now.GetUtilisation()),
			},
		}
		if err := errors.Join(to.validate(), r.totals.times(1).validate(), r.rate.validate()); err != nil {
			return calls{}, fmt.Errorf("rows[%d]: %w", i, err)
		}
		c.rows[to] = r
	}
	return c, nil
}

func (t Target) validate() error {
	if len(t.Center) > maxName || len(t.Unit) > maxName {
		return fmt.Errorf("center and unit: have %d and %d bytes, at most %d are allowed", len(t.Center), len(t.Unit), maxName)
	}
	if n := len(t.Track.Cluster); n > maxName {
		return fmt.Errorf("cluster: has %d bytes, at most %d are allowed", n, maxName)
	}
	if t.Importance < 0 || t.Importance > maxImportance {
		return fmt.Errorf("importance: %d: must be at most %d", t.Importance, maxImportance)
	}
	return nil
}

func (r Rate) validate() error {
	for _, v := range [...]float64{
		r.Issued, r.Succeeded, r.Failed, r.Shed, r.Dropped, r.Latency.Sum, r.Latency.Count, r.Utilisation.Sum, r.Utilisation.Count,
	} {
		if !(v >= 0 && v <= maxValue) { // also for NaN
			return fmt.Errorf("figure %g: must be between 0 and %d", v, maxValue)
		}
	}
	return nil
}
