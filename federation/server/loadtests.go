package server

import (
	"context"
	"encoding/json"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/internal/foundation/mark"
)

// heartbeats takes the heartbeats of load tests to the leader's controller, without a write to the log.
type heartbeats struct {
	intentpb.UnimplementedLoadTestsServer
	core *Core
}

// Heartbeat implements intentpb.LoadTestsServer.
func (h heartbeats) Heartbeat(_ context.Context, r *intentpb.HeartbeatRequest) (*intentpb.HeartbeatResponse, error) {
	view := h.core.machine.View()
	o, ok := v1alpha1.Get[*v1alpha1.LoadTest](view.Lookup(), r.GetName())
	switch {
	case !h.core.node.IsLeader():
		return nil, status.Errorf(codes.FailedPrecondition, "server %s doesn't reach a leader: see `pentad status`", h.core.config.Name)
	case !ok:
		return nil, status.Error(codes.NotFound, "there is no such load test: `kubectl get loadtests` lists them")
	case mark.Hash(r.GetCredential()) != o.Spec.CredentialSHA256:
		return nil, status.Errorf(codes.PermissionDenied, "the header %s must have the credential of load test %s", mark.Header, o.Name)
	}
	var state any
	for _, c := range h.core.controllers {
		if c.Kind.Name == v1alpha1.KindLoadTest {
			c.Heartbeat(o.UID)
			state = c.Explain(view, o, (&servicePages{Core: h.core}).about(view.Lookup()))
		}
	}
	encoded, err := json.Marshal(state)
	return &intentpb.HeartbeatResponse{Answer: encoded}, err
}

// ServeHTTP doesn't wait for a turn among the other pages, because a late heartbeat stops the test.
func (h heartbeats) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	response, err := h.forward(r.Context(), &intentpb.HeartbeatRequest{Name: r.PathValue("name"), Credential: r.Header.Get(mark.Header)})
	switch message := status.Convert(err).Message(); status.Code(err) {
	case codes.OK:
		answer(w, json.RawMessage(response.GetAnswer()))
	case codes.NotFound:
		refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound, message)
	case codes.PermissionDenied:
		refuse(w, http.StatusForbidden, metav1.StatusReasonForbidden, message)
	default:
		refuse(w, http.StatusServiceUnavailable, metav1.StatusReasonServiceUnavailable, message)
	}
}

func (h heartbeats) forward(ctx context.Context, r *intentpb.HeartbeatRequest) (*intentpb.HeartbeatResponse, error) {
	name, _, _ := h.core.node.Leader()
	leader := h.core.peers.get(name)
	if leader == nil {
		return h.Heartbeat(ctx, r)
	}
	ctx, cancel := context.WithTimeout(ctx, mark.HeartbeatTimeout)
	defer cancel()
	return intentpb.NewLoadTestsClient(leader.conn).Heartbeat(ctx, r)
}

func (s *Core) activeLoadTest() *overview.LoadTestStatus {
	for o := range v1alpha1.List[*v1alpha1.LoadTest](s.machine.View().Lookup()) {
		if o.Status.Phase.Active() {
			return &overview.LoadTestStatus{Name: o.Name, Phase: o.Status.Phase, Chain: o.Status.Chain, ApprovedBy: o.Status.ApprovedBy}
		}
	}
	return nil
}
