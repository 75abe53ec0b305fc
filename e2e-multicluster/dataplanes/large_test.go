//go:build linux && e2e

package dataplanes

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/xds"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/agents/httpapi"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process"
)

// largeFleet is an estate in which orders has many instances. One server answers for all, with the address that was called.
type largeFleet struct {
	*fleet
	port int
}

func startLargeFleet(t testing.TB, options ...func(*dev.Config)) *largeFleet {
	f := &fleet{estate: startEstateOf(t, estateFile, center, options...), arrivals: map[string][]arrival{}}
	onLoopback := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { f.must(syscall.BindToDevice(int(fd), "lo")) })
	}}
	listener, err := onLoopback.Listen(t.Context(), "tcp4", ":0")
	f.must(err)
	server := &http.Server{Protocols: &http.Protocols{}, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.answer(fmt.Sprint(r.Context().Value(http.LocalAddrContextKey)), w, r)
	})}
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return &largeFleet{f, listener.Addr().(*net.TCPAddr).Port}
}

// scale writes the registry file.
func (f *largeFleet) scale(instances int) {
	text := []byte("services:\n- name: orders\n  ports: [{name: grpc, port: 9002, protocol: GRPC}]\n  instances:\n")
	for i := range instances {
		text = fmt.Appendf(text, "  - {name: i%d, address: 127.%d.%d.%d, ports: {grpc: %d}}\n", i, 100+i>>16, i>>8&255, i&255, f.port)
	}
	f.must(process.ReplaceFile(f.path("registry", center+".yaml"), text, 0o644))
}

// atOneRelay returns the flags for a bootstrap. All callers have one identity.
func (f *largeFleet) atOneRelay() []string {
	return append(f.directly(f.site.Relays(center)[0]), "--single-relay")
}

func (f *largeFleet) envoys(n int) (all []way) {
	for i := range n {
		free, name := freeAddresses(f.T, 2), fmt.Sprint("envoy-", len(f.proxies))
		config := f.printBootstrap("envoy", name, append(f.atOneRelay(), "--secrets", f.TempDir(), "--listen", free[0], "--admin", free[1])...)
		f.proxies = append(f.proxies, startEnvoy(f.T, name, free[0], free[1], slices.Sorted(maps.Keys(protocols))[i%2], config))
		all = append(all, f.overGRPC(name, free[0], grpc.WithAuthority("orders:9002")))
	}
	return all
}

func (f *largeFleet) libraries(n int) (all []way) {
	for range n {
		name := "library-" + f.newID()
		resolver, err := xds.NewXDSResolverWithConfigForTesting(f.printBootstrap("grpc", name, f.atOneRelay()...))
		f.must(err)
		all = append(all, f.overGRPC(name, "xds:///orders:9002", grpc.WithResolvers(resolver)))
	}
	return all
}

// reach waits until each caller has an answer from an instance.
func (f *largeFleet) reach(ways ...way) {
	for _, w := range ways {
		until(f.T, w.name+" reaches orders", func() error {
			if got, _ := w.call(anyMethod); !strings.HasPrefix(got, "127.") {
				return fmt.Errorf("got %s", got)
			}
			return nil
		})
	}
}

// expectDivided waits until equal numbers of calls reach each instance twice, from one caller. No call may fail meanwhile.
func (f *largeFleet) expectDivided(instances int, ways []way) {
	until(f.T, fmt.Sprintf("%d callers like %s divide %d instances", len(ways), ways[0].name, instances), func() error {
		reached, pairs := map[string]int{}, map[string]int{}
		for _, w := range ways {
			for range 2 * instances / len(ways) {
				got, _ := w.call(anyMethod)
				if !strings.HasPrefix(got, "127.") {
					f.Fatalf("%s: got %s", w.name, got)
				}
				reached[got]++
				pairs[w.name+" "+got]++
			}
		}
		if most := slices.Max(slices.Collect(maps.Values(reached))); len(reached) != instances || len(pairs) != instances || most != 2 {
			return fmt.Errorf("%d instances got up to %d calls over %d connections", len(reached), most, len(pairs))
		}
		return nil
	})
}

