package render

import (
	"testing"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

func TestRequestsWithoutAKeyGoToTheNearestCellThatHasShardsAndInstances(t *testing.T) {
	cell := func(name, region, center string, reach tiers.Reach) cellRendering {
		return cellRendering{cell: &catalog.Cell{Name: name, Region: region, Center: center}, reaches: []tiers.Reach{reach}}
	}
	table := unitTable{routeJob: routeJob{
		view: View{Class: ClassGateway, Region: "hangzhou", Center: "hz-a"},
		service: &catalog.Service{Name: "orders", Ports: []*modelpb.Port{{Name: "http"}}, Units: &catalog.Units{
			Shards: 2, Ranges: []catalog.Range{{To: 1, Cells: []string{"empty", "far", "near"}}},
		}},
		cells: []cellRendering{
			cell("empty", "hangzhou", "hz-a", tiers.ReachNone), cell("far", "shanghai", "sh-a", 0),
			cell("near", "hangzhou", "hz-b", 0), cell("standby", "hangzhou", "hz-a", 0),
		},
	}}
	if got, want := table.keyless(), table.clusterOf(table.cells[2].cell); len(got) != 1 || got[0].GetRoute().GetCluster() != want {
		t.Errorf("got %v, want a route to %s", got, want)
	}
	if table.view.Class = ClassEnvoy; table.keyless() != nil {
		t.Error("an egress proxy has the route, and its callers can set the header")
	}
}
