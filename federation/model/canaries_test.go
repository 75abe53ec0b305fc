package model

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/model/modelpb"
)

func TestOlderBuildsSeeNoEndpointOfACanary(t *testing.T) {
	pod := func(address, track string) *modelpb.Endpoint {
		labels := map[string]string{LabelTrack: track, LabelApplication: "shop"}
		return &modelpb.Endpoint{Address: address, Ports: []uint32{80}, Details: &modelpb.EndpointDetails{Labels: labels}}
	}
	value := must(t, &modelpb.EndpointSlice{
		Service: "orders", PortNames: []string{"http"}, Endpoints: []*modelpb.Endpoint{pod("10.0.0.1", "canary"), pod("10.0.0.2", "stable")},
	})
	for level, want := range map[uint32]int{3: 1, 4: 2, 5: 2} {
		trimmed, err := Trim(level, KindEndpointSlice, value)
		if err != nil {
			t.Fatal(err)
		}
		old := &modelpb.EndpointSlice{}
		if err := proto.Unmarshal(trimmed, old); err != nil || len(old.GetEndpoints())+len(old.GetLaneEndpoints()) != 1 || old.GetEndpoints()[0].GetAddress() != "10.0.0.2" {
			t.Errorf("at level %d an older build reads %v (%v)", level, old, err)
		}
		if got, err := DecodeEndpointSlice("orders/0", trimmed); err != nil || len(got.GetEndpoints()) != want {
			t.Errorf("at level %d this build reads %v (%v), want %d endpoints", level, got, err, want)
		}
	}
}
