package sidecar

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/net/netutil"
	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"pentad.dev/pentad/internal/foundation/podconfig"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/sidecar/internal/probe"
)

// serveKubelet replaces the admin endpoint in a pod. Other pods can reach it, so it has no profiles.
func (s *Sidecar) serveKubelet(ctx context.Context, listener net.Listener) error {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(s.metrics, promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /status", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(s.status()) // it fails if the caller has left
	})
	mux.HandleFunc("GET "+podconfig.PathDrain, func(_ http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), podconfig.DrainSeconds*time.Second)
		defer cancel()
		if s.instance != nil {
			s.instance.Drain(ctx)
		}
	})

	s.answerProbe(mux, podconfig.PathStarted, func(context.Context) error { return s.podStarted() })
	s.answerProbe(mux, podconfig.PathReady, s.podReady)
	if s.pod.Envoy != "" {
		ready := &corev1.HTTPGetAction{Host: "127.0.0.1", Port: intstr.FromInt32(podconfig.PortEnvoyAdmin), Path: "/ready"}
		s.answerProbe(mux, podconfig.PathEnvoy, func(ctx context.Context) error { return s.pod.probe(ctx, corev1.ProbeHandler{HTTPGet: ready}) })
	}
	if s.pod.wrapper {
		alive := probe.Liveness{Startup: s.pod.Program.Startup, Liveness: s.pod.Program.Liveness, Run: s.pod.probe}
		s.answerProbe(mux, podconfig.PathAlive, func(ctx context.Context) error { return alive.Check(ctx, s.runner.Since(), time.Now()) })
	}

	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: time.Minute}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.Serve(netutil.LimitListener(listener, maxConnections)); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// answerProbe runs one check at a time. It logs failures, because the kubelet's events show only the status.
func (s *Sidecar) answerProbe(mux *http.ServeMux, path string, check func(context.Context) error) {
	var one sync.Mutex
	warnings := &rate.Sometimes{Interval: 10 * time.Second}

	mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
		one.Lock()
		defer one.Unlock()

		if err := check(r.Context()); err != nil {
			warnings.Do(func() { s.log.Info("a probe of the kubelet doesn't pass", "path", path, "reason", err) })
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = io.WriteString(w, "ok\n")
	})
}

// podStarted returns an error until the process knows its stores and its unit. It keeps that knowledge while relays and servers are away.
func (s *Sidecar) podStarted() error {
	var errs []error
	if s.guard != nil {
		errs = append(errs, s.guard.Ready())
	}
	for _, f := range s.forwarders {
		if !f.Addressless() {
			errs = append(errs, f.Ready())
		}
	}
	return errors.Join(errs...)
}

// podReady returns why the pod should get no calls. One whose program waits for its turn is ready, so that it can hold requests.
func (s *Sidecar) podReady(ctx context.Context) error {
	if err := s.podStarted(); err != nil {
		return err
	}
	if s.instance != nil {
		if err := s.instance.Healthy(); err != nil || !s.instance.Serving() {
			return err
		}
	}

	if s.pod.wrapper && s.pod.Program.Readiness != nil && !s.runner.Since().IsZero() {
		return s.pod.probe(ctx, s.pod.Program.Readiness.ProbeHandler)
	}
	return nil
}

// reportProgram tells the agent whether a wrapped program serves, so that a Recovery waits for it. The pod's readiness can't say that.
func (s *Sidecar) reportProgram(ctx context.Context) error {
	warnings := rate.Sometimes{Interval: time.Minute}
	var sent string
	var sentAt time.Time

	for pause := time.Duration(0); backoff.Sleep(ctx, pause); {
		pause = 250 * time.Millisecond
		state := s.instance.NotServing()
		if state == sent && time.Since(sentAt) < podconfig.ReportEvery {
			continue
		}

		call, cancel := context.WithTimeout(ctx, 2*answerWithin)
		err := s.config.folder().ReportProgram(call, state)
		cancel()

		if sent, sentAt = state, time.Now(); err != nil && ctx.Err() == nil {
			pause, sentAt = retryAfter, time.Time{}
			warnings.Do(func() { s.log.Warn("can't tell the agent whether the program serves", "error", err) })
		}
	}
	return nil
}

func (p *inPod) probe(ctx context.Context, handler corev1.ProbeHandler) error {
	return probe.Run(ctx, handler, p.ip)
}

// started passes when the application may get its first request.
func (p *inPod) started(ctx context.Context) error {
	if p.Health == nil {
		return nil
	}
	return p.probe(ctx, *p.Health)
}
