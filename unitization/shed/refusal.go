package shed

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	orcapb "github.com/cncf/xds/go/xds/data/orca/v3"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const (
	// Reason is the reason of a refusal, in the header x-pentad-reason and in the ErrorInfo of a gRPC status.
	Reason = "OVERLOADED"
	// Metric names the ORCA metric that is 1 for each refused gRPC call. grpc-go reports every status but OK as an error, so readers of
	// its load reports subtract this metric from the errors.
	Metric = "shed"

	domain       = "pentad.dev"
	headerReason = "x-pentad-reason"
	// headerPushback with a negative value stops the retries of gRPC libraries (gRFC A6).
	headerPushback = "grpc-retry-pushback-ms"
	// headerRateLimited stops the retries of Envoy, whatever statuses its policy lists.
	headerRateLimited = "x-envoy-ratelimited"
	headerLoadReport  = "endpoint-load-metrics-bin"
)

// Refusal is the error of a request that got no place in time. Its handler has not run. In gRPC it is RESOURCE_EXHAUSTED, and in HTTP
// 429. Envoy counts neither as an error of the endpoint.
type Refusal struct {
	Importance Importance
}

func (r *Refusal) Error() string {
	return fmt.Sprintf("refused: %s: the service has no room for a request of importance %s: don't retry it at once", Reason, r.Importance)
}

// GRPCStatus implements the interface that package status looks for.
func (r *Refusal) GRPCStatus() *status.Status {
	st := status.New(codes.ResourceExhausted, r.Error())
	if with, err := st.WithDetails(&errdetails.ErrorInfo{Reason: Reason, Domain: domain}); err == nil {
		return with
	}
	return st
}

// IsRefusal reports whether a Limiter caused the error of a gRPC call: the Limiter of the called service, or of a service behind it.
func IsRefusal(err error) bool {
	st, _ := status.FromError(err)
	return st.Code() == codes.ResourceExhausted && slices.ContainsFunc(st.Details(), func(detail any) bool {
		info, ok := detail.(*errdetails.ErrorInfo)
		return ok && info.GetDomain() == domain && info.GetReason() == Reason
	})
}

// Trailer returns the metadata of a refused gRPC call. With loadReport, it contains an ORCA report with Metric.
func (r *Refusal) Trailer(loadReport bool) metadata.MD {
	md := metadata.Pairs(headerReason, Reason, headerPushback, "-1", headerRateLimited, "true")
	if loadReport {
		report, _ := proto.Marshal(&orcapb.OrcaLoadReport{NamedMetrics: map[string]float64{Metric: 1}}) // the message is constant
		md.Set(headerLoadReport, string(report))
	}
	return md
}

// HTTP sets the headers of the refusal as an HTTP response, and returns its status and body.
func (r *Refusal) HTTP(h http.Header) (code int, body []byte) {
	h.Set(headerReason, Reason)
	h.Set(headerRateLimited, "true")
	h.Set("endpoint-load-metrics", "TEXT named_metrics."+Metric+"=1") // otherwise Envoy reports the refusal as a success
	h.Set("Content-Type", "application/json")
	body, _ = json.Marshal(map[string]any{ // strings can always be encoded
		"error": map[string]any{"status": "RESOURCE_EXHAUSTED", "reason": Reason, "message": r.Error()},
	})
	return http.StatusTooManyRequests, append(body, '\n')
}
