//go:build linux && e2e

package deadpeer_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/e2e-multicluster/needs"
	"pentad.dev/pentad/e2e-multicluster/netns"
	"pentad.dev/pentad/process/suite"
	mysql "pentad.dev/pentad/unitization/fence/mysql/local"
	postgres "pentad.dev/pentad/unitization/fence/postgres/local"
)

// Each server has two addresses. A test drops all packets of the second.
const alive, dying = "127.0.0.1", "127.0.0.2"

// TestMain runs the tests in their own network namespace, because they change its firewall and its sysctls.
func TestMain(m *testing.M) {
	os.Exit(needs.Unless(needs.Namespaces(), suite.Command("nft", "nftables"), func() int {
		inside, status, err := netns.Enter()
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		if inside {
			return m.Run()
		}
		return status
	}))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func run(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", program, err, out)
	}
}

// startServers starts PostgreSQL and MariaDB, and returns URLs without a scheme, and with the word HOST for the address.
func startServers(t *testing.T) (pgURL, mariaURL string) {
	run(t, "ip", "link", "set", "lo", "up")
	dir, err := os.MkdirTemp("", "deadpeer")
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	must(t, os.Chmod(dir, 0o755))

	serve := func(user, address, password string, stop syscall.Signal, command []string) string {
		cmd := exec.Command("setpriv", append([]string{"--reuid", user, "--pdeathsig", "KILL"}, command...)...)
		cmd.Dir = dir
		must(t, cmd.Start())
		t.Cleanup(func() { _, _ = cmd.Process.Signal(stop), cmd.Wait() })

		for began := time.Now(); ; time.Sleep(100 * time.Millisecond) { // the polling interval
			conn, err := net.Dial("tcp", address)
			if err == nil {
				_ = conn.Close()
				_, port, _ := net.SplitHostPort(address)
				return "//HOST:" + port + "/app?user=app&password=" + password
			}
			if time.Since(began) > time.Minute {
				t.Fatal(err)
			}
		}
	}

	pg, err := postgres.Create(t.Context(), postgres.Options{Dir: dir + "/pg", Members: []string{"a"}})
	must(t, err)
	p := pg.Members[0]
	pgURL = serve(pg.Owner.Name, p.Address, pg.AppPassword, syscall.SIGQUIT, append(p.Command, "-h", alive+","+dying))

	maria, err := mysql.Create(t.Context(), mysql.Options{Folder: dir + "/maria", Members: []string{"a"}})
	must(t, err)
	m := maria.Members[0]
	return pgURL, serve(maria.User, m.Listen, maria.Password, syscall.SIGKILL, append(m.Command, "--bind-address="+alive+","+dying))
}
