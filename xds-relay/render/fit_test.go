package render

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/suite"
)

// declared is a Lookup with only policies and Unitizations.
type declared struct {
	v1alpha1.Lookup
	policies []*v1alpha1.ServicePolicy
	units    []*v1alpha1.Unitization
}

func (d declared) Policies() iter.Seq[*v1alpha1.ServicePolicy]   { return slices.Values(d.policies) }
func (d declared) Unitizations() iter.Seq[*v1alpha1.Unitization] { return slices.Values(d.units) }

// sized returns a Unitization of orders whose units have a cell in each of the first centers. Its reads are Get0, Get1 and so on.
func sized(shards, units, cells, reads int) *v1alpha1.Unitization {
	u := &v1alpha1.Unitization{Spec: users("orders")}
	u.Name, u.Spec.Shards, u.Spec.Key.Function, u.Spec.Units, u.Spec.Services[0].Reads = "users", int32(shards), v1alpha1.KeyModulo, nil, nil
	for i := range units {
		unit := v1alpha1.Unit{Name: fmt.Sprintf("rz%04d", i), Shards: []v1alpha1.ShardRange{{From: int32(i * shards / units), To: int32((i+1)*shards/units - 1)}}}
		for c := range cells {
			unit.Cells = append(unit.Cells, v1alpha1.Cell{Center: places[c].center, Standby: c > 0})
		}
		u.Spec.Units = append(u.Spec.Units, unit)
	}
	for i := range reads {
		u.Spec.Services[0].Reads = append(u.Spec.Services[0].Reads, fmt.Sprint("/shop.Orders/Get", i))
	}
	return u
}

// afterMoves returns a map with ranges of up to this length, each with a random owner, random active cells and a random state.
func afterMoves(random *rand.Rand, u *v1alpha1.Unitization, longest int32) v1alpha1.UnitizationStatus {
	var ranges []string
	for from := int32(0); from < u.Spec.Shards; {
		to, unit := min(from+random.Int32N(longest), u.Spec.Shards-1), u.Spec.Units[random.IntN(len(u.Spec.Units))]
		text, first := fmt.Sprintf("%s%d-%d %s", when(random.IntN(2) == 0, "!"), from, to, unit.Name), random.IntN(len(unit.Cells))
		for _, cell := range unit.Cells[first:min(len(unit.Cells), first+1+random.IntN(2))] {
			text += " " + cell.Center
		}
		ranges, from = append(ranges, text), to+1
	}
	return owned(9, ranges...)
}

// boundWorld exports orders in each center, with a port that may have any protocol.
func boundWorld(t *testing.T, u *v1alpha1.Unitization, lanes int) *world {
	w := newWorld(t)
	for i, p := range places {
		endpoints := hosts(i+1, 2+lanes, "")
		for j := range endpoints {
			if endpoints[j].Labels = map[string]string{"version": fmt.Sprint("v", j)}; j >= 2 {
				endpoints[j].Labels[v1alpha1.LabelLane] = fmt.Sprint("l", j)
			}
		}
		w.export("orders", export{Cluster: p.center, Ports: []exportPort{{"grpc", 9000, "TCP"}}, Endpoints: endpoints})
	}
	w.unitization("users", u.Spec)
	return w
}

// expectServed checks random reads and writes with the routes of a class, and returns what they leave out.
func expectServed(t *testing.T, random *rand.Rand, s *catalog.Service, class Class) string {
	t.Helper()
	now, err := render(rendering{}, s, View{Class: class, Region: "hangzhou", Center: "hz-a"})
	if err != nil || now.refused != "" || len(now.routes) == 0 {
		t.Fatalf("%s: %v %s", class, err, now.refused)
	}
	for _, resource := range now.routes {
		if err := validateResource(resource); err != nil || len(resource.Body) > feed.MaxValue {
			t.Fatalf("%s: %d bytes: %v", class, len(resource.Body), err)
		}
		plane := newInterpreter(t, class, resource)
		for range 60 {
			owner := s.Units.Ranges[random.IntN(len(s.Units.Ranges))]
			shard, method := []int{owner.From, owner.To}[random.IntN(2)], random.IntN(2*len(s.Units.Reads)+1)
			read := method < len(s.Units.Reads)
			cells, repeated := plane.call(fmt.Sprint("Get", method), strconv.Itoa(shard))
			refused := owner.Frozen && !read
			if refused && strings.Contains(now.reduced, "only guards") {
				refused = len(cells) == 0
			}
			if refused != (len(cells) == 0) || !subset(cells, owner.Cells) || repeated && !read {
				t.Fatalf("%s: method %d, shard %d of %+v: goes to %v, repeated: %t", class, method, shard, owner, cells, repeated)
			}
		}
		if cells, _ := plane.call("Get0", strconv.Itoa(s.Units.Shards)); len(cells) > 0 {
			t.Fatalf("%s: a shard that doesn't exist goes to %v", class, cells)
		}
	}
	return now.reduced
}

