//go:build e2e

package stores

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/unitization/keeper/fuse"
	"pentad.dev/pentad/unitization/permit"
)

// nextKeeper waits for a keeper other than the process old, and returns its process id.
func (m machine) nextKeeper(old int) (pid int) {
	m.until("a new keeper runs", func() bool {
		text, _ := os.ReadFile(filepath.Join(m.dir, "keeper", fuse.PIDFile))
		pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return pid > 0 && pid != old
	})
	return pid
}

func TestAPrimaryWithAPermitOutlivesTheLeaderAndItsKeeper(t *testing.T) {
	// The election must end within a permit, so the servers have their default timeout.
	p := start(t, dev.BankConfig{Driver: v1alpha1.DriverPostgres}, func(c *dev.Config) { c.ElectionTimeout = 0 })
	processes, primary, db := p.site.Supervisor(), p.machine("hz-a"), p.open("hz-a")
	defer db.Close()
	session, err := db.Conn(t.Context()) // it never connects again
	p.must(err)
	defer session.Close()
	outlives := func(event string) {
		for end := time.Now().Add(permit.Default + time.Second); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
			if _, err := session.ExecContext(t.Context(), "INSERT INTO notes SELECT count(*) FROM notes"); err != nil {
				t.Fatalf("after %s: %v", event, err)
			}
		}
	}
	p.shows("Green +hz-a +permit", "store", "show", "pair")

	// The worst server to lose is the leader that both the agent and the relay use. One that hangs closes no connection.
	server := dev.ServerName("hz-a")
	lead := func() {
		p.succeeds("the nearest server leads", func() error { return p.client.TransferLeadership(t.Context(), "hz-a") })
	}
	lead()
	processes.Signal(server, syscall.SIGSTOP)
	outlives("SIGSTOP of the leader")
	processes.Signal(server, syscall.SIGCONT)
	lead()
	processes.Kill(server)
	outlives("SIGKILL of the leader")

	processes.Kill(dev.AgentName("hz-a"))
	keeper := primary.nextKeeper(0)
	p.must(syscall.Kill(keeper, syscall.SIGKILL))
	keeper = primary.nextKeeper(keeper)
	processes.Signal(p.keeperOf("hz-a"), syscall.SIGHUP)
	primary.nextKeeper(keeper)
	outlives("a crash and a reload of the keeper without its agent")

	p.must(processes.Start(server))
	p.must(processes.Start(dev.AgentName("hz-a")))
	p.moves("store move pair --to sh-a")
	p.write("sh-a", "-1")
}
