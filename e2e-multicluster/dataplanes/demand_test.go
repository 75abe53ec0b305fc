//go:build linux && e2e

package dataplanes

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
)

// market is a fleet in one center, with services that each have an instance of the same name. Services whose names begin with echo
// send each request's body back while it arrives.
type market struct {
	*fleet
	offered []object
}

func startMarket(t *testing.T, services ...string) *market {
	m := &market{fleet: &fleet{estate: startEstate(t), arrivals: map[string][]arrival{}}}
	m.more = func() []object { return m.offered }
	m.offer(services...)
	return m
}

func (m *market) offer(services ...string) {
	for _, name := range services {
		entry := m.instance(name, nil)
		if strings.HasPrefix(name, "echo") {
			server := httptest.NewServer(http.HandlerFunc(echoBody))
			m.Cleanup(server.Close)
			port := server.Listener.Addr().(*net.TCPAddr).Port
			entry["ports"] = object{"http": port, "grpc": port}
		}
		m.offered = append(m.offered, m.service(name, entry))
	}
	m.register()
}

func echoBody(w http.ResponseWriter, r *http.Request) {
	control := http.NewResponseController(w)
	if r.Header.Get("Upgrade") != "" {
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Upgrade", "websocket")
		w.WriteHeader(http.StatusSwitchingProtocols)
		return
	}
	_ = control.EnableFullDuplex()
	for buffer := make([]byte, 64<<10); ; {
		n, err := r.Body.Read(buffer)
		_, _ = w.Write(buffer[:n])
		if errors.Join(err, control.Flush()) != nil {
			return
		}
	}
}

// envoy starts an Envoy with a printed bootstrap, and returns when it knows that the last offered service exists.
func (m *market) envoy(flags ...string) *envoy {
	free := freeAddresses(m.T, 2)
	if !slices.Contains(flags, "--sidecar") {
		flags = append(append(flags, m.directly(m.site.Relays(center)...)...), "--secrets", m.TempDir())
	}
	return m.start(free, flags...)
}

func (m *market) start(free []string, flags ...string) *envoy {
	config := m.printBootstrap("envoy", "envoy-"+m.newID(), append(flags, "--listen", free[0], "--admin", free[1])...)
	proxy := startEnvoy(m.T, "Envoy", free[0], free[1], "delta", config)
	proxy.awaitService(fmt.Sprint(m.offered[len(m.offered)-1]["name"]))
	return proxy
}

// awaitService returns when Envoy has the routes of a service, or its entry in the directory.
func (e *envoy) awaitService(name string) {
	e.t.Helper()
	until(e.t, e.name+" knows "+name, func() error { return e.knows(name) })
}

func (e *envoy) knows(service string) error {
	text, err := e.page("/config_dump?resource=dynamic_route_configs")
	if err == nil && !strings.Contains(text, `"uses/`+service+`"`) && !strings.Contains(text, `"`+service+`:`) {
		err = errors.New("no routes name it")
	}
	return err
}

var clusterOfService = regexp.MustCompile(`(?m)^(?:uses/)?([^:\n]+).*::added_via_api::true$`)

// holds checks that Envoy has clusters of exactly these services.
func (e *envoy) holds(want ...string) error {
	text, err := e.page("/clusters")
	var got []string
	for _, found := range clusterOfService.FindAllStringSubmatch(text, -1) {
		got = append(got, found[1])
	}
	if got = slices.Compact(slices.Sorted(slices.Values(got))); err == nil && !slices.Equal(got, want) {
		err = fmt.Errorf("got clusters of %v, want %v", got, want)
	}
	return err
}

// serves makes one call, which must succeed.
func (e *envoy) serves(host string) error {
	return request{host: host, status: http.StatusOK}.check(e.egress)
}

