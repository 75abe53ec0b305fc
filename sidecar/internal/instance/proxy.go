package instance

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"strings"
	"time"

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
		toProgram.ServeHTTP(w, r)
	}))

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == readyPath {
			i.serveReady(w)
			return
		}

		// A program may answer before it has read the whole body, as Git's does. net/http then needs the body closed by the handler.
		if r.ContentLength != 0 {
			_ = http.NewResponseController(w).EnableFullDuplex() // HTTP/2 always is
			defer r.Body.Close()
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
	proxy.ServeHTTP(w, out)
	return answered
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
	}
	return nil
}

// failed answers a request for which the program has given no response. It may have been carried out.
func (i *Instance) failed(w http.ResponseWriter, r *http.Request, err error) {
	if r.Context().Err() == nil {
		i.cfg.Log.Debug("a request to the program has failed", "error", err)
	}

	if !strings.Contains(r.Header.Get("Accept"), errorpage.BrowserAccepts) {
		http.Error(w, "pentad: the program has given no response", http.StatusBadGateway)
		return
	}
	w.Header().Set("Content-Type", errorpage.ContentType)
	w.WriteHeader(http.StatusBadGateway)
	_, _ = io.WriteString(w, errorpage.HTML)
}
