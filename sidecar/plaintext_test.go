package sidecar

import (
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"

	"pentad.dev/pentad/process/loopback"
)

func TestOnlyDataPlanesWithACertificateGetTLSFromRelaysAndFromDisk(t *testing.T) {
	secured := func(name, server string) *clusterv3.Cluster {
		return &clusterv3.Cluster{Name: name, TransportSocket: &corev3.TransportSocket{
			ConfigType: &corev3.TransportSocket_TypedConfig{TypedConfig: &anypb.Any{Value: []byte(server)}},
		}}
	}
	address := loopback.Address(t)
	p := newPlace(t, address)
	_, stop := p.relay("relay-1", address, secured("orders", "spiffe://pentad.test/workload/orders"), secured("other", "spiffe://cluster.local/ns/shop"))
	p.sidecar()
	files, err := structpb.NewStruct(map[string]any{"pentad.dev": map[string]any{"certificates": map[string]any{"cert": "a", "key": "b", "ca": "c"}}})
	if err != nil {
		t.Fatal(err)
	}
	for _, from := range []string{"a relay", "disk"} {
		for _, c := range []struct {
			name     string
			metadata *structpb.Struct
			want     bool
		}{{"orders", files, true}, {"orders", nil, false}, {"other", nil, true}} {
			stream, err := discovery.NewAggregatedDiscoveryServiceClient(p.dial(p.socket())).StreamAggregatedResources(t.Context(), grpc.WaitForReady(true))
			if err != nil {
				t.Fatal(err)
			}
			d := &dataPlane{p, stream, c.name}
			d.request(&discovery.DiscoveryRequest{Node: &corev3.Node{UserAgentName: "gRPC Python", Metadata: c.metadata}})
			answer, _ := d.receive()
			got := &clusterv3.Cluster{}
			if err := answer.GetResources()[0].UnmarshalTo(got); err != nil || (got.GetTransportSocket() != nil) != c.want {
				t.Errorf("from %s, with the metadata %v: got %v, %v, want TLS: %t", from, c.metadata, got, err, c.want)
			}
			d.accept(answer)
			_ = d.CloseSend()
			_ = d.ends()
		}
		stop()
	}
}
