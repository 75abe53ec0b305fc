package sidecar

import (
	"testing"

	cds "github.com/envoyproxy/go-control-plane/envoy/service/cluster/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"

	"pentad.dev/pentad/process/loopback"
)

func TestAStreamForOneTypeIsForwarded(t *testing.T) {
	address := loopback.Address(t)
	p := newPlace(t, address)
	p.relay("relay-1", address, cluster("orders", "good"))
	p.sidecar()
	stream, err := cds.NewClusterDiscoveryServiceClient(p.dial(p.socket())).StreamClusters(t.Context())
	if err == nil {
		err = stream.Send(&discovery.DiscoveryRequest{})
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, err := stream.Recv(); len(got.GetResources()) != 1 {
		t.Errorf("got %v, %v, want one cluster", got, err)
	}
}
