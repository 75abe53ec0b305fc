package console

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/overview"
)

// seeSmall is see for a page that must stay under 200 KB. It saves the page.
func (f *fixture) seeSmall(name, path string, want ...string) {
	f.t.Helper()
	size := len(f.see(path, want...))
	if f.t.Logf("%s has %d bytes", name, size); size >= 200_000 {
		f.t.Errorf("%s has %d bytes", path, size)
	}
	f.save(name, path)
}

func troubledService(why string) answers.Service {
	tier := func(cluster string) answers.Tier {
		return answers.Tier{Targets: []answers.Target{{Cluster: cluster, Percent: 100}}}
	}
	return answers.Service{
		Summary: answers.Summary{
			Name: "orders", Ready: 1, Total: 2, Clusters: []string{"hz-a-1", "sh-a-1"}, Problems: []answers.Problem{{Reason: answers.NoHealthyEndpoint, Message: why}},
		},
		Ports: []answers.Port{{Name: "grpc", Number: 9000, Protocol: "GRPC"}}, Failover: "Center>Region>Any",
		Exports: []answers.Export{
			{Cluster: "sh-a-1", Center: "sh-a", Liveness: answers.Live, Ready: 1, Total: 1}, {Cluster: "hz-a-1", Center: "hz-a", Liveness: answers.Silent, Total: 1, Why: why},
		},
		Routes: []answers.Route{{Center: "sh-a", Tiers: []answers.Tier{tier("sh-a-1"), tier("hz-a-1")}}, {Center: "sz-a", Problem: why}},
		Load:   &answers.Load{Why: why, Calls: []answers.Calls{{From: "sh-a", Center: "sh-a", Issued: 1200, Failed: 0.2, LatencySeconds: new(0.012)}}},
		Endpoints: []answers.Endpoint{
			{Address: "fd00::1", Ports: map[string]uint16{"grpc": 9000}, Cluster: "hz-a-1", State: answers.Demoted, Why: why},
			{Address: "10.2.0.7", Cluster: "sh-a-1", State: answers.Ready},
		},
	}
}

func TestServicesInEachState(t *testing.T) {
	f := newFixture(t)
	f.answer("/v1/services", answers.Services{Counts: &answers.ServiceCounts{}})
	f.golden("services-empty", "/services")
	all := answers.Services{Services: []answers.Summary{{Name: "assets", Ready: 5, Total: 5}}, Counts: &answers.ServiceCounts{Total: 1}}
	f.answer("/v1/services", all)
	f.see("/services", "verdict good")
	f.answer("/v1/services", answers.Services{Services: all.Services})
	f.see("/services", "verdict unknown", "too old")

	all.About = answers.About{Server: "sz-a", Leaderless: true}
	f.answer("/v1/services", all)
	f.kill("hz-a", "hz-b", "sh-a")
	f.see("/services", "No quorum", "verdict unknown", "knows no leader")

	s := troubledService("cluster hz-a-1 is silent")
	f.kill("hz-a", "hz-b")
	f.answer("/v1/services/orders", s)
	f.answer("/v1/services", answers.Services{Services: []answers.Summary{s.Summary, all.Services[0]}, Counts: &answers.ServiceCounts{Total: 2, Troubled: 1, Failing: 1}})
	f.see("/services", "may fail in 1 of 2", "servers are missing")
	f.see("/services/orders", "[fd00::1]:9000 Demoted", "The load is unknown")
	f.golden("services-failing", "/services")
	f.golden("services-one", "/services/orders")
}

func TestTheServerSearchesServicesAndTheVerdictCoversAll(t *testing.T) {
	f := newFixture(t)
	f.answer("/v1/services", func(r *http.Request) any {
		if r.URL.Query().Has("name") {
			return answers.Services{Services: []answers.Summary{{Name: "a", Policy: r.URL.RawQuery}}, Counts: &answers.ServiceCounts{Total: 1}}
		}
		rows := slices.Repeat([]answers.Summary{troubledService(hostile).Summary}, pageSize)
		return answers.Services{Services: rows, Continue: "0/orders", Counts: &answers.ServiceCounts{Total: 10000, Failing: 70}}
	})
	f.seeSmall("services-huge", "/services", "50 shown of 10,000", "after=0%2Forders", `<script>alert("x")`)
	f.see("/services?q=+Pay&show=problems&after=1/x", "70 of 10,000", "continue=1%2Fx&limit=50&name=pay&order=problems&problems=true")
}

func TestALargeServiceWithHostileTextStaysSmall(t *testing.T) {
	f, s := newFixture(t), troubledService(hostile)
	s.Endpoints[0].Labels, s.Continue = map[string]string{v1alpha1.LabelVersion: hostile}, "x"
	s.Endpoints, s.Exports, s.Routes = slices.Repeat(s.Endpoints[:1], pageSize), slices.Repeat(s.Exports, 250), slices.Repeat(s.Routes, 50)
	s.Load.Calls = slices.Repeat(s.Load.Calls, 1000)
	f.answer("/v1/services/orders", s)
	f.seeSmall("services-one-huge", "/services/orders", `<script>alert("x")`, "1–50 of 500", "980 more: pentad service show orders", "after=x#endpoints")
}

func TestRegistriesShowProblemsFirstAndNoCountsOfSilentAgents(t *testing.T) {
	f := newFixture(t)
	f.answer("/v1/registries", answers.Registries{})
	f.see("/registries", "No registry is connected")
	f.answer("/v1/registries", answers.Registries{Registries: []answers.Registry{{
		Name: "legacy", Type: "Nacos", Export: &answers.RegistryExport{Cluster: "sh-a-1", State: answers.RegistryHeld, Entries: 90, Removal: 40, RemovalCode: "7f"},
		Imports: []answers.RegistryImport{
			{Cluster: "sh-a-1", State: answers.RegistrySynced, Services: 12, Instances: 340, LeftOut: 1, Reasons: []string{hostile}},
			{Cluster: "hz-a-1", State: answers.RegistrySilent, Services: 12},
		},
	}}})
	f.see("/registries", "verdict unknown", "hz-a-1 Unknown", "pentad registry confirm legacy")
	f.golden("services-registries", "/registries")
}

func TestAKeyShowsItsOwnerAndOnlyItsOutages(t *testing.T) {
	f := newFixture(t)
	f.status = func(s *overview.Status) {
		s.Outages = &answers.Outages{List: []answers.Outage{{Kind: v1alpha1.KindUnitization, Name: "users", Shards: []answers.Shards{{To: 49}}, Message: "no instance is ready"}}}
	}
	f.see("/key?q=1", "No Unitization")
	u := &v1alpha1.Unitization{Spec: v1alpha1.UnitizationSpec{Shards: 100, Key: &v1alpha1.ShardingKey{Header: "x-id", Function: v1alpha1.KeyModulo}}}
	u.Name = "users"
	for i := range int32(2) {
		unit := fmt.Sprint("rz0", i+1)
		u.Status.Ranges = append(u.Status.Ranges, v1alpha1.OwnedRange{
			ShardRange: v1alpha1.ShardRange{From: 50 * i, To: 50*i + 49}, Unit: unit, Cells: []string{unit + ".hz-a"}, Since: "1",
		})
	}
	f.put(u)
	f.see("/key?q=2049", "unit rz01", "may be affected")
	f.golden("services-key", "/key?q=2049")
	if strings.Contains(f.see("/key?q=2050", "unit rz02"), "affected") {
		t.Error("the page shows the outage of other shards")
	}
	f.see("/key?q="+url.QueryEscape(hostile), "No owner was found")
}
