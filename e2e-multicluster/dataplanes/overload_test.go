//go:build linux && e2e

package dataplanes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	orcapb "github.com/cncf/xds/go/xds/data/orca/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/shed"
)

// limitedApp is an application behind two Envoys that share the limit of one sidecar. One of them also has the guard.
type limitedApp struct {
	*estate
	// guarded and unguarded are the ports for callers. egress leads to unguarded, and retries 429 and RESOURCE_EXHAUSTED.
	guarded, unguarded, egress string
	admin                      string
	sidecar                    *child
	// Each value in release ends one request for /orders/held.
	release chan struct{}
	// exhausted counts the requests for which the application itself has no resources.
	exhausted atomic.Int64
	// Each request for /orders/work takes a place in workers for 20 ms.
	workers chan struct{}
	// jobs is the sidecar's socket for jobs.
	jobs string
	web  http.Client
}

const limitedWriteLimit = 1500 * time.Millisecond

func TestASidecarShedsOverloadBesideEnvoy(t *testing.T) {
	a := startLimitedApp(t, (*limitedApp).declare)
	conn, err := grpc.NewClient(a.egress, grpc.WithAuthority("stock"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	a.must(err)
	defer conn.Close()
	call := func(method string, opts ...grpc.CallOption) error {
		return conn.Invoke(shed.OutgoingContext(shed.WithImportance(a.ctx, 4)), method, &emptypb.Empty{}, &emptypb.Empty{}, opts...)
	}
	until(t, "Envoy retries the application's own 429 and RESOURCE_EXHAUSTED", func() error {
		before := a.exhausted.Load()
		err := errors.Join(a.expect("429", a.egress, "GET /exhausted", "4"), call("/shop.Stock/exhausted"))
		if attempts := a.exhausted.Load() - before; attempts != 6 {
			return fmt.Errorf("got %d attempts, want 6: %w", attempts, err)
		}
		return nil
	})
	until(t, "the application gets a valid importance", func() error {
		return errors.Join(a.expect("200 1", a.guarded, "POST /orders", "7"), a.expect("200 3", a.unguarded, "GET /orders/7", "3"))
	})

	// On a busy machine, Envoy may let a request pass because the sidecar is late. So each step may be tried again.
	until(t, "Envoy retries no refusal", func() error {
		before := a.fill()
		var trailer metadata.MD
		refusal, report := call("/shop.Stock/Get", grpc.Trailer(&trailer)), &orcapb.OrcaLoadReport{}
		err := errors.Join(a.expect("429 OVERLOADED", a.egress, "GET /orders/7", "4"),
			proto.Unmarshal([]byte(strings.Join(trailer.Get("endpoint-load-metrics-bin"), "")), report))
		refused := a.stats().ByImportance[4].Refused - before.ByImportance[4].Refused
		if !shed.IsRefusal(refusal) || refused != 2 || fmt.Sprint(trailer.Get("grpc-retry-pushback-ms")) != "[-1]" || report.NamedMetrics[shed.Metric] != 1 {
			return fmt.Errorf("got %v with %v, and %d refusals for two requests", refusal, trailer, refused)
		}
		return err
	})
	until(t, "reads and writes are refused, and exempt requests pass", func() error {
		a.fill()
		return errors.Join(
			a.expect("429 OVERLOADED", a.guarded, "GET /orders/7", "1"), // it waits longer than Envoy does by default
			a.expect("429 OVERLOADED", a.guarded, "POST /orders", "4"),
			a.expect("200 4", a.unguarded, "GET /healthz", "4"), a.expect("200 4", a.unguarded, "GET /events/7", "4"))
	})
	until(t, "the time of a write begins after it has waited", a.writeAfterWaiting)

	a.sidecar.end(syscall.SIGKILL)
	until(t, "without the sidecar, reads pass and writes don't", func() error {
		return errors.Join(a.expect("200 4", a.guarded, "GET /orders/7", "4"), a.expect("503 NO_PERMIT", a.guarded, "POST /orders", "1"))
	})
}

// writeAfterWaiting lets a write wait for a place, and checks its deadline.
func (a *limitedApp) writeAfterWaiting() error {
	before := a.fill()
	answer := make(chan string, 1)
	a.calling.Go(func() { answer <- a.send(a.guarded, "POST /deadline", "1") })
	for a.stats().ByImportance[1].Held == before.ByImportance[1].Held && len(answer) == 0 {
		time.Sleep(time.Millisecond)
	}
	time.Sleep(20 * time.Millisecond) // a deadline from the arrival would be too early by this much
	earliest := time.Now().Add(limitedWriteLimit).UnixMilli()
	a.release <- struct{}{}
	got := <-answer
	if deadline, _ := strconv.ParseInt(strings.TrimPrefix(got, "200 "), 10, 64); deadline < earliest {
		return fmt.Errorf("got %q, want a deadline from %d on", got, earliest)
	}
	return nil
}

// fill sends requests that the application holds, until they take all places.
func (a *limitedApp) fill() (full shed.Stats) {
	until(a.T, "the limit is reached", func() error {
		if full = a.stats(); full.InFlight >= full.Limit && full.Waiting == 0 {
			return nil
		}
		if full.InFlight < full.Limit {
			a.calling.Go(func() { a.send(a.guarded, "GET /orders/held", "4") })
		}
		return fmt.Errorf("%+v", full)
	})
	return full
}

func (a *limitedApp) stats() shed.Stats {
	response, err := http.Get("http://" + a.admin + "/status")
	a.must(err)
	defer response.Body.Close()
	var status struct{ Shed shed.Stats }
	a.must(json.NewDecoder(response.Body).Decode(&status))
	return status.Shed
}

// send returns the status of the response, followed by the reason of a refusal or else by the body.
func (a *limitedApp) send(address, line, importance string) string {
	return a.sendWith(address, line, "shop", http.Header{shed.HeaderImportance: {importance}, "x-pentad-shard": {"0"}})
}

func (a *limitedApp) sendWith(address, line, host string, header http.Header) string {
	method, path, _ := strings.Cut(line, " ")
	request, err := http.NewRequestWithContext(a.ctx, method, "http://"+address+path, nil)
	if err != nil {
		return err.Error()
	}
	request.Host, request.Header = host, header
	response, err := a.web.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if reason := response.Header.Get("x-pentad-reason"); reason != "" {
		text = []byte(reason)
	}
	return strings.TrimSpace(fmt.Sprintf("%d %s", response.StatusCode, text))
}

func (a *limitedApp) expect(want, address, line, importance string) error {
	if got := a.send(address, line, importance); got != want {
		return fmt.Errorf("%s of importance %s: got %q, want %q", line, importance, got, want)
	}
	return nil
}

// ServeHTTP is the application.
func (a *limitedApp) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/orders/held":
		select {
		case <-a.release:
		case <-r.Context().Done():
		}
	case "/orders/work":
		a.workers <- struct{}{}
		time.Sleep(20 * time.Millisecond)
		<-a.workers
	case "/exhausted":
		a.exhausted.Add(1)
		w.WriteHeader(http.StatusTooManyRequests)
	case "/shop.Stock/exhausted":
		a.exhausted.Add(1)
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", "8")
	case "/deadline":
		fmt.Fprint(w, r.Header.Get("x-pentad-deadline"))
	default:
		fmt.Fprint(w, r.Header.Get(shed.HeaderImportance))
	}
}

