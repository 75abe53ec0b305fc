package bootstrap_test

import (
	"encoding/json"
	"strings"
	"testing"

	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/render"
)

// reporters returns the function that writes the bootstrap of each class of Envoy. Each listens at 127.0.0.1:15001.
func reporters(t bootstrap.Telemetry) map[render.Class]func() ([]byte, map[string][]byte, error) {
	const listen, admin = "127.0.0.1:15001", "127.0.0.1:15000"
	return map[render.Class]func() ([]byte, map[string][]byte, error){
		render.ClassEnvoy: func() ([]byte, map[string][]byte, error) {
			return bootstrap.Envoy(bootstrap.EnvoyConfig{Config: config(), Listen: listen, Admin: admin, Telemetry: t})
		},
		render.ClassGateway: func() ([]byte, map[string][]byte, error) {
			return bootstrap.Gateway(bootstrap.GatewayConfig{Config: config(), Listen: listen, Admin: admin, Plaintext: true, Proxies: 1, Telemetry: t})
		},
		render.ClassNetworkGateway: func() ([]byte, map[string][]byte, error) {
			return bootstrap.NetworkGateway(bootstrap.NetworkGatewayConfig{
				Config: config(), Listen: listen, Admin: admin, Cluster: "east", From: []string{"10.2.0.0/16"}, Telemetry: t,
			})
		},
	}
}

func TestRelaysRenderTheTelemetryInABootstrap(t *testing.T) {
	for class, write := range reporters(bootstrap.Telemetry{Metrics: "[::]:15090", AccessLog: "-", OTLP: "otel.example.com:4317", OTLPCA: "ca.crt"}) {
		text, _, err := write()
		var file struct {
			Node struct{ Metadata map[string]any }
		}
		if err != nil || json.Unmarshal(text, &file) != nil {
			t.Fatalf("%s: got %v, %s", class, err, text)
		}
		names, err := class.Listeners(file.Node.Metadata)
		if err != nil {
			t.Fatalf("%s: %v", class, err)
		}
		listener, _ := render.OnDemand(render.TypeListener, names[0], render.View{Class: class})
		for _, want := range []string{"calls_total", "StdoutAccessLog", "otel.example.com:4317"} {
			if !strings.Contains(string(listener.Body), want) {
				t.Errorf("%s: the listener %s lacks %s", class, names[0], want)
			}
		}
	}
}

func TestWrongTelemetryIsRefused(t *testing.T) {
	const collector = "127.0.0.1:4317"
	for want, all := range map[string][]bootstrap.Telemetry{
		"must be an IP address with a port": {{Metrics: ":15090"}, {Metrics: "0.0.0.0:0"}, {Metrics: "localhost:15090"}},
		"doesn't use otherwise":             {{Metrics: "0.0.0.0:15000"}, {Metrics: "127.0.0.1:15001"}},
		"must be the absolute path":         {{AccessLog: "calls.log"}, {AccessLog: "/var/log/"}, {AccessLog: "/a\n"}, {AccessLog: "/\xff"}, {AccessLog: "/" + strings.Repeat("a", 200)}},
		"must be the host and port":         {{OTLP: "http://otel:4317"}, {OTLP: "otel"}, {OTLP: ":4317"}, {OTLP: "10.0.0.256:1"}, {OTLP: "otel:0"}},
		"needs otlp":                        {{OTLPCA: "ca.crt"}, {TracePercent: "5"}},
		"from 0.01 to 100": {
			{OTLP: collector, TracePercent: "101"}, {OTLP: collector, TracePercent: "-1"}, {OTLP: collector, TracePercent: "0.001"},
			{OTLP: collector, TracePercent: "NaN"}, {OTLP: collector, TracePercent: "5%"},
		},
	} {
		for _, wrong := range all {
			for class, write := range reporters(wrong) {
				if _, _, err := write(); err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("%s with %+v: got %v, want an error with %q", class, wrong, err, want)
				}
			}
		}
	}
}

func TestTelemetryThatMakesTheNameOfAListenerTooLongIsRefused(t *testing.T) {
	_, _, err := bootstrap.Gateway(bootstrap.GatewayConfig{
		Config: config(), Listen: "0.0.0.0:8443", Admin: "127.0.0.1:15000", TLSCert: "a", TLSKey: "b", Secrets: strings.Repeat("s", 900),
		Telemetry: bootstrap.Telemetry{AccessLog: "/" + strings.Repeat("a", 150)},
	})
	if err == nil || !strings.Contains(err.Error(), "access-log") || !strings.Contains(err.Error(), "bytes shorter") {
		t.Errorf("got %v", err)
	}
}
