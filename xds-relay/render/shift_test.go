package render

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"pgregory.net/rapid"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/process/suite"
)

// steering returns the record of a shift that steers carts and orders, with these further fields.
func steering(fields string) string {
	return "{services: [{name: carts, steered: true, " + fields + "}, {name: orders, steered: true, " + fields + "}]}"
}

func TestAStepChangesOnlyRoutesAndNamesNoNewCluster(t *testing.T) {
	r := newFeed(t, hangzhou)
	r.export("orders", export{Cluster: "hz-a", Endpoints: hosts(1, 2, "")})
	r.export("orders", export{Cluster: "sh-a", Endpoints: hosts(3, 2, "")})
	r.shift(steering(""))
	r.render()
	routes := Name{TypeRoute, "orders:grpc"}
	for _, fields := range []string{"table: [{from: hz-a, to: {hz-a: 9999, sh-a: 1}}]", "drops: [{importance: 1, share: 10000}]", ""} {
		before := contents(r.log)
		r.shift(steering(fields))
		r.render()
		after := contents(r.log)
		was, is := Clusters(TypeRoute, []byte(before[routes])), Clusters(TypeRoute, []byte(after[routes]))
		if before[routes] == after[routes] || !slices.Equal(was, is) {
			t.Errorf("%q: the routes are unchanged, or name %v in place of %v", fields, is, was)
		}
		if before[routes] = after[routes]; !maps.Equal(before, after) {
			t.Errorf("%q changes more than the routes", fields)
		}
	}
}

func TestNoCallOfAClientFailsDuringAShift(t *testing.T) {
	r := newServed(t, hangzhou)
	r.export("carts", export{Cluster: "hz-a", Endpoints: []exportedHost{cellBackend(t, "hz-a")}})
	r.export("carts", export{Cluster: "sh-a", Endpoints: []exportedHost{cellBackend(t, "sh-a")}})
	r.render()
	conn := r.dial("xds:///carts")
	calls := startTraffic(conn, writePath, "0")
	defer calls.end()
	calls.until(t, "hz-a")
	// A client that gets the name of a cluster and its calls at once fails some (rule 23). So each step waits until the client has it.
	names := func(want bool) {
		for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
			if _, err := send(conn, noMethod); (status.Code(err) == codes.FailedPrecondition) == want {
				return
			}
		}
		t.Fatalf("the routes of the client name clusters in advance: %t", !want)
	}
	newCenter := func() { r.export("carts", export{Cluster: "sz-a", Endpoints: []exportedHost{cellBackend(t, "sz-a")}}) }
	for _, step := range []struct {
		change func()
		want   string
	}{
		{func() { r.shift(steering("")) }, "hz-a"},
		{func() { r.shift(steering("table: [{from: hz-a, to: {sh-a: 5000, sz-a: 5000}}]")) }, "sh-a"},
		{newCenter, "sz-a"},
		{func() { r.withdraw("carts", "sz-a") }, "sh-a"},
		{func() { r.shift(steering("")) }, "hz-a"},
		{func() { r.shift("") }, "hz-a"},
	} {
		step.change()
		r.render()
		names(r.service("carts").Shift != nil)
		for range 10 {
			calls.until(t, step.want)
		}
		if why := diverged(r); why != "" {
			t.Error(why)
		}
	}
	if got := calls.end(); !slices.Equal(got, []string{"hz-a", "sh-a", "sz-a"}) {
		t.Errorf("got the answers %v", calls.answered)
	}
}

// sharesOf returns the part of the calls that each cluster of a route gets.
func sharesOf(r *routev3.Route) map[string]float64 {
	shares, sum := map[string]float64{}, 0.0
	for _, c := range targetsOf(r.GetRoute()) {
		sum += float64(max(1, c.GetWeight().GetValue()))
	}
	for _, c := range targetsOf(r.GetRoute()) {
		shares[c.GetName()] += float64(max(1, c.GetWeight().GetValue())) / sum
	}
	return shares
}

func drawShift(t *rapid.T) *catalog.Shift {
	centers := rapid.SampledFrom([]string{"hz-a", "hz-b", "sh-a", "sh-b"})
	return &catalog.Shift{
		Name:  "sale",
		Table: map[string]map[string]int32{"*": rapid.MapOfN(centers, rapid.Int32Range(1, model.WholeShare), 1, 4).Draw(t, "row")},
		Drops: rapid.MapOf(rapid.Int32Range(1, 4), rapid.SampledFrom([]uint32{1, 10, 3333, model.WholeShare})).Draw(t, "drops"),
	}
}

