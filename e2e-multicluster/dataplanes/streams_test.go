//go:build linux && e2e

package dataplanes

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/wrapperspb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

func TestStreamsOutlastTheTimeoutAndEndWhenTheirShardMoves(t *testing.T) {
	s := startGuardedShop(t)
	const timeout = time.Second
	for name, match := range map[string]v1alpha1.RouteMatch{
		"orders": {Headers: []v1alpha1.ValueMatch{{Name: "accept", Exact: "text/event-stream"}}},
		"pay":    {Path: &v1alpha1.PathMatch{Prefix: "/shop.Pay/Get"}},
	} {
		s.changePolicy(name, func(p *v1alpha1.ServicePolicySpec) {
			p.Timeouts = &v1alpha1.Timeouts{Request: &metav1.Duration{Duration: timeout}}
			p.Routes = []v1alpha1.Route{
				{Match: match, Timeout: &metav1.Duration{}},
				{Match: v1alpha1.RouteMatch{Headers: []v1alpha1.ValueMatch{{Name: "upgrade", Exact: "websocket"}}}, Timeout: &metav1.Duration{}},
			}
		})
	}
	s.sees("(408|504)", func() string { return s.post("/orders/linger", "", "x-user-id: 0") })
	s.checkStreams("a sidecar", 1)

	inGo := s.startStreamsInGo()
	registry := "services:\n" + registered("orders", "HTTP", inGo, s.next.http) + registered("pay", "GRPC", inGo, s.next.grpc)
	s.must(process.ReplaceFile(s.path("registry", center+".yaml"), []byte(registry), 0o644))
	s.sees("200 Go", func() string { return s.post("/orders/place", "", "x-user-id: 0") })
	s.sees("Go", func() string { return s.pay("0") })
	s.checkStreams("the guard in Go", 2)
}

// checkStreams moves a shard. The streams of shard 0 must stay, for longer than the policy's timeout.
func (s *guardedShop) checkStreams(behind string, shard int32) {
	staying, leaving := s.openStreams("0"), s.openStreams(fmt.Sprint(shard))
	made, err := s.operator.Switchovers().Create(s.ctx, &v1alpha1.Switchover{
		ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("streams-", shard)},
		Spec: v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverPlanned, Moves: []v1alpha1.Move{{
			Unitization: "users", Unit: "rz01", Shards: []v1alpha1.ShardRange{{From: shard, To: shard}}, ToUnit: "rz02", ToCenters: []string{center},
		}}},
	}, metav1.CreateOptions{})
	s.must(err)
	until(s.T, "the switchover is approved", func() error {
		_, err := s.operator.Switchovers().Approve(s.ctx, made.Name, made.Status.PlanHash)
		return err
	})
	late, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	for kind, ended := range leaving {
		select {
		case err := <-ended:
			s.Logf("behind %s, the %s ended with: %v", behind, kind, err)
		case <-late.Done():
			s.Errorf("behind %s, the %s stays at the old cell", behind, kind)
		}
	}
	s.sees("rz02", func() string { return s.pay(fmt.Sprint(shard)) })
	for kind, ended := range staying {
		if len(ended) > 0 {
			s.Errorf("behind %s, the %s of another shard ended with: %v", behind, kind, <-ended)
		}
	}
}

// openStreams opens an idle stream of each kind through the gateway. Each channel gets the error with which its stream ends.
func (s *guardedShop) openStreams(user string) map[string]chan error {
	all := map[string]chan error{}
	await := func(kind string, end func() error) {
		ended := make(chan error, 1)
		all[kind] = ended
		s.calling.Go(func() { ended <- end() })
	}
	for kind, path := range map[string]string{"WebSocket": "/orders/feed", "event stream": "/orders/events", "undeclared event stream": "/orders/7/events"} {
		request, _ := http.NewRequestWithContext(s.ctx, http.MethodGet, "https://"+s.gateway.egress+path, nil)
		request.Host, request.Header = publicHost, http.Header{"Accept": {"text/event-stream"}}
		if kind == "WebSocket" {
			request.Header = http.Header{"Connection": {"upgrade"}, "Upgrade": {"WebSocket"}}
		}
		request.Header.Set("x-user-id", user)
		s.sees("(101|200)", func() string {
			response, err := s.browser.Transport.RoundTrip(request)
			s.must(err)
			context.AfterFunc(s.ctx, func() { _ = response.Body.Close() })
			await(kind, func() error { _, err := io.Copy(io.Discard, response.Body); return err })
			return response.Status
		})
	}
	conn, err := grpc.NewClient(s.gateway.egress, grpc.WithAuthority(publicHost), grpc.WithTransportCredentials(credentials.NewTLS(s.tls)))
	s.must(err)
	s.Cleanup(func() { _ = conn.Close() })
	until(s.T, "a gRPC stream opens", func() error {
		call, err := conn.NewStream(metadata.AppendToOutgoingContext(s.ctx, "x-user-id", user), &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/shop.Pay/Get")
		s.must(err)
		m := wrapperspb.String("")
		_ = call.SendMsg(m) // RecvMsg returns the error
		if err = call.RecvMsg(m); err == nil {
			await("gRPC stream", func() error { return call.RecvMsg(m) })
		}
		return err
	})
	return all
}

// startStreamsInGo starts an instance of rz01 for HTTP and gRPC, and returns its address.
func (s *guardedShop) startStreamsInGo() string {
	g := s.startGuard("rz01")
	calls := grpc.NewServer(grpc.StreamInterceptor(g.StreamServerInterceptor()), grpc.UnknownServiceHandler(func(_ any, call grpc.ServerStream) error {
		for call.RecvMsg(&wrapperspb.StringValue{}) == nil {
			_ = call.SendMsg(wrapperspb.String("Go"))
		}
		return nil
	}))
	requests := g.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch control := http.NewResponseController(w); r.URL.Path {
		case "/orders/feed": // the connection outlives the handler
			if conn, _, err := control.Hijack(); err == nil {
				fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\n"+upgrade+"\r\n\r\n")
				context.AfterFunc(s.ctx, func() { _ = conn.Close() })
			}
		case "/orders/events":
			_ = control.Flush()
			<-r.Context().Done()
		case "/orders/7/events": // the handler ignores its context
			for ; control.Flush() == nil; time.Sleep(100 * time.Millisecond) {
				fmt.Fprint(w, ":\n\n")
			}
		default:
			fmt.Fprint(w, "Go")
		}
	}))
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/shop.Pay/") {
			calls.ServeHTTP(w, r)
		} else {
			requests.ServeHTTP(w, r)
		}
	}))
	server.Config.Protocols = &http.Protocols{}
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	s.Cleanup(func() { _ = server.Config.Close() })
	return server.Listener.Addr().String()
}
