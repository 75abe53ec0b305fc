package load

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/federation/feed"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func batchOf(s Status, changed map[string]calls, reset bool) feed.Batch {
	b := feed.Batch{Reset: reset}
	for _, c := range must(changesOf(s, changed)) {
		b.Records = append(b.Records, &feed.Record{Kind: c.Kind, Key: c.Key, Value: c.Value})
	}
	return b
}

// simulatedRelay has a real meter. versions has every state of its feed so far.
type simulatedRelay struct {
	id       feed.ID
	meter    *meter
	now      time.Duration
	versions []map[string]calls
}

func (r *simulatedRelay) write() {
	state := map[string]calls{}
	for service, c := range r.versions[len(r.versions)-1] {
		state[service] = c
	}
	for service, c := range r.meter.changes(r.now) {
		if state[service] = c; len(c.rows) == 0 {
			delete(state, service)
		}
	}
	r.versions = append(r.versions, state)
}

// The server skips versions, gets them twice or out of order, and removes relays that return. Relays restart, and forget idle rows.
func TestTotalsNeverDecreaseAndNeverCountACallTwice(t *testing.T) {
	status := Status{Center: "hz-a"}
	for seed := range uint64(300) {
		random, s, runs := rand.New(rand.NewPCG(seed, 0)), newSums(), uint32(0)
		lossy := seed%2 == 1
		start := func() *simulatedRelay {
			runs++
			r := &simulatedRelay{id: FeedID("vm/one", runs), meter: newMeter(time.Second), versions: []map[string]calls{{}}}
			s.apply(r.id, batchOf(status, nil, true))
			return r
		}
		deliver := func(r *simulatedRelay, version int) {
			b := batchOf(status, r.versions[version], true)
			b.To = feed.Position{Incarnation: 1, Seq: uint64(version)}
			s.apply(r.id, b)
		}
		flush := func(r *simulatedRelay) {
			r.write()
			deliver(r, len(r.versions)-1)
		}
		relays := []*simulatedRelay{start(), start()}
		var made, counted uint64
		for range 200 {
			i := random.IntN(len(relays))
			r := relays[i]
			r.now += time.Duration(1+random.IntN(900)) * time.Millisecond
			switch action := random.IntN(20); {
			case action < 8:
				n := random.Uint64N(100)
				made += n
				r.meter.add("orders", Target{Center: fmt.Sprint("c", random.IntN(3))}, Counts{Issued: n}, r.now, Period{Every: time.Second})
			case action < 12:
				r.write()
			case action < 15:
				deliver(r, len(r.versions)-1)
			case action < 17 && len(r.versions) > 1:
				deliver(r, len(r.versions)-1)
				deliver(r, random.IntN(len(r.versions)))
			case action == 17: // a restart
				if !lossy {
					flush(r)
				}
				s.remove(r.id)
				relays[i] = start()
			case action == 18 && lossy:
				s.remove(r.id)
			case action == 19:
				if !lossy {
					flush(r)
				}
				r.now += 2 * idleFor
				r.write()
			}
			now := s.load("orders", "").Total(nil).Issued
			if now < counted || now > made {
				t.Fatalf("seed %d: the total went from %d to %d, and %d calls were made", seed, counted, now, made)
			}
			counted = now
		}
		for _, r := range relays {
			flush(r)
		}
		if got := s.load("orders", "").Total(nil).Issued; !lossy && got != made {
			t.Fatalf("seed %d: without losses the total is %d, want %d", seed, got, made)
		}
	}
}

func TestCallsAreSummedByCallerCenterUnitAndImportance(t *testing.T) {
	s, cell, drop := newSums(), Target{Center: "sh-a", Unit: "rz01"}, Target{Importance: 4}
	for run, center := range []string{"hz-a", "hz-a", "sh-a"} {
		id := FeedID("vm/one", uint32(run))
		s.apply(id, batchOf(Status{Center: center}, nil, true))
		s.apply(id, batchOf(Status{Center: center}, map[string]calls{"orders": {rows: map[Target]row{
			cell: {totals: Counts{Issued: 10}, rate: Rate{Issued: 2}}, drop: {totals: Counts{Dropped: 5}, rate: Rate{Dropped: 1}},
			{}: {totals: Counts{Dropped: 1}},
		}}}, false))
	}
	l := s.load("orders", "")
	if key := (Key{"orders", "hz-a", "sh-a", "rz01"}); l.Totals[key].Issued != 20 || l.Rates[key].Issued != 4 {
		t.Errorf("%v: got %v and %v", key, l.Totals[key], l.Rates[key])
	}
	if got := l.Dropped[Drop{"hz-a", 4}]; got != (Dropped{2, 10}) || len(l.Dropped) != 2 {
		t.Errorf("got the planned drops %v", l.Dropped)
	}
	if rate, total := l.Rate(nil).Demand(), l.Total(nil).Demand(); rate != 9 || total != 48 {
		t.Errorf("the demand is %v a second and %d in all, want 9 and 48", rate, total)
	}
}

