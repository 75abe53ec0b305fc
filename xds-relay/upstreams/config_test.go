package upstreams

import (
	"strings"
	"testing"
)

func TestEachWrongFieldIsNamedWithItsValue(t *testing.T) {
	valid := func(name string) Server {
		return Server{Name: name, Address: "xds.invalid:18000", TLS: TLS{CA: "ca.crt"}, Prefix: prefix, Keys: []Rule{{Workload: "(.+)"}}}
	}
	for want, change := range map[string]func(*Server){
		`name: "first" is the name of an earlier`: func(s *Server) { s.Name = "first" },
		`name: "../x"`:               func(s *Server) { s.Name = "../x" },
		`address: "unix:/xds"`:       func(s *Server) { s.Address = "unix:/xds" },
		`address: ::1 is a loopback`: func(s *Server) { s.Address = "[::1]:18000" },
		`allow[0]: "0.0.0.0/0"`:      func(s *Server) { s.Allow = []string{"0.0.0.0/0"} },
		`allow[0]: "localhost"`:      func(s *Server) { s.Allow = []string{"localhost"} },
		`protocol: "rest"`:           func(s *Server) { s.Protocol = "rest" },
		`tls.ca: must not be empty`:  func(s *Server) { s.TLS.CA = "" },
		`tls: cert is "tls.crt"`:     func(s *Server) { s.TLS.Cert = "tls.crt" },
		`prefix: ""`:                 func(s *Server) { s.Prefix = "" },
		`prefix: "orders."`:          func(s *Server) { s.Prefix = "orders." },
		`prefix: "orders:grpc/"`:     func(s *Server) { s.Prefix = "orders:grpc/" },
		`prefix: "http/"`:            func(s *Server) { s.Prefix = "http/" },
		`keys: has 0 rules`:          func(s *Server) { s.Keys = nil },
		`keys[0].workload: "a)|(b"`:  func(s *Server) { s.Keys[0].Workload = "a)|(b" },
		`keys[0].key: "$2"`:          func(s *Server) { s.Keys[0].Key = "$2" },
		`keys[0].key: "${1}"`:        func(s *Server) { s.Keys[0].Key = "${1}" },
		`limits.keys: 1001`:          func(s *Server) { s.Limits.Keys = 1001 },
		`limits.bytes: -1`:           func(s *Server) { s.Limits.Bytes = -1 },
	} {
		all := Servers{valid("first"), valid("second")}
		change(&all[1])
		if err := all.Validate(); err == nil || !strings.HasPrefix(err.Error(), "upstreams[1]."+want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("got %v, want only %s", err, want)
		}
	}
}

func TestTheFirstRuleThatMatchesTheWholeNameGivesTheKey(t *testing.T) {
	rules := []rule{must(Rule{Workload: "pod/[^/]+/(shop)/(.+)", Key: "$2.$1"}.compile()), must(Rule{Workload: "web|pod/.+"}.compile())}
	for name, want := range map[string]string{
		"workload/pod/k8s/shop/orders": "orders.shop", "workload/pod/k8s/bank/orders": "pod/k8s/bank/orders", "workload/web": "web",
		"workload/web-2": "", "workload/my/pod/x": "", "agent/web": "", "relay/workload/web": "",
	} {
		if got := keyOf(rules, "spiffe://pentad.test/"+name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
