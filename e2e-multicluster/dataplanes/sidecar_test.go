//go:build linux && e2e

package dataplanes

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/process"
)

// sidecar starts a sidecar, and returns its socket. Its port is in e.loopback. It runs until the test ends.
func (e *estate) sidecar() (socket string, restart func()) {
	e.Helper()
	folder, err := os.MkdirTemp("", "sidecar") // a socket needs a short path
	e.must(err)
	e.Cleanup(func() { _ = os.RemoveAll(folder) })
	socket, e.loopback = filepath.Join(folder, "socket"), freeAddresses(e.T, 1)[0]
	config, err := yaml.Marshal(map[string]any{
		"relays": e.site.Relays(e.callersIn), "dataDir": filepath.Join(folder, "data"), "listen": map[string]string{"socket": socket, "xds": e.loopback},
		"certificates": e.issueWorkload("sidecar"),
	})
	e.must(err)
	file := filepath.Join(folder, "sidecar.yaml")
	e.must(process.ReplaceFile(file, config, 0o600))
	log := e.logFile("sidecar")
	var running *exec.Cmd
	var ended <-chan struct{}
	stop := func() {
		_ = running.Process.Signal(syscall.SIGTERM)
		<-ended
	}
	start := func() {
		running = exec.Command(e.binary, "sidecar", "--config", file)
		running.Stderr = log
		ended, err = launch(running)
		e.must(err)
		until(e.T, "the sidecar listens", func() error {
			for network, address := range map[string]string{"unix": socket, "tcp": e.loopback} {
				conn, err := net.Dial(network, address)
				if err != nil {
					return err
				}
				_ = conn.Close()
			}
			return nil
		})
	}
	start()
	e.Cleanup(stop)
	return socket, func() {
		stop()
		start()
	}
}
