//go:build linux && e2e

package dataplanes

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

// envoy is a running Envoy.
type envoy struct {
	t testing.TB
	// egress is where applications call services, and admin the admin page.
	name, egress, admin string
	process             *os.Process
	// stderr is the file with its standard error.
	stderr string
}

// protocols are the two forms of xDS, by the name that Envoy has for them.
var protocols = map[string]string{"delta": "DELTA_GRPC", "state of the world": "GRPC"}

// startEnvoy runs Envoy with a bootstrap that Pentad wrote, and returns when its admin page answers. It runs until the test ends.
func startEnvoy(t testing.TB, name, egress, admin, protocol string, config []byte) *envoy {
	t.Helper()
	folder := t.TempDir()
	file, log := filepath.Join(folder, "envoy.json"), filepath.Join(folder, "envoy.log")
	// The bootstrap asks for delta.
	config = bytes.Replace(config, []byte(`"DELTA_GRPC"`), []byte(strconv.Quote(protocols[protocol])), 1)
	if err := os.WriteFile(file, config, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(executable(t, "PENTAD_ENVOY"), "--config-path", file, "--log-path", log, "--disable-hot-restart", "--concurrency", "1")
	stderr, err := os.Create(filepath.Join(folder, "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer stderr.Close()
	cmd.Stderr = stderr
	ended, err := launch(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-ended
		if text, err := os.ReadFile(log); t.Failed() {
			t.Logf("the log of %s ends with (%v):\n%s", name, err, text[max(0, len(text)-4000):])
		}
	})
	e := &envoy{t: t, name: name, egress: egress, admin: admin, process: cmd.Process, stderr: stderr.Name()}
	until(t, name+" starts", func() error {
		select {
		case <-ended:
			text, _ := os.ReadFile(log)
			t.Fatalf("%s ended: %s\n%s", name, cmd.ProcessState, text)
		default:
		}
		_, err := e.page("/ready")
		return err
	})
	return e
}

// launch starts a process that ends with the test's own process at the latest. The channel is closed when it has ended.
func launch(cmd *exec.Cmd) (ended <-chan struct{}, err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started, gone := make(chan error), make(chan struct{})
	go func() {
		defer close(gone)
		runtime.LockOSThread() // the signal comes when the thread ends
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait()
		}
	}()
	return gone, <-started
}

// page reads a page of the admin address.
func (e *envoy) page(path string) (string, error) {
	response, err := http.Get("http://" + e.admin + path)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", path, response.Status, text)
	}
	return string(text), err
}

// rejected returns how many responses Envoy has rejected, by the counters of each type of resource.
func (e *envoy) rejected() map[string]int {
	e.t.Helper()
	text, err := e.page("/stats?filter=update_rejected&usedonly")
	if err != nil {
		e.t.Fatal(err)
	}
	counts := map[string]int{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if counts[name], err = strconv.Atoi(value); err != nil {
			e.t.Fatalf("counter %q: %v", line, err)
		}
	}
	return counts
}

// hosts is how many Envoys have an address.
var hosts atomic.Uint32

// freeAddresses returns addresses with different ports for one Envoy. No other process takes the ports before it does, because their host
// is a loopback address for this Envoy only.
func freeAddresses(t testing.TB, n int) []string {
	t.Helper()
	anyPort := fmt.Sprintf("127.200.0.%d:0", hosts.Add(1))
	var addresses []string
	for range n {
		l, err := net.Listen("tcp", anyPort)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		addresses = append(addresses, l.Addr().String())
	}
	return addresses
}
