//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/xds"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/clientcmd"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/render"
)

// manyUnits binds orders to units of equal size. Their cells after the first are standbys.
func manyUnits(shards, units, reads int32, centers ...string) v1alpha1.UnitizationSpec {
	spec := v1alpha1.UnitizationSpec{
		Shards: shards, Key: &v1alpha1.ShardingKey{Header: "x-user-id", Function: v1alpha1.KeyModulo}, Guard: true,
		Services: []v1alpha1.ServiceBinding{{Name: "orders"}},
	}
	for i := range units {
		unit := v1alpha1.Unit{Name: fmt.Sprint("rz", i), Shards: []v1alpha1.ShardRange{{From: i * shards / units, To: (i+1)*shards/units - 1}}}
		for j, center := range centers {
			unit.Cells = append(unit.Cells, v1alpha1.Cell{Center: center, Standby: j > 0})
		}
		spec.Units = append(spec.Units, unit)
	}
	for i := range reads {
		spec.Services[0].Reads = append(spec.Services[0].Reads, fmt.Sprintf("/shop.Orders/Get%dOfTheCustomer", i))
	}
	return spec
}

// move writes the baseline's ownership map, but with some shards in another center or state.
func (s *stand) move(spec v1alpha1.UnitizationSpec, epoch uint64, moved func(shard int32) bool, to string, state modelpb.RangeState) {
	record := &modelpb.Ownership{Unitization: "users", Epoch: epoch, Shards: uint32(spec.Shards)}
	for _, unit := range spec.Units {
		for shard := unit.Shards[0].From; shard <= unit.Shards[0].To; shard++ {
			r := &modelpb.OwnedRange{From: uint32(shard), To: uint32(shard), Unit: unit.Name, Since: epoch, Cells: []string{unit.Name + "." + to}, State: state}
			if !moved(shard) {
				r.Cells[0], r.State = unit.Name+"."+center, modelpb.RangeState_RANGE_STATE_OPEN
			}
			record.Ranges = append(record.Ranges, r)
		}
	}
	value, err := model.Encode(record)
	s.must(err)
	s.apply(feed.IntentID, &feed.Record{Kind: model.KindOwnership, Key: "users", Value: value})
}

func TestShardsMoveInServicesWithManyUnitsAndReads(t *testing.T) {
	const read, write, refused = "/shop.Orders/Get47OfTheCustomer", "/shop.Orders/Get47OfTheCustomerAndDelete", "409|.*FailedPrecondition.*"
	for name, spec := range map[string]v1alpha1.UnitizationSpec{
		"ten units":   manyUnits(100, 10, 48, center, "sh-a"),
		"the largest": manyUnits(v1alpha1.MaxShards, 256, v1alpha1.MaxReads, center, "sh-a"),
	} {
		t.Run(name, func(t *testing.T) {
			s, small := startStand(t), len(spec.Units) == 10
			s.export("orders", center)
			s.export("orders", "sh-a")
			spec.Services[0].Reads[0] = "GET /orders/*"
			s.declare(v1alpha1.KindUnitization, "users", s.yaml(spec))
			one, everyOther := func(shard int32) bool { return shard == 45 }, func(shard int32) bool { return shard%2 == 1 }
			s.move(spec, 1, one, center, modelpb.RangeState_RANGE_STATE_FROZEN)
			config, err := bootstrap.GRPC(s.relay(render.ClassGRPC))
			s.must(err)
			resolver, err := xds.NewXDSResolverWithConfigForTesting(config)
			s.must(err)
			egress := s.proxy(render.ClassEnvoy)
			ways := []way{
				s.overHTTP("HTTP through Envoy", egress, "orders"), s.overGRPC("gRPC through Envoy", egress, grpc.WithAuthority("orders:9002")),
				s.overGRPC("gRPC library", "xds:///orders:9002", grpc.WithResolvers(resolver)),
			}
			expect := func(path string, shard int32, want string, headers ...string) {
				t.Helper()
				for _, w := range ways {
					until(t, fmt.Sprint(w.name, ": ", path, ", shard ", shard), func() error {
						got, _ := w.call(path, append(headers, render.HeaderShard, fmt.Sprint(shard), "x-user-id", fmt.Sprint(shard))...)
						return matches(got, want)
					})
				}
			}
			const public = "service: orders, gateway: {hosts: [" + publicHost + "], port: http, allowEscapedSlashes: true}"
			s.declare(v1alpha1.KindServicePolicy, "orders", "{"+public+"}")
			ways = append(ways, s.overHTTP("the gateway", s.proxy(render.ClassGateway), publicHost))
			if small {
				s.declare(v1alpha1.KindServicePolicy, "orders", "{retries: {count: 1}, "+public+"}")
				expect(read, 44, center, "x-fail-first", "1")
				expect(write, 44, "503", "x-fail-first", "1")
			}
			expect(write, 44, center)
			expect(write, 45, refused)
			expect(read, 45, center)
			for path, want := range map[string]string{"/orders/7": center, "/orders/7%2Fcancel": "409"} {
				if got, _ := ways[len(ways)-1].call(path, "x-user-id", "45"); got != want {
					t.Errorf("the gateway: %s of a frozen shard: got %s, want %s", path, got, want)
				}
			}
			s.move(spec, 2, one, "sh-a", modelpb.RangeState_RANGE_STATE_OPEN)
			expect(write, 45, "sh-a")
			expect(read, 45, "sh-a")
			expect(write, 46, center)
			s.move(spec, 3, everyOther, "sh-a", modelpb.RangeState_RANGE_STATE_OPEN)
			expect(write, spec.Shards-1, "sh-a")
			expect(read, spec.Shards-2, center)
			s.expectAccepted()
			for renderer := range s.views {
				if problems := renderer.Problems(); len(problems) > 0 {
					t.Error(problems)
				}
			}
		})
	}
}

