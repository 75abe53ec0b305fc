package sidecar

import (
	"context"
	"net/http"
	"strings"

	extproc "github.com/envoyproxy/go-control-plane/envoy/service/ext_proc/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/grpc/metadata"

	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/xds-relay/render"
)

// maxFollowed limits the reading streams that the sidecar ends after a switchover. Envoy lets further ones pass. Together with maxWrites, it
// stays below the 50,000 requests of Envoy's cluster for the guard.
const maxFollowed = 30_000

// forStream reports whether a call of Envoy is about a reading stream.
func forStream(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, render.MetadataStream)) > 0
}

// followRead decides on a read that streams or has a mark, and returns when it has ended.
func (w *writes) followRead(call extproc.ExternalProcessor_ProcessServer) error {
	first, err := call.Recv()
	if err != nil || first.GetRequestHeaders() == nil {
		return err
	}
	request := headersOf(first.GetRequestHeaders().GetHeaders())
	if d := w.guard.AdmitRead(requestOf(call.Context(), request)); d.Reason != "" {
		return call.Send(refuse(d.Refusal(), string(d.Reason), isGRPC(request), http.Header{}))
	}
	pass := passRequest(nil)
	pass.DynamicMetadata = w.admitted
	if err := call.Send(pass); err != nil {
		return err
	}
	_, _ = followed{call, w.guard, request}.Recv()
	return nil
}

// followEvents waits for the end of a write's response, if that is an event stream. Such streams get at most half of the places for writes.
func (w *writes) followEvents(call followed, response http.Header) {
	if !strings.HasPrefix(response.Get("content-type"), "text/event-stream") {
		return
	}
	defer w.eventStreams.Add(-1)
	if w.eventStreams.Add(1) <= maxWrites/2 {
		_, _ = call.Recv()
	}
}

// followed is Envoy's call about a request that must end when its shard leaves the cell.
type followed struct {
	extproc.ExternalProcessor_ProcessServer
	guard   *guard.Guard
	request http.Header
}

// Recv waits for Envoy's next message. If the shard leaves first, it makes Envoy end the request, and fails.
func (f followed) Recv() (*extproc.ProcessingRequest, error) {
	here, stop := f.guard.Follow(context.Background(), f.request.Values(guard.HeaderShard))
	defer stop()
	var next *extproc.ProcessingRequest
	received := make(chan error, 1)
	go func() { // until the call ends
		var err error
		next, err = f.ExternalProcessor_ProcessServer.Recv()
		received <- err
	}()
	select {
	case err := <-received:
		return next, err
	case <-here.Done():
	}
	// If the response has begun, Envoy resets the stream instead.
	_ = f.Send(&extproc.ProcessingResponse{Response: &extproc.ProcessingResponse_ImmediateResponse{ImmediateResponse: &extproc.ImmediateResponse{
		Status: &typev3.HttpStatus{Code: typev3.StatusCode_ServiceUnavailable}, Body: []byte(guard.ErrMoved.Error()), Details: "pentad_moved",
	}}})
	return nil, guard.ErrMoved
}
