package sidecar

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/xds-relay/serve"
)

// said describes what a client accepted: "+name" for a resource, "-name" for a removed one.
func said(a *answer) string {
	if a == nil {
		return "nothing"
	}
	var all []string
	for _, c := range a.changes {
		sign := "+"
		if c.Value == nil {
			sign = "-"
		}
		all = append(all, sign+c.Key)
	}
	if a.whole {
		all = append(all, "and no others")
	}
	return strings.Join(all, " ")
}

func TestOnlyWhatAClientAcceptsIsRecorded(t *testing.T) {
	suite.SingleThreaded(t)
	send := func(r *record, nonce string, names ...string) {
		a := &discovery.DiscoveryResponse{TypeUrl: serve.ClusterType, Nonce: nonce}
		for _, name := range names {
			encoded, err := anypb.New(&clusterv3.Cluster{Name: name})
			if err != nil {
				t.Fatal(err)
			}
			a.Resources = append(a.Resources, encoded)
		}
		r.answer(a)
	}
	no := &rpcstatus.Status{Message: "no"}
	for name, c := range map[string]struct {
		names []string
		nonce string
		error *rpcstatus.Status
		want  string
	}{
		"by name":        {[]string{"a"}, "1", nil, "+a"},
		"everything":     {nil, "1", nil, "+a and no others"},
		"everything (*)": {[]string{"*"}, "1", nil, "+a and no others"},
		"refused":        {[]string{"a"}, "1", no, "nothing"},
		"other nonce":    {[]string{"a"}, "0", nil, "nothing"},
		"the second one": {[]string{"a"}, "2", nil, "+b"},
	} {
		r := newRecord()
		if got := r.request(&discovery.DiscoveryRequest{TypeUrl: serve.ClusterType, ResourceNames: c.names}); got != nil {
			t.Errorf("%s: the first request accepts %s", name, said(got))
		}
		send(r, "1", "a")
		send(r, "2", "b")
		q := &discovery.DiscoveryRequest{TypeUrl: serve.ClusterType, ResourceNames: c.names, ResponseNonce: c.nonce, ErrorDetail: c.error}
		if got := said(r.request(q)); got != c.want {
			t.Errorf("%s: accepted %q, want %q", name, got, c.want)
		}
	}
}

func TestADeltaClientAcceptsChangesAndRemovals(t *testing.T) {
	suite.SingleThreaded(t)
	r := newRecord()
	r.requestDelta(&discovery.DeltaDiscoveryRequest{TypeUrl: serve.ClusterType})
	r.requestDelta(&discovery.DeltaDiscoveryRequest{TypeUrl: serve.EndpointType, ResourceNamesSubscribe: []string{"a", "b"}})
	r.requestDelta(&discovery.DeltaDiscoveryRequest{TypeUrl: serve.EndpointType, ResourceNamesUnsubscribe: []string{"b"}})
	r.answerDelta(&discovery.DeltaDiscoveryResponse{
		TypeUrl: serve.ClusterType, Nonce: "1", Resources: []*discovery.Resource{{Name: "a", Resource: &anypb.Any{}}}, RemovedResources: []string{"b"},
	})
	if got := said(r.requestDelta(&discovery.DeltaDiscoveryRequest{TypeUrl: serve.ClusterType, ResponseNonce: "1"})); got != "+a -b" {
		t.Errorf("accepted %q", got)
	}
	for name, want := range map[string]bool{"a": true, "b": false} {
		if r.uses(serve.EndpointType, name) != want || r.uses(serve.ClusterType, name) != want {
			t.Errorf("%s: the stream uses only the cluster and the endpoints of a", name)
		}
	}
}

func TestEveryTypeHasItsNameFirst(t *testing.T) {
	suite.SingleThreaded(t)
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		name := fmt.Sprintf("%x", random.Uint64N(1<<random.IntN(64)))
		for _, m := range []proto.Message{
			&clusterv3.Cluster{Name: name, AltStatName: "x"}, &endpointv3.ClusterLoadAssignment{ClusterName: name},
			&routev3.RouteConfiguration{VirtualHosts: []*routev3.VirtualHost{{Name: "x"}}, Name: name}, &listenerv3.Listener{StatPrefix: "x", Name: name},
		} {
			encoded, err := proto.Marshal(m)
			if err != nil {
				t.Fatal(err)
			}
			if got := nameOf(encoded); got != name {
				t.Fatalf("%T: got %q, want %q", m, got, name)
			}
		}
	}
}

func FuzzNameOf(f *testing.F) {
	encoded, err := proto.Marshal(&clusterv3.Cluster{Name: "orders", AltStatName: "x"})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(encoded)
	f.Add(slices.Concat([]byte{0x12, 0x01, 'x'}, encoded))
	f.Fuzz(func(t *testing.T, data []byte) {
		m := &clusterv3.Cluster{}
		// A message may contain the field several times. Then the last one counts for proto, and it is not from a relay.
		if proto.Unmarshal(data, m) != nil || m.GetName() == "" {
			nameOf(data)
			return
		}
		again, err := proto.Marshal(m)
		if err != nil {
			t.Skip(err)
		}
		if got := nameOf(again); got != m.GetName() {
			t.Errorf("got %q, want %q", got, m.GetName())
		}
	})
}