func TestEnvoyGetsOnlyTheServicesThatItUses(t *testing.T) {
	m := startMarket(t, "carts.shop", "copies", "declared", "ledger", "more", "orders", "unused")
	m.applyPolicies("{metadata: {name: web}, spec: {service: web, calls: [declared]}}")
	free := freeAddresses(t, 3)
	_, port, _ := net.SplitHostPort(free[2])
	proxy := m.start(free, append(m.directly(m.site.Relays(center)...), "--secrets", t.TempDir(), "--workload", "web", "--tcp", port+"=ledger:http")...)
	until(t, "Envoy has what is declared", func() error { return proxy.holds("declared", "ledger") })
	until(t, "the TCP port works", func() error { return request{status: http.StatusOK}.check(free[2]) })

	for i := range 300 {
		m.must(request{host: fmt.Sprint("late-", i), status: 503, answer: "pentad: no cluster exports"}.check(proxy.egress))
	}
	for _, host := range []string{"UNUSED", "unused:http", "[::1]:80", strings.Repeat("a", 2000)} {
		forged := map[string]string{"x-pentad-marker": "uses/unused"}
		m.must(request{host: host, headers: forged, status: 503, answer: "pentad: no cluster exports"}.check(proxy.egress))
	}
	m.must(errors.Join(proxy.serves("orders"), proxy.serves("carts.shop.svc.clusterset.local:80")))
	m.must(request{host: "orders:81", status: 503, answer: "no cluster exports the port"}.check(proxy.egress))
	m.must(proxy.holds("carts.shop", "declared", "ledger", "orders"))

	m.offer("late-7")
	proxy.awaitService("late-7")
	m.must(proxy.serves("late-7"))
	m.applyPolicies("{metadata: {name: web}, spec: {service: web, calls: [declared, more]}}")
	m.applyPolicies(ordersPolicy("routes: [{mirror: {service: copies, percent: 100}}]"))
	until(t, "Envoy follows the policies", func() error {
		return proxy.holds("carts.shop", "copies", "declared", "late-7", "ledger", "more", "orders")
	})
	if scopes, err := proxy.page("/config_dump?resource=dynamic_scoped_route_configs"); err != nil || strings.Contains(scopes, "unused") {
		t.Errorf("got scopes of an unused service (%v): %s", err, scopes)
	}
	if rejected := proxy.rejected(); len(rejected) > 0 {
		t.Errorf("Envoy rejected %v", rejected)
	}

	all := m.envoy("--all-services")
	m.must(all.holds("carts.shop", service, "copies", "declared", "late-7", "ledger", "more", "orders", "unused"))
}

