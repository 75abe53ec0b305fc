//go:build linux && e2e

package dataplanes

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/orca"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/unitization/shed"
)

// answerAfter is how long the instance takes for a call that succeeds.
const answerAfter = 20 * time.Millisecond

// outcomes is how often each data plane asks for each outcome. The instance takes the outcome from the header of the shard.
var outcomes = map[string]int{"ok": 10, "internal": 3, "notfound": 2, "shed": 4}

type scripted struct {
	healthpb.UnimplementedHealthServer
}

func (scripted) Check(ctx context.Context, request *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	switch strings.Join(metadata.ValueFromIncomingContext(ctx, "x-pentad-shard"), "") {
	case "internal":
		return nil, status.Error(codes.Internal, "as requested")
	case "notfound":
		return nil, status.Error(codes.NotFound, "as requested")
	case "shed":
		orca.CallMetricsRecorderFromContext(ctx).SetNamedMetric(shed.Metric, 1)
		return nil, &shed.Refusal{}
	}
	time.Sleep(answerAfter)
	orca.CallMetricsRecorderFromContext(ctx).SetApplicationUtilization(0.5)
	return health{name: "scripted"}.Check(ctx, request)
}

// loadEstate has a service for each data plane, so that their calls are counted apart.
type loadEstate struct{ *estate }

func serviceFor(plane string) string {
	return strings.ToLower(strings.ReplaceAll(plane, " ", "-")) + ".load"
}

func startLoadEstate(t *testing.T, planes ...string) loadEstate {
	e := loadEstate{startEstate(t)}
	listen := func() (net.Listener, int) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		e.must(err)
		return l, l.Addr().(*net.TCPAddr).Port
	}
	rpc := grpc.NewServer(orca.CallMetricsServerOption(nil))
	healthpb.RegisterHealthServer(rpc, scripted{})
	rpcListener, rpcPort := listen()
	go func() { _ = rpc.Serve(rpcListener) }()
	t.Cleanup(rpc.Stop)
	refusing := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		code, _ := (&shed.Refusal{}).HTTP(w.Header())
		w.WriteHeader(code)
	})}
	httpListener, httpPort := listen()
	go func() { _ = refusing.Serve(httpListener) }()
	t.Cleanup(func() { _ = refusing.Close() })
	closed, closedPort := listen()
	e.must(closed.Close())

	e.more = func() (all []object) {
		add := func(name, protocol string, ports ...int) {
			instances := []object{}
			for _, port := range ports {
				instances = append(instances, object{"name": "one", "address": "127.0.0.1", "ports": object{"main": port}})
			}
			all = append(all, object{"name": name, "instances": instances, "ports": []object{{"name": "main", "port": 9002, "protocol": protocol}}})
		}
		for _, plane := range planes {
			add(serviceFor(plane), "GRPC", rpcPort)
			add("dead-"+serviceFor(plane), "GRPC", closedPort)
			add("empty-"+serviceFor(plane), "GRPC")
		}
		add("refusing.load", "HTTP", httpPort)
		return all
	}
	e.register()
	e.reportOften()
	return e
}

// reportOften restarts the relays with a short interval for load reports.
func (e *estate) reportOften() {
	relays := e.site.Supervisor().Names(dev.RoleRelay)
	e.site.Supervisor().Stop(relays...)
	for _, relay := range relays {
		file := e.path("config", relay+".yaml")
		text, err := os.ReadFile(file)
		e.must(err)
		text = regexp.MustCompile(`(?m)^loadInterval:.*\n`).ReplaceAll(text, nil)
		e.must(os.WriteFile(file, append(text, "loadInterval: 500ms\n"...), 0o600))
		e.startAgain(relay)
	}
}

// totals returns the server's counts of the calls to a service, by result. It leaves out zeros.
func (e loadEstate) totals(service string) (map[string]int, error) {
	text, err := (&envoy{admin: e.site.Admin(e.site.Supervisor().Names(dev.RoleServer)[0])}).page("/metrics")
	line := regexp.MustCompile(`pentad_load_calls_total\{center="[^"]*",from="hz-a",result="(\w+)",service="` + regexp.QuoteMeta(service) + `",unit=""\} (\d+)`)
	got := map[string]int{}
	for _, match := range line.FindAllStringSubmatch(text, -1) {
		if n, _ := strconv.Atoi(match[2]); n > 0 {
			got[match[1]] += n
		}
	}
	return got, err
}

func (e loadEstate) expectTotals(service string, want map[string]int) {
	e.Helper()
	until(e.T, fmt.Sprintf("the server counts %v for %s", want, service), func() error {
		got, err := e.totals(service)
		if err == nil && !maps.Equal(got, want) {
			err = fmt.Errorf("got %v", got)
		}
		return err
	})
}

// warmUp makes calls until the server counts some, because a data plane may lose the first calls to a new cluster. It returns the
// totals once they are complete: a refused call marks the end.
func (e loadEstate) warmUp() map[string]map[string]int {
	e.Helper()
	before := map[string]map[string]int{}
	for _, phase := range [][2]string{{"ok", "succeeded"}, {"internal", "failed"}} {
		called := map[string]bool{}
		until(e.T, "the server counts calls that have "+phase[1], func() (missing error) {
			for _, plane := range e.planes {
				name := serviceFor(plane.node)
				if before[name], _ = e.totals(name); before[name][phase[1]] > 0 {
					continue
				}
				if missing = fmt.Errorf("%s has %v", name, before[name]); phase[0] == "ok" || !called[name] {
					_, _ = plane.call(e.ctx, name, phase[0])
					called[name] = true
				}
			}
			return missing
		})
	}
	return before
}

