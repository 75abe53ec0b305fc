package lookup

import (
	"fmt"
	"testing"

	"pentad.dev/pentad/agents/mirror/mirrortest"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/tiers"
)

func TestACutoverDecidesSharesAndPriorities(t *testing.T) {
	for percent, want := range map[int]string{
		0: "[[10.0.0.1 200] [10.0.0.2 100]]", 25: "[[10.0.0.1 150 10.0.0.2 50]]", 100: "[[10.0.0.2 200] [10.0.0.1 100]]",
	} {
		c := catalog.New()
		for id, changes := range map[feed.ID][]feed.Change{
			feed.IntentID: {
				{Kind: "Center", Key: "hz-a", Value: []byte(`{"spec": {"region": "hz"}}`)},
				{Kind: "Cluster", Key: "vms", Value: []byte(`{"spec": {"center": "hz-a"}}`)},
				{Kind: "Registry", Key: "old", Value: fmt.Appendf(nil, `{"spec": {"cutover": {"percent": %d}, "import": {"clusters": [{"name": "vms"}]}}}`, percent)},
			},
			"vms/old":    mirrortest.Service(t, "orders", "10.0.0.1"),
			"vms/static": mirrortest.Service(t, "orders", "10.0.0.2"),
		} {
			log := feed.NewLog(id, feed.Filter{}, feed.Options{})
			mirrortest.Write(t, log, changes...)
			records, _ := log.Picture()
			c.Apply(id, feed.Batch{Reset: true, Records: records})
		}
		s, _ := c.Service("orders")
		var got [][]any
		for _, tier := range Rank(s, tiers.From{Region: "hz", Center: "hz-a"}, "http") {
			var shares []any
			for _, e := range tier {
				shares = append(shares, e.Address, e.Share)
			}
			got = append(got, shares)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("at %d percent: got %v, want %s", percent, got, want)
		}
	}
}
