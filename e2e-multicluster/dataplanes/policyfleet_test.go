//go:build linux && e2e

package dataplanes

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/xds"
	"google.golang.org/protobuf/types/known/emptypb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

// fleet is an estate of two regions with the services of docs/guides/traffic/policies.md. Each instance answers HTTP and gRPC at one address.
//
//	orders    hz-a: hz-1 and hz-2 (v1), hz-beta (v2), blue and shadow (lanes); sh-a: sh-1 and sh-2 (v1)
//	payments  hz-a: payments
//
// Headers of a call say how it is answered:
//
//	x-fail: TEXT     fail at the instances whose name contains the text
//	x-fail-first: N  fail the first N attempts
//	x-hold: 1        don't answer until the caller leaves
//	x-stall: TEXT    the same, at the instances whose name contains the text
//	x-slow: TEXT     answer after slowAnswer at these instances
//	x-stream: 1      end an HTTP response slowAnswer after its headers
//	x-reset: 1       reset the stream or the connection
type fleet struct {
	*estate
	calls atomic.Int64

	mu sync.Mutex
	// arrivals are keyed by the header x-call.
	arrivals map[string][]arrival
}

const slowAnswer = 700 * time.Millisecond

// arrival is an attempt that has reached an instance.
type arrival struct {
	instance string
	header   http.Header
}

func startFleet(t testing.TB) *fleet {
	t.Helper()
	text := strings.Replace(estateFile, "[{name: hz-a}]}", "[{name: hz-a}]}, {name: shanghai, centers: [{name: sh-a}]}", 1)
	f := &fleet{estate: startEstateOf(t, text, center), arrivals: map[string][]arrival{}}
	v1, lane := object{"version": "v1"}, func(name string) object { return object{v1alpha1.LabelLane: name, "version": "v1"} }
	here := []object{
		f.service("orders", f.instance("hz-1", v1), f.instance("hz-2", v1), f.instance("blue", lane("blue")), f.instance("shadow", lane("shadow")),
			f.instance("hz-beta", object{"app.kubernetes.io/version": "v2", "track": "beta"})),
		f.service("payments", f.instance("payments", nil)),
	}
	f.more = func() []object { return here }
	f.register()
	there, err := yaml.Marshal(object{"services": []object{f.service("orders", f.instance("sh-1", v1), f.instance("sh-2", v1))}})
	f.must(err)
	f.must(process.ReplaceFile(f.path("registry", "sh-a.yaml"), there, 0o644))
	return f
}

func (f *fleet) service(name string, instances ...object) object {
	return object{"name": name, "instances": instances, "ports": []object{
		{"name": "http", "port": 80, "protocol": "HTTP"}, {"name": "grpc", "port": 9002, "protocol": "GRPC"},
	}}
}

// instance starts an instance, and returns its entry for the registry.
func (f *fleet) instance(name string, labels object) object {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	f.must(err)
	server := &http.Server{Protocols: &http.Protocols{}, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { f.answer(name, w, r) })}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(listener) }()
	f.Cleanup(func() { _ = server.Close() })
	port := listener.Addr().(*net.TCPAddr).Port
	entry := object{"name": name, "address": "127.0.0.1", "ports": object{"http": port, "grpc": port}}
	if labels != nil {
		entry["labels"] = labels
	}
	return entry
}

func (f *fleet) answer(name string, w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	id := r.Header.Get("x-call")
	f.mu.Lock()
	f.arrivals[id] = append(f.arrivals[id], arrival{name, r.Header})
	attempt := len(f.arrivals[id])
	f.mu.Unlock()
	named := func(header string) bool {
		return r.Header.Get(header) != "" && strings.Contains(name, r.Header.Get(header))
	}
	switch {
	case r.Header.Get("x-hold") != "" || named("x-stall"):
		<-r.Context().Done()
		return
	case r.Header.Get("x-reset") != "":
		panic(http.ErrAbortHandler)
	case named("x-slow"):
		time.Sleep(slowAnswer)
	}
	first, _ := strconv.Atoi(r.Header.Get("x-fail-first"))
	fails := attempt <= first || named("x-fail")
	w.Header().Set(instanceHeader, name)
	if !strings.HasPrefix(r.Header.Get("content-type"), "application/grpc") {
		if fails {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else if r.Header.Get("x-stream") != "" {
			_ = http.NewResponseController(w).Flush()
			time.Sleep(slowAnswer)
		}
		return
	}
	w.Header().Set("content-type", "application/grpc")
	if fails {
		w.Header().Set("grpc-status", strconv.Itoa(int(codes.Unavailable)))
		return
	}
	w.Header().Set("trailer", "grpc-status")
	_, _ = w.Write(make([]byte, 5)) // an empty message
	w.Header().Set("grpc-status", "0")
}

// arrived returns the attempts of a call so far.
func (f *fleet) arrived(id string) []arrival {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.arrivals[id])
}

// way is a way to call orders. call returns the instance that answered, or else the status of HTTP, also for gRPC.
type way struct {
	*fleet
	name        string
	envoy, grpc bool
	send        func(ctx context.Context, path string, headers []string) string
}

