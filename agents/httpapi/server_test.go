package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/agents/instances"
	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/agents/mirror/mirrortest"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/tiers"
)

// fixture is a running Server with both listeners.
type fixture struct {
	*Server
	t         *testing.T
	dir       string
	authority *ca.Authority
	estate    *mirrortest.Estate
}

func start(t *testing.T, e *mirrortest.Estate, settings Settings) *fixture {
	dir, err := os.MkdirTemp("", "http") // the path of t.TempDir may be too long for a socket
	check(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	f := &fixture{t: t, dir: dir, estate: e}
	f.authority, err = ca.Open(filepath.Join(dir, "ca"), "pentad.test", time.Hour)
	check(t, err)
	quiet := slog.New(slog.DiscardHandler)
	cfg := Config{
		Settings: settings, From: tiers.From{Region: "hz", Center: "hz-a"}, Identity: f.identity(identity.RoleAgent, "hz-a"), Log: quiet,
		Instances: instances.New(instances.Config{Log: quiet}),
	}
	cfg.Catalog, _ = e.Mirror(mirror.Config{})
	cfg.Socket, err = net.Listen("unix", filepath.Join(dir, "socket"))
	check(t, err)
	cfg.Listener, err = net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	f.Server = New(cfg)
	done := make(chan error, 1)
	go func() { done <- f.Run(t.Context()) }()
	t.Cleanup(func() { check(t, <-done) })
	return f
}

func (f *fixture) identity(role identity.Role, name string) *identity.Source {
	base := filepath.Join(f.dir, string(role))
	files := identity.Files{Cert: base + ".crt", Key: base + ".key", CA: filepath.Join(f.dir, "ca.pem")}
	check(f.t, f.authority.Issue(ca.Request{ID: identity.ID{TrustDomain: "pentad.test", Role: role, Name: name}, Validity: time.Hour}, files))
	source, err := identity.Load(files)
	check(f.t, err)
	return source
}

// result has the fields of all bodies.
type result struct {
	Service
	Error  string `json:"error"`
	status int
	state  string
	err    error
}

// client returns a function that sends requests. Without a certificate it uses the socket.
func (f *fixture) client(certificate *identity.Source) func(method, path, body string) result {
	transport, base := &http.Transport{}, "https://"+f.cfg.Listener.Addr().String()
	if certificate != nil {
		transport.TLSClientConfig = certificate.Client(identity.RoleAgent)
	} else {
		base = "http://agent"
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", f.cfg.Socket.Addr().String())
		}
	}
	f.t.Cleanup(transport.CloseIdleConnections)
	return func(method, path, body string) (r result) {
		request, err := http.NewRequest(method, base+path, strings.NewReader(body))
		if err != nil {
			return result{err: err}
		}
		response, err := transport.RoundTrip(request)
		if err != nil {
			return result{err: err}
		}
		defer response.Body.Close()
		r.status, r.state = response.StatusCode, response.Header.Get(stateHeader)
		r.err = json.NewDecoder(response.Body).Decode(&r)
		return r
	}
}

// waiting starts a lookup, and returns once it waits.
func (f *fixture) waiting(call func(method, path, body string) result, path string) <-chan result {
	answer := make(chan result, 1)
	go func() { answer <- call("GET", path, "") }()
	mirrortest.Eventually(f.t, "a waiting lookup", func() bool { return f.waiters.count() == 1 })
	return answer
}

func (r result) endpoints() (all []string) {
	for _, p := range r.Ports {
		for _, e := range p.Endpoints {
			all = append(all, fmt.Sprint(e.Priority, " ", netip.AddrPortFrom(e.Address, e.Port)))
		}
	}
	return all
}

func TestALookupWithAVersionMissesNoChange(t *testing.T) {
	t.Parallel()
	f := start(t, mirrortest.New(t), Settings{})
	call := f.client(nil)
	const path = "/v1/services/orders.shop?wait=2m&version="
	answer := f.waiting(call, path)
	f.estate.Put("sh-a", "orders.shop", "10.0.2.1")
	first := <-answer
	if fmt.Sprint(first.endpoints()) != "[0 10.0.2.1:8080]" || first.state == "" {
		t.Fatalf("once the service exists: got %+v", first)
	}

	f.estate.Put("hz-a", "orders.shop", "10.0.0.1")
	mirrortest.Eventually(t, "the change", func() bool { return f.differs(question{service: "orders.shop", known: first.Version}) })
	second := call("GET", path+first.Version, "")
	if fmt.Sprint(second.endpoints()) != "[0 10.0.0.1:8080 1 10.0.2.1:8080]" {
		t.Fatalf("after a change between two lookups: got %+v", second)
	}
	if same := call("GET", "/v1/services/orders.shop?wait=10ms&version="+second.Version, ""); same.status != http.StatusOK || same.Version != second.Version {
		t.Errorf("without a change: got %+v", same)
	}

	f.estate.Delete("hz-a", "orders.shop")
	third := call("GET", path+second.Version, "")
	answer = f.waiting(call, path+third.Version)
	f.estate.Delete("sh-a", "orders.shop")
	if gone := <-answer; gone.status != http.StatusNotFound || gone.Version != absent {
		t.Errorf("once the service is gone: got %+v", gone)
	}
}