func TestFirstCallsOfAServiceAreLikeLaterOnes(t *testing.T) {
	names := []string{"echo-large", "echo-large2", "echo-socket", "echo-stream", "echo-stream2", "echo-trailers", "grpc", "orders", "declared"}
	for i := range 10 {
		names = append(names, fmt.Sprint("crowd-", i))
	}
	m := startMarket(t, names...)
	m.applyPolicies(ordersPolicy("timeouts: {request: 50s}, calls: [declared]"))
	proxy := m.envoy("--workload", "orders")
	until(t, "the relay has the policy", func() error { return proxy.holds("declared") })

	got, arrivals := m.overHTTP("HTTP", proxy.egress, "orders").call("/")
	if got != "orders" || arrivals[0].header.Get("x-pentad-timeout-ms") != "50000" || arrivals[0].header.Get("x-pentad-marker") != "" {
		t.Errorf("got %s with %v, want an answer, the policy's timeout and no marker", got, arrivals)
	}
	if got, _ := m.overGRPC("gRPC", proxy.egress, grpc.WithAuthority("grpc:9002")).call(anyMethod); got != "grpc" {
		t.Errorf("gRPC: got %s", got)
	}
	var crowd sync.WaitGroup
	for i := range 50 {
		crowd.Go(func() {
			if err := proxy.serves(fmt.Sprint("crowd-", i%10)); err != nil {
				t.Errorf("concurrent call %d: %v", i, err)
			}
		})
	}
	crowd.Wait()

	post := func(host string, http2 bool, body io.Reader, trailer http.Header) io.Reader {
		transport := &http.Transport{Protocols: &http.Protocols{}}
		transport.Protocols.SetHTTP1(!http2)
		transport.Protocols.SetUnencryptedHTTP2(http2)
		call, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+proxy.egress, body)
		m.must(err)
		call.Host, call.Trailer = host, trailer
		response, err := transport.RoundTrip(call)
		m.must(err)
		t.Cleanup(func() { _ = response.Body.Close(); transport.CloseIdleConnections() })
		return response.Body
	}
	for suffix, http2 := range map[string]bool{"": false, "2": true} {
		large := bytes.Repeat([]byte("0123456789"), 2<<20) // more than Envoy buffers
		if got, err := io.ReadAll(post("echo-large"+suffix, http2, bytes.NewReader(large), nil)); err != nil || !bytes.Equal(got, large) {
			t.Errorf("HTTP/2 %t: got %d of %d bytes back (%v): %.200s", http2, len(got), len(large), err, got)
		}
		open, end := io.Pipe()
		echoed := post("echo-stream"+suffix, http2, io.MultiReader(strings.NewReader("hello\n"), open), nil)
		if got, err := bufio.NewReader(echoed).ReadString('\n'); got != "hello\n" {
			t.Errorf("HTTP/2 %t: got %q (%v) while the request is open", http2, got, err)
		}
		m.must(end.Close())
	}
	// Envoy stops waiting when a request's trailers arrive. The service is learnt nevertheless.
	until(t, "a call with trailers succeeds", func() error {
		got, err := io.ReadAll(post("echo-trailers", true, strings.NewReader("hello"), http.Header{"Sum": {"1"}}))
		return errors.Join(err, matches(string(got), "hello"))
	})
	for first, want := range map[string]string{
		"GET / HTTP/1.1\r\nHost: echo-socket\r\nConnection: Upgrade\r\nUpgrade: websocket": " 101 ",
		"CONNECT nosuch:443 HTTP/1.1\r\nHost: nosuch:443":                                  " 503 ",
		"CONNECT orders:80 HTTP/1.1\r\nHost: orders:80":                                    " 503 ",
		"OPTIONS * HTTP/1.1\r\nHost: nosuch":                                               " 404 ",
	} {
		conn, err := net.Dial("tcp", proxy.egress)
		m.must(err)
		m.must(conn.SetDeadline(time.Now().Add(patience)))
		fmt.Fprint(conn, first, "\r\n\r\n")
		if got, err := bufio.NewReader(conn).ReadString('\n'); !strings.Contains(got, want) {
			t.Errorf("%q: got %q (%v), want%s", first, got, err, want)
		}
		m.must(conn.Close())
	}
}

func TestLearntServicesOutliveRelays(t *testing.T) {
	m := startMarket(t, "after", "during", "orders", "unused")
	socket, _ := m.sidecar()
	free := freeAddresses(t, 2)
	proxies := []*envoy{m.envoy(), m.start(free, "--sidecar", socket)}
	for _, proxy := range proxies {
		m.must(proxy.serves("orders"))
	}
	relays := m.site.Supervisor().Names(dev.RoleRelay)
	m.site.Supervisor().Kill(relays...)
	// The second Envoy starts again, from the sidecar's disk.
	m.must(proxies[1].process.Kill())
	until(t, "Envoy has ended", func() error {
		if proxies[1].process.Signal(syscall.Signal(0)) == nil {
			return errors.New("it runs")
		}
		return nil
	})
	proxies[1] = m.start(free, "--sidecar", socket)
	for _, proxy := range proxies {
		m.must(proxy.serves("orders"))
		m.must(request{host: "during", status: 503, answer: "no relay has answered"}.check(proxy.egress))
		m.must(request{host: "nosuch", status: 503, answer: "pentad: no cluster exports"}.check(proxy.egress))
	}

	m.startAgain(relays[1])
	for _, proxy := range proxies {
		until(t, "the service that was called meanwhile arrives", func() error {
			m.must(proxy.serves("orders"))
			return proxy.serves("during")
		})
	}
	m.offered[2] = m.service("orders", m.instance("orders", nil), m.instance("blue", object{v1alpha1.LabelLane: "blue"}))
	m.register()
	for _, proxy := range proxies {
		w := m.overHTTP("HTTP", proxy.egress, "orders")
		until(t, "a new cluster of the learnt service arrives", func() error { return w.reaches("blue", "/", "x-pentad-lane", "blue") })
		m.must(errors.Join(proxy.serves("after"), proxy.holds("after", "during", "orders")))
	}
}