// anyMethod is the path of calls for which no route is declared.
const anyMethod = "/shop.Orders/Get"

// call makes a call with pairs of a header and its value. It returns the outcome, and the attempts that have arrived by then.
func (w way) call(path string, headers ...string) (string, []arrival) {
	id := w.newID()
	ctx, cancel := context.WithTimeout(w.ctx, patience)
	defer cancel()
	return w.send(ctx, path, append(slices.Clone(headers), "x-call", id)), w.arrived(id)
}

func (f *fleet) newID() string { return strconv.FormatInt(f.calls.Add(1), 10) }

// ways starts an Envoy and a gRPC client.
func (f *fleet) ways() []way { return f.waysTo("orders") }

// waysTo is like ways, for any service with the ports of orders.
func (f *fleet) waysTo(service string) []way {
	relays := f.site.Relays(f.callersIn)
	free := freeAddresses(f.T, 2)
	config := f.printBootstrap("envoy", "envoy", append(f.directly(relays...), "--listen", free[0], "--admin", free[1], "--secrets", f.TempDir())...)
	f.proxies = append(f.proxies, startEnvoy(f.T, "Envoy", free[0], free[1], "delta", config))
	resolver, err := xds.NewXDSResolverWithConfigForTesting(f.printBootstrap("grpc", "grpc", f.directly(relays...)...))
	f.must(err)
	return []way{
		f.overHTTP("HTTP through Envoy", free[0], service),
		f.overGRPC("gRPC through Envoy", free[0], grpc.WithAuthority(service+":9002")),
		f.overGRPC("gRPC library", "xds:///"+service+":9002", grpc.WithResolvers(resolver)),
	}
}

// throughGateway starts a public gateway behind a load balancer, which states the address of each caller.
func (f *fleet) throughGateway() way {
	free := freeAddresses(f.T, 2)
	config := f.printBootstrap("gateway", "gateway", append(f.directly(f.site.Relays(f.callersIn)...), "--plaintext", "--proxies", "1",
		"--listen", free[0], "--admin", free[1], "--secrets", f.TempDir())...)
	f.proxies = append(f.proxies, startEnvoy(f.T, "the gateway", free[0], free[1], "delta", config))
	return f.overHTTP("the gateway", free[0], publicHost)
}

func (f *fleet) overHTTP(name, address, host string) way {
	transport := &http.Transport{}
	f.Cleanup(transport.CloseIdleConnections)
	return way{f, name, true, false, func(ctx context.Context, path string, headers []string) string {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
		if err != nil {
			return err.Error()
		}
		request.Host = host
		for pair := range slices.Chunk(headers, 2) {
			request.Header.Set(pair[0], pair[1])
		}
		response, err := transport.RoundTrip(request)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		_, _ = io.Copy(io.Discard, response.Body)
		if response.StatusCode != http.StatusOK {
			return strconv.Itoa(response.StatusCode)
		}
		return response.Header.Get(instanceHeader)
	}}
}

func (f *fleet) overGRPC(name, target string, options ...grpc.DialOption) way {
	conn, err := grpc.NewClient(target, append(options, grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	f.must(err)
	f.Cleanup(func() { _ = conn.Close() })
	statuses := map[codes.Code]string{codes.Unavailable: "503", codes.ResourceExhausted: "429", codes.DeadlineExceeded: "504"}
	return way{f, name, !strings.HasPrefix(target, "xds:"), true, func(ctx context.Context, path string, headers []string) string {
		var header metadata.MD
		if err := conn.Invoke(metadata.AppendToOutgoingContext(ctx, headers...), path, &emptypb.Empty{}, &emptypb.Empty{}, grpc.Header(&header)); err != nil {
			return cmp.Or(statuses[status.Code(err)], err.Error())
		}
		return header.Get(instanceHeader)[0]
	}}
}

// examples returns the examples of docs/guides/traffic/policies.md, by their heading and their number below it, as in "Centers 2".
func examples(t testing.TB) map[string]string {
	page, err := os.ReadFile("../../docs/guides/traffic/policies.md")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for section := range strings.SplitSeq(string(page), "\n## ") {
		heading, _, _ := strings.Cut(section, "\n")
		for i, block := range strings.Split(section, "```yaml\n")[1:] {
			all[fmt.Sprint(heading, " ", i+1)], _, _ = strings.Cut(block, "```")
		}
	}
	return all
}

// applyPolicies applies the policies in a manifest. A new estate takes some seconds until it has their level.
func (e *estate) applyPolicies(manifest string) {
	e.Helper()
	for text := range strings.SplitSeq(manifest, "\n---\n") {
		policy := &v1alpha1.ServicePolicy{}
		e.must(yaml.UnmarshalStrict([]byte(text), policy))
		until(e.T, "the policy "+policy.Name+" is applied", func() error {
			_, err := e.operator.ServicePolicies().Apply(e.ctx, policy, metav1.ApplyOptions{FieldManager: "test"})
			return err
		})
	}
}

// ordersPolicy returns the manifest of a policy for orders with these fields.
func ordersPolicy(fields string) string {
	return "{metadata: {name: orders}, spec: {service: orders, " + fields + "}}"
}
