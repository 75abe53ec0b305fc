package survey

import (
	"testing"

	"pentad.dev/pentad/federation/model/modelpb"
)

func TestAFollowerSeesChangesOfItsServicesOnly(t *testing.T) {
	e := newEstate(t)
	e.exports("a", modelpb.EndpointState_ENDPOINT_STATE_READY, "orders", "other")
	e.survey()
	f := Follow(e.feeds, map[string]bool{"orders": true})
	defer f.Close()
	clusters := func(silent string) (names string) {
		c := f.Update(func(cluster string) bool { return cluster == silent })
		if _, ok := c.Service("other"); ok {
			t.Error("the catalog has a service that is not followed")
		}
		orders, _ := c.Service("orders")
		for _, cluster := range orders.Clusters {
			if !cluster.Silent {
				names += cluster.Cluster
			}
		}
		return names
	}
	if got := clusters(""); got != "a" {
		t.Errorf("at first: got %q, want a", got)
	}
	e.exports("b", modelpb.EndpointState_ENDPOINT_STATE_READY, "orders")
	if got := clusters("a"); got != "b" {
		t.Errorf("b exports, and a is silent: got %q, want b", got)
	}
	if err := e.feeds.Remove("b/vm"); err != nil {
		t.Fatal(err)
	}
	if got := clusters(""); got != "a" {
		t.Errorf("the feed of b is removed: got %q, want a", got)
	}
}