func startLimitedApp(t *testing.T, declare func(*limitedApp)) *limitedApp {
	free := freeAddresses(t, 8)
	a := &limitedApp{estate: startEstate(t), guarded: free[0], unguarded: free[1], egress: free[2], admin: free[3], release: make(chan struct{})}
	a.workers = make(chan struct{}, 4)
	a.web.Transport = &http.Transport{MaxIdleConnsPerHost: 1000}
	t.Cleanup(a.web.CloseIdleConnections)
	private := free[4]
	listener, err := net.Listen("tcp", private)
	a.must(err)
	server := &http.Server{Handler: a, Protocols: &http.Protocols{}}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	a.calling.Go(func() { _ = server.Serve(listener) })
	context.AfterFunc(a.ctx, func() { _ = server.Close() })

	declare(a)
	socket := a.startSidecar()
	startEnvoy(t, "guarded", free[5], free[6], "delta", a.printBootstrap("envoy", "guarded", "--sidecar", socket,
		"--listen", free[5], "--admin", free[6], "--inbound", a.guarded+"="+private, "--shed"))
	startEnvoy(t, "unguarded", a.egress, free[7], "delta", a.printBootstrap("envoy", "unguarded", "--sidecar", socket,
		"--listen", a.egress, "--admin", free[7], "--inbound", a.unguarded+"="+private, "--shed", "--no-guard"))
	return a
}