func TestEachCallIsDroppedByItsImportanceAndTheRestFollowsTheRow(t *testing.T) {
	suite.SingleThreaded(t)
	w := newWorld(t)
	for i, center := range []string{"hz-a", "hz-b", "sh-a", "sh-b"} {
		w.export("orders", export{Cluster: center, Endpoints: hosts(i, 1, "")})
	}
	const check = "/grpc.health.v1.Health/Check"
	rapid.Check(t, func(t *rapid.T) {
		s, importance := *w.service("orders"), rapid.Int32Range(0, 4)
		ruled := rapid.SampledFrom([]string{readPath, check}).Draw(t, "the path of the route")
		s.Shift, s.Policy = drawShift(t), &v1alpha1.ServicePolicySpec{Importance: importance.Draw(t, "of the service"), Routes: []v1alpha1.Route{
			{Match: v1alpha1.RouteMatch{Path: &v1alpha1.PathMatch{Exact: ruled}}, Importance: importance.Draw(t, "of the route")},
		}}
		resources, err := Service(&s, hangzhou)
		if why := unresolved(resources); err != nil || why != "" {
			t.Fatal(err, why)
		}
		config := routesOf(resources)
		for _, path := range []string{readPath, writePath, check} {
			for _, header := range [][]string{nil, {"1"}, {"2"}, {"3"}, {"4"}, {"5"}, {"04"}, {"4", "4"}} {
				has := max(1, s.Policy.Importance)
				if own := s.Policy.Routes[0].Importance; path == ruled && own > 0 {
					has = own
				}
				if len(header) == 1 && slices.Contains([]string{"2", "3", "4"}, header[0]) {
					n, _ := strconv.Atoi(header[0])
					has = max(has, int32(n))
				}
				dropped, sum := float64(s.Shift.Drops[has])/model.WholeShare, 0.0
				if path == check {
					dropped = 0
				}
				want := map[string]float64{fmt.Sprint("orders:grpc|shed=", has): dropped}
				for _, weight := range s.Shift.Table["*"] {
					sum += float64(weight)
				}
				for center, weight := range s.Shift.Table["*"] {
					want["orders:grpc|@"+center] = (1 - dropped) * float64(weight) / sum
				}
				got := sharesOf(firstMatch(config, unitCall{path: path, importance: header}))
				for _, cluster := range slices.AppendSeq(slices.Collect(maps.Keys(got)), maps.Keys(want)) {
					if math.Abs(got[cluster]-want[cluster]) > 0.0005 || (got[cluster] == 0) != (want[cluster] == 0) {
						t.Fatalf("%s with the header %q: got %v, want %v", path, header, got, want)
					}
				}
			}
		}
	})
}

func TestAShiftKeepsEachCallInTheActiveCellsOfItsOwner(t *testing.T) {
	suite.SingleThreaded(t)
	rapid.Check(t, func(t *rapid.T) {
		plain := drawUnits(t)
		shifted := *plain
		shifted.Shift = drawShift(t)
		without, withoutErr := Service(plain, shanghai)
		with, withErr := Service(&shifted, shanghai)
		if why := unresolved(with); withoutErr != nil || withErr != nil || why != "" {
			t.Fatal(withoutErr, withErr, why)
		}
		before, after := routesOf(without), routesOf(with)
		for _, c := range callsOf(plain.Units) {
			was, is := firstMatch(before, c), firstMatch(after, c)
			if refuses(was) != refuses(is) {
				t.Fatalf("%s: got %v, but without the shift %v", c, is, was)
			}
			for cluster := range sharesOf(is) {
				if cluster == was.GetRoute().GetCluster() || cluster == "orders:grpc|shed=1" {
					continue
				}
				shard, _ := strconv.Atoi(strings.Join(c.shard, "")) // with one shard, any header means 0
				at := slices.IndexFunc(plain.Units.Ranges, func(r catalog.Range) bool { return shard <= r.To || plain.Units.Shards == 1 })
				if !slices.Contains(plain.Units.Ranges[at].Cells, strings.TrimPrefix(cluster, "orders:grpc/")) {
					t.Fatalf("%s goes to %s, which is not active", c, cluster)
				}
			}
		}
	})
}

func TestAHealthCheckIsNotDroppedByARouteWithARegularExpression(t *testing.T) {
	for expression, want := range map[string]int{"/shop.*": 0, ".*/Check": 1, "/.*": 3} {
		match := hangzhou.narrow(anyPath(), v1alpha1.RouteMatch{Path: &v1alpha1.PathMatch{Regex: expression}})[0]
		if got := onlyHealthChecks(match); len(got) != want {
			t.Errorf("%s: got %v, want %d paths", expression, got, want)
		}
	}
}

func TestRoutesThatAShiftMakesTooLargeAreRenderedWithoutIt(t *testing.T) {
	suite.NoRace(t, "it renders routes of a megabyte")
	long, split := strings.Repeat("v", 60), ""
	for i := range 8 {
		split += fmt.Sprintf("{version: %s%d, weight: 1},", long, i)
	}
	for want, test := range map[string]struct {
		centers int
		fields  string
	}{
		"no calls are dropped":         {10, "drops: [{importance: 2, share: 1}, {importance: 3, share: 1}, {importance: 4, share: 1}]"},
		"TrafficShift sale is ignored": {40, ""},
	} {
		w, row := newWorld(t), ""
		r, update := follow(t, w)
		for i := range test.centers {
			center, endpoints := fmt.Sprint(long, i), hosts(i, 8, "")
			for j := range endpoints {
				endpoints[j].Labels = map[string]string{"version": fmt.Sprint(long, j)}
			}
			w.declare("Center", center, &v1alpha1.Center{Spec: v1alpha1.CenterSpec{Region: "any"}})
			w.declare("Cluster", center, &v1alpha1.Cluster{Spec: v1alpha1.ClusterSpec{Center: center}})
			w.export("orders", export{Cluster: center, Endpoints: endpoints})
			row += center + ": 1,"
		}
		w.policy(*parsePolicy(t, "failover: [{scope: Center}], split: ["+split+"], routes: ["+strings.Repeat("{match: {path: {prefix: /a}}}, ", 16)+"]"))
		w.shift(steering("table: [{from: hz-a, to: {" + row + "}}], " + test.fields))
		update()
		for _, p := range r.Problems() {
			if _, name := reason.OfRelayProblem(p.Message); p.IgnoredShift != name {
				t.Errorf("got the ignored shift %q, but released servers read %q", p.IgnoredShift, name)
			}
		}
		if got := fmt.Sprint(r.Refused()); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}
