package process

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Metrics is a registry to which packages add their metrics.
type Metrics = *prometheus.Registry

// NewMetrics returns a registry that has the metrics of the process and of the Go runtime.
func NewMetrics() Metrics {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return registry
}

// Admin is the admin page of a process. It is plain HTTP without authentication, for loopback or a private network:
//
//   - /healthz says that the process runs;
//   - /readyz says that it serves; until then it answers 503 with the reason;
//   - /metrics has metrics for Prometheus;
//   - /status has the state of the process, as JSON;
//   - /debug/pprof/ has the profiles of the Go runtime;
//   - GRPC, if it is set, answers gRPC calls without TLS.
type Admin struct {
	Listener net.Listener
	Metrics  prometheus.Gatherer
	// Ready returns the reason why the process does not serve yet, or nil.
	Ready func() error
	// Status returns the content of /status.
	Status func() any
	// GRPC is a grpc.Server, or nil.
	GRPC http.Handler
	// Pages are further pages, by their patterns for an http.ServeMux. It may be nil.
	Pages map[string]http.HandlerFunc
	Log   *slog.Logger
}

// Run serves until ctx ends.
func (a Admin) Run(ctx context.Context) error {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("ok\n")) })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if err := a.Ready(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = w.Write([]byte("ok\n"))
	})
	mux.Handle("GET /metrics", promhttp.HandlerFor(a.Metrics, promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /status", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		encoder := json.NewEncoder(w)
		encoder.SetIndent("", "  ")
		if err := encoder.Encode(a.Status()); err != nil {
			a.Log.Warn("can't write the status page", "error", err)
		}
	})
	mux.HandleFunc("GET /debug/pprof/", pprof.Index) // also serves heap, goroutine and the other profiles by name
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	for pattern, page := range a.Pages {
		mux.Handle(pattern, page)
	}
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, Protocols: &http.Protocols{}}
	server.Protocols.SetHTTP1(true)
	if a.GRPC != nil {
		server.Protocols.SetUnencryptedHTTP2(true)
		mux.Handle("POST /", a.GRPC)
	}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(a.Listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
