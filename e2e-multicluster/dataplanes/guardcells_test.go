//go:build linux && e2e

package dataplanes

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

// guardedReads are the reads of the guarded service.
var guardedReads = []string{
	"GET /orders/*", "GET /orders/*/files/**", "POST /orders/search", "OPTIONS /**", "WEBSOCKET /orders/feed", "/shop.Pay/Get", "/shop.Stock/*",
	"GET /", "GET /orders/.a~b:c@d-e_/", "GET /orders" + strings.Repeat("/*/long", 35),
}

// guardedShop is a shop whose service is written in Python. Shards move from rz01, which begins with 0 to 19, to rz02.
type guardedShop struct {
	*shop
	old, next *guardedCell
	journal   string
	// cutOffGateway separates the gateway from its relay.
	cutOffGateway func()
	// moved is the last shard that was moved.
	moved int
}

// guardedCell is an application with its Envoy, its sidecar and a job.
type guardedCell struct {
	*guardedShop
	unit, folder string
	// http and grpc are the addresses for callers. status is the admin page of the sidecar.
	http, grpc, status string
	envoy              *envoy
	bootstrap          []byte
	sidecar            *child
	// relay leads the sidecar to a relay, until cutOff is called.
	relay  string
	cutOff func()
}

type child struct {
	*os.Process
	ended <-chan struct{}
}

func (c *child) end(signal syscall.Signal) {
	_ = c.Signal(signal) // it may have ended before
	<-c.ended
}

func startGuardedShop(t testing.TB) *guardedShop {
	return startGuardedShopWith(t, v1alpha1.ShardingKey{Header: "x-user-id", Function: v1alpha1.KeyModulo}, guardedReads)
}

func startGuardedShopWith(t testing.TB, key v1alpha1.ShardingKey, reads []string) *guardedShop {
	s := &guardedShop{shop: &shop{estate: startEstate(t)}, journal: filepath.Join(t.TempDir(), "journal")}
	cells := []v1alpha1.Cell{{Center: center}}
	users := &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: v1alpha1.UnitizationSpec{
		Shards: 21, Key: &key, Guard: true,
		Units: []v1alpha1.Unit{
			{Name: "rz01", Cells: cells, Shards: []v1alpha1.ShardRange{{From: 0, To: 19}}},
			{Name: "rz02", Cells: cells, Shards: []v1alpha1.ShardRange{{From: 20, To: 20}}},
		},
		Services: []v1alpha1.ServiceBinding{{Name: "orders", Reads: reads}, {Name: "pay"}},
	}}
	until(t, "the estate has the level for reads of HTTP", func() error {
		_, err := s.operator.Unitizations().Create(s.ctx, users, metav1.CreateOptions{})
		return err
	})
	s.open("orders", "/orders")
	s.open("pay", "/shop.Pay")
	s.old, s.next = s.startCell("rz01"), s.startCell("rz02")
	registry := "services:\n" + registered("orders", "HTTP", s.old.http, s.next.http) + registered("pay", "GRPC", s.old.grpc, s.next.grpc)
	s.must(process.ReplaceFile(s.path("registry", center+".yaml"), []byte(registry), 0o644))
	relay := freeAddresses(t, 1)[0]
	s.cutOffGateway = s.forward(relay, s.site.Relays(center)[1])
	s.startGateway(relay)
	return s
}

// registered returns the entry of a service in the registry, with an instance for each unit.
func registered(name, protocol string, addresses ...string) string {
	text := fmt.Sprintf("- name: %s\n  ports: [{name: main, port: 80, protocol: %s}]\n  instances:\n", name, protocol)
	for i, address := range addresses {
		at := netip.MustParseAddrPort(address)
		text += fmt.Sprintf("  - {name: i%d, unit: rz0%[1]d, address: %s, ports: {main: %d}}\n", i+1, at.Addr(), at.Port())
	}
	return text
}

func (s *guardedShop) startCell(unit string) *guardedCell {
	folder, err := os.MkdirTemp("", "guard") // a socket needs a short path
	s.must(err)
	s.Cleanup(func() { _ = os.RemoveAll(folder) })
	free := freeAddresses(s.T, 8)
	c := &guardedCell{guardedShop: s, unit: unit, folder: folder, http: free[0], grpc: free[1], status: free[2]}
	c.relay, c.cutOff = free[7], s.forward(free[7], s.site.Relays(center)[0])
	config, err := yaml.Marshal(map[string]any{
		"relays": free[7:], "dataDir": folder + "/data", "certificates": s.issueWorkload("cell/" + unit + "." + center),
		"listen": map[string]string{"socket": folder + "/socket", "jobs": folder + "/jobs", "admin": c.status},
		"guard":  map[string]string{"service": "orders", "writeLimit": "1500ms"},
	})
	s.must(err)
	s.must(os.WriteFile(folder+"/sidecar.yaml", config, 0o600))
	c.startSidecar()
	c.start("orders", "python3", "-B", "testdata/orders.py", free[3], free[4])
	c.start("job", "python3", "-B", "testdata/job.py", folder+"/jobs")
	c.bootstrap = s.printBootstrap("envoy", unit, "--sidecar", folder+"/socket", "--listen", free[5], "--admin", free[6],
		"--inbound", c.http+"="+free[3], "--inbound", c.grpc+"="+free[4])
	c.envoy = startEnvoy(s.T, unit, free[5], free[6], "delta", c.bootstrap)
	return c
}

func (c *guardedCell) startSidecar() {
	c.sidecar = c.start("sidecar", c.binary, "sidecar", "--config", c.folder+"/sidecar.yaml")
}

// start runs a program of the cell until the test ends.
func (c *guardedCell) start(name, program string, arguments ...string) *child {
	cmd := exec.Command(program, arguments...)
	cmd.Env = append(os.Environ(), "UNIT="+c.unit, "JOURNAL="+c.journal, "PYTHONPATH="+executable(c.T, "PENTAD_GRPC")+"/python")
	cmd.Stderr = c.logFile(fmt.Sprint(name, "-", c.unit, "-", c.moved))
	ended, err := launch(cmd)
	c.must(err)
	started := &child{cmd.Process, ended}
	c.Cleanup(func() { started.end(syscall.SIGKILL) })
	return started
}

// forward passes connections on until cut is called.
func (s *guardedShop) forward(from, to string) (cut func()) {
	listener, err := net.Listen("tcp", from)
	s.must(err)
	ctx, cut := context.WithCancel(s.ctx)
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	pass := func(to, from net.Conn) {
		defer to.Close()
		context.AfterFunc(ctx, func() { _ = from.Close() })
		_, _ = io.Copy(to, from)
	}
	s.calling.Go(func() {
		for in, err := listener.Accept(); err == nil; in, err = listener.Accept() {
			out, err := net.Dial("tcp", to)
			if err != nil {
				_ = in.Close()
				continue
			}
			s.calling.Go(func() { pass(in, out) })
			s.calling.Go(func() { pass(out, in) })
		}
	})
	return cut
}
