//go:build e2e

package stores

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// startIn starts a program in a directory, as its owner. The function reports whether the program has ended. It gets SIGTERM when the test ends.
func (e *estate) startIn(dir string, command ...string) (ended func() bool) {
	info, err := os.Stat(dir)
	e.must(err)
	log, err := os.Create(filepath.Join(e.TempDir(), filepath.Base(command[0])+".log"))
	e.must(err)
	defer log.Close()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	cmd.Env = []string{"HOME=" + dir, "PATH=/usr/bin:/bin", "PGHOST=" + dir} // no default leads to another server
	if owner := info.Sys().(*syscall.Stat_t); int(owner.Uid) != os.Geteuid() {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: owner.Uid, Gid: owner.Gid}}
	}
	e.must(cmd.Start())
	gone := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(gone)
	}()
	e.Cleanup(func() {
		e.logIfFailed(log.Name())
		_ = cmd.Process.Signal(syscall.SIGTERM)
		defer time.AfterFunc(patience, func() { _ = cmd.Process.Kill() }).Stop()
		<-gone
	})
	return func() bool { return cmd.Process.Signal(syscall.Signal(0)) != nil }
}

// machine is a member of a pair, as its administrator sees it.
type machine struct {
	*pair
	center string
	// dir contains the directories data and keeper, and command starts the server.
	dir      string
	command  []string
	postgres bool
}

func (p *pair) machine(center string) machine {
	status, _ := p.site.Supervisor().Status(p.keeperOf(center))
	args := status.Spec.Args
	return machine{
		pair: p, center: center, dir: filepath.Dir(args[slices.Index(args, "--config")+1]), command: args[slices.Index(args, "--")+1:],
		postgres: p.object().Spec.Driver() == v1alpha1.DriverPostgres,
	}
}

// administer runs a statement as MariaDB's administrator.
func (m machine) administer(statement string) {
	m.until("the client has ended", m.startIn(m.dir, "mariadb", "--no-defaults", "--socket", m.dir+"/socket", "-e", statement))
}

// stop stops the server with the database's own tools, and waits until the servers know that.
func (m machine) stop() {
	if m.postgres {
		m.until("pg_ctl has ended", m.startIn(m.dir, filepath.Join(filepath.Dir(m.command[0]), "pg_ctl"), "stop", "-D", "data"))
	} else {
		m.administer("SHUTDOWN")
	}
	m.shows(m.center+" +maintenance .*leaves its server stopped", "store", "show", "pair")
}

// restartWithConnections stops the server, changes max_connections in its file, and asks the keeper to start it.
func (m machine) restartWithConnections(want int) {
	m.stop()
	path, query := strings.TrimPrefix(m.command[1], "--defaults-file="), "SELECT @@max_connections"
	if m.postgres {
		path, query = m.dir+"/data/postgresql.conf", "SHOW max_connections"
	}
	text, err := os.ReadFile(path)
	m.must(err)
	m.must(os.WriteFile(path, append(text, "\nmax_connections = "+strconv.Itoa(want)+"\n"...), 0o600))
	m.must(os.WriteFile(m.dir+"/keeper/start", nil, 0o600))
	db, got := m.open(m.center), 0
	defer db.Close()
	m.until("the server has the new setting", func() bool { return db.QueryRow(query).Scan(&got) == nil && got == want })
	m.shows("Green +"+m.center+" +order", "store", "show", "pair")
}
