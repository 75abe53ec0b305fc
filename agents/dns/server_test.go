package dns

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/agents/mirror/mirrortest"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/loopback"
)

var quiet = slog.New(slog.DiscardHandler)

// serve runs a Server on loopback until the test ends, and returns its address once it is ready.
func serve(t testing.TB, e *mirrortest.Estate, settings Settings, metrics prometheus.Registerer) string {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	listener, err := NewListener(tcp)
	check(t, err)
	m, _ := e.Mirror(mirror.Config{})
	s := NewServer(ServerConfig{Settings: &settings, From: here, Catalog: m, Listener: listener, Log: quiet, Metrics: metrics})
	done := make(chan error, 1)
	go func() { done <- s.Run(t.Context()) }()
	t.Cleanup(func() { check(t, <-done) })
	mirrortest.Eventually(t, "the catalog", func() bool { return s.Ready() == nil })
	return tcp.Addr().String()
}

func exchange(network, address, name string) (*dns.Msg, error) {
	reply, _, err := (&dns.Client{Net: network, Timeout: time.Minute}).Exchange(question(name, dns.TypeA), address)
	return reply, err
}

func TestTheServerFollowsTheCatalogOverUDPAndTCP(t *testing.T) {
	t.Parallel()
	e, metrics := mirrortest.New(t), prometheus.NewRegistry()
	e.Put("sh-a", "orders.shop", "10.0.2.1")
	address := serve(t, e, settings, metrics)
	for _, network := range []string{"udp", "tcp"} {
		for _, step := range []struct {
			change func()
			want   string
		}{
			{func() { e.Put("hz-b", "orders.shop", "10.0.1.1") }, "NOERROR, 10.0.1.1"},
			{func() { e.Delete("hz-b", "orders.shop") }, "NOERROR, 10.0.2.1"},
		} {
			step.change()
			mirrortest.Eventually(t, step.want+" over "+network, func() bool {
				reply, err := exchange(network, address, "orders.shop.svc.clusterset.local.")
				return err == nil && summary(reply) == step.want
			})
		}
	}
	families, err := metrics.Gather()
	check(t, err)
	answers := 0.0
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == "pentad_dns_answers_total" && m.GetLabel()[0].GetValue() == "NOERROR" {
				answers = m.GetCounter().GetValue()
			}
		}
	}
	if answers < 4 {
		t.Errorf("the metrics count %v answers, want at least 4", answers)
	}
}

func TestTheServerRefusesOtherNetworks(t *testing.T) {
	t.Parallel()
	e := mirrortest.New(t)
	e.Put("sh-a", "orders.shop", "10.0.2.1")
	address := serve(t, e, Settings{Networks: []string{"10.0.0.0/8"}}, nil)
	if reply, err := exchange("udp", address, "orders.shop.svc.clusterset.local."); err != nil || summary(reply) != "REFUSED" {
		t.Errorf("over UDP: got %v, %v", reply, err)
	}
	if reply, err := exchange("tcp", address, "orders.shop.svc.clusterset.local."); err == nil {
		t.Errorf("over TCP: got %v", reply)
	}
}

const goodConfig = `
name: dns-1
cluster: hz-a
region: hz
center: hz-a
dataDir: data
listen: {dns: "127.0.0.1:0", admin: "127.0.0.1:0"}
certificates: {cert: a, key: b, ca: c}
servers: [{name: hz-a, region: hz, center: hz-a, grpc: "127.0.0.1:7001"}]
dns: {networks: [127.0.0.0/8], domain: pentad.internal, ttl: 5s}
`

func TestAWrongConfigurationNamesItsField(t *testing.T) {
	for _, c := range []struct{ old, bad, want string }{
		{"dns: {networks: [127.0.0.0/8], domain: pentad.internal, ttl: 5s}", "", "dns.networks: has 0 ranges"},
		{"127.0.0.0/8", "127.0.0.1", `dns.networks[0]: "127.0.0.1" must be a range`},
		{"127.0.0.0/8", "127.0.0.1/8", `dns.networks[0]: "127.0.0.1/8" must be a range that begins with its first address`},
		{"pentad.internal", "Pentad.internal.", `dns.domain: "Pentad.internal." must be a domain in lower case`},
		{"pentad.internal", strings.Repeat("x", 64), "dns.domain:"},
		{"pentad.internal", "local", `dns.domain: "local" overlaps with clusterset.local`},
		{"5s", "1500ms", "dns.ttl: 1.5s must be whole seconds"},
		{`dns: "127.0.0.1:0"`, `dns: "53"`, `listen.dns: "53" is not host:port`},
	} {
		if err := process.ParseConfig("dns.yaml", []byte(strings.Replace(goodConfig, c.old, c.bad, 1)), &Config{}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %v, want %s", c.bad, err, c.want)
		}
	}
}

func TestTheProcessNeedsTheCertificateOfARelayAndFailsQueriesWithoutACatalog(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	authority, err := ca.Open(filepath.Join(dir, "ca"), "pentad.test", time.Hour)
	check(t, err)
	var config Config
	check(t, process.ParseConfig("dns.yaml", []byte(goodConfig), &config))
	config.DataDir, config.Servers[0].GRPC = filepath.Join(dir, "data"), loopback.Address(t)
	config.Certificates = identity.Files{Cert: filepath.Join(dir, "crt"), Key: filepath.Join(dir, "key"), CA: filepath.Join(dir, "ca.pem")}
	start := func(role identity.Role, name string) (*Process, error) {
		check(t, authority.Issue(ca.Request{ID: identity.ID{TrustDomain: "pentad.test", Role: role, Name: name}, Validity: time.Hour}, config.Certificates))
		return New(config, quiet)
	}
	var usage *process.UsageError
	if _, err := start(identity.RoleAgent, "hz-a"); !errors.As(err, &usage) || !strings.Contains(err.Error(), "relay/hz-a/dns-1") {
		t.Errorf("with an agent's certificate: got %v", err)
	}
	p, err := start(identity.RoleRelay, "hz-a/dns-1")
	check(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- p.Run(ctx) }()
	defer func() { cancel(); check(t, <-done) }()
	reply, err := exchange("udp", p.listeners[dnsListener].Addr().String(), "orders.shop.pentad.internal.")
	if err != nil || summary(reply) != "SERVFAIL" || p.admin.Ready() == nil {
		t.Errorf("without a server: got %v, %v; ready: %v", reply, err, p.admin.Ready())
	}
}