// compare lets each data plane make the calls of outcomes, and compares the server's totals with them.
func (e loadEstate) compare(want func(plane string) map[string]int) {
	e.Helper()
	before := e.warmUp()
	for _, plane := range e.planes {
		for outcome, n := range outcomes {
			for range n {
				if _, err := plane.call(e.ctx, serviceFor(plane.node), outcome); (err == nil) != (outcome == "ok") {
					e.Fatalf("%s: a call with the outcome %s returned %v", plane.node, outcome, err)
				}
			}
		}
	}
	for _, plane := range e.planes {
		totals := want(plane.node)
		for result, n := range before[serviceFor(plane.node)] {
			totals[result] += n
		}
		e.expectTotals(serviceFor(plane.node), totals)
	}
}

func (e loadEstate) expectKnown() {
	e.Helper()
	until(e.T, "the load is known", func() error {
		s, err := e.operator.Service(e.ctx, service, client.Page{})
		if err == nil && !s.Load.Known {
			err = fmt.Errorf("%s", s.Load.Why)
		}
		return err
	})
}

func TestServersCountTheCallsThatEnvoyAndGoMake(t *testing.T) {
	const direct, besideSidecar = "Envoy with delta", "Envoy with state of the world"
	e := startLoadEstate(t, direct, besideSidecar, "Go")
	socket, _ := e.sidecar()
	// Envoy reports a cluster only from the next interval on, so an exact count of first calls needs a declared service.
	e.applyPolicies("{metadata: {name: web}, spec: {service: web, calls: [refusing.load]}}")
	e.startProxy("delta", append(e.directly(e.site.Relays(center)...), "--secrets", t.TempDir(), "--workload", "web")...)
	e.startProxy("state of the world", "--sidecar", socket)
	e.startProgram("Go", e.command("Go", ""), e.directly(e.site.Relays(center)...)...)
	goPlane, envoyPlane := e.planes[2], e.planes[0]

	// Both calls are reported before those that compare waits for.
	for _, plane := range []dataPlane{goPlane, envoyPlane} {
		until(t, plane.node+" has the services", func() error {
			_, err := plane.call(e.ctx, serviceFor(plane.node), "ok")
			return err
		})
		_, _ = plane.call(e.ctx, "empty-"+serviceFor(plane.node), "ok")
		_, _ = plane.call(e.ctx, "dead-"+serviceFor(plane.node), "ok")
	}
	e.compare(func(plane string) map[string]int {
		if plane == "Go" {
			return map[string]int{"succeeded": 10, "failed": 5, "shed": 4}
		}
		return map[string]int{"succeeded": 12, "failed": 3, "shed": 4} // NOT_FOUND is no error to Envoy
	})

	// Without endpoints or a connection, only Envoy reports a call.
	for _, name := range []string{"empty-" + serviceFor("Go"), "dead-" + serviceFor("Go")} {
		e.expectTotals(name, map[string]int{})
	}
	if got, err := e.totals(service); err != nil || got["failed"] > got["succeeded"]/100 {
		t.Errorf("got %v (%v), want connections of plain TCP not to count as failures", got, err)
	}
	until(t, "Envoy reports calls without a connection as failures", func() error {
		_, _ = envoyPlane.call(e.ctx, "dead-"+serviceFor(direct), "ok")
		got, err := e.totals("dead-" + serviceFor(direct))
		if err == nil && (got["failed"] == 0 || len(got) > 1) {
			err = fmt.Errorf("got %v", got)
		}
		return err
	})

	refused := httpCall(t, e.proxies[0].egress, "refusing.load", false)
	for range 3 {
		_, _ = refused(e.ctx)
	}
	e.expectTotals("refusing.load", map[string]int{"shed": 3})

	e.expectKnown()
	for _, plane := range []dataPlane{goPlane, envoyPlane} {
		until(t, plane.node+" reports its mean", func() error {
			_, _ = plane.call(e.ctx, serviceFor(plane.node), "ok")
			s, err := e.operator.Service(e.ctx, serviceFor(plane.node), client.Page{})
			if err != nil || len(s.Load.Calls) != 1 {
				return fmt.Errorf("no calls (%v)", err)
			}
			calls := s.Load.Calls[0]
			if plane.node == "Go" && (calls.Utilisation == nil || *calls.Utilisation < 0.49 || *calls.Utilisation > 0.51) ||
				plane.node != "Go" && (calls.LatencySeconds == nil || *calls.LatencySeconds < 0.95*answerAfter.Seconds()) {
				return fmt.Errorf("got %+v", calls)
			}
			return nil
		})
	}
	shown := string(e.printed("service", service, "--kubeconfig", e.site.Kubeconfig()))
	if t.Log(shown); !regexp.MustCompile(`LOAD ON .*\nhz-a +hz-a +\d`).MatchString(shown) {
		t.Error("pentad service doesn't show the load")
	}
	e.settle("load was reported", 0)
}

func TestServersCountTheCallsOfOtherLibraries(t *testing.T) {
	packages := executable(t, "PENTAD_GRPC")
	e := startLoadEstate(t, languages[1:]...)
	e.expectKnown() // gRPC for Java never reports the calls to a cluster that it got before the relays asked for reports
	socket, _ := e.sidecar()
	for _, language := range languages[1:] {
		e.program(language, packages, map[bool]string{true: e.loopback, false: socket}[language == "Java"])
	}
	e.compare(func(plane string) map[string]int {
		if plane == "Node" || plane == "Python of Debian" { // they pass on no ORCA metrics
			return map[string]int{"succeeded": 10, "failed": 9}
		}
		return map[string]int{"succeeded": 10, "failed": 5, "shed": 4}
	})
	e.expectKnown()
	e.settle("load was reported", 0)
}