var callerClasses = []Class{ClassGRPC, ClassEnvoy, ClassMOSN, ClassGateway}

const publicOrders = "gateway: {hosts: [shop], port: grpc}, "

func TestWhatIsAdmittedIsServedAfterAnySwitchovers(t *testing.T) {
	suite.NoRace(t, "it renders routes of a megabyte")
	suite.Long(t)
	admitted, reduced := 0, 0
	const rounds = 24
	for seed := range uint64(rounds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1))
			pick := func(all ...int) int { return all[random.IntN(len(all))] }
			maybe := func(text string) string { return when(random.IntN(2) == 0, text) }
			u := sized(pick(100, 100, 1000, v1alpha1.MaxShards), pick(2, 2, 10, 100), pick(1, 2, 3), pick(0, 3, 48, v1alpha1.MaxReads))
			policy := &v1alpha1.ServicePolicy{Spec: *parsePolicy(t, publicOrders+maybe("retries: {count: 1}, ")+maybe("timeouts: {request: 1s}, ")+
				maybe("split: [{version: v0, weight: 1}, {version: v1, weight: 1}], ")+
				"routes: ["+strings.Repeat("{match: {path: {prefix: /shop.Orders/Get1}}, timeout: 2s},", pick(0, 0, 1, v1alpha1.MaxRoutes))+"]")}
			if errs := CheckSize(policy, nil, declared{units: []*v1alpha1.Unitization{u}}); len(errs) > 0 {
				t.Log(errs)
				return
			}
			admitted++
			w := boundWorld(t, u, pick(0, 0, 3))
			w.policy(policy.Spec)
			w.shift(maybe(steering("table: [{from: hz-a, to: {hz-a: 5000, hz-b: 5000}}], drops: [{importance: 4, share: 1}]")))
			w.own("users", afterMoves(random, u, int32(pick(1, 5, 400))))
			for _, class := range callerClasses {
				if expectServed(t, random, w.service("orders"), class) != "" {
					reduced++
				}
			}
		})
	}
	if admitted < rounds/2 || admitted == rounds || reduced == 0 {
		t.Errorf("the cases miss the limits: %d of %d are admitted, and %d views are reduced", admitted, rounds, reduced)
	}
}

func TestTheLargestUnitizationIsServedAfterAnySwitchovers(t *testing.T) {
	suite.NoRace(t, "it renders routes of a megabyte")
	u, random := sized(v1alpha1.MaxShards, maxClusters/2, 2, v1alpha1.MaxReads), rand.New(rand.NewPCG(1, 1))
	policy := &v1alpha1.ServicePolicy{Spec: *parsePolicy(t, publicOrders+"timeouts: {request: 1s}")}
	if errs := CheckSize(u, nil, declared{policies: []*v1alpha1.ServicePolicy{policy}}); len(errs) > 0 {
		t.Fatal(errs)
	}
	w := boundWorld(t, u, 0)
	w.own("users", afterMoves(random, u, 1))
	w.policy(policy.Spec)
	for _, class := range callerClasses {
		expectServed(t, random, w.service("orders"), class)
	}
}

func TestRoutesDoNotGrowWithUnitsTimesMethods(t *testing.T) {
	suite.SingleThreaded(t)
	for _, class := range callerClasses {
		var counts []int
		for _, reads := range []int{fewReads + 1, 48, v1alpha1.MaxReads} {
			u, random := sized(100, 10, 2, reads), rand.New(rand.NewPCG(1, 1))
			w := boundWorld(t, u, 0)
			w.policy(*parsePolicy(t, publicOrders+"retries: {count: 1}"))
			w.own("users", afterMoves(random, u, 1))
			if reduced := expectServed(t, random, w.service("orders"), class); reduced != "" {
				t.Errorf("%s with %d reads: %s", class, reads, reduced)
			}
			resources, _ := Service(w.service("orders"), View{Class: class, Region: "hangzhou", Center: "hz-a"})
			counts = append(counts, len(routesIn(routesOf(resources).GetVirtualHosts()[0])))
		}
		if slices.Min(counts) != slices.Max(counts) {
			t.Errorf("%s: got %v routes", class, counts)
		}
	}
}

