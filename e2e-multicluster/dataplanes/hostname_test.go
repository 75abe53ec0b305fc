//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"pentad.dev/pentad/process/suite"
)

// hostOfRelays returns a host name and a port that lead to all relays, for one program only: nss_wrapper gives it a hosts file of its own.
// The name is localhost, which the certificates of all relays have.
func (e *estate) hostOfRelays(program *exec.Cmd) string {
	e.Helper()
	var lines []byte
	port := "0"
	for i, relay := range e.site.Relays(center) {
		// The relays have one address and different ports. A name needs the opposite.
		host := fmt.Sprintf("127.200.1.%d", i+1)
		listener, err := net.Listen("tcp", net.JoinHostPort(host, port))
		e.must(err)
		e.Cleanup(func() { _ = listener.Close() })
		go forwardConnections(listener, relay)
		_, port, _ = net.SplitHostPort(listener.Addr().String())
		lines = fmt.Appendln(lines, host, "localhost")
	}
	file := filepath.Join(e.TempDir(), "hosts")
	e.must(os.WriteFile(file, lines, 0o644))
	program.Env = append(program.Environ(), "LD_PRELOAD=libnss_wrapper.so", "NSS_WRAPPER_HOSTS="+file, "GRPC_DNS_RESOLVER=native")
	probe := exec.Command("true")
	probe.Env = program.Env
	if complaint, _ := probe.CombinedOutput(); len(complaint) > 0 {
		suite.Need(e.T, fmt.Errorf("the package libnss-wrapper is missing: %s", complaint))
	}
	return net.JoinHostPort("localhost", port)
}

// forwardConnections connects each client of the listener to an address.
func forwardConnections(listener net.Listener, to string) {
	pass := func(from, to net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", to)
		if err != nil {
			_ = client.Close()
			continue
		}
		go pass(client, server)
		go pass(server, client)
	}
}
