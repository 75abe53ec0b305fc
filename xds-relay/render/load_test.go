package render

import (
	"maps"
	"slices"
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"

	"pentad.dev/pentad/federation/feed"
)

// The scenarios have clusters for cells, lanes, mirrors, subsets, centers and drops.
func TestEveryClusterAsksForLoadReportsAndItsNameCanBeRead(t *testing.T) {
	units, drops := 0, 0
	for _, file := range []string{
		"units-split-grpc", "shift-drops-grpc", "shift-drops-envoy", "shift-units-gateway", "lanes-grpc", "mirror-envoy", "centers-grpc", "mosn-tiers", "networks-gateway",
	} {
		s := parseScenario(t, readFile(t, "testdata/in/"+file+".yaml"))
		w, v := s.enact(t), s.view()
		v.Reports = true
		resources, err := Service(w.service(s.Service), v)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range resources {
			if r.Type != TypeCluster {
				continue
			}
			c := unpack(t, r).(*clusterv3.Cluster)
			reports := v.Class != ClassMOSN && v.Class != ClassNetworkGateway
			if (c.GetLrsServer().GetSelf() != nil) != (v.Class == ClassGRPC) || slices.Contains(c.GetLrsReportEndpointMetrics(), "named_metrics.shed") != reports {
				t.Errorf("%s: %s has the server %v and the metrics %v", file, r.Name, c.GetLrsServer(), c.GetLrsReportEndpointMetrics())
			}
			got, ok := CalledBy(r.Name, w.catalog)
			if ok == strings.Contains(r.Name, "|mirror:") || ok && got.Service.Name != s.Service ||
				got.Unit != "" && !strings.Contains(r.Name, "/"+got.Unit+".") || (got.Importance > 0) != strings.Contains(r.Name, "|shed=") {
				t.Errorf("%s: %s is read as %+v, %v", file, r.Name, got, ok)
			}
			units, drops = units+min(1, len(got.Unit)), drops+min(1, got.Importance)
		}
		for _, name := range []string{"", s.Service, s.Service + ":none", "none:grpc", "pentad-relays"} {
			if got, ok := CalledBy(name, w.catalog); ok {
				t.Errorf("%q is read as %+v", name, got)
			}
		}
	}
	if units == 0 || drops == 0 {
		t.Errorf("%d clusters have a unit, and %d drop calls", units, drops)
	}
}

func TestStartingReportsLaterGivesTheSameResources(t *testing.T) {
	s := parseScenario(t, readFile(t, "testdata/in/units-split-grpc.yaml"))
	w := s.enact(t)
	rendered := func(from, until bool) map[Name]string {
		v, log := s.view(), feed.NewLog("xds", feed.Filter{}, feed.Options{})
		v.Reports = from
		r, err := New(v)
		if err == nil {
			_, err = r.Begin(w.catalog, 1, log)
		}
		if err == nil && until && r.StartReports() {
			_, err = r.Update(w.catalog, w.catalog.Names(), log)
		}
		if err != nil {
			t.Fatal(err)
		}
		return contents(log)
	}
	if later := rendered(false, true); !maps.Equal(later, rendered(true, true)) || maps.Equal(later, rendered(false, false)) {
		t.Error("StartReports doesn't give the resources of a view with Reports")
	}
}
