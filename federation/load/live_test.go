package load

import (
	"maps"
	"testing"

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
