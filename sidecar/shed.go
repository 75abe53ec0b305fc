package sidecar

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	extproc "github.com/envoyproxy/go-control-plane/envoy/service/ext_proc/v3"
	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/unitization/loadtest"
	"pentad.dev/pentad/unitization/shed"
)

// Shed configures the limit on the requests in flight. See shed.Config for Importance, Exempt and InitialLimit.
type Shed struct {
	Importance   shed.Importance `json:"importance,omitempty"`
	Exempt       []string        `json:"exempt,omitempty"`
	InitialLimit int             `json:"initialLimit,omitempty"`
	// AfterCancel is how long a request stays in flight after its caller has left, because its handler may still run. With 0, it is
	// one second.
	AfterCancel metav1.Duration `json:"afterCancel,omitzero"`
}

const defaultAfterCancel, maxAfterCancel = time.Second, time.Minute

func (c Shed) limiter() shed.Config {
	return shed.Config{Importance: c.Importance, Exempt: c.Exempt, InitialLimit: c.InitialLimit}
}

func (c Shed) validate() error {
	err := c.limiter().Validate()
	if d := c.AfterCancel.Duration; d < 0 || d > maxAfterCancel {
		err = errors.Join(err, fmt.Errorf("shed.afterCancel: %s: must be from 0 to %s: how long a handler goes on after its caller has left, as in 1s",
			d, maxAfterCancel))
	}
	return err
}

// shedder answers the ext_proc filter of the limit, which opens a stream for each request.
type shedder struct {
	limiter     *shed.Limiter
	afterCancel time.Duration
}

func newShedder(c Shed, service string, metrics prometheus.Registerer) (*shedder, error) {
	config := c.limiter()
	config.Metrics, config.Service, config.Name = metrics, service, "sidecar"
	limiter, err := shed.New(config)
	if err != nil {
		return nil, err
	}
	return &shedder{limiter, cmp.Or(c.AfterCancel.Duration, defaultAfterCancel)}, nil
}

// Process holds one request until the limit has room for it. The request is in flight until the headers of its response. Envoy can't tell
// a stream from another request, so the rest of a response doesn't count.
func (s *shedder) Process(call extproc.ExternalProcessor_ProcessServer) error {
	first, err := call.Recv()
	if err != nil {
		return err
	}
	if first.GetRequestHeaders() == nil {
		return nil // Envoy has refused the request by itself, and only shows its response
	}
	request := headersOf(first.GetRequestHeaders().GetHeaders())
	ctx := loadtest.WithMark(call.Context(), markOf(call.Context()))
	ticket, importance, err := s.limiter.AcquireHTTP(ctx, request.Get(":method"), request.Get(":path"), request)
	if r, ok := errors.AsType[*shed.Refusal](err); ok {
		return call.Send(refuseOverload(r, isGRPC(request)))
	} else if err != nil {
		return err
	}
	// The application copies the header to its own calls.
	err = call.Send(passRequest(http.Header{shed.HeaderImportance: {min(importance, shed.LeastImportant).String()}}))
	if ticket == nil {
		return err
	}
	next, err := call.Recv()
	if err != nil || next.GetResponseHeaders() == nil {
		// Envoy has dropped the request, and won't learn when its handler ends.
		time.AfterFunc(s.afterCancel, ticket.Release)
		return nil
	}
	if fromApplication(next) {
		ticket.Done()
	} else {
		ticket.Release() // the guard has refused it, or the connection to the application has failed
	}
	return call.Send(passResponse())
}

// refuseOverload returns the answer that a limit in the application would give.
func refuseOverload(r *shed.Refusal, grpc bool) *extproc.ProcessingResponse {
	headers := http.Header{}
	if grpc {
		for name, values := range r.Trailer(true) {
			value := values[0]
			if strings.HasSuffix(name, "-bin") {
				value = base64.RawStdEncoding.EncodeToString([]byte(value))
			}
			headers.Set(name, value)
		}
	}
	return refuse(r, shed.Reason, grpc, headers)
}
