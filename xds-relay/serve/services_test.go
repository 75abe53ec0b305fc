package serve

import (
	"context"
	"io"
	"strings"
	"testing"

	cds "github.com/envoyproxy/go-control-plane/envoy/service/cluster/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	eds "github.com/envoyproxy/go-control-plane/envoy/service/endpoint/v3"
	lds "github.com/envoyproxy/go-control-plane/envoy/service/listener/v3"
	rds "github.com/envoyproxy/go-control-plane/envoy/service/route/v3"
	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// methodStream is a client of any method of xDS, in either variant of the protocol.
type methodStream struct {
	grpc.ClientStream
	delta bool
}

func openMethod(ctx context.Context, conn *grpc.ClientConn, method string) (methodStream, error) {
	s, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
	return methodStream{s, strings.Contains(method, "/Delta")}, err
}

func mustOpen(t testing.TB, conn *grpc.ClientConn, method string) methodStream {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	s, err := openMethod(ctx, conn, method)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// request sends a request. With a nonce it answers a response, and the names must be the same as before.
func (s methodStream) request(url, nonce string, refusal *rpcstatus.Status, names ...string) error {
	if !s.delta {
		return s.SendMsg(&discovery.DiscoveryRequest{TypeUrl: url, ResponseNonce: nonce, ErrorDetail: refusal, ResourceNames: names})
	}
	if nonce != "" {
		names = nil
	}
	return s.SendMsg(&discovery.DeltaDiscoveryRequest{TypeUrl: url, ResponseNonce: nonce, ErrorDetail: refusal, ResourceNamesSubscribe: names})
}

// exchange sends a request, and returns the next response.
func (s methodStream) exchange(url, nonce string, names ...string) (*discovery.DiscoveryResponse, error) {
	if err := s.request(url, nonce, nil, names...); err != nil && err != io.EOF {
		return nil, err
	}
	return s.response()
}

// response returns the type, nonce and resources of the next response.
func (s methodStream) response() (*discovery.DiscoveryResponse, error) {
	out := &discovery.DiscoveryResponse{}
	if !s.delta {
		return out, s.RecvMsg(out)
	}
	var in discovery.DeltaDiscoveryResponse
	err := s.RecvMsg(&in)
	out.TypeUrl, out.Nonce = in.GetTypeUrl(), in.GetNonce()
	for _, r := range in.GetResources() {
		out.Resources = append(out.Resources, r.GetResource())
	}
	return out, err
}

func TestEachTypeHasStreamsOfItsOwn(t *testing.T) {
	for method, url := range map[string]string{
		lds.ListenerDiscoveryService_StreamListeners_FullMethodName:        ListenerType,
		lds.ListenerDiscoveryService_DeltaListeners_FullMethodName:         ListenerType,
		rds.RouteDiscoveryService_StreamRoutes_FullMethodName:              RouteType,
		rds.RouteDiscoveryService_DeltaRoutes_FullMethodName:               RouteType,
		rds.ScopedRoutesDiscoveryService_StreamScopedRoutes_FullMethodName: ScopeType,
		rds.ScopedRoutesDiscoveryService_DeltaScopedRoutes_FullMethodName:  ScopeType,
		cds.ClusterDiscoveryService_StreamClusters_FullMethodName:          ClusterType,
		cds.ClusterDiscoveryService_DeltaClusters_FullMethodName:           ClusterType,
		eds.EndpointDiscoveryService_StreamEndpoints_FullMethodName:        EndpointType,
		eds.EndpointDiscoveryService_DeltaEndpoints_FullMethodName:         EndpointType,
	} {
		t.Run(method[strings.LastIndex(method, "/")+1:], func(t *testing.T) {
			r := startRelay(t, newLog(t), "", nil)
			s := mustOpen(t, r.dial(), method)
			var names []string
			if !kindOf(url).wildcard {
				names = []string{"a"}
			}
			nonce := ""
			for _, step := range []struct{ stated, content string }{{"", "1"}, {url, "2"}, {"", "3"}} {
				r.commit(text(t, url, "a", step.content))
				resp, err := s.exchange(step.stated, nonce, names...)
				if err != nil || resp.GetTypeUrl() != url {
					t.Fatalf("with type_url %q: got %v, %v", step.stated, resp, err)
				}
				expect(t, body(t, resp), step.content)
				nonce = resp.GetNonce()
			}
			if _, err := s.exchange(SecretType, "", "a"); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "use ADS") {
				t.Errorf("a request for another type: got %v", err)
			}
		})
	}
}

// A client without the wildcard requests each cluster when it first needs it, as Envoy's on-demand filter does.
func TestIncrementalClientsGetClustersOnDemand(t *testing.T) {
	r := startRelay(t, newLog(t, text(t, ClusterType, "a", "a1"), text(t, ClusterType, "b", "b1"), text(t, ClusterType, "c", "c1")), "", nil)
	s := mustOpen(t, r.dial(), discovery.AggregatedDiscoveryService_DeltaAggregatedResources_FullMethodName)
	nonce := ""
	step := func(add, drop []string, want ...string) {
		t.Helper()
		var resp discovery.DeltaDiscoveryResponse
		err := s.SendMsg(&discovery.DeltaDiscoveryRequest{
			TypeUrl: ClusterType, ResponseNonce: nonce, ResourceNamesSubscribe: add, ResourceNamesUnsubscribe: drop,
		})
		if err == nil {
			err = s.RecvMsg(&resp)
		}
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, res := range resp.GetResources() {
			got = append(got, string(res.GetResource().GetValue()))
		}
		for _, name := range resp.GetRemovedResources() {
			got = append(got, "-"+name)
		}
		nonce = resp.GetNonce()
		expect(t, got, want...)
	}
	step([]string{"a"}, nil, "a1")
	step([]string{"b"}, nil, "b1")
	step([]string{"late"}, []string{"a"}, "-late")
	r.commit(text(t, ClusterType, "a", "a2"), text(t, ClusterType, "c", "c2"), text(t, ClusterType, "late", "late1"))
	step(nil, nil, "late1")
}