func TestOperatorsLearnWhatRelaysCannotServe(t *testing.T) {
	e := startEstate(t)
	shows := func(what string, text func() string, wants ...string) {
		t.Helper()
		until(t, fmt.Sprintf("%s has %q", what, wants), func() error {
			if got := text(); slices.ContainsFunc(wants, func(want string) bool { return !strings.Contains(got, want) }) {
				time.Sleep(time.Second) // a look at 42,000 endpoints is expensive
				return fmt.Errorf("got %.3000s", got)
			}
			return nil
		})
	}
	command := func(args ...string) func() string {
		return func() string { return string(e.printed(append(args, "--kubeconfig", e.site.Kubeconfig())...)) }
	}
	relay, problems := dev.RelayName(center, 1), command("services", "--problems")
	log := func() string { text, _ := os.ReadFile(e.path("logs", relay+".log")); return string(text) }
	metrics := func() string { text, _ := (&envoy{admin: e.site.Admin(relay)}).page("/metrics"); return text }
	config, err := clientcmd.BuildConfigFromFlags("", e.site.Kubeconfig())
	e.must(err)

	var instances []object
	for i := range 42_000 { // nothing calls them
		instances = append(instances, object{"name": fmt.Sprint("i", i), "address": fmt.Sprintf("127.100.%d.%d", i/250, 1+i%250), "ports": object{"grpc": 9002}})
	}
	e.more = func() []object {
		return []object{{"name": "orders", "instances": instances, "ports": []object{{"name": "grpc", "port": 9002, "protocol": "GRPC"}}}}
	}
	e.register()
	const sample = "only a sample of the endpoints of orders:grpc"
	shows("the log", log, "level=WARN", sample)
	shows("the metrics", metrics, `pentad_xds_problems{reason="PartlyServed"} 1`)
	shows("the list", problems, sample, "and 1 more")
	shows("the service", command("service", "orders"), sample)
	e.applyPolicies(ordersPolicy("routes: [" + strings.Repeat("{match: {path: {prefix: /a}}},", v1alpha1.MaxRoutes) + "]"))
	shows("the policy", func() string {
		policy, err := e.operator.ServicePolicies().Get(e.ctx, "orders", metav1.GetOptions{})
		e.must(err)
		return fmt.Sprint(policy.Status.Conditions)
	}, "Served False", "Ready False", sample)
	shows("the events", func() string {
		return fmt.Sprint(corev1.NewForConfigOrDie(config).Events("").List(e.ctx, metav1.ListOptions{}))
	}, sample)

	_, err = e.operator.Unitizations().Create(e.ctx,
		&v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: manyUnits(100, 100, 0, center)}, metav1.CreateOptions{})
	if !failsWith(err, "relays couldn't follow the policy of service orders with the 100 cells") {
		t.Errorf("a Unitization that doesn't fit the policy: got %v", err)
	}

	instances = instances[:1]
	e.register()
	shows("the log", log, "a problem of data planes has ended")
	shows("the metrics", metrics, `pentad_xds_problems{reason="PartlyServed"} 0`)
	shows("the list", problems, "no problem is known")

	e.proxy("delta") // the address of one of its listeners is taken
	shows("the list", problems, `data plane "Envoy with delta" has not accepted its LDS`)
}