func TestReplicasOfACallerDivideALargeService(t *testing.T) {
	f := startLargeFleet(t)
	f.scale(300)
	envoys, libraries := f.envoys(2), f.libraries(2)
	f.reach(slices.Concat(envoys, libraries)...)
	f.applyPolicies(ordersPolicy("endpointsPerCaller: 100"))
	f.expectDivided(300, envoys)
	f.expectDivided(300, libraries)
	envoys, libraries = append(envoys, f.envoys(1)...), append(libraries, f.libraries(1)...)
	f.reach(envoys[2], libraries[2])
	f.scale(297)
	f.expectDivided(297, envoys)
	f.expectDivided(297, libraries)
}

// BenchmarkAServiceOf100000Endpoints serves one service without a policy, from a registry file to three Envoys, grpc-go, DNS, HTTP and the
// command line. It reports which part of the service the Envoys have together.
func BenchmarkAServiceOf100000Endpoints(b *testing.B) {
	instances := 100_000
	if testing.Short() {
		instances = 1000
	}
	for b.Loop() {
		f := startLargeFleet(b, func(c *dev.Config) { c.Lookups = true })
		f.scale(instances)
		f.reach(f.envoys(3)...)
		until(b, "the Envoys have all endpoints", func() error {
			time.Sleep(time.Second) // the page is expensive
			known := map[string]bool{}
			for _, proxy := range f.proxies {
				text, err := proxy.page("/clusters")
				f.must(err)
				for line := range strings.Lines(text) {
					if strings.HasPrefix(line, "orders:grpc::") && strings.Contains(line, "::health_flags::healthy") {
						known[strings.Clone(line)] = true
					}
				}
			}
			if b.ReportMetric(float64(len(known))/float64(instances), "served/registered"); len(known) != instances {
				return fmt.Errorf("they have %d", len(known))
			}
			return nil
		})
		if got := f.printed("service", "orders", "--kubeconfig", f.site.Kubeconfig()); !bytes.Contains(got, []byte(strconv.Itoa(instances))) {
			b.Errorf("pentad service: got %.2000s", got)
		}
		f.expectLookups(instances)
		library, reached, begun := f.libraries(1)[0], map[string]bool{}, time.Now()
		for len(reached) < min(instances, 2500) { // all that a lone caller gets
			got, _ := library.call(anyMethod)
			if reached[got] = true; !strings.HasPrefix(got, "127.") || time.Since(begun) > 5*patience {
				b.Fatalf("grpc-go, after %d instances: got %s", len(reached), got)
			}
		}
		b.ReportMetric(time.Since(begun).Seconds(), "grpc-connect-s")
	}
}

// expectLookups asks the agent for orders, over HTTP and DNS.
func (f *largeFleet) expectLookups(instances int) {
	var agent struct{ Listen struct{ DNS, Socket string } }
	text, err := os.ReadFile(f.path("config", "agent-"+center+".yaml"))
	f.must(err)
	f.must(yaml.Unmarshal(text, &agent))
	socket := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", agent.Listen.Socket)
	}}}
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, agent.Listen.DNS)
	}}
	until(f.T, "the agent answers over HTTP", func() error {
		response, err := socket.Get("http://agent/v1/services/orders")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		var got httpapi.Service
		if err = json.NewDecoder(response.Body).Decode(&got); err == nil && (len(got.Ports) != 1 || len(got.Ports[0].Endpoints) != instances) {
			return fmt.Errorf("got %s without all endpoints", response.Status)
		}
		return err
	})
	until(f.T, "the agent answers over DNS", func() error {
		got, err := resolver.LookupIP(f.ctx, "ip4", "orders.pentad.internal.")
		if err == nil && len(got) != 200 {
			return fmt.Errorf("got %d addresses, want 200", len(got))
		}
		return err
	})
}
