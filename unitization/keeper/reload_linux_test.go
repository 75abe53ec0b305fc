//go:build e2e

package keeper

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	mysqllocal "pentad.dev/pentad/unitization/fence/mysql/local"
	"pentad.dev/pentad/unitization/fence/postgres/local"
	"pentad.dev/pentad/unitization/keeper/link"
)

func TestKeepersWithPostgresAreReplacedUnderWrites(t *testing.T) {
	e := newEstate(t)
	keepsItsSessions(e, "pgx", func(address string) string {
		return fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", local.AppUser, e.group.AppPassword, address, local.AppDatabase)
	}, &e.members["a"].config.Postgres.PasswordFile)
}

func TestKeepersWithMariaDBAreReplacedUnderWrites(t *testing.T) {
	_, missing := mysqllocal.Find()
	suite.Need(t, missing)
	mysqlKeepsItsSessions(t, false)
}

func TestKeepersWithMySQLAreReplacedUnderWrites(t *testing.T) {
	_, missing := mysqllocal.FindMySQL()
	suite.Need(t, missing)
	mysqlKeepsItsSessions(t, true)
}

func mysqlKeepsItsSessions(t *testing.T, oracle bool) {
	e := emptyEstate(t, "mysql")
	group, err := mysqllocal.Create(t.Context(), mysqllocal.Options{
		MySQL: oracle, Folder: filepath.Join(e.dir, "db"), Members: []string{"a", "b"}, SQL: "CREATE TABLE app.writes (id int);\n",
	})
	must(t, err)
	for _, m := range group.Members {
		e.add(m.Member, m.Folder, m.Command, group.User, Drivers{MySQL: &m.Config})
	}
	keepsItsSessions(e, "mysql", group.DSN, &e.members["a"].config.MySQL.PasswordFile)
}

// session repeats a statement over one connection, and fails the test at the first error.
type session struct {
	done atomic.Int64
	end  func()
}

func startSession(t *testing.T, db *sql.DB, statement string) *session {
	var conn *sql.Conn
	eventually(t, "the application connects", func() (err error) {
		conn, err = db.Conn(t.Context())
		return err
	})
	s := &session{}
	s.end = repeat(t, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
		defer cancel()
		_, err := conn.ExecContext(ctx, statement)
		s.done.Add(1)
		return err
	})
	return s
}

// repeat calls do until it fails, or until end is called.
func repeat(t *testing.T, do func(context.Context) error) (end func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for backoff.Sleep(ctx, 10*time.Millisecond) {
			if err := do(ctx); err != nil {
				t.Errorf("a session has ended: %v", err)
				return
			}
		}
	})
	end = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(end)
	return end
}

func (m *realMember) awaitCheck(name string, light fence.Light, text string) {
	m.e.t.Helper()
	m.awaitFindings(fmt.Sprintf("the check %s of %s is %s with %q", name, m.Name, light, text), func(f fence.Findings) bool {
		return slices.ContainsFunc(f.Checks, func(c fence.Check) bool {
			return c.Name == name && c.Light == light && strings.Contains(c.Finding, text)
		})
	})
}

// replaceKeeper waits until the keeper after an event has carried out its predecessor's order.
func (m *realMember) replaceKeeper(event func(*realMember)) {
	m.e.t.Helper()
	old := m.keeperPID()
	event(m)
	eventually(m.e.t, m.Name+" has a new keeper", func() error {
		if m.keeperPID() == old {
			return errors.New("the old one runs")
		}
		return nil
	})
	m.awaitCheck(fence.CheckOrder, fence.Green, "")
}

func (m *realMember) killKeeper() { m.signalKeeper(syscall.SIGKILL) }

func (m *realMember) reload() {
	m.writeConfig()
	m.signal(syscall.SIGHUP)
}

