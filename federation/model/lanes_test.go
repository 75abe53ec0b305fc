package model

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

func TestTheLabelOfLanesIsThatOfTheAPI(t *testing.T) {
	if LabelLane != v1alpha1.LabelLane {
		t.Errorf("got %q, want %q", LabelLane, v1alpha1.LabelLane)
	}
}

func TestOnlyBuildsThatKnowLanesSeeTheirEndpoints(t *testing.T) {
	labelled := func(address, key, value string) *modelpb.Endpoint {
		return &modelpb.Endpoint{Address: address, Ports: []uint32{80}, Details: &modelpb.EndpointDetails{Labels: map[string]string{key: value}}}
	}
	value := must(t, &modelpb.EndpointSlice{Service: "orders", PortNames: []string{"http"}, Endpoints: []*modelpb.Endpoint{
		labelled("10.0.0.1", LabelLane, "blue"), labelled("10.0.0.2", "version", "v1"), labelled("10.0.0.3", LabelLane, ""),
	}})
	addresses := func(s *modelpb.EndpointSlice) (all []string) {
		for _, e := range s.GetEndpoints() {
			all = append(all, e.GetAddress())
		}
		return all
	}
	normal := []string{"10.0.0.2", "10.0.0.3"}
	for level, want := range map[uint32][]string{DetailsLevel - 1: normal, DetailsLevel: append(normal, "10.0.0.1")} {
		trimmed, err := Trim(level, KindEndpointSlice, value)
		if err != nil {
			t.Fatal(err)
		}
		old := &modelpb.EndpointSlice{}
		if err := proto.Unmarshal(trimmed, old); err != nil || !slices.Equal(addresses(old), normal) {
			t.Errorf("at level %d an older build reads %v, %v, want %v", level, addresses(old), err, normal)
		}
		if got, err := DecodeEndpointSlice("orders/0", trimmed); err != nil || !slices.Equal(addresses(got), want) {
			t.Errorf("at level %d this build reads %v, %v, want %v", level, addresses(got), err, want)
		}
	}
}
