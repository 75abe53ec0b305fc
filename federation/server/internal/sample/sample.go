// Package sample makes records for the tests and benchmarks of a server.
package sample

import (
	"fmt"
	"testing"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// SixEndpoints returns the records of one service in one cluster.
func SixEndpoints(t testing.TB, cluster, service, version int) []feed.Change {
	encoded := func(value []byte, err error) []byte {
		if err != nil {
			t.Fatal(err)
		}
		return value
	}

	name := fmt.Sprintf("service-%d.shop", service)
	slice := &modelpb.EndpointSlice{Service: name, PortNames: []string{"grpc"}}
	for i := range 6 {
		slice.Endpoints = append(slice.Endpoints, &modelpb.Endpoint{
			Address: fmt.Sprintf("10.%d.%d.%d", service/250, service%250, 1+6*cluster+i), Ports: []uint32{uint32(9000 + version%1000)},
			State: modelpb.EndpointState_ENDPOINT_STATE_READY, Weight: 1,
		})
	}
	ports := []*modelpb.Port{{Name: "grpc", Number: 9000, Protocol: modelpb.Protocol_PROTOCOL_GRPC}}
	return []feed.Change{
		{Kind: model.KindService, Key: name, Value: encoded(model.Encode(&modelpb.Service{Name: name, Ports: ports}))},
		{Kind: model.KindEndpointSlice, Key: name + "/0", Value: encoded(model.Encode(slice))},
	}
}
