package sidecar

import (
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	extproc "github.com/envoyproxy/go-control-plane/envoy/service/ext_proc/v3"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/structpb"

	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/xds-relay/render"
)

// writes answers the ext_proc filter of Envoy, which opens a stream for each write (rule 9 of ownership).
type writes struct {
	guard *guard.Guard
	limit time.Duration
	log   *slog.Logger
	// admitted is the metadata without which Envoy's next filter refuses a write.
	admitted   *structpb.Struct
	late       prometheus.Counter
	complaints rate.Sometimes
	// eventStreams counts the calls in followEvents.
	eventStreams atomic.Int32
}

func newWrites(g *guard.Guard, limit time.Duration, log *slog.Logger) *writes {
	admitted, _ := structpb.NewStruct(map[string]any{"pentad.dev.guard": map[string]any{"admitted": true}}) // it takes these types
	return &writes{
		guard: g, limit: limit, log: log, admitted: admitted, complaints: rate.Sometimes{Interval: time.Minute},
		late: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "pentad_sidecar_late_writes_total", Help: "Writes that the application answered after guard.writeLimit.",
		}),
	}
}

// Process decides on one write.
func (w *writes) Process(call extproc.ExternalProcessor_ProcessServer) error {
	first, err := call.Recv()
	if err != nil {
		return err
	}
	if first.GetRequestHeaders() == nil {
		return nil // Envoy has refused the request by itself, and only shows its response
	}
	request := headersOf(first.GetRequestHeaders().GetHeaders())
	// The clock is read first, so that no pause can move the deadline past the end of the permit.
	deadline := time.Now().Add(w.limit)
	d := w.guard.AdmitWrite(requestOf(call.Context(), request), w.limit)
	if r := d.Refusal(); r != nil {
		return call.Send(refuse(r, string(r.Reason), isGRPC(request), http.Header{}))
	}
	release := sync.OnceFunc(d.Release)
	response, whole := w.forward(call, deadline)
	// The handler may outlive its caller, and Envoy. So the write is in progress until its deadline, unless the application finishes it.
	timer := time.AfterFunc(time.Until(deadline), release)
	rest := followed{call, w.guard, request}
	if response != nil && finished(rest, response, whole) {
		timer.Stop()
		release()
	} else if !whole {
		w.followEvents(rest, response)
	}
	return nil
}

// forward lets Envoy send the request to the application. It returns the headers of the application's response, or nil if there is none,
// and whether they are the whole response.
func (w *writes) forward(call extproc.ExternalProcessor_ProcessServer, deadline time.Time) (response http.Header, whole bool) {
	pass := passRequest(http.Header{render.HeaderDeadline: {strconv.FormatInt(deadline.UnixMilli(), 10)}})
	pass.DynamicMetadata = w.admitted
	_ = call.Send(pass) // if a message can't be sent, the next Recv fails
	next, err := call.Recv()
	if err != nil || next.GetResponseHeaders() == nil {
		return nil, false
	}
	_ = call.Send(passResponse())
	if !fromApplication(next) {
		return nil, false
	}
	if over := time.Since(deadline); over > 0 {
		w.late.Inc()
		w.complaints.Do(func() {
			w.log.Warn("a write was answered after guard.writeLimit, so it might overlap with a new owner's: raise the limit, or let the handler check "+
				render.HeaderDeadline, "limit", w.limit, "late", over)
		})
	}
	return headersOf(next.GetResponseHeaders().GetHeaders()), next.GetResponseHeaders().GetEndOfStream()
}

// finished reports whether a response shows that its handler is done. Servers and their libraries send some errors, such as timeouts,
// while the handler still runs. And a handler that streams its response may write after the headers.
func finished(call extproc.ExternalProcessor_ProcessServer, response http.Header, whole bool) bool {
	if !isGRPC(response) {
		code, _ := strconv.Atoi(response.Get(":status"))
		return code >= 200 && code < 499 && code != http.StatusAccepted && code != http.StatusRequestTimeout &&
			(whole || response.Get("content-length") != "")
	}
	if !whole {
		next, err := call.Recv()
		if err != nil || next.GetResponseTrailers() == nil {
			return false
		}
		response = headersOf(next.GetResponseTrailers().GetTrailers())
		_ = call.Send(&extproc.ProcessingResponse{Response: &extproc.ProcessingResponse_ResponseTrailers{ResponseTrailers: &extproc.TrailersResponse{}}})
	}
	code, err := strconv.ParseUint(response.Get("grpc-status"), 10, 32)
	ofHandlers := []codes.Code{codes.OK, codes.InvalidArgument, codes.NotFound, codes.AlreadyExists, codes.FailedPrecondition, codes.Aborted, codes.OutOfRange}
	return err == nil && slices.Contains(ofHandlers, codes.Code(code))
}
