package service

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
)

var about = answers.About{Server: "hz-a", Revision: 7}

func orders() *answers.Service {
	s := &answers.Service{
		About: about, Summary: answers.Summary{Name: "orders.shop", Clusters: []string{"hz-a-k8s", "sz-a-vm"}, Ready: 2, Total: 43,
			Problems: []answers.Problem{{Reason: answers.ClusterSilent, Message: "cluster sz-a-vm is silent"}}},
		Ports: []answers.Port{{Name: "grpc", Number: 9000, Protocol: "GRPC"}}, Failover: "Center>Region>Any",
		Exports: []answers.Export{
			{Cluster: "hz-a-k8s", Center: "hz-a", Region: "hangzhou", Since: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), Liveness: answers.Live, Ready: 2, Total: 3},
			{Cluster: "sz-a-vm", Center: "sz-a", Region: "shenzhen", Liveness: answers.Silent, Total: 40, Why: "silent, last heard 3m0s ago"},
		},
		Routes: []answers.Route{
			{Center: "hz-a", Ports: []string{"grpc"}, Tiers: []answers.Tier{
				{Targets: []answers.Target{{Cluster: "hz-a-k8s", Percent: 100}}}, {Targets: []answers.Target{{Cluster: "sz-a-vm", Percent: 100}}},
				{Targets: []answers.Target{{Cluster: "a", Percent: 50}, {Cluster: "b", Percent: 50}}},
			}},
			{Center: "sz-a", Ports: []string{"grpc"}, Tiers: []answers.Tier{
				{Targets: []answers.Target{{Cluster: "hz-a-k8s", Percent: 70}, {Cluster: "sz-a-vm", Percent: 30}}},
			}},
		},
		Endpoints: []answers.Endpoint{
			{Address: "10.1.0.3", Ports: map[string]uint16{"grpc": 9000}, Cluster: "hz-a-k8s", Node: "n1", State: answers.NotReady, Why: "its health check"},
			{Address: "fd00::1", Ports: map[string]uint16{"grpc": 9000, "web": 80}, Cluster: "hz-a-k8s", Node: "n2", State: answers.Ready},
		},
	}
	return s
}

func TestAServiceReadsAtAGlance(t *testing.T) {
	var out strings.Builder
	if err := writeService(&out, orders()); err != nil {
		t.Fatal(err)
	}
	want := `orders.shop: 2 of 43 endpoints are ready, in 1 of 2 clusters, as server hz-a knows

PROBLEMS
  - cluster sz-a-vm is silent

ports:       grpc 9000 (GRPC)
policy:      none; callers prefer Center, then Region, then Any

EXPORTED BY  CENTER  REGION    READY  STATE   SINCE (UTC)       WHY
hz-a-k8s     hz-a    hangzhou  2/3    live    2026-01-02 03:04
sz-a-vm      sz-a    shenzhen  0/40   silent                    silent, last heard 3m0s ago

CALLERS IN  ARE SENT TO                IF THAT FAILS
hz-a        hz-a-k8s                   sz-a-vm; then a, b
sz-a        hz-a-k8s 70%, sz-a-vm 30%

ENDPOINT           CLUSTER   NODE  STATE      WHY
10.1.0.3:9000      hz-a-k8s  n1    not ready  its health check
[fd00::1]:80,9000  hz-a-k8s  n2    ready
… and 41 more endpoints: pentad service show orders.shop --all
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
}

func TestAServiceOfUnitsSaysWhoTakesItsWrites(t *testing.T) {
	s := orders()
	s.Unitization, s.Failover, s.Routes = "users", "", nil
	s.Owners = []answers.Owner{
		{Unit: "rz01", Shards: 60, Cells: []answers.Cell{{Name: "rz01.hz-a", Ready: 2}}}, {Unit: "rz02", Shards: 40, Frozen: true},
	}
	var out strings.Builder
	if err := writeService(&out, s); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"units:       users: pentad route explain --unitization users --key KEY", "rz01  60      rz01.hz-a (2 ready)  open",
		"rz02  40      nowhere              frozen: a switchover moves them",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, out.String())
		}
	}
}

func TestTheListOfServicesSaysFirstHowManyHaveProblems(t *testing.T) {
	all := func(services ...answers.Summary) *answers.Services {
		return &answers.Services{About: about, Services: services}
	}
	well := answers.Summary{Name: "assets", Clusters: []string{"a", "b", "c", "d", "e"}, Ready: 5, Total: 5}
	for name, c := range map[string]struct {
		services *answers.Services
		query    client.ServiceQuery
		want     string
	}{
		"some have": {all(well, orders().Summary), client.ServiceQuery{}, `2 services, 1 WITH PROBLEMS, as server hz-a knows; --problems lists only those

SERVICE      READY  CLUSTERS            PROBLEM
assets       5/5    a, b, c and 2 more
orders.shop  2/43   hz-a-k8s, sz-a-vm   cluster sz-a-vm is silent
`},
		"none has": {all(well), client.ServiceQuery{}, `1 service, no problem is known to server hz-a

SERVICE  READY  CLUSTERS
assets   5/5    a, b, c and 2 more
`},
		"no service":         {all(), client.ServiceQuery{}, "no cluster exports a service, as far as server hz-a knows\n"},
		"no such service":    {all(), client.ServiceQuery{Name: "x"}, "there is no such service, as far as server hz-a knows\n"},
		"none with problems": {all(), client.ServiceQuery{Problems: true}, "no problem is known, as far as server hz-a knows\n"},
		"an unknown cluster": {&answers.Services{About: answers.About{Server: "hz-a", Unknown: []string{"new"}}}, client.ServiceQuery{},
			"Server hz-a has never got anything from these clusters, so what they export is missing: new\n" +
				"no cluster exports a service, as far as server hz-a knows\n"},
	} {
		var out strings.Builder
		if err := writeServices(&out, c.services, c.query); err != nil {
			t.Fatal(err)
		}
		if out.String() != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, out.String(), c.want)
		}
	}
}
