package sample

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// marked returns an assignment with localities of the given sizes. Each priority has two.
func marked(t testing.TB, limits Limits, sizes ...int) []byte {
	whole := &endpointv3.ClusterLoadAssignment{ClusterName: "orders:grpc"}
	for i, size := range sizes {
		l := &endpointv3.LocalityLbEndpoints{Priority: uint32(i / 2), LoadBalancingWeight: wrapperspb.UInt32(uint32(size))}
		for n := range size {
			l.LbEndpoints = append(l.LbEndpoints, &endpointv3.LbEndpoint{HostIdentifier: &endpointv3.LbEndpoint_EndpointName{EndpointName: fmt.Sprint(n)}})
		}
		whole.Endpoints = append(whole.Endpoints, l)
	}
	packed, packErr := anypb.New(whole)
	body, err := proto.Marshal(packed)
	if err := errors.Join(packErr, err); err != nil {
		t.Fatal(err)
	}
	return Mark(body, limits)
}

// endpointsIn returns the endpoints of each locality, and checks that the rest of the assignment is unchanged.
func endpointsIn(t *testing.T, body []byte, sizes ...int) (all []map[string]bool) {
	t.Helper()
	packed, got := &anypb.Any{}, &endpointv3.ClusterLoadAssignment{}
	err := errors.Join(proto.Unmarshal(body, packed), packed.UnmarshalTo(got))
	if err != nil || got.GetClusterName() != "orders:grpc" || len(got.GetEndpoints()) != len(sizes) || Read(body) != nil {
		t.Fatalf("got %v, %v", got, err)
	}
	for i, l := range got.GetEndpoints() {
		names := map[string]bool{}
		for _, e := range l.GetLbEndpoints() {
			names[e.GetEndpointName()] = true
		}
		if len(names) != len(l.GetLbEndpoints()) || len(names) < min(sizes[i], minEndpoints) ||
			int(l.GetPriority()) != i/2 || int(l.GetLoadBalancingWeight().GetValue()) != sizes[i] {
			t.Fatalf("locality %d of %v: got %v", i, sizes, l)
		}
		all = append(all, names)
	}
	return all
}

func TestAnyNumberOfEqualCallersLoadsEachLocalityEvenly(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 200 {
		var sizes []int
		var loads []map[string]float64
		for range 1 + random.IntN(5) {
			sizes, loads = append(sizes, 1+random.IntN(2<<random.IntN(12))), append(loads, map[string]float64{})
		}
		limits, tight := Limits{Wanted: 100 * random.Uint32N(6), Bytes: 1 << 20}, round%2 == 0
		if tight {
			limits.Bytes, limits.Endpoints = 2500+random.Uint32N(5000), 300*random.Uint32N(3)
		}
		a, callers := Read(marked(t, limits, sizes...)), 1+random.IntN(40)
		for i := range callers {
			body := a.Sample(a.Key(SeatOf(i, callers, a.GroupSize(0)), random.Uint64()))
			if len(body) > int(limits.Bytes) {
				t.Fatalf("%v within %+v: got %d bytes", sizes, limits, len(body))
			}
			for l, names := range endpointsIn(t, body, sizes...) {
				for name := range names {
					loads[l][name] += 1 / float64(len(names))
				}
			}
		}
		for l, load := range loads {
			if tight && (l >= 2 || callers < a.Covering()) {
				continue
			}
			if all := slices.Collect(maps.Values(load)); len(all) != sizes[l] || slices.Max(all) > 1.0501*slices.Min(all) {
				t.Fatalf("%d callers, locality %d of %v within %+v: %d endpoints have loads from %v to %v",
					callers, l, sizes, limits, len(all), slices.Min(all), slices.Max(all))
			}
		}
	}
}

func TestOneMoreEndpointHardlyChangesSamples(t *testing.T) {
	limits := Limits{Wanted: 100, Bytes: 1 << 20}
	before, after := Read(marked(t, limits, 1000)), Read(marked(t, limits, 1001))
	size := before.GroupSize(0)
	for i := range 30 {
		had := endpointsIn(t, before.Sample(before.Key(SeatOf(i, 30, size), 0)), 1000)[0]
		has := endpointsIn(t, after.Sample(after.Key(SeatOf(i, 30, after.GroupSize(size)), 0)), 1001)[0]
		if maps.DeleteFunc(had, func(name string, _ bool) bool { return has[name] }); len(had) > 1 {
			t.Errorf("caller %d loses %d endpoints, want at most 1", i, len(had))
		}
	}
}

func TestALoneCallerGetsTheWholeFirstPriorityIfThatFits(t *testing.T) {
	a := Read(marked(t, Limits{Bytes: 10_000}, 500, 500, 9000))
	if got := endpointsIn(t, a.Sample(a.Key(Seat{0, 1}, 7)), 500, 500, 9000); len(got[0])+len(got[1]) != 1000 {
		t.Errorf("got %d and %d endpoints, want 500 each", len(got[0]), len(got[1]))
	}
}

func FuzzRead(f *testing.F) {
	f.Add(marked(f, Limits{Wanted: 10, Bytes: 700}, 200, 1, 3))
	f.Add(marked(f, Limits{Bytes: 10}, 1))
	f.Fuzz(func(t *testing.T, body []byte) {
		if a := Read(body); a != nil {
			if got := a.Sample(a.Key(SeatOf(2, 3, a.GroupSize(0)), 5)); len(got) > len(body) {
				t.Errorf("a sample of %d bytes has %d", len(body), len(got))
			}
		}
	})
}