func TestWithoutACatalogLookupsAndCertificatesMustWait(t *testing.T) {
	t.Parallel()
	e := mirrortest.New(t)
	e.Stop()
	f := start(t, e, Settings{})
	call := f.client(f.identity(identity.RoleWorkload, "orders"))
	for method, path := range map[string]string{"GET": "/v1/services/orders.shop", "PUT": "/v1/instances/a"} {
		if got := call(method, path, ""); got.status != http.StatusServiceUnavailable {
			t.Errorf("%s: got %+v", method, got)
		}
	}
}

func TestOnlyListedUsersAndValidWorkloadsAreServed(t *testing.T) {
	t.Parallel()
	f := start(t, mirrortest.New(t), Settings{Users: []uint32{uint32(os.Geteuid()) + 1}})
	const path = "/v1/services/orders.shop"
	if got := f.client(nil)("GET", path, ""); got.status != http.StatusForbidden || !strings.Contains(got.Error, "http.users") {
		t.Errorf("another user: got %+v", got)
	}
	if got := f.client(f.identity(identity.RoleRelay, "hz-a/relay"))("GET", path, ""); got.err == nil {
		t.Errorf("a relay: got %+v", got)
	}
	answer := f.waiting(f.client(f.identity(identity.RoleWorkload, "orders")), path+"?wait=2m")
	f.cfg.Identity.Register().Set(map[string]identity.Known{"workload/orders": {Revoked: 1}}, false)
	f.estate.Put("sh-a", "orders.shop", "10.0.2.1")
	if got := <-answer; got.status != http.StatusForbidden || !strings.Contains(got.Error, "revoked") {
		t.Errorf("a workload that was revoked while it waited: got %+v", got)
	}
}

func TestAWrongRequestSaysWhatToDo(t *testing.T) {
	t.Parallel()
	call := start(t, mirrortest.New(t), Settings{}).client(nil)
	for _, c := range []struct {
		method, path, body string
		status             int
		want               string
	}{
		{"GET", "/v1/services/Orders", "", 400, `name: Invalid value: "Orders"`},
		{"GET", "/v1/services/a?wait=1h", "", 400, `wait: "1h" must be a duration between 0s and 5m0s`},
		{"GET", "/v1/services/a?wait=1s&wait=2s", "", 400, "give it once"},
		{"GET", "/v1/services/a?index=1", "", 400, `unknown parameter "index"`},
		{"POST", "/v1/instances/a", "", 404, "PUT or DELETE /v1/instances/ID"},
		{"PUT", "/v1/instances/a", strings.Repeat(" ", instances.MaxRequest+1), 413, "at most 8192 bytes"},
		{"PUT", "/v1/instances/a", "[", 400, "the body must be JSON"},
		{"PUT", "/v1/instances/a", "{}", 403, "set http.address"},
		{"DELETE", "/v1/instances/a", "", 503, "the agent is starting"},
	} {
		if got := call(c.method, c.path, c.body); got.status != c.status || !strings.Contains(got.Error, c.want) {
			t.Errorf("%s %s: got %+v, want %d with %s", c.method, c.path, got, c.status, c.want)
		}
	}
}

func TestAnInstanceGetsTheAddressOfItsCaller(t *testing.T) {
	for remote, want := range map[string]string{"10.0.0.7": "10.0.0.7", "127.0.0.1": "10.0.0.1", "the socket": "10.0.0.1", "fe80::1": "invalid IP"} {
		from, _ := netip.ParseAddr(remote)
		if got, err := (Settings{Address: "10.0.0.1"}).addressOf(from); got.String() != want || got.IsValid() != (err == nil) {
			t.Errorf("from %s: got %s, %v; want %s", remote, got, err, want)
		}
	}
}

func TestACallerAtItsLimitsDoesNotStopOthers(t *testing.T) {
	s, now := New(Config{}), time.Now()
	var remove func()
	for range maxWaitersPerCaller {
		var err error
		_, remove, err = s.waiters.add("a", "orders")
		check(t, err)
	}
	_, _, over := s.waiters.add("a", "carts")
	_, _, other := s.waiters.add("b", "orders")
	remove()
	if _, _, again := s.waiters.add("a", "carts"); over == nil || errors.Join(other, again) != nil {
		t.Errorf("waiters: over the limit: %v; another caller: %v; after one has left: %v", over, other, again)
	}
	allowed := 0
	for range 2 * requestBurst {
		if s.budgets.allow("a", now) {
			allowed++
		}
	}
	if allowed != requestBurst || !s.budgets.allow("b", now) || !s.budgets.allow("a", now.Add(time.Second)) {
		t.Errorf("%d requests at once are allowed; want %d, more for another caller, and more later", allowed, requestBurst)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
