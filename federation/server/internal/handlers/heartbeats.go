package handlers

import (
	"context"
	"encoding/json"
	"net/http"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/reconcile"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/server/internal/replica"
	"pentad.dev/pentad/internal/foundation/mark"
)

// Heartbeats takes the heartbeats of load tests to the leader's controller, without a write to the log.
type Heartbeats struct {
	intentpb.UnimplementedLoadTestsServer
	*replica.Replica
	Controllers reconcile.Controllers
	About       func(v1alpha1.Lookup) answers.About
	IsLeader    func() bool
	// Leader returns the connection to the leader, or nil if no other server is known to lead.
	Leader func() *grpc.ClientConn
}

// Heartbeat implements intentpb.LoadTestsServer.
func (h Heartbeats) Heartbeat(_ context.Context, r *intentpb.HeartbeatRequest) (*intentpb.HeartbeatResponse, error) {
	view := h.Machine.View()
	o, ok := v1alpha1.Get[*v1alpha1.LoadTest](view.Lookup(), r.GetName())
	switch {
	case !h.IsLeader():
		return nil, status.Errorf(codes.FailedPrecondition, "server %s doesn't reach a leader: see `pentad status`", h.Name)
	case !ok:
		return nil, status.Error(codes.NotFound, "there is no such load test: `kubectl get loadtests` lists them")
	case mark.Hash(r.GetCredential()) != o.Spec.CredentialSHA256:
		return nil, status.Errorf(codes.PermissionDenied, "the header %s must have the credential of load test %s", mark.Header, o.Name)
	}
	var state any
	for _, c := range h.Controllers {
		if c.Kind.Name == v1alpha1.KindLoadTest {
			c.Heartbeat(o.UID)
			state = c.Explain(view, o, h.About(view.Lookup()))
		}
	}
	encoded, err := json.Marshal(state)
	return &intentpb.HeartbeatResponse{Answer: encoded}, err
}

// ServeHTTP doesn't wait for a turn among the other pages, because a late heartbeat stops the test.
func (h Heartbeats) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	response, err := h.forward(r.Context(), &intentpb.HeartbeatRequest{Name: r.PathValue("name"), Credential: r.Header.Get(mark.Header)})
	switch message := status.Convert(err).Message(); status.Code(err) {
	case codes.OK:
		routes.Answer(w, json.RawMessage(response.GetAnswer()))
	case codes.NotFound:
		routes.Refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound, message)
	case codes.PermissionDenied:
		routes.Refuse(w, http.StatusForbidden, metav1.StatusReasonForbidden, message)
	default:
		routes.Refuse(w, http.StatusServiceUnavailable, metav1.StatusReasonServiceUnavailable, message)
	}
}

func (h Heartbeats) forward(ctx context.Context, r *intentpb.HeartbeatRequest) (*intentpb.HeartbeatResponse, error) {
	leader := h.Leader()
	if leader == nil {
		return h.Heartbeat(ctx, r)
	}
	ctx, cancel := context.WithTimeout(ctx, mark.HeartbeatTimeout)
	defer cancel()
	return intentpb.NewLoadTestsClient(leader).Heartbeat(ctx, r)
}
