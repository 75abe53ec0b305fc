package load

import (
	"errors"
	"maps"
	"testing"
	"time"

	"pentad.dev/pentad/federation/feed"
)

func TestLiveHasOnlyTroubledServicesAndCountsEachCallOnce(t *testing.T) {
	r := NewReader(must(feed.OpenSet("", feed.Options{})))
	r.sums.apply(FeedID("vm/one", 1), batchOf(Status{Center: "a"}, map[string]calls{
		"catalog": {rows: map[Target]row{{Center: "b"}: {rate: Rate{Succeeded: 9}}}},
		"orders":  {rows: map[Target]row{{Center: "b"}: {rate: Rate{Succeeded: 6}}, {}: {rate: Rate{Dropped: 4, Failed: 3}}}},
	}, true))
	want := map[Key]Rate{{Service: "orders", From: "a", Center: "b"}: {Succeeded: 6}, {Service: "orders", From: "a"}: {Dropped: 1, Failed: 3}}
	if got := r.Live(); !maps.Equal(got.Troubled, want) || len(got.Relays) != 1 {
		t.Errorf("got %+v, want %+v and one center", got, want)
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
