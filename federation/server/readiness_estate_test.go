package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	loadstats "github.com/envoyproxy/go-control-plane/envoy/service/load_stats/v3"
	"google.golang.org/grpc"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/peering"
)

func awaitFinding(t *testing.T, api *client.Client, plan, light, text string) {
	t.Helper()
	comes(t, light+" finding with "+text, func() error {
		got, err := api.RecoveryPlans().Explain(t.Context(), plan)
		if err == nil && !slices.ContainsFunc(got.Findings, func(f answers.PlanFinding) bool { return f.Light == light && strings.Contains(fmt.Sprint(f), text) }) {
			err = fmt.Errorf("got %v", got.Findings)
		}
		return err
	})
}

func TestReadinessFindsAHiddenDependencyInLoadReports(t *testing.T) {
	t.Parallel()
	s := newShop(t, 1)
	for name, region := range map[string]string{"s1": "east", "s2": "west"} {
		s.regions[name] = region
		create(t, s.api.Centers(), center(name, region))
		create(t, s.api.Clusters(), &v1alpha1.Cluster{ObjectMeta: named(cluster(name)), Spec: v1alpha1.ClusterSpec{Center: name}})
		s.sites[name] = s.newShopSite(name)
		s.sites[name].relay.LoadInterval = &metav1.Duration{Duration: 200 * time.Millisecond}
		s.sites[name].startRelay()
		s.sites[name].startAgent()
	}
	east := s.sites["s1"]
	east.runs()
	east.startDataPlane()
	east.waitFor("s2:1", patient)
	(&units{estate: s.estate, api: s.api}).planToLeave("west", drainRegion)
	becomes := func(want metav1.ConditionStatus) {
		t.Helper()
		eventually(t, "Ready="+string(want), patient, func() bool {
			return slices.Equal(s.servers[0].status().Plans, []PlanStatus{{Name: "west", Ready: want}})
		})
	}
	awaitFinding(t, s.api, "west", "Unknown", "can't be seen")
	becomes(metav1.ConditionUnknown)

	// A server doesn't count the calls in the first batch of a relay's feed.
	eventually(t, "load feeds", patient, func() bool { return len(s.servers[0].loads.Live().Relays) == 2 })
	conn, err := peering.Dial(east.relay.Listen.GRPC, s.source(identity.RoleWorkload, "shop").Client(identity.RoleRelay), nil)
	check(t, err)
	defer conn.Close()
	stream, err := loadstats.NewLoadReportingServiceClient(conn).StreamLoadStats(t.Context(), grpc.WaitForReady(true))
	check(t, err)
	check(t, stream.Send(&loadstats.LoadStatsRequest{Node: &corev3.Node{Id: "one"}}))
	check(t, stream.Send(&loadstats.LoadStatsRequest{ClusterStats: []*endpointv3.ClusterStats{{
		ClusterName: "orders:grpc", UpstreamLocalityStats: []*endpointv3.UpstreamLocalityStats{{Locality: &corev3.Locality{Zone: "s2"}, TotalIssuedRequests: 1}},
	}}}))
	awaitFinding(t, s.api, "west", answers.Red, "callers in s1 would find no ready instance")
	becomes(metav1.ConditionFalse)
	east.runs(1)
	becomes(metav1.ConditionTrue)
}

func TestReadinessIsToldByEveryServerAndWithoutAQuorum(t *testing.T) {
	t.Parallel()
	u := newUnits(t, 3, unitsOptions{})
	u.runOrders("hz-a", true)
	u.planToLeave("hangzhou", moveUsers)
	for i := range u.servers {
		awaitFinding(t, u.operator(i), "hangzhou", answers.Red, "service orders in cell rz01.sh-a")
		awaitFinding(t, u.operator(i), "hangzhou", answers.Green, "3 of 3 voters")
	}
	u.stop(1)
	u.stop(2)
	awaitFinding(t, u.operator(0), "hangzhou", "Unknown", "knows no leader")
	awaitFinding(t, u.operator(0), "hangzhou", answers.Red, "1 of 3 voters")
}

func TestReadinessGivesTheAdviceForADeadRegion(t *testing.T) {
	t.Parallel()
	u := newUnits(t, 1, unitsOptions{})
	u.planToLeave("hangzhou", moveUsers)
	u.sites["hz-a"].vanish()
	advises := func(want string) {
		t.Helper()
		comes(t, want, func() error {
			if got := u.servers[0].status().Outages.List; !slices.ContainsFunc(got, func(o answers.Outage) bool { return strings.Contains(o.Remedy, want) }) {
				return fmt.Errorf("got %+v", got)
			}
			return nil
		})
	}
	advises("`pentad recovery start hangzhou --mode Disaster`")
	create(t, u.api.Recoveries().Resource, &v1alpha1.Recovery{ObjectMeta: named("out"), Spec: v1alpha1.RecoverySpec{Plan: "hangzhou", Mode: v1alpha1.SwitchoverDisaster}})
	advises("`pentad recovery approve out`")
	if got := u.servers[0].status().Recoveries; len(got) != 1 || got[0].Phase != v1alpha1.RecoveryPlanned {
		t.Errorf("got %+v, want the proposal", got)
	}
}

// BenchmarkReadiness checks a plan 100 times on a running server. It moves 50 Unitizations, whose services run in three centers.
func BenchmarkReadiness(b *testing.B) {
	u := newUnits(b, 1, unitsOptions{})
	step, registry := v1alpha1.RecoveryStep{Name: "all", Switchover: []string{"users"}}, []byte("services:\n")
	for i := range 49 {
		o := users(u.permit)
		o.Name = fmt.Sprint("u", i)
		o.Spec.Services[0].Name, o.Spec.Units[0].Store = o.Name, ""
		o.Spec.Units[0].Name, o.Spec.Units[1].Name = o.Name+"a", o.Name+"b"
		create(b, u.api.Unitizations(), o)
		step.Switchover = append(step.Switchover, o.Name)
		registry = fmt.Appendf(registry, "- {name: %s, ports: [{name: grpc, port: 1}], instances: [{name: one, address: 127.0.0.1, ports: {grpc: 1}}]}\n", o.Name)
	}
	for _, site := range u.sites {
		check(b, process.ReplaceFile(site.registry, registry, 0o600))
	}
	u.planToLeave("hangzhou", step)
	eventually(b, "instances", patient, func() bool {
		cells := u.servers[0].observer.ExplainTargets(b.Context(), []v1alpha1.PlannedMove{{Unitization: "u1", ToCells: []string{"u1a.sh-a"}}})
		return len(cells) == 1 && cells[0].Ready > 0
	})
	for b.Loop() {
		for range 100 {
			_, err := u.api.RecoveryPlans().Explain(b.Context(), "hangzhou")
			check(b, err)
		}
	}
	b.ReportMetric(100*b.Elapsed().Minutes()/float64(b.N), "%core")
}
