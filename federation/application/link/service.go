package link

import (
	"context"
	"net/http"
	"net/http/httputil"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/federation/application/link/linkpb"
	"pentad.dev/pentad/federation/identity"
)

const (
	// maxRequests limits the open requests in one tunnel, including watches and logs.
	maxRequests = 100
	// searchWithin limits the search for another server that has a tunnel.
	searchWithin = 2 * time.Second
)

// Service is the server's end.
type Service struct {
	linkpb.UnimplementedLinkServer
	// Assigned returns the content of a release, if the cluster has an Assignment that names it.
	Assigned func(cluster, application, digest string) ([]byte, bool)
	// Peers returns the connections to the other servers.
	Peers func() []*grpc.ClientConn
	// Says is what this server sends with its calls to them.
	Says grpc.CallOption

	tunnels sync.Map // an http.Handler for each cluster
}

func callerWith(ctx context.Context, role identity.Role) (name string, err error) {
	caller, err := identity.Caller(ctx)
	if err != nil || caller.Role != role {
		return "", status.Errorf(codes.PermissionDenied, "the caller must have the role %s", role)
	}
	return caller.Name, nil
}

// Content implements linkpb.LinkServer.
func (s *Service) Content(ctx context.Context, r *linkpb.ContentRequest) (*linkpb.Data, error) {
	cluster, err := callerWith(ctx, identity.RoleAgent)
	if err != nil {
		return nil, err
	}
	content, ok := s.Assigned(cluster, r.GetApplication(), r.GetDigest())
	if !ok {
		return nil, status.Errorf(codes.PermissionDenied, "cluster %s is assigned no release of application %.253q with digest %.64q",
			cluster, r.GetApplication(), r.GetDigest())
	}
	return &linkpb.Data{Data: content}, nil
}

// Tunnel implements linkpb.LinkServer. A cluster has one tunnel at a time; gRPC's keepalive ends a dead one within seconds.
func (s *Service) Tunnel(stream linkpb.Link_TunnelServer) error {
	cluster, err := callerWith(stream.Context(), identity.RoleAgent)
	if err != nil {
		return err
	}
	client, ctx, err := clientOver(stream.Context(), stream)
	if err != nil {
		return err
	}
	if _, taken := s.tunnels.LoadOrStore(cluster, toAgent(cluster, client)); taken {
		return status.Errorf(codes.AlreadyExists, "cluster %s has a tunnel to this server already", cluster)
	}
	defer s.tunnels.Delete(cluster)
	<-ctx.Done()
	return nil
}

// toAgent returns a handler that sends a limited number of requests over a connection.
func toAgent(cluster string, client *http.ClientConn) http.Handler {
	var open atomic.Int32
	proxy := reverseProxy(client, "the agent of cluster "+cluster, func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "agent" })
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer open.Add(-1)
		if open.Add(1) > maxRequests {
			refuse(w, http.StatusTooManyRequests, metav1.StatusReasonTooManyRequests,
				"this server has %d open requests to cluster %s, which is the limit: end some watches or logs, or use another server", maxRequests, cluster)
			return
		}
		proxy.ServeHTTP(w, r)
	})
}

// Forward implements linkpb.LinkServer.
func (s *Service) Forward(stream linkpb.Link_ForwardServer) error {
	if _, err := callerWith(stream.Context(), identity.RoleServer); err != nil {
		return err
	}
	cluster, err := stream.Recv()
	if err != nil {
		return err
	}
	tunnel, ok := s.tunnels.Load(string(cluster.GetData()))
	if !ok {
		return status.Error(codes.NotFound, "the cluster has no tunnel to this server")
	}
	if err := stream.Send(&linkpb.Data{}); err != nil {
		return err
	}
	serveOver(stream.Context(), stream, tunnel.(http.Handler))
	return nil
}

// Proxy sends an authorized request to a cluster. The request has the path at the cluster's API server, AsHeader and UserHeader.
func (s *Service) Proxy(cluster string, w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") != "" {
		refuse(w, http.StatusBadRequest, metav1.StatusReasonBadRequest,
			"Pentad doesn't carry exec, attach, cp or port-forward: use a kubeconfig of cluster %s itself", cluster)
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxBody)
	if tunnel, ok := s.tunnels.Load(cluster); ok {
		tunnel.(http.Handler).ServeHTTP(w, r)
		return
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	if found := s.search(ctx, cluster); found != nil {
		if client, _, err := clientOver(ctx, found); err == nil {
			toAgent(cluster, client).ServeHTTP(w, r)
			return
		}
	}
	refuse(w, http.StatusBadGateway, metav1.StatusReasonUnknown, "cluster %s can't be reached: its agent has no tunnel to a server. "+
		"`pentad status` shows whether the cluster is silent; an agent of an earlier version needs `pentad cluster upgrade`", cluster)
}

// search returns a stream to the first server that has a tunnel to a cluster, or nil. All streams end with ctx.
func (s *Service) search(ctx context.Context, cluster string) stream {
	peers := s.Peers()
	answers, late := make(chan stream, len(peers)), time.After(searchWithin)
	for _, conn := range peers {
		go func() {
			opened, err := linkpb.NewLinkClient(conn).Forward(ctx, s.Says)
			if err == nil {
				_ = opened.Send(&linkpb.Data{Data: []byte(cluster)}) // Recv returns the error
				_, err = opened.Recv()
			}
			if err != nil {
				opened = nil
			}
			answers <- opened
		}()
	}
	for range peers {
		select {
		case found := <-answers:
			if found != nil {
				return found
			}
		case <-late:
			return nil
		}
	}
	return nil
}