func TestDeclarationsThatDoNotFitTogetherAreRefusedInEitherOrder(t *testing.T) {
	suite.NoRace(t, "it renders routes of a megabyte")
	long := sized(v1alpha1.MaxShards, maxClusters, 1, 0)
	for i := range long.Spec.Units {
		long.Spec.Units[i].Name, long.Spec.Units[i].Cells[0].Center = fmt.Sprintf("%063d", i), strings.Repeat("c", 63)
	}
	overridden := sized(100, 2, 1, 0)
	for i := range v1alpha1.MaxOverrides {
		overridden.Spec.Overrides = append(overridden.Spec.Overrides, v1alpha1.KeyOverride{Key: fmt.Sprintf("%0256d", i)})
	}
	for _, c := range []struct {
		units        *v1alpha1.Unitization
		policy, want string
	}{
		{sized(100, 10, 2, 48), publicOrders + "retries: {count: 1}, routes: [" + strings.Repeat("{match: {path: {prefix: /a}}},", 8) + "]", "[]"},
		{sized(100, 100, 2, 0), "routes: [" + strings.Repeat("{match: {path: {prefix: /a}}},", 8) + "]", "the 200 cells and 100 shards of Unitization users, because a port would have more than 2048 routes"},
		{sized(v1alpha1.MaxShards, maxClusters+1, 1, 0), "", "would need 513 clusters"},
		{long, publicOrders + "timeouts: {request: 1s}", "after every switchover, because a port could have more than 1 MiB"},
		{overridden, publicOrders, "overrides of all public services"},
	} {
		policy := &v1alpha1.ServicePolicy{Spec: *parsePolicy(t, c.policy)}
		first := fmt.Sprint(CheckSize(policy, nil, declared{units: []*v1alpha1.Unitization{c.units}}))
		if second := fmt.Sprint(CheckSize(c.units, nil, declared{policies: []*v1alpha1.ServicePolicy{policy}})); first != second || !strings.Contains(first, c.want) {
			t.Errorf("got %s and %s, want %q", first, second, c.want)
		}
		smaller := c.units.DeepCopy()
		smaller.Spec.Units = smaller.Spec.Units[1:]
		if errs := CheckSize(smaller, c.units, declared{}); len(errs) > 0 {
			t.Errorf("a unit can't be removed: %v", errs)
		}
	}
}

// An older server may have admitted it.
func TestAUnitizationWithTooManyCellsIsReported(t *testing.T) {
	suite.NoRace(t, "it renders routes of a megabyte")
	u := sized(v1alpha1.MaxShards, v1alpha1.MaxUnits, 5, 0)
	r := newFeed(t, hangzhou)
	r.export("orders", export{Cluster: "hz-a", Ports: []exportPort{{strings.Repeat("p", 63), 9000, "GRPC"}}})
	r.unitization("users", u.Spec)
	r.own("users", afterMoves(rand.New(rand.NewPCG(1, 1)), u, 1))
	r.render()
	if got := r.renderer.Problems(); len(got) != 1 || got[0].Reason != v1alpha1.ReasonNotServed || !strings.Contains(got[0].Message, "fewer than 5120 cells") {
		t.Errorf("got %v", got)
	}
}

func TestAServiceWithTooManyEndpointsIsServedWithAStableSample(t *testing.T) {
	suite.NoRace(t, "it renders endpoints of a megabyte")
	r := newFeed(t, hangzhou)
	served := func(remote int) (map[string]bool, int) {
		for slice := range 45 {
			e := export{Cluster: "hz-a", Source: fmt.Sprint("s", slice), Endpoints: hosts(100+slice, 1000, "")}
			if slice >= 30 {
				e.Cluster, e.Endpoints = "sh-a", e.Endpoints[:remote]
			}
			r.export("orders", e)
		}
		r.render()
		record, _ := r.log.Get(TypeEndpoint, "orders:grpc")
		all := message[*endpointv3.ClusterLoadAssignment](Resource{Body: record.Value})
		return addressesOf(all), len(all.GetEndpoints()[0].GetLbEndpoints())
	}
	before, near := served(1000)
	if got := r.renderer.Problems(); near != 30_000 || len(before) < 35_000 || len(got) != 1 || got[0].Reason != v1alpha1.ReasonPartlyServed {
		t.Errorf("got %d near endpoints, %d in all, and the problems %v", near, len(before), got)
	}
	after, _ := served(999)
	for address := range after {
		delete(before, address)
	}
	if len(before) > 15 {
		t.Errorf("15 endpoints went, and %d left the sample", len(before))
	}
	if all, _ := served(1); len(all) != 30_015 || len(r.renderer.Problems()) > 0 {
		t.Errorf("got %d endpoints, and the problems %v", len(all), r.renderer.Problems())
	}
}
