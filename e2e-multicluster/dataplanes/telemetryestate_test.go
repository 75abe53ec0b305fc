//go:build linux && e2e

package dataplanes

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/guard"
)

// observed is an estate of two centers in which each kind of proxy reports its calls.
//
//	hz-b: gateway ──► hz-a: network gateway ──► inbound ──► orders ──► egress ──► web
//
// The services orders and cart have units. For orders, only the unit rz01 has an instance. The instances of cart refuse calls the way a
// guard does. The services web (HTTP) and pay (gRPC) have no units, and the path of a request selects their response.
type observed struct {
	*shop
	collector *collector
	// beside is the Envoy of orders, with the inbound and the egress listener.
	entrance, between, beside reporter
	// egressRPC is a connection to the egress listener.
	egressRPC *grpc.ClientConn
	// hanging gets a value when a call that will never be answered has reached its service.
	hanging chan struct{}
}

// reporter is an Envoy with the address of its metrics and the file of its access log.
type reporter struct {
	*envoy
	metrics, log string
}

func startObserved(t *testing.T) *observed {
	o := &observed{shop: &shop{estate: startNetworks(t)}, hanging: make(chan struct{}, 1)}
	o.collector = startCollector(o.estate)
	o.declareUnits(v1alpha1.ServiceBinding{Name: "orders"}, v1alpha1.ServiceBinding{Name: "cart"})
	o.entrance = o.startEntrance("gateway-1", "100")
	o.between = o.startReporter("network-gateway", "between", append(o.directly(o.site.Relays(center)...), "--secrets", t.TempDir(),
		"--center", center, "--cluster", servingCluster, "--from", "127.0.0.1/32", "--otlp", o.collector.plain, "--trace-percent", "0")...)
	o.separate(o.between.envoy) // it waits for the level that open needs
	for name, path := range map[string]string{"orders": "/orders", "cart": "/cart", "web": "/web"} {
		o.open(name, path)
	}
	inbound := freeAddresses(t, 1)[0]
	o.beside = o.startReporter("envoy", "orders-1", "--center", center, "--workload", "orders", "--sidecar", o.startGuardingSidecar(),
		"--inbound", inbound+"="+o.serve(o.orders), "--otlp", o.collector.plain, "--trace-percent", "0")
	services := []object{
		entry("orders", "HTTP", map[string]string{"rz01": inbound}),
		entry("cart", "HTTP", map[string]string{"rz01": o.serve(refuseFor("rz02", "/cart")), "rz02": o.serve(refuseFor("rz01", "/cart/nowhere"))}),
		entry("web", "HTTP", map[string]string{"": o.serve(o.web)}),
		entry("pay", "GRPC", map[string]string{"": o.servePay()}),
	}
	o.more = func() []object { return services }
	o.register()
	var err error
	o.egressRPC, err = grpc.NewClient(o.beside.egress, grpc.WithTransportCredentials(insecure.NewCredentials()))
	o.must(err)
	t.Cleanup(func() { _ = o.egressRPC.Close() })
	until(t, "calls take the whole way", func() error {
		// Only a network gateway counts a call as its own, so this shows that the gateway knows of the networks.
		if err := o.fromOutside("/orders", "1", http.StatusOK).check(o.entrance.egress); err != nil {
			return err
		}
		return o.between.counted("service=orders outcome=ok")
	})
	return o
}

// startReporter starts an Envoy with metrics and an access log, whose name would break a careless query.
func (o *observed) startReporter(kind, node string, flags ...string) reporter {
	o.Helper()
	free, log := freeAddresses(o.T, 3), filepath.Join(o.TempDir(), "calls #1 & 100%.log")
	config := o.printBootstrap(kind, node, append(flags, "--listen", free[0], "--admin", free[1], "--metrics", free[2], "--access-log", log)...)
	return reporter{startEnvoy(o.T, node, free[0], free[1], "delta", config), free[2], log}
}

// startEntrance starts a gateway in hz-b, which reaches the collector over TLS.
func (o *observed) startEntrance(node, percent string) reporter {
	o.Helper()
	return o.startReporter("gateway", node, append(o.directly(o.site.Relays(o.callersIn)...), "--secrets", o.TempDir(), "--plaintext",
		"--otlp", o.collector.secure, "--otlp-ca", o.site.Workload(center).CA, "--trace-percent", percent)...)
}

