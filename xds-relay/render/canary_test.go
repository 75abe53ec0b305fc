package render

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"pgregory.net/rapid"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/suite"
)

// firstPriority sums the weights in the first priority by cluster: those outside a cutover's registry, and those of canaries.
func firstPriority(r Resource) (outside, canaries map[string]float64) {
	outside, canaries = map[string]float64{}, map[string]float64{}
	for _, l := range message[*endpointv3.ClusterLoadAssignment](r).GetEndpoints() {
		if name := l.GetLocality().GetSubZone(); l.GetPriority() == 0 && !strings.Contains(name, registryMark) {
			cluster, canary := TrackOf(name)
			outside[cluster] += float64(l.GetLoadBalancingWeight().GetValue())
			if canary {
				canaries[cluster] += float64(l.GetLoadBalancingWeight().GetValue())
			}
		}
	}
	return outside, canaries
}

// drawCanaries adds up to three canary pods beside each ready endpoint, and one that isn't ready.
func drawCanaries(t *rapid.T, s scenario) scenario {
	s.Exports, s.Canaries = slices.Clone(s.Exports), application.Weights{}
	for i, e := range s.Exports {
		if _, inside := s.Cutovers[e.Source]; inside {
			continue
		}
		s.Canaries[e.Cluster] = rapid.SampledFrom([]int32{0, 1, 5, 50, 99, 100}).Draw(t, "percent")
		for j, h := range e.Endpoints {
			if h.State != "" {
				continue
			}
			labels := map[string]string{application.TrackLabel: application.Canary, application.NameLabel: "shop"}
			maps.Copy(labels, h.Labels)
			for k, state := range []string{"Unhealthy", "", "", ""}[:rapid.IntRange(2, 4).Draw(t, "pods")] {
				pod := exportedHost{Address: fmt.Sprintf("10.%d.%d.%d", 200+i, j, k+1), Ports: h.Ports, State: state, Labels: labels}
				s.Exports[i].Endpoints = append(slices.Clip(s.Exports[i].Endpoints), pod)
			}
		}
	}
	return s
}

func TestACanaryTakesItsPercentageAndChangesNothingElse(t *testing.T) {
	suite.SingleThreaded(t)
	var all []scenario
	for _, name := range strings.Fields("spill spill-three center-down silent lost weights split-envoy lanes-grpc centers-grpc access-grpc outliers-envoy " +
		"units-split-grpc units-cells shift-weights-envoy shift-units-grpc cutover-grpc cutover-done-envoy networks-gateway mosn-tiers") {
		all = append(all, parseScenario(t, readFile(t, filepath.Join("testdata", "in", name+".yaml"))))
	}
	rapid.Check(t, func(r *rapid.T) {
		plain := all[rapid.IntRange(0, len(all)-1).Draw(r, "scenario")]
		s, v := drawCanaries(r, plain), plain.view()
		before, beforeErr := Service(plain.enact(t).service(s.Service), v)
		after, err := Service(s.enact(t).service(s.Service), v)
		if err != nil || beforeErr != nil || len(after) != len(before) {
			r.Fatalf("got %d resources, want %d (%v, %v)", len(after), len(before), err, beforeErr)
		}
		for i, got := range after {
			if got.Type != TypeEndpoint || v.Class == ClassMOSN || v.Class == ClassNetworkGateway || strings.Contains(got.Name, "|shed") {
				if !bytes.Equal(got.Body, before[i].Body) {
					r.Fatalf("%s %s has changed", got.Type, got.Name)
				}
				continue
			}
			if why := malformed(message[*endpointv3.ClusterLoadAssignment](got)); why != "" {
				r.Fatalf("%s: %s", got.Name, why)
			}
			was, _ := firstPriority(before[i])
			outside, canaries := firstPriority(got)
			for cluster, percent := range s.Canaries {
				if math.Abs(outside[cluster]-was[cluster]) > 2 || math.Abs(canaries[cluster]-was[cluster]*float64(percent)/100) > 0.5 {
					r.Fatalf("%s in %s: the canary has %g of %g, want %d %% of %g", got.Name, cluster, canaries[cluster], outside[cluster], percent, was[cluster])
				}
			}
		}
	})
}

func TestACanaryFollowsItsRecordAndGetsNothingWithoutOne(t *testing.T) {
	s := parseScenario(t, readFile(t, "testdata/in/canary-grpc.yaml"))
	w := s.enact(t)
	expect := func(what string, want float64) {
		t.Helper()
		all, err := Service(w.service("orders"), s.view())
		if news := w.news(); err != nil || len(news) != 1 {
			t.Fatalf("%s: got the changed services %v (%v)", what, news, err)
		}
		var got float64
		for _, r := range all {
			if r.Type == TypeEndpoint {
				_, canaries := firstPriority(r)
				got = max(got, 100*canaries["hz-a"]/wholeLoad)
			}
		}
		if got != want {
			t.Errorf("%s: the canary gets %g %%, want %g %%", what, got, want)
		}
	}
	expect("at first", 5)
	w.commit(feed.IntentID, feed.Change{Kind: application.KindWeights, Key: "shop"})
	expect("without a record", 0)
	w.declare(application.KindWeights, "shop", application.Weights{"hz-a": 25})
	expect("with a new record", 25)
	w.policy(v1alpha1.ServicePolicySpec{Service: "orders", Split: []v1alpha1.Subset{{Labels: map[string]string{application.TrackLabel: application.Canary}}}})
	expect("with a subset that only the canary matches", 25)
}