// declare creates the unit of the guard, and the services shop and stock at the unguarded port.
func (a *limitedApp) declare() {
	users := &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: v1alpha1.UnitizationSpec{
		Shards: 2, Key: &v1alpha1.ShardingKey{Header: "x-user-id", Function: v1alpha1.KeyModulo}, Guard: true,
		Units:    []v1alpha1.Unit{{Name: "rz01", Cells: []v1alpha1.Cell{{Center: center}}, Shards: []v1alpha1.ShardRange{{From: 0, To: 1}}}},
		Services: []v1alpha1.ServiceBinding{{Name: "orders", Reads: []string{"GET /orders/*"}}},
	}}
	until(a.T, "the estate has the level for reads of HTTP", func() error {
		_, err := a.operator.Unitizations().Create(a.ctx, users, metav1.CreateOptions{})
		return err
	})
	at := netip.MustParseAddrPort(a.unguarded)
	var services []object
	for name, protocol := range map[string]string{"shop": "HTTP", "stock": "GRPC"} {
		services = append(services, object{
			"name": name, "ports": []object{{"name": "main", "port": 80, "protocol": protocol}},
			"instances": []object{{"name": "i1", "address": at.Addr().String(), "ports": object{"main": at.Port()}}},
		})
		_, err := a.operator.ServicePolicies().Create(a.ctx, &v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.ServicePolicySpec{
			Service: name, Retries: &v1alpha1.Retries{Count: 2, When: []v1alpha1.Failure{v1alpha1.FailureResourceExhausted}},
		}}, metav1.CreateOptions{})
		a.must(err)
	}
	a.more = func() []object { return services }
	a.register()
}

func (a *limitedApp) startSidecar() (socket string) {
	folder, err := os.MkdirTemp("", "shed") // a socket needs a short path
	a.must(err)
	a.Cleanup(func() { _ = os.RemoveAll(folder) })
	a.jobs = folder + "/jobs"
	config, err := yaml.Marshal(object{
		"relays": a.site.Relays(center), "dataDir": folder + "/data", "certificates": a.issueWorkload("cell/rz01." + center),
		"listen": object{"socket": folder + "/socket", "jobs": a.jobs, "admin": a.admin},
		"guard":  object{"service": "orders", "writeLimit": limitedWriteLimit.String()},
		"shed":   object{"initialLimit": 2, "exempt": []string{"GET /events/*"}},
	})
	a.must(err)
	a.must(process.ReplaceFile(folder+"/sidecar.yaml", config, 0o600))
	cmd := exec.Command(a.binary, "sidecar", "--config", folder+"/sidecar.yaml")
	cmd.Stderr = a.logFile("sidecar")
	ended, err := launch(cmd)
	a.must(err)
	a.sidecar = &child{cmd.Process, ended}
	a.Cleanup(func() { a.sidecar.end(syscall.SIGKILL) })
	return folder + "/socket"
}