// keepsItsSessions replaces the keepers of a synchronous store with a permit. No order arrives meanwhile, as if the agent were away.
// passwordFile is that field in the configuration of the primary a.
func keepsItsSessions(e *estate, driver string, dsn func(address string) string, passwordFile *string) {
	t, a, b := e.t, e.members["a"], e.members["b"]
	e.change(func() { e.permit, e.acknowledgements = 8*time.Second, 1 })
	connect := func(m *realMember) *sql.DB {
		db, err := sql.Open(driver, dsn(m.Address))
		must(t, err)
		t.Cleanup(func() { _ = db.Close() })
		return db
	}
	both := func(o fence.Order, primary, standby *realMember) { // each step may wait for the other
		standby.bring(o)
		primary.obey(o)
		standby.obey(o)
	}
	both(standing, a, b)
	writer, reader := startSession(t, connect(a), "INSERT INTO writes VALUES (1)"), startSession(t, connect(b), "SELECT 1")
	endWatch := repeat(t, func(ctx context.Context) (closed error) {
		_ = a.client.WatchRole(ctx, func(role link.Role) { // the stream ends with each keeper
			if !role.Open {
				closed = errors.New("the keeper has told sidecars that the primary is closed")
			}
		})
		return closed
	})

	t.Log("the keepers are killed, and reloaded")
	for _, event := range []func(*realMember){(*realMember).killKeeper, (*realMember).reload} {
		a.replaceKeeper(event)
		b.replaceKeeper(event)
	}

	t.Log("reloads fail, which takes longer than a permit lasts")
	for _, c := range []struct {
		field       *string
		value, want string
	}{
		{&a.config.Center, "No Name", "must be a name"},
		{&a.config.Certificates.Cert, "missing", "certificates:"},
		{&a.config.DataDir, a.config.DataDir + "2", "dataDir: a reload can't change"},
		{&a.config.Listen.Admin, b.config.Listen.Admin, "can't be bound"},
		{&a.config.Agent.Permits[0], loopback.Address(t), "gets no permit"},
		{passwordFile, filepath.Join(a.Dir, "missing"), "but not the new one"},
	} {
		right := *c.field
		*c.field = c.value
		a.reload()
		*c.field = right
		a.awaitCheck(checkReload, fence.Yellow, c.want)
	}
	a.replaceKeeper((*realMember).reload)
	a.awaitFindings("the failure is forgotten", func(f fence.Findings) bool {
		return !slices.ContainsFunc(f.Checks, func(c fence.Check) bool { return c.Name == checkReload })
	})
	endWatch()
	writer.end()
	reader.end()

	t.Log("the store moves, and each step has a keeper that has not started the server")
	a.bring(fence2)
	a.replaceKeeper((*realMember).killKeeper)
	catchUp := catchUp2
	catchUp.Position = a.obey(fence2).Position
	for _, o := range []fence.Order{fence2, catchUp, promote2} {
		b.obey(o)
		b.replaceKeeper((*realMember).reload)
	}
	b.bring(open2)
	b.killKeeper()
	both(open2, b, a)
	var rows int64
	must(t, connect(b).QueryRow("SELECT count(*) FROM writes").Scan(&rows))
	if want := writer.done.Load(); rows != want || rows == 0 {
		t.Errorf("b has %d rows, want %d", rows, want)
	}
	for m, want := range map[*realMember]bool{a: false, b: true} {
		if _, err := connect(m).Exec("INSERT INTO writes VALUES (2)"); (err == nil) != want {
			t.Errorf("a write at %s: got the error %v", m.Name, err)
		}
	}

	t.Log("the end of the fuse ends the database and the keeper")
	a.signal(syscall.SIGTERM)
	must(t, a.process.Wait())
	b.signal(syscall.SIGKILL)
	_ = b.process.Wait()
	for _, address := range []string{a.Address, a.config.Listen.GRPC, b.Address, b.config.Listen.GRPC} {
		eventually(t, "nothing listens at "+address, func() error {
			if conn, err := net.Dial("tcp", address); err == nil {
				return errors.Join(os.ErrExist, conn.Close())
			}
			return nil
		})
	}
}
