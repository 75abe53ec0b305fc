package sidecar

import (
	"context"
	"encoding/base64"
	"net/http"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	extproc "github.com/envoyproxy/go-control-plane/envoy/service/ext_proc/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// processor answers both ext_proc filters of Envoy's inbound listeners: the filter of the limit, and the filter of the guard.
type processor struct {
	extproc.UnimplementedExternalProcessorServer
	shedder *shedder
	// writes is nil if the configuration has no guard for Envoy.
	writes *writes
}

// Process implements extproc.ExternalProcessorServer.
func (p processor) Process(call extproc.ExternalProcessor_ProcessServer) error {
	switch {
	case forLimit(call.Context()):
		return p.shedder.Process(call)
	case p.writes == nil:
		return status.Error(codes.FailedPrecondition, noWriteGuard)
	case forStream(call.Context()):
		return p.writes.followRead(call)
	}
	return p.writes.Process(call)
}

// forLimit reports whether a stream comes from the filter of the limit. The bootstrap marks these streams.
func forLimit(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, "pentad-shed")) > 0
}

// refusal is a *guard.Refusal or a *shed.Refusal.
type refusal interface {
	HTTP(http.Header) (code int, body []byte)
	GRPCStatus() *status.Status
}

// refuse returns the answer that a guard in the application would give, with these further headers.
func refuse(r refusal, reason string, grpc bool, headers http.Header) *extproc.ProcessingResponse {
	code, body := r.HTTP(headers)
	answer := &extproc.ImmediateResponse{Status: &typev3.HttpStatus{Code: typev3.StatusCode(code)}, Body: body, Details: "pentad_" + reason}
	if grpc {
		st := r.GRPCStatus()
		headers.Del("content-type")
		answer.Body, answer.GrpcStatus = []byte(st.Message()), &extproc.GrpcStatus{Status: uint32(st.Code())}
		if details, err := proto.Marshal(st.Proto()); err == nil {
			headers.Set("grpc-status-details-bin", base64.RawStdEncoding.EncodeToString(details))
		}
	}
	answer.Headers = mutation(headers)
	return &extproc.ProcessingResponse{Response: &extproc.ProcessingResponse_ImmediateResponse{ImmediateResponse: answer}}
}

// fromApplication reports whether a response comes from the application, and not from Envoy or the sidecar.
func fromApplication(response *extproc.ProcessingRequest) bool {
	return response.GetAttributes()["envoy.filters.http.ext_proc"].GetFields()["response.code_details"].GetStringValue() == "via_upstream"
}

// passRequest lets Envoy go on with a request, after it has set these headers.
func passRequest(headers http.Header) *extproc.ProcessingResponse {
	return &extproc.ProcessingResponse{Response: &extproc.ProcessingResponse_RequestHeaders{
		RequestHeaders: &extproc.HeadersResponse{Response: &extproc.CommonResponse{HeaderMutation: mutation(headers)}},
	}}
}

// passResponse lets Envoy go on with a response.
func passResponse() *extproc.ProcessingResponse {
	return &extproc.ProcessingResponse{Response: &extproc.ProcessingResponse_ResponseHeaders{ResponseHeaders: &extproc.HeadersResponse{}}}
}

func isGRPC(headers http.Header) bool {
	kind, _, _ := strings.Cut(headers.Get("content-type"), "+")
	return kind == "application/grpc"
}

func headersOf(list *corev3.HeaderMap) http.Header {
	headers := http.Header{}
	for _, h := range list.GetHeaders() {
		headers.Add(h.GetKey(), string(h.GetRawValue()))
	}
	return headers
}

// mutation overwrites headers.
func mutation(headers http.Header) *extproc.HeaderMutation {
	m := &extproc.HeaderMutation{}
	for name, values := range headers {
		m.SetHeaders = append(m.SetHeaders, &corev3.HeaderValueOption{
			Header: &corev3.HeaderValue{Key: strings.ToLower(name), RawValue: []byte(values[0])}, AppendAction: corev3.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD,
		})
	}
	return m
}
