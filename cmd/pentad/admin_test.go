package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/clitest"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
)

// estatePatience is the longest wait for an event that takes a second on an idle machine.
const estatePatience = 3 * time.Minute

// admin runs commands in a folder, as the documents tell an administrator to do.
type admin struct {
	t   *testing.T
	dir string
	env []string // additional environment variables of the commands
}

func newAdmin(t *testing.T) *admin { return &admin{t: t, dir: memoryDir(t)} }

func (a *admin) command(args ...string) *exec.Cmd {
	a.t.Helper()
	binary, err := os.Executable()
	if err != nil {
		a.t.Fatal(err)
	}
	cmd := exec.Command(binary)
	cmd.Args, cmd.Dir = append([]string{"pentad"}, args...), a.dir
	cmd.Env = append(cmd.Environ(), a.env...)
	return cmd
}

// pentad runs a command that must succeed, and returns its output.
func (a *admin) pentad(args ...string) string {
	a.t.Helper()
	cmd := a.command(args...)
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		a.t.Fatalf("pentad %q: %v: %s", args, err, said.String())
	}
	return string(out)
}

// fails runs a command that must fail, and returns its output.
func (a *admin) fails(args ...string) string {
	a.t.Helper()
	out, err := a.command(args...).CombinedOutput()
	if err == nil {
		a.t.Errorf("pentad %q succeeds: %s", args, out)
	}
	return string(out)
}

var demand = clitest.Demand

// start runs a process until stop, or the end of the test.
func (a *admin) start(role, config string) (stop func()) {
	a.t.Helper()
	cmd := a.command(role, "--config", config)
	log, err := os.OpenFile(filepath.Join(a.dir, config+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		a.t.Fatal(err)
	}
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		a.t.Fatal(err)
	}
	stopped := false
	stop = func() {
		if !stopped {
			stopped = true
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
			_ = log.Close()
		}
	}
	a.t.Cleanup(func() {
		stop()
		if text, err := os.ReadFile(log.Name()); a.t.Failed() && err == nil {
			a.t.Logf("%s says:\n%s", config, text[max(0, len(text)-4000):])
		}
	})
	return stop
}

func (a *admin) write(name, format string, args ...any) {
	a.t.Helper()
	path := filepath.Join(a.dir, name)
	if err := os.WriteFile(path+".new", fmt.Appendf(nil, format, args...), 0o600); err != nil {
		a.t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		a.t.Fatal(err)
	}
}

// until waits for a condition.
func (a *admin) until(what string, holds func(context.Context) error) {
	a.t.Helper()
	ctx, cancel := context.WithTimeout(a.t.Context(), estatePatience)
	defer cancel()

	if err := await.Until(ctx, 20*time.Millisecond, holds); err != nil {
		a.t.Fatalf("%s: %v", what, err)
	}
}

// prepareServer writes server.yaml and the certificates of an estate with one server. It returns the addresses of the server's
// feeds and of its admin page.
func (a *admin) prepareServer() (feeds, pages string) {
	a.t.Helper()
	raft, api := loopback.Address(a.t), loopback.Address(a.t)
	feeds, pages = loopback.Address(a.t), loopback.Address(a.t)
	a.write("server.yaml", `
name: hz-a
region: hangzhou
center: hz-a
dataDir: state/server
listen: {raft: %q, grpc: %q, api: %q, admin: %q, join: %q}
signing: {cert: signer.pem, key: signer.key}
certificates: {cert: server.pem, key: server.key, ca: ca.pem}
raftCertificates: {cert: raft.pem, key: raft.key, ca: raft-ca.pem}
apiClientCA: operators.pem
servers: [{name: hz-a, region: hangzhou, center: hz-a, raft: %q, grpc: %q}]
`, raft, feeds, api, pages, loopback.Address(a.t), raft, feeds)
	a.pentad("certs", "init", "--domain", "pentad.test", "server.yaml")
	if err := os.CopyFS(a.dir, os.DirFS(filepath.Join(a.dir, "certs", "server", "hz-a"))); err != nil { // as to the server
		a.t.Fatal(err)
	}
	a.pentad("certs", "show", "server.yaml")
	return feeds, pages
}

// startEstate starts the server of a new estate. It returns the kubeconfig of the administrator alice, and the addresses
// of the server's feeds and of its admin page.
func (a *admin) startEstate() (kubeconfig, feeds, pages string) {
	a.t.Helper()
	feeds, pages = a.prepareServer()
	a.start("server", "server.yaml")
	a.pentad("certs", "issue", "operator", "alice", "--group", "pentad:admins")

	return filepath.Join(a.dir, "certs", "operator", "alice", "kubeconfig"), feeds, pages
}

// settleInParallel calls t.Parallel, and waits until the server with the given admin address is at the newest level.
//
// A new server raises the level only after level.Settled. Tests start their servers before they call t.Parallel, so that
// this time passes once for all of them, however few tests may run at once.
func settleInParallel(t *testing.T, pages string) {
	t.Helper()
	t.Parallel()

	web := http.Client{Timeout: estatePatience}
	await.Poll{Within: estatePatience, Every: 100 * time.Millisecond}.MustSucceed(t, "the newest level", func() error {
		response, err := web.Get("http://" + pages + "/status")
		if err != nil {
			return err
		}
		defer func() { _ = response.Body.Close() }()

		var got server.Status
		if err := json.NewDecoder(response.Body).Decode(&got); err != nil {
			return err
		}
		if got.Level != level.Known {
			return fmt.Errorf("the estate is at level %d", got.Level)
		}
		return nil
	})
}

// memoryDir returns a temporary directory, in memory if possible, because a server exits when a busy disk stalls.
func memoryDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "pentad-test")
	if err != nil {
		return t.TempDir()
	}

	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
