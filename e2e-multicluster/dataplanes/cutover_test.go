//go:build linux && e2e

package dataplanes

import (
	"bufio"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
)

// The service has two instances called old in Redis, and three new ones in the registry file of the same cluster.
func TestACutoverMovesCallsOutOfARegistryAndFailsNone(t *testing.T) {
	t.Parallel()
	f := &fleet{estate: startEstate(t), arrivals: map[string][]arrival{}}
	moved := f.service("orders.shop", f.instance("new-1", nil), f.instance("new-2", nil), f.instance("new-3", nil))
	f.more = func() []object { return []object{moved} }
	f.register()
	address, kill := f.startRedis()
	for range 2 {
		port := f.instance("old", nil)["ports"].(object)["grpc"]
		until(t, "Redis takes an instance", func() error { return tellRedis(address, fmt.Sprint("SADD services:orders 127.0.0.1:", port)) })
	}
	ways := f.waysTo("orders.shop")[1:] // the Registry has only the port for gRPC
	cutOver := func(percent int) {
		registry := &v1alpha1.Registry{ObjectMeta: metav1.ObjectMeta{Name: "legacy"}}
		f.must(yaml.UnmarshalStrict(fmt.Appendf(nil, `{type: Redis, addresses: [%q], cutover: {percent: %d}, import: {clusters: [{name: %s-vm}]},
  redis: {custom: {keys: "services:{service}", type: Set, encoding: Address}}, names: {template: "{name}.shop"}, port: {name: grpc, number: 9002}}`,
			address, percent, center), &registry.Spec))
		until(t, "the Registry is applied", func() error {
			_, err := f.operator.Registries().Apply(f.ctx, registry, metav1.ApplyOptions{FieldManager: "test"})
			return err
		})
	}
	expect := func(what string, want map[string]float64) {
		t.Helper()
		for _, w := range ways {
			until(t, what+": "+w.name, func() error { return w.shares(want, anyMethod) })
		}
	}
	shows := func(want string) {
		t.Helper()
		until(t, "pentad service", func() error {
			got := strings.Join(strings.Fields(string(f.printed("service", "orders.shop", "--kubeconfig", f.site.Kubeconfig()))), " ")
			if !strings.Contains(got, want) {
				return fmt.Errorf("got %q, want %q in it", got, want)
			}
			return nil
		})
	}
	inside, outside := map[string]float64{"old": 100}, map[string]float64{"new-1": 100.0 / 3, "new-2": 100.0 / 3, "new-3": 100.0 / 3}
	expect("before the import", outside)

	stop := keepCalling(t, ways)
	cutOver(0)
	expect("at 0 percent", inside)
	cutOver(30)
	expect("at 30 percent", map[string]float64{"old": 70, "new-1": 10, "new-2": 10, "new-3": 10})
	shows("2 of 2 are ready inside, 3 of 3 outside CALLERS IN GO OUTSIDE hz-a 30%")
	cutOver(100)
	expect("at 100 percent", outside)
	cutOver(0)
	expect("back at 0 percent", inside)
	kill()
	expect("after the loss of Redis", outside)
	shows("hz-a 100% the registry doesn't answer")
	stop()
}

// startRedis starts a Redis that stores nothing on disk.
func (e *estate) startRedis() (address string, kill func()) {
	address = freeAddresses(e.T, 1)[0]
	host, port, _ := net.SplitHostPort(address)
	server := exec.Command(executable(e.T, "PENTAD_REDIS"), "--bind", host, "--port", port, "--save", "", "--dir", e.TempDir())
	server.Stdout, server.SysProcAttr = e.logFile("redis"), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	e.must(server.Start())
	kill = func() { _, _ = server.Process.Kill(), server.Wait() }
	e.Cleanup(kill)
	return address, kill
}

// tellRedis sends an inline command whose answer is a number.
func tellRedis(address, command string) error {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	fmt.Fprint(conn, command, "\r\n")
	if answer, err := bufio.NewReader(conn).ReadString('\n'); !strings.HasPrefix(answer, ":") {
		return fmt.Errorf("%s: got %q (%v)", command, answer, err)
	}
	return nil
}
