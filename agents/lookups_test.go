package agents

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/agents/dns"
	"pentad.dev/pentad/agents/httpapi"
	"pentad.dev/pentad/agents/instances"
	"pentad.dev/pentad/agents/mirror/mirrortest"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/loopback"
)

// program uses an agent without any library of Pentad.
type program struct {
	t     *testing.T
	agent *Process
	stop  func()
}

func startAgent(t *testing.T, config Config) program {
	check(t, config.Validate())
	p, err := New(config, quiet)
	check(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- p.Run(ctx); close(done) }()
	stop := func() { cancel(); check(t, <-done) }
	t.Cleanup(stop)
	eventually(t, "answer of all sources", func() bool { return p.agent.Ready() == nil })
	return program{t: t, agent: p, stop: stop}
}

// resolves waits until Go's own resolver gets these addresses from the agent.
func (p program) resolves(name string, want ...string) {
	p.t.Helper()
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, p.agent.listeners[dnsListener].Addr().String())
	}}
	eventually(p.t, fmt.Sprint(name, " at ", want), func() bool {
		var got []string
		addresses, _ := resolver.LookupNetIP(p.t.Context(), "ip4", name+".svc.clusterset.local.")
		for _, address := range addresses {
			got = append(got, address.Unmap().String())
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	})
}

// call sends a request to the socket, or with a certificate if there is one. It fails unless the response has this status and text.
func (p program) call(certificate *identity.Source, request, body string, status int, text string) {
	p.t.Helper()
	transport, base := &http.Transport{DisableKeepAlives: true}, "https://"+p.agent.listeners[httpListener].Addr().String()
	if certificate != nil {
		transport.TLSClientConfig = certificate.Client(identity.RoleAgent)
	} else {
		base = "http://agent"
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", p.agent.config.Listen.Socket)
		}
	}
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequest(method, base+path, strings.NewReader(body))
	check(p.t, err)
	response, err := transport.RoundTrip(r)
	check(p.t, err)
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status || !strings.Contains(string(got), text) {
		p.t.Fatalf("%s: got %d %s, %v; want %d with %s", request, response.StatusCode, got, err, status, text)
	}
}

func TestProgramsUseDNSAndHTTPAlsoAfterARestartWithoutServers(t *testing.T) {
	s := newSite(t)
	held, address := s.holder(identity.RoleServer, "hz-a")
	revoked, err := model.Encode(&modelpb.Identity{Identity: "workload/thief", Revoked: 1})
	check(t, err)
	mirrortest.Write(t, held.Log(feed.IntentID),
		feed.Change{Kind: model.KindIdentity, Key: "workload/thief", Value: revoked},
		feed.Change{Kind: "Center", Key: "hz-a", Value: []byte(`{"spec": {"region": "hangzhou"}}`)},
		feed.Change{Kind: "Center", Key: "sh-a", Value: []byte(`{"spec": {"region": "shanghai"}}`)},
		feed.Change{Kind: "Cluster", Key: "vm-hz-a", Value: []byte(`{"spec": {"center": "hz-a"}}`)},
		feed.Change{Kind: "Cluster", Key: "vm-sh-a", Value: []byte(`{"spec": {"center": "sh-a"}}`)})
	mirrortest.Write(t, held.Log("vm-sh-a/static"), mirrortest.Service(t, "carts.shop", "10.2.0.1")...)
	dir, err := os.MkdirTemp("", "agent") // the path of t.TempDir may be too long for a socket
	check(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	config := s.config([]Server{{Name: "hz-a", Place: process.Place{Region: "hangzhou", Center: "hz-a"}, GRPC: address}})
	config.Listen.DNS, config.Listen.HTTP, config.Listen.Socket = "127.0.0.1:0", "127.0.0.1:0", filepath.Join(dir, "socket")
	config.DNS = &dns.Settings{Networks: []string{"127.0.0.0/8"}}
	config.HTTP = httpapi.Settings{
		Address: "10.1.0.1", Services: []instances.Service{{Name: "carts.shop", Users: []uint32{uint32(os.Geteuid())}, Workloads: []string{"carts"}}},
	}
	carts, err := identity.Load(s.certificates(identity.RoleWorkload, "carts"))
	check(t, err)
	stranger, err := identity.Load(s.certificates(identity.RoleWorkload, "stranger"))
	check(t, err)
	const instance = `{"service": "carts.shop", "port": 9001, "ttl": "5m"}`

	p := startAgent(t, config)
	p.resolves("carts.shop", "10.2.0.1")
	p.call(stranger, "GET /v1/services/carts.shop?wait=2m", "", http.StatusOK, `"address":"10.2.0.1"`)
	p.call(stranger, "PUT /v1/instances/a", instance, http.StatusForbidden, "workload/stranger may not register")
	p.call(carts, "PUT /v1/instances/a", instance, http.StatusCreated, `"address":"10.1.0.1"`)
	p.resolves("carts.shop", "10.1.0.1")
	eventually(t, "instance at the server", func() bool { l, ok := held.Get("vm-hz-a/http"); return ok && l.Len() == 2 })
	p.stop()

	config.Servers[0].GRPC = loopback.Address(t)
	p = startAgent(t, config)
	p.resolves("carts.shop", "10.1.0.1")
	p.resolves("orders", "10.0.0.1")
	p.call(nil, "GET /v1/services/carts.shop?wait=2m", "", http.StatusOK, `"address":"10.2.0.1","port":8080,"priority":1`)
	thief, err := identity.Load(s.certificates(identity.RoleWorkload, "thief"))
	check(t, err)
	if err := p.agent.identity.Register().Refusal(thief.Certificate()); !errors.Is(err, identity.ErrRevoked) {
		t.Errorf("a certificate that was revoked before the restart: got %v", err)
	}
	p.call(nil, "DELETE /v1/instances/a", "", http.StatusNotFound, "has no instance")
	p.call(carts, "DELETE /v1/instances/a", "", http.StatusNoContent, "")
	p.resolves("carts.shop", "10.2.0.1")
	p.call(nil, "PUT /v1/instances/b", instance, http.StatusCreated, "")
	p.resolves("carts.shop", "10.1.0.1")
	p.call(nil, "PUT /v1/instances/b", strings.Replace(instance, "5m", "2s", 1), http.StatusOK, `"ttl":"2s"`)
	p.resolves("carts.shop", "10.2.0.1")
}

func TestWrongFieldsForDNSAndHTTPAreNamed(t *testing.T) {
	const listen = `listen: {admin: "127.0.0.1:7000"`
	for fields, want := range map[string]string{
		`, dns: "127.0.0.1:53"}`:                                       "dns.networks: has 0 ranges",
		"}\ndns: {networks: [10.0.0.0/8]}":                             `listen.dns: "" is not host:port`,
		`, socket: agent.sock}`:                                        `listen.socket: "agent.sock" must be an absolute path`,
		"}\nhttp: {address: localhost}":                                `http.address: Invalid value: "localhost"`,
		", socket: /s}\nhttp: {services: [{name: a, users: [1]}]}":     "http.services[0].users: needs listen.socket, and http.address",
		", socket: /s}\nhttp: {services: [{name: a, workloads: [a]}]}": "http.services[0].workloads: needs listen.http",
	} {
		err := process.ParseConfig("agent.yaml", []byte(strings.Replace(goodConfig, listen+"}", listen+fields, 1)), &Config{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", fields, err, want)
		}
	}
}
