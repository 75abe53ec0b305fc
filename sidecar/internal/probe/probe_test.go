package probe

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func portOf(listener net.Listener) intstr.IntOrString {
	return intstr.FromInt(listener.Addr().(*net.TCPAddr).Port)
}

func TestProbesPassAndFailAsAtTheKubelet(t *testing.T) {
	web := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.RequestURI != "/ok?full=1" || r.Host != "shop.example" {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer web.Close()
	get := func(path string) corev1.ProbeHandler {
		headers := []corev1.HTTPHeader{{Name: "host", Value: "shop.example"}}
		return corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Scheme: "HTTPS", Port: portOf(web.Listener), Path: path, HTTPHeaders: headers}}
	}

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, states := grpc.NewServer(), health.NewServer()
	states.SetServingStatus("sick", healthpb.HealthCheckResponse_NOT_SERVING)
	healthpb.RegisterHealthServer(server, states)
	go func() { _ = server.Serve(listener) }() // it ends with the test
	defer server.Stop()

	t.Setenv("WORD", "a")
	command := func(words ...string) corev1.ProbeHandler {
		return corev1.ProbeHandler{Exec: &corev1.ExecAction{Command: words}}
	}

	for i, c := range []struct {
		probe  corev1.ProbeHandler
		passes bool
	}{
		{get("ok?full=1"), true},
		{get("/other"), false},
		{corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: portOf(listener)}}, true},
		{corev1.ProbeHandler{GRPC: &corev1.GRPCAction{Port: portOf(listener).IntVal}}, true},
		{corev1.ProbeHandler{GRPC: &corev1.GRPCAction{Port: portOf(listener).IntVal, Service: new("sick")}}, false},
		{command("test", "$(WORD)", "=", "a"), true},
		{command("test", "$$(WORD)", "=", "a"), false},
		{command("sh", "-c", `test "$(echo b)" = b`), true},
		{corev1.ProbeHandler{}, false},
	} {
		if err := Run(t.Context(), c.probe, "127.0.0.1"); (err == nil) != c.passes {
			t.Errorf("probe %d: got %v", i, err)
		}
	}
}

func TestDelaysCountFromEachStartOfTheProgram(t *testing.T) {
	var result error
	l := Liveness{
		Startup:  &corev1.Probe{PeriodSeconds: 2, FailureThreshold: 30},
		Liveness: &corev1.Probe{InitialDelaySeconds: 10},
		Run:      func(context.Context, corev1.ProbeHandler) error { return result },
	}

	for i, c := range []struct {
		started, now   int64
		healthy, alive bool
	}{
		{100, 159, false, true},
		{100, 161, false, false},
		{200, 201, true, true},
		{200, 209, false, true},
		{200, 211, false, false},
		{300, 330, false, true},
	} {
		if result = nil; !c.healthy {
			result = errors.New("sick")
		}
		if err := l.Check(t.Context(), time.Unix(c.started, 0), time.Unix(c.now, 0)); (err == nil) != c.alive {
			t.Errorf("step %d: got %v", i, err)
		}
	}
}
