package load

import (
	"errors"
	"maps"
	"reflect"
	"testing"
	"time"

	"pentad.dev/pentad/federation/feed"
)

func TestLiveHasTheLastReportOfTroubledServices(t *testing.T) {
	r, busy := NewReader(must(feed.OpenSet("", feed.Options{}))), Rate{Issued: 1}
	troubled := map[Key]Counts{{Service: "orders", From: "a", Center: "b"}: {Succeeded: 6}, {Service: "orders", From: "a"}: {Dropped: 1, Failed: 3}}
	for _, step := range []struct {
		name      string
		good, bad uint64
		rate      Rate
		want      map[Key]Counts
	}{
		{"the first record may be old", 1, 1, busy, nil}, {"calls fail", 2, 2, busy, troubled}, {"a report is late", 2, 2, busy, troubled},
		{"calls succeed", 3, 2, busy, nil}, {"they fail again", 4, 3, busy, troubled}, {"nobody calls", 4, 3, Rate{}, nil},
	} {
		r.sums.apply(FeedID("vm/one", 1), batchOf(Status{Center: "a"}, map[string]calls{"orders": {rows: map[Target]row{
			{Center: "b"}: {totals: Counts{Succeeded: 6 * step.good}, rate: step.rate}, {}: {totals: Counts{Dropped: 4 * step.bad, Failed: 3 * step.bad}},
		}}}, true))
		if got := r.Live(); !maps.Equal(got.Troubled, step.want) || len(got.Relays) != 1 {
			t.Errorf("%s: got %+v, want %+v and one center", step.name, got, step.want)
		}
	}
}

func TestACellLacksGuardsOnlyIfEveryRelaySaysSo(t *testing.T) {
	set := must(feed.OpenSet("", feed.Options{}))
	r, one, other := NewReader(set), NewWriter(set.Log(FeedID("vm/one", 1)), time.Second), NewWriter(set.Log(FeedID("vm/other", 1)), time.Second)
	if err := errors.Join(one.Write(Status{Center: "a"}), other.Write(Status{Center: "a"}), one.SetGuarded([]string{"u.a"})); err != nil || r.Live().Guarded.Lacks("v.a") {
		t.Errorf("with a relay that doesn't say: got %v, %v", r.Live().Guarded, err)
	}
	if err := other.SetGuarded(nil); err != nil || r.Live().Guarded.Lacks("u.a") || !r.Live().Guarded.Lacks("v.a") {
		t.Errorf("got %v, %v, want only u.a", r.Live().Guarded, err)
	}
}

func TestCentersLeavesOutTheLastRatesOfASilentRelay(t *testing.T) {
	s, toA := newSums(), calls{rows: map[Target]row{{Center: "a"}: {rate: Rate{Issued: 5, Failed: 1}}}}
	dead := FeedID("vm/dead", 1)
	s.apply(FeedID("vm/live", 1), batchOf(Status{Center: "a"}, map[string]calls{"orders": toA, "pay": toA}, true))
	s.apply(dead, batchOf(Status{Center: "b"}, map[string]calls{"orders": toA}, true))
	got := s.centers("", func(id feed.ID) time.Duration { return map[feed.ID]time.Duration{dead: staleAfter + 1}[id] })
	if want := (map[Key]Rate{{From: "a", Center: "a"}: {Issued: 10, Failed: 2}}); !maps.Equal(got.Rates, want) || got.Reporting["b"] {
		t.Errorf("got %+v, want %+v and no report from b", got, want)
	}
}

func TestMarkedCallsChangeNoOtherFigure(t *testing.T) {
	read := func(marked ...Target) (Load, map[Key]Counts, Centers) {
		r := NewReader(must(feed.OpenSet("", feed.Options{})))
		for n := range uint64(2) {
			rows := map[Target]row{{Center: "a", Track: Track{Cluster: "vm"}}: {totals: Counts{Succeeded: n}, rate: Rate{Issued: 1}}}
			for _, to := range marked {
				rows[to] = row{totals: Counts{Failed: 7 * n, Dropped: 9 * n}, rate: Rate{Issued: 7, Dropped: 9}}
			}
			r.sums.apply(FeedID("vm/one", 1), batchOf(Status{Center: "a"}, map[string]calls{"orders": {rows: rows}}, true))
		}
		return r.Service("orders"), r.Live().Troubled, r.Centers()
	}
	want, _, wantCenters := read()
	got, troubled, centers := read(Target{Center: "a", Track: Track{Cluster: "vm"}, Marked: true}, Target{Importance: 4, Marked: true})
	if key := (Key{Service: "orders", From: "a", Center: "a"}); got.MarkedTotals[key].Failed != 7 || got.MarkedRates[key].Issued != 7 {
		t.Errorf("got the marked totals %v and rates %v, want 7 calls", got.MarkedTotals, got.MarkedRates)
	}
	if got.MarkedTotals, got.MarkedRates = nil, nil; !reflect.DeepEqual(got, want) || len(troubled) > 0 || !reflect.DeepEqual(centers, wantCenters) {
		t.Errorf("got %+v, %v and %+v, want %+v, no trouble and %+v", got, troubled, centers, want, wantCenters)
	}
}

func TestEarlyRecordsRaiseTotalsAtOnceAndHideNoFailure(t *testing.T) {
	set, id, status := must(feed.OpenSet("", feed.Options{})), FeedID("vm/one", 1), Status{Center: "a"}
	r, w := NewReader(set), NewWriter(set.Log(id), time.Minute)
	early := func(s Status) error { return w.WriteEarly(s, []string{"orders"}) }
	for i, step := range []struct {
		reported Counts
		write    func(Status) error
		// orders and pay count the calls in the totals. Only orders is written early.
		orders, pay uint64
		troubled    Counts
	}{
		{Counts{}, w.Write, 0, 0, Counts{}},
		{Counts{Failed: 2}, early, 2, 0, Counts{}},
		{Counts{Succeeded: 1}, early, 3, 0, Counts{}},
		{Counts{}, w.Write, 3, 3, Counts{Failed: 2, Succeeded: 1}},
		{Counts{Succeeded: 1}, early, 4, 3, Counts{Failed: 2, Succeeded: 1}},
		{Counts{}, w.Write, 4, 4, Counts{}},
	} {
		for _, service := range []string{"orders", "pay"} {
			w.Add([]Report{{Service: service, Target: toShanghai, Counts: step.reported, Period: Period{Every: time.Minute}}})
		}
		if err := step.write(status); err != nil {
			t.Fatal(err)
		}
		r.read(id)
		orders, pay := r.Service("orders").Total(nil).Ended(), r.Service("pay").Total(nil).Ended()
		troubled := r.Live().Troubled[Key{Service: "orders", From: "a", Center: "sh-a"}]
		if orders != step.orders || pay != step.pay || troubled != step.troubled {
			t.Errorf("step %d: got %d, %d and %+v, want %d, %d and %+v", i, orders, pay, troubled, step.orders, step.pay, step.troubled)
		}
	}
}
