//go:build linux && e2e

package dataplanes

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

func readinessOf(gateway *envoy) string { return raw(gateway.egress, "GET /.pentad/ready") }

// keepSending repeats a request that must succeed. stop waits for ten more.
func (s *edge) keepSending(request func() string) (stop func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	var sending sync.WaitGroup
	s.Cleanup(func() { cancel(); sending.Wait() })
	sending.Go(func() {
		for left := 10; left > 0; time.Sleep(lookEach) {
			if err := matches(request(), "200"); err != nil {
				s.Errorf("a request during the drain: %v", err)
				return
			}
			if ctx.Err() != nil {
				left--
			}
		}
	})
	return func() { cancel(); sending.Wait() }
}

// checkDrain stops a gateway without TLS, behind a load balancer that has the shop's gateway as the other one.
func (s *edge) checkDrain(gateway *envoy) {
	send := func(path string) string { // as POST, which clients don't repeat
		request, _ := http.NewRequest(http.MethodPost, "http://"+gateway.egress+path, strings.NewReader("a"))
		request.Host = publicHost
		response, err := s.browser.Do(request)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		_, _ = io.Copy(io.Discard, response.Body)
		return response.Status
	}
	drain := func(timeout string) string {
		return s.run("gateway", "drain", "--admin", gateway.admin, "--quiet-for", "2s", "--timeout", timeout)
	}
	until(s.T, "the gateway is ready", func() error { return matches(readinessOf(gateway), "200") })
	var checks atomic.Bool
	stop := s.keepSending(func() string {
		if checks.Load() && !strings.HasPrefix(readinessOf(gateway), "200") {
			return s.post("/", "a")
		}
		return send("/")
	})
	slow := make(chan string, 1)
	go func() { slow <- send("/hold") }()
	var release chan struct{}
	select {
	case release = <-s.held:
	case got := <-slow:
		s.Fatalf("the slow request got %s", got)
	}
	until(s.T, "a drain finds that nothing checks the gateway", func() error { return matches(drain("2.1s"), "exit status 1 .*requests still arrive") })
	answers := func(want string) {
		for _, suffix := range []string{"", "/", "?from=balancer", "/?"} {
			s.must(matches(raw(gateway.egress, "GET /.pentad/ready"+suffix), want))
		}
	}
	answers("503")
	s.printed("gateway", "undrain", "--admin", gateway.admin)
	answers("200")

	checks.Store(true)
	until(s.T, "a drain waits for the slow request", func() error { return matches(drain("3s"), "exit status 1 .*raise --timeout") })
	close(release)
	s.must(matches(drain("1m"), "<nil> .*drained: "))
	s.must(gateway.process.Signal(syscall.SIGTERM))
	s.must(matches(<-slow, "200"))
	stop()
}

func (s *edge) checkNetworkDrain(gateway *envoy) {
	next := s.networkGateway("next")
	s.must(matches(readinessOf(next), "200"))
	stop := s.keepSending(func() string { return s.post("/", "a") })
	s.separate(next)
	s.must(matches(s.run("gateway", "drain", "--admin", gateway.admin, "--quiet-for", "2s"), "<nil> .*drained: "))
	s.must(matches(readinessOf(gateway), "503"))
	s.must(gateway.process.Signal(syscall.SIGTERM))
	stop()
}
