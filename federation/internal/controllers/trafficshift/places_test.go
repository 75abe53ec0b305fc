package trafficshift

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/unitization/shift"
)

// callers are in the centers a and b of one region, and in c of another one.
var callers = []tiers.From{{Region: "east", Center: "a"}, {Region: "east", Center: "b"}, {Region: "south", Center: "c"}}

// exported returns a service with some instances in each center. Each center has one cluster with the same name.
func exported(t *testing.T, policy v1alpha1.ServicePolicySpec, silent string, instances ...int) *catalog.Service {
	t.Helper()
	record := func(kind, key string) func([]byte, error) *feed.Record {
		return func(value []byte, err error) *feed.Record {
			if err != nil {
				t.Fatal(err)
			}
			return &feed.Record{Kind: kind, Key: key, Value: value}
		}
	}
	c := catalog.New()
	policy.Service = "orders"
	declared := []*feed.Record{record(v1alpha1.KindServicePolicy, "orders")(json.Marshal(v1alpha1.ServicePolicy{Spec: policy}))}
	for i, at := range callers {
		meta := metav1.ObjectMeta{Name: at.Center}
		declared = append(declared,
			record(v1alpha1.KindCenter, at.Center)(json.Marshal(v1alpha1.Center{ObjectMeta: meta, Spec: v1alpha1.CenterSpec{Region: at.Region}})),
			record(v1alpha1.KindCluster, at.Center)(json.Marshal(v1alpha1.Cluster{ObjectMeta: meta, Spec: v1alpha1.ClusterSpec{Center: at.Center}})))
		slice := &modelpb.EndpointSlice{Service: "orders", PortNames: []string{"grpc"}}
		for n := range instances[i] {
			slice.Endpoints = append(slice.Endpoints, &modelpb.Endpoint{Address: fmt.Sprintf("10.0.%d.%d", i, n+1), Ports: []uint32{9000}})
		}
		c.Apply(model.FeedID(at.Center, "vm"), feed.Batch{Reset: true, Records: []*feed.Record{
			record(model.KindService, "orders")(model.Encode(&modelpb.Service{Name: "orders", Ports: []*modelpb.Port{{Name: "grpc", Number: 9000}}})),
			record(model.KindEndpointSlice, "orders/0")(model.Encode(slice)),
		}})
		c.SetSilent(at.Center, at.Center == silent)
	}
	c.Apply(feed.IntentID, feed.Batch{Reset: true, Records: declared})
	s, _ := c.Service("orders")
	return s
}

func TestPlacesFollowTheRulesOfRelays(t *testing.T) {
	for _, c := range []struct {
		name    string
		service *catalog.Service
		// fromA is where the callers of a go, and readyInA is what a shift may count on there.
		fromA    shift.Amounts
		readyInA int
	}{
		{"own center", exported(t, v1alpha1.ServicePolicySpec{}, "", 2, 3, 1), shift.Amounts{"a": 1}, 2},
		{"no instance", exported(t, v1alpha1.ServicePolicySpec{}, "", 0, 3, 1), shift.Amounts{"b": 1}, 0},
		{"silent", exported(t, v1alpha1.ServicePolicySpec{}, "a", 2, 3, 1), shift.Amounts{"b": 1}, 0},
		{"weights", exported(t, v1alpha1.ServicePolicySpec{Weights: map[string]int32{"a": 1, "c": 3}}, "", 2, 3, 1), shift.Amounts{"a": 0.25, "c": 0.75}, 2},
		{
			"left out by the failover", exported(t, v1alpha1.ServicePolicySpec{Failover: []v1alpha1.FailoverTier{{Centers: []string{"b", "c"}}}}, "", 2, 3, 1),
			shift.Amounts{"b": 0.75, "c": 0.25}, 0,
		},
		{"not exported", nil, nil, 0},
	} {
		got := placesOf(c.service, callers)
		for _, at := range callers {
			if math.Abs(got.usual["a"][at.Center]-c.fromA[at.Center]) > 1e-3 || got.centers["a"].Ready != c.readyInA {
				t.Errorf("%s: got %v and %d ready, want %v and %d", c.name, got.usual["a"], got.centers["a"].Ready, c.fromA, c.readyInA)
			}
		}
	}
}