// startGuardingSidecar starts the sidecar of orders in rz01, and returns its socket.
func (o *observed) startGuardingSidecar() string {
	folder, err := os.MkdirTemp("", "observed") // a socket needs a short path
	o.must(err)
	o.Cleanup(func() { _ = os.RemoveAll(folder) })
	config, err := yaml.Marshal(object{
		"relays": o.site.Relays(center), "dataDir": folder + "/data", "certificates": o.issueWorkload("cell/rz01." + center),
		"listen": object{"socket": folder + "/socket"}, "guard": object{"service": "orders", "writeLimit": "1500ms"},
	})
	o.must(err)
	o.must(os.WriteFile(folder+"/sidecar.yaml", config, 0o600))
	cell := &guardedCell{guardedShop: &guardedShop{shop: o.shop}, unit: "rz01", folder: folder}
	cell.startSidecar()
	return folder + "/socket"
}

// entry returns a service for the registry, with the address of an instance for each unit.
func entry(name, protocol string, byUnit map[string]string) object {
	var instances []object
	for unit, address := range byUnit {
		at := netip.MustParseAddrPort(address)
		instance := object{"name": name + unit, "address": at.Addr(), "ports": object{"main": at.Port()}}
		if unit != "" {
			instance["unit"] = unit
		}
		instances = append(instances, instance)
	}
	return object{"name": name, "instances": instances, "ports": []object{{"name": "main", "port": 80, "protocol": protocol}}}
}

func (o *observed) serve(handler http.HandlerFunc) (address string) {
	server := httptest.NewServer(handler)
	o.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// orders calls web, and passes the header traceparent on, as every application must.
func (o *observed) orders(w http.ResponseWriter, r *http.Request) {
	call := request{host: "web", path: "/web", status: http.StatusOK, headers: map[string]string{"traceparent": r.Header.Get("traceparent")}}
	if err := call.check(r.Header.Get("x-egress")); err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
	}
}

// web answers with the trace context that it got, unless the path asks for something else.
func (o *observed) web(w http.ResponseWriter, r *http.Request) {
	what := strings.TrimPrefix(r.URL.Path, "/web/")
	if code, err := strconv.Atoi(what); err == nil {
		w.Header().Set("x-pentad-reason", r.URL.Query().Get("reason"))
		w.WriteHeader(code)
	}
	switch what {
	case "cut":
		w.Header().Set("content-length", "1000")
	case "hang":
		o.hanging <- struct{}{}
		<-r.Context().Done()
	}
	fmt.Fprintf(w, "[%s] [%s]", r.Header.Get("traceparent"), r.Header.Get("tracestate"))
}

// refuseFor refuses the requests below a path in favour of another unit.
func refuseFor(unit, path string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, path) {
			code, _ := (&guard.Refusal{Reason: guard.WrongCell, Cell: unit + "." + center}).HTTP(w.Header())
			w.WriteHeader(code)
		}
	}
}

// servePay ends the call /WHEN/HOW with the status code or the refusal HOW. If WHEN is "late", it sends a message first.
func (o *observed) servePay() (address string) {
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, call grpc.ServerStream) error {
		method, _ := grpc.MethodFromServerStream(call)
		when, how, _ := strings.Cut(method[1:], "/")
		if when == "late" {
			_ = call.SendMsg(&emptypb.Empty{})
		}
		if how == "hang" {
			<-call.Context().Done()
		}
		if code, err := strconv.Atoi(how); err == nil {
			return status.Error(codes.Code(code), "as requested")
		}
		return &guard.Refusal{Reason: guard.Reason(how)}
	}))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	o.must(err)
	go func() { _ = server.Serve(listener) }()
	o.Cleanup(server.Stop)
	return listener.Addr().String()
}

// fromOutside returns a request of a user for a gateway. The last digit of the user is the shard.
func (o *observed) fromOutside(path, user string, status int) request {
	return request{host: publicHost, path: path, status: status, headers: map[string]string{"x-user-id": user, "x-egress": o.beside.egress}}
}

// rpc makes a gRPC call through the egress listener. It reads all answers, or with leave only the first.
func (o *observed) rpc(service, method, shard string, leave bool) error {
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(o.ctx, "x-pentad-shard", shard), patience)
	defer cancel()
	call, err := o.egressRPC.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method, grpc.CallAuthority(service))
	if err != nil {
		return err
	}
	_ = call.SendMsg(&emptypb.Empty{}) // RecvMsg returns the error
	for err = call.RecvMsg(&emptypb.Empty{}); err == nil && !leave; {
		err = call.RecvMsg(&emptypb.Empty{})
	}
	if err == io.EOF {
		return nil
	}
	return err
}
