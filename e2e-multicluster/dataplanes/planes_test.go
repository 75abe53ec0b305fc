//go:build linux && e2e

package dataplanes

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"time"

	"google.golang.org/grpc/status"
)

// dataPlane is an Envoy or a program with a gRPC library.
type dataPlane struct {
	// node is the id in its bootstrap.
	node string
	// call makes a gRPC call, and returns the instance that answered.
	call func(ctx context.Context, service, shard string) (string, error)
}

// expect waits until each data plane has this outcome for a call: the instance that answers, or the status code.
func (e *estate) expect(service, shard, want string) {
	e.Helper()
	for _, plane := range e.planes {
		until(e.T, fmt.Sprintf("%s: %s with shard %s gives %s", plane.node, service, shard, want), func() error {
			ctx, cancel := context.WithTimeout(e.ctx, patience)
			defer cancel()
			got, err := plane.call(ctx, service, shard)
			if got != want && status.Code(err).String() != want {
				return fmt.Errorf("got %q (%v)", got, err)
			}
			return nil
		})
	}
}

// printed runs the command line, and returns its output.
func (e *estate) printed(args ...string) []byte {
	e.Helper()
	var complaint strings.Builder
	cmd := exec.Command(e.binary, args...)
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		e.Fatalf("pentad %v: %v: %s", args, err, &complaint)
	}
	return out
}

// printBootstrap returns the bootstrap for a kind of data planes.
func (e *estate) printBootstrap(kind, node string, flags ...string) []byte {
	e.Helper()
	return e.printed(append([]string{"bootstrap", kind, "--node", node, "--region", "hangzhou", "--center", e.callersIn}, flags...)...)
}

// directly returns the flags for the bootstrap of a data plane that shows its certificate to the relays itself.
func (e *estate) directly(relays ...string) []string {
	own := e.site.Workload(center)
	flags := []string{"--cert", own.Cert, "--key", own.Key, "--ca", own.CA}
	for _, relay := range relays {
		flags = append(flags, "--relay", relay)
	}
	return flags
}

// logFile opens a file among the logs of the estate.
func (e *estate) logFile(name string) *os.File {
	e.Helper()
	file, err := os.Create(e.path("logs", name+".log"))
	e.must(err)
	e.Cleanup(func() { _ = file.Close() })
	return file
}

// beginCalling is like keepCalling, but first waits until a call succeeds.
func (e *estate) beginCalling(c *caller) {
	e.Helper()
	until(e.T, c.name+" reaches the service", func() error {
		ctx, cancel := context.WithTimeout(e.ctx, time.Second)
		defer cancel()
		_, err := c.call(ctx)
		return err
	})
	e.keepCalling(c)
}

// keepCalling runs a caller until the test ends.
func (e *estate) keepCalling(c *caller) {
	e.callers = append(e.callers, c)
	e.calling.Go(func() { c.run(e.ctx) })
}

// proxy starts an Envoy that connects to the relays itself. See startProxy.
func (e *estate) proxy(protocol string) {
	e.Helper()
	e.startProxy(protocol, append(e.directly(e.site.Relays(center)...), "--secrets", e.TempDir())...)
}

// startProxy starts an Envoy with the bootstrap that the command line prints for the flags, and callers that use it. One of its addresses
// is taken, so it rejects a listener.
func (e *estate) startProxy(protocol string, flags ...string) {
	e.Helper()
	free := freeAddresses(e.T, 4)
	taken, err := net.Listen("tcp", free[3])
	e.must(err)
	e.Cleanup(func() { _ = taken.Close() })
	tcp := func(address string) string { return portTo(address, service, "tcp") }
	name := "Envoy with " + protocol
	config := e.printBootstrap("envoy", name, append(flags, "--listen", free[0], "--admin", free[1], "--tcp", tcp(free[3]), "--tcp", tcp(free[2]))...)
	e.proxies = append(e.proxies, startEnvoy(e.T, name, free[0], free[1], protocol, config))
	e.planes = append(e.planes, dataPlane{name, grpcCall(e.T, free[0])})
	for _, c := range callers(e.T, name, free[0], free[2]) {
		e.beginCalling(c)
	}
}
