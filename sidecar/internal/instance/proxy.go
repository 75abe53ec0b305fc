package instance

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"pentad.dev/pentad/internal/foundation/errorpage"
	"pentad.dev/pentad/unitization/guard"
)

const (
	// readyPath answers the checks of a registry, which would get a refusal from a standby at any other path.
	readyPath = "/.pentad/ready"
	// headerForwarded marks a request that another instance has passed on. It is never passed on again.
	headerForwarded = "X-Pentad-Forwarded"
	// holderWithin limits the attempts to reach the holder. It is longer than a dead holder's lease.
	holderWithin = 20 * time.Second
)

// forwardingHeaders describe the user's connection to the gateway. The program gets them unchanged.
var forwardingHeaders = []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto"}

func (i *Instance) handler() http.Handler {
	toProgram := i.proxy(i.cfg.Target)
	toProgram.ModifyResponse = i.fromProgram
	toProgram.BufferPool = &buffers{}

	guarded := i.guard.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		i.requests.Add(1)
		defer i.requests.Add(-1)

		if !i.state().runs() {
			*r.Context().Value(unservedKey{}).(*unserved) = unserved{returned: true, body: r.Body}
			return
		}
		forward(toProgram, w, r)
	}))

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == readyPath {
			i.serveReady(w)
			return
		}

		// A program may answer before it has read the whole body, as Git's does. net/http then needs the body closed by the handler.
		// Close reads the rest of the body, and the caller may wait for the response before it sends that.
		if r.ProtoMajor == 1 && r.ContentLength != 0 && r.Header.Get("Upgrade") == "" {
			controller := http.NewResponseController(w)
			_ = controller.EnableFullDuplex() // HTTP/1.1 always can
			defer r.Body.Close()
			defer controller.Flush()
		}

		// The request must not count as in flight here while the holder's guard keeps it waiting, or it would block the freeze.
		var back unserved
		r = r.WithContext(context.WithValue(r.Context(), unservedKey{}, &back))
		for began := time.Now(); ; back = (unserved{}) {
			if guarded.ServeHTTP(w, r); !back.returned {
				return
			}
			if r.Body = back.body; i.toHolder(w, r) {
				return
			}
			if time.Since(began) > holderWithin {
				i.failed(w, r, errUnseen)
				return
			}
		}
	})
}

// unserved brings an admitted request back out of the guard, because the program runs at another instance.
type unserved struct {
	returned bool
	// body is the request's body, which the guard may have read into memory.
	body io.ReadCloser
}

type unservedKey struct{}

func (i *Instance) serveReady(w http.ResponseWriter) {
	if err := i.Healthy(); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_, _ = io.WriteString(w, "ready\n")
}

// toHolder passes a request to the instance that runs the program. It returns false if the request is still unseen and unanswered.
func (i *Instance) toHolder(w http.ResponseWriter, r *http.Request) (answered bool) {
	holder := i.state().forwardTo()
	if holder == "" {
		return r.Context().Err() != nil
	}
	if r.Header.Get(headerForwarded) != "" {
		i.change(func(s *state) { s.unreachable = holder }) // the two instances disagree, so wait for the next answer of the servers
		return false
	}

	out := r.Clone(r.Context())
	out.Header.Set(headerForwarded, i.cfg.Name)
	out.Body = io.NopCloser(r.Body) // another attempt may need it

	answered = true
	proxy := i.proxy(holder)
	proxy.ErrorHandler = func(w http.ResponseWriter, r *http.Request, err error) {
		if answered = !errors.Is(err, errUnseen) || r.Context().Err() != nil; answered {
			i.failed(w, r, err)
			return
		}
		i.change(func(s *state) { s.unreachable = holder })
	}
	forward(proxy, w, out)
	return answered
}

// forward keeps net/http from guessing a type for a response that has none. It might take a user's upload for HTML.
func forward(proxy *httputil.ReverseProxy, w http.ResponseWriter, r *http.Request) {
	w.Header()["Content-Type"] = nil
	proxy.ServeHTTP(w, r)
}

// proxy returns a proxy that changes as little as it can.
func (i *Instance) proxy(address string) *httputil.ReverseProxy {
	return &httputil.ReverseProxy{
		Transport:    i.upstream,
		ErrorHandler: i.failed,
		ErrorLog:     slog.NewLogLogger(i.cfg.Log.Handler(), slog.LevelDebug),
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", address
			r.Out.URL.RawQuery = r.In.URL.RawQuery
			sendOnce(r.Out)

			if r.In.Header.Get("X-Forwarded-For") == "" {
				r.SetXForwarded()
			}
			for _, name := range forwardingHeaders {
				if values := r.In.Header[name]; values != nil {
					r.Out.Header[name] = values
				}
			}
		},
	}
}

// fromProgram prepares a response of the program for its caller.
func (i *Instance) fromProgram(response *http.Response) error {
	// A caller would take the request as not applied, and repeat it.
	response.Header.Del("X-Pentad-Reason")
	response.Header.Del(guard.HeaderCell)

	// A stream has no end for which a freeze could wait.
	if isGRPC(response.Header) || strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		body := response.Body
		here, stop := i.guard.Follow(response.Request.Context(), response.Request.Header.Values(guard.HeaderShard))
		context.AfterFunc(here, func() {
			stop()
			_ = body.Close()
		})

		if isGRPC(response.Header) {
			response.Body = grpcBody{body, response, here}
		}
	}
	return nil
}

// grpcBody is the response to a gRPC call. It ends with the status ABORTED if the call's shard has moved.
type grpcBody struct {
	io.ReadCloser
	response *http.Response
	here     context.Context
}

func (b grpcBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == nil || err == io.EOF || !errors.Is(context.Cause(b.here), guard.ErrMoved) {
		return n, err
	}

	b.response.Trailer = http.Header{"Grpc-Status": {strconv.Itoa(int(codes.Aborted))}, "Grpc-Message": {guard.ErrMoved.Error()}}
	return n, io.EOF
}

// failed answers a request for which the program has given no response. It may have been carried out, unless the error is errUnseen.
func (i *Instance) failed(w http.ResponseWriter, r *http.Request, err error) {
	if r.Context().Err() == nil {
		i.cfg.Log.Debug("a request to the program has failed", "error", err)
	}

	code := http.StatusBadGateway
	if errors.Is(err, errUnseen) {
		code = http.StatusServiceUnavailable
		w.Header().Set("Retry-After", errorpage.RetryAfter)
	}

	if !strings.Contains(r.Header.Get("Accept"), errorpage.BrowserAccepts) {
		http.Error(w, "pentad: the program has given no response", code)
		return
	}
	w.Header().Set("Content-Type", errorpage.ContentType)
	w.WriteHeader(code)
	_, _ = io.WriteString(w, errorpage.HTML)
}
