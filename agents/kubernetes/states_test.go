package kubernetes

import (
	"maps"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// The states are those that decoding the whole record gives.
func FuzzStatesIn(f *testing.F) {
	for _, s := range []*modelpb.EndpointSlice{{}, {
		Service: "orders.shop", PortNames: []string{"grpc", "http"}, Unit: "east", Origin: []string{"a/b/c"},
		Endpoints: []*modelpb.Endpoint{
			{Address: "10.0.0.1", Ports: []uint32{9000, 80}, Weight: 3, Details: &modelpb.EndpointDetails{Zone: "hz-a-1", Labels: map[string]string{"a": "b"}}},
			{Address: "10.0.0.2", Ports: []uint32{9000, 80}, State: modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY},
			{Address: "fd00::7", State: modelpb.EndpointState_ENDPOINT_STATE_DRAINING},
		},
		LaneEndpoints: []*modelpb.Endpoint{{Address: "10.0.0.3", Ports: []uint32{9000, 80}, State: modelpb.EndpointState_ENDPOINT_STATE_DRAINING}},
	}} {
		record, err := model.Encode(s)
		check(f, err)
		f.Add(record)
	}
	f.Fuzz(func(t *testing.T, record []byte) {
		statesIn(record) // must not panic, whatever it gets
		message := &modelpb.EndpointSlice{}
		if (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(record, message) != nil {
			return
		}
		record, err := model.Encode(message)
		check(t, err)
		got, want := statesIn(record), map[string]modelpb.EndpointState{}
		for _, e := range slices.Concat(message.GetEndpoints(), message.GetLaneEndpoints()) {
			want[e.GetAddress()] = e.GetState()
		}
		if !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