func TestLoadIsUnknownWhileReportsAreMissing(t *testing.T) {
	in := func(center string, dataPlanes, reporting int) Status {
		return Status{Center: center, DataPlanes: dataPlanes, Reporting: reporting}
	}
	for name, c := range map[string]struct {
		relays  []Status
		silence time.Duration
		want    string
	}{
		"no relay":               {want: "no relay has reported yet"},
		"no data plane":          {relays: []Status{in("a", 0, 0)}},
		"90 percent":             {relays: []Status{in("a", 100, 90)}},
		"89 percent":             {relays: []Status{in("a", 100, 89), in("b", 1000, 1000)}, want: "only 89 of 100 data planes in center a"},
		"at the other relay":     {relays: []Status{in("a", 1, 0), in("a", 0, 1)}},
		"in another center":      {relays: []Status{in("a", 1, 0), in("b", 0, 1)}},
		"too few in another":     {relays: []Status{in("a", 1, 0), in("b", 0, 1), in("c", 1, 0)}, want: "only 0 of 1 data planes in center c"},
		"a relay is silent":      {relays: []Status{in("a", 1, 1)}, silence: 6 * time.Second, want: "relay vm/one has been silent for 6s"},
		"a relay is starting":    {relays: []Status{{Center: "a", Starting: true}}, want: "relay vm/one has just started"},
		"one of ten is starting": {relays: append(slices.Repeat([]Status{in("a", 1, 1)}, 9), Status{Center: "a", DataPlanes: 5, Starting: true})},
		"an invalid record":      {relays: []Status{{}}, want: "invalid record"},
	} {
		s := newSums()
		for run, status := range c.relays {
			s.apply(FeedID("vm/one", uint32(run)), batchOf(status, nil, true))
		}
		if got := s.unknown(func(feed.ID) time.Duration { return c.silence }); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAFullServerDropsOnlyTheTotalsOfServicesThatNoRelayMentions(t *testing.T) {
	s, id, status := newSums(), FeedID("vm/one", 1), Status{Center: "hz-a"}
	s.limit = 2
	one := calls{rows: map[Target]row{toShanghai: {totals: Counts{Issued: 1}}}}
	for _, changed := range []map[string]calls{nil, {"a": one, "b": one}, {"c": one}} {
		s.apply(id, batchOf(status, changed, false))
	}
	if l := s.load("c", ""); l.Known || s.totals != 2 {
		t.Errorf("above the limit: got %+v and %d totals", l, s.totals)
	}
	s.apply(id, batchOf(status, map[string]calls{"a": {}}, false))
	s.apply(id, batchOf(status, map[string]calls{"c": one}, false))
	if !s.load("c", "").Known || len(s.load("a", "").Totals) != 0 || s.load("b", "").Total(nil).Issued != 1 {
		t.Errorf("after a is gone: a is %+v, b %+v, c %+v", s.load("a", ""), s.load("b", ""), s.load("c", ""))
	}
}

func TestOnlyTheNamesOfLoadFeedsHaveARelay(t *testing.T) {
	if got, ok := RelayOf(FeedID("vm/one", 7)); !ok || got != "vm/one" {
		t.Errorf("got %q, %v", got, ok)
	}
	for _, id := range []feed.ID{"intent", "vm/static", "vm/one/7", "vm/one/0000000g", "/one/00000007", "vm/one/x/00000007"} {
		if got, ok := RelayOf(id); ok {
			t.Errorf("%s: got %q", id, got)
		}
	}
}

// usable applies any bytes as a record, and checks that all figures stay finite and not negative.
func usable(t *testing.T, value []byte) {
	s, id := newSums(), FeedID("vm/one", 1)
	s.apply(id, batchOf(Status{Center: "hz-a"}, nil, true))
	s.apply(id, feed.Batch{Records: []*feed.Record{{Kind: kindService, Key: "orders", Value: value}, {Kind: kindRelay, Key: kindRelay, Value: value}}})
	l := s.load("orders", "")
	for _, r := range []Rate{l.Rate(nil), l.Total(nil).times(1)} {
		if sum := r.Demand() + r.Failed + r.Shed + r.Succeeded + r.Latency.Sum + r.Utilisation.Sum; !(sum >= 0) || math.IsInf(sum, 0) {
			t.Errorf("%x gives %+v", value, r)
		}
	}
}

func sampleRecord(rate float64) []byte {
	return must(encodeCalls(calls{until: time.Minute, rows: map[Target]row{{Center: "sh-a", Unit: "rz01", Importance: 0}: {time.Second, Counts{5, 4, 3, 2, 1, Mean{1, 2}, Mean{3, 4}}, Rate{Issued: rate}}}}))
}

func TestDamagedRecordsLeaveTheFiguresUsable(t *testing.T) {
	for _, rate := range []float64{math.NaN(), math.Inf(1), -1} {
		if _, err := decodeCalls("orders", sampleRecord(rate)); err == nil {
			t.Errorf("the rate %v was accepted", rate)
		}
	}
	random := rand.New(rand.NewPCG(1, 0))
	for range 5000 {
		value := sampleRecord(1)
		for range 1 + random.IntN(3) {
			value[random.IntN(len(value))] = byte(random.Uint32())
		}
		usable(t, value)
	}
}

func FuzzRecord(f *testing.F) {
	f.Add(sampleRecord(1))
	f.Fuzz(usable)
}

func TestTracksAreCountedApartAndAddNoTotals(t *testing.T) {
	s, m, id, status := newSums(), newMeter(time.Second), FeedID("vm/one", 1), Status{Center: "hz-a"}
	s.apply(id, batchOf(status, nil, true))
	for now := range 2 * time.Nanosecond {
		for track, n := range map[Track]uint64{{"a", false}: 1, {"a", true}: 10, {}: 100} {
			m.add("orders", Target{Center: "hz-a", Track: track}, Counts{Issued: n}, now, Period{Every: time.Second})
		}
		s.apply(id, batchOf(status, m.changes(now), false))
	}
	got := s.load("orders", "")
	if len(got.Tracks) != 2 || got.Tracks[Track{"a", true}].Issued != 20 || got.Total(nil).Issued != 222 || s.totals != 1 {
		t.Errorf("got %+v in %d totals, want 222 calls in one, and 20 of them for the canary", got, s.totals)
	}
}
