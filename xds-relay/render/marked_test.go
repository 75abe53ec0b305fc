package render

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/xds-relay/internal/sample"
)

// loadTest commits the record of a running test. Without a chain, it removes the record.
func (w *world) loadTest(chain ...string) {
	change := feed.Change{Kind: model.KindMarking, Key: "sale"}
	if len(chain) > 0 {
		change.Value = encoded(w.t, &modelpb.Marking{Name: "sale", CredentialSha256: mark.Hash(""), Services: chain, State: modelpb.MarkingState_MARKING_STATE_RUNNING})
	}
	w.commit(feed.IntentID, change)
}

func takesMarked(r *routev3.Route) bool {
	return slices.ContainsFunc(r.GetMatch().GetHeaders(), func(h *routev3.HeaderMatcher) bool { return h.GetName() == mark.Header })
}

func TestALoadTestOnlyAddsTwinsInEveryGoldenScenario(t *testing.T) {
	inputs, _ := filepath.Glob("testdata/in/*.yaml")
	twins := 0
	for _, input := range inputs {
		t.Run(filepath.Base(input), func(t *testing.T) {
			s := parseScenario(t, readFile(t, input))
			w, last := s.enact(t), map[string]rendering{}
			renderAll := func() map[Name]Resource {
				all := map[Name]Resource{}
				for _, name := range w.catalog.Names() {
					now, err := render(last[name], w.service(name), s.view())
					if last[name] = now; err != nil {
						t.Fatal(err)
					}
					for _, r := range now.all() {
						all[Name{r.Type, r.Name}] = r
					}
				}
				return all
			}
			before, names := renderAll(), w.catalog.Names()
			for _, chain := range [][]string{names, names[:len(names)/2], names[len(names)/2:], nil} {
				w.loadTest(chain...)
				now := renderAll()
				for name, was := range before {
					if name.Type == TypeRoute && chain != nil {
						expectSameRealRoutes(t, was, now[name])
					} else if !bytes.Equal(was.Body, now[name].Body) {
						t.Errorf("with the chain %q, %v has changed", chain, name)
					}
				}
				for name, r := range now {
					for _, need := range r.Needs {
						if strings.Contains(need.Name, twinInfix) && now[need].Body == nil {
							t.Errorf("with the chain %q, %v needs %v, which is missing", chain, name, need)
						}
					}
					if before[name].Body == nil {
						twins++
						expectTwin(t, w, before[Name{name.Type, strings.Replace(name.Name, twinInfix, "", 1)}], r)
					}
				}
				if chain == nil && len(now) != len(before) {
					t.Errorf("got %d resources after the test, want %d", len(now), len(before))
				}
			}
		})
	}
	if twins == 0 {
		t.Error("no scenario has twins")
	}
}

func expectTwin(t *testing.T, w *world, of, twin Resource) {
	t.Helper()
	want, wantKnown := CalledBy(of.Name, w.catalog)
	got, known := CalledBy(twin.Name, w.catalog)
	if want.Marked = true; known != wantKnown || known && got != want {
		t.Errorf("%s is reported as %+v, want %+v", twin.Name, got, want)
	}
	if err := validateResource(twin); err != nil {
		t.Errorf("%s: %v", twin.Name, err)
	}
	if endpoints, ok := unpack(t, of).(*endpointv3.ClusterLoadAssignment); ok {
		if endpoints.ClusterName = twin.Name; !proto.Equal(endpoints, unpack(t, twin)) {
			t.Errorf("%s has other endpoints than %s", twin.Name, of.Name)
		}
	}
}

func expectSameRealRoutes(t *testing.T, before, now Resource) {
	t.Helper()
	list := func(r Resource) []*routev3.Route {
		return routesIn(unpack(t, r).(*routev3.RouteConfiguration).GetVirtualHosts()[0])
	}
	if !slices.EqualFunc(list(before), slices.DeleteFunc(list(now), takesMarked), func(a, b *routev3.Route) bool { return proto.Equal(a, b) }) {
		t.Errorf("the routes of real calls to %s have changed", now.Name)
	}
	for _, r := range list(now) {
		if !takesMarked(r) || r.GetTypedPerFilterConfig()[filterFault] != nil {
			continue
		}
		shared := slices.ContainsFunc(targetsOf(r.GetRoute()), func(c *routev3.WeightedCluster_ClusterWeight) bool {
			return c.GetName() != nowhere && !strings.Contains(c.GetName(), twinInfix)
		})
		if shared || len(r.GetRoute().GetRequestMirrorPolicies()) > 0 || r.GetName() != "" && !strings.Contains(r.GetName(), twinInfix) {
			t.Errorf("marked calls reach a cluster of real ones by %v", r)
		}
	}
}

func TestWithReservedKeysALoadTestChangesOnlyItsChain(t *testing.T) {
	w, spec := newWorld(t), users("orders")
	for _, name := range []string{"orders", "mail"} {
		w.export(name, export{Cluster: "hz-a", Endpoints: hosts(1, 1, "")})
	}
	spec.ReservedKeys = &v1alpha1.ReservedKeys{Prefix: "99", Length: 8}
	w.unitization("users", spec)
	w.news()
	for _, chain := range [][]string{{"orders"}, nil} {
		w.loadTest(chain...)
		if got := w.news(); !slices.Equal(got, []string{"orders"}) {
			t.Errorf("with the chain %q: %q have changed, want only orders", chain, got)
		}
	}
}

func TestTheTwinOfASampledAssignmentIsSampled(t *testing.T) {
	w := newWorld(t)
	w.export("orders", export{Cluster: "hz-a", Endpoints: hosts(1, 100, "")})
	w.policy(v1alpha1.ServicePolicySpec{Service: "orders", EndpointsPerCaller: 20})
	w.loadTest("orders")
	now, err := render(rendering{}, w.service("orders"), View{Class: ClassGRPC, Region: "hangzhou", Center: "hz-a", Samples: true})
	if err != nil || sample.Read(now.twinAssignments[0].Body) == nil {
		t.Fatalf("the twin isn't sampled (%v)", err)
	}
	expectTwin(t, w, now.assignments[0], now.twinAssignments[0])
}

func TestRoutesThatAreTooLargeRefuseTheLoadTestFirst(t *testing.T) {
	suite.NoRace(t, "it renders routes of a megabyte")
	view := View{Class: ClassGateway, Region: "hangzhou", Center: "hz-a"}
	for lanes := 1; lanes <= maxLanes; lanes += 1 + lanes/2 {
		u := sized(10000, 20, 2, 0)
		w := boundWorld(t, u, lanes)
		w.policy(*parsePolicy(t, publicOrders))
		w.own("users", afterMoves(rand.New(rand.NewPCG(1, 1)), u, 4))
		before, _ := render(rendering{}, w.service("orders"), view)
		w.loadTest("orders")
		now, err := render(before, w.service("orders"), view)
		if err != nil {
			t.Fatal(err)
		}
		if expectSameRealRoutes(t, before.routes[0], now.routes[0]); strings.HasPrefix(now.reduced, "the calls of the load test are refused, because") {
			if !now.loadTestRefused {
				t.Error("only the message says that the load test is refused")
			}
			return
		}
	}
	t.Error("no routes left out only the load test")
}
