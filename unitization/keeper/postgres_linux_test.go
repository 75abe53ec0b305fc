//go:build e2e

package keeper

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	ossignal "os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"google.golang.org/grpc"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/postgres/local"
	"pentad.dev/pentad/unitization/keeper/fuse"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
	"pentad.dev/pentad/unitization/keeper/link"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

const (
	// asKeeper makes the test binary a keeper. It is followed by the configuration file and the server's command.
	asKeeper = "--as-keeper"
	// testPermit is the duration of a permit.
	testPermit = 3 * time.Second
	patience   = 2 * time.Minute
)

func TestMain(m *testing.M) {
	fuse.Main()
	if len(os.Args) < 3 || os.Args[1] != asKeeper {
		os.Exit(m.Run())
	}
	if err := runKeeper(os.Args[2], os.Args[3:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runKeeper(path string, command []string) error {
	ctx, stop := ossignal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	return Serve(ctx, path, command, slog.New(slog.NewTextHandler(os.Stderr, nil)))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var eventually = await.Poll{Within: patience, Every: 50 * time.Millisecond}.MustSucceed

// estate stands for the servers and the agent of a store with two real members.
type estate struct {
	t                    *testing.T
	dir, driver, program string
	// permits is the address that grants them.
	permits string
	issue   func(dir string, role identity.Role, name string) identity.Files
	// group is nil unless the driver is postgres.
	group         *local.Group
	server, agent *identity.Source
	members       map[string]*realMember

	mu               sync.Mutex
	inForce          fence.Order
	silent           bool
	permit           time.Duration
	acknowledgements int
	// permitEnd is the latest time at which a permit that was granted may end.
	permitEnd time.Time
}

// realMember is a fuse with its keeper and its database.
type realMember struct {
	fence.Member
	Dir     string
	Command []string
	e       *estate
	config  Config
	client  *link.Client
	process *exec.Cmd
}

// newEstate returns an estate with PostgreSQL.
func newEstate(t *testing.T) *estate {
	_, err := local.Find()
	suite.Need(t, err)
	e := emptyEstate(t, "postgres")
	e.group, err = local.Create(t.Context(), local.Options{Dir: filepath.Join(e.dir, "db"), Members: []string{"a", "b"}, SQL: "CREATE TABLE writes (id serial)"})
	must(t, err)
	for _, m := range e.group.Members {
		e.add(fence.Member{Name: m.Name, Address: m.Address}, m.Dir, m.Command, e.group.Owner.Name, Drivers{Postgres: &m.Config})
	}
	return e
}

func emptyEstate(t *testing.T, driver string) *estate {
	dir, err := os.MkdirTemp("", "pentad-keeper") // the database's user can't reach t.TempDir
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	must(t, os.Chmod(dir, 0o755))
	e := &estate{t: t, dir: dir, driver: driver, program: reachableProgram(t), members: map[string]*realMember{}, inForce: standing, permit: testPermit}
	authority, err := ca.Open(t.TempDir(), "test.example", time.Hour)
	must(t, err)
	e.issue = func(folder string, role identity.Role, name string) identity.Files {
		files := identity.Files{Cert: filepath.Join(folder, "tls.crt"), Key: filepath.Join(folder, "tls.key"), CA: filepath.Join(folder, "ca.crt")}
		must(t, authority.Issue(ca.Request{ID: identity.ID{TrustDomain: "test.example", Role: role, Name: name}, Validity: time.Hour}, files))
		return files
	}
	e.server, err = identity.Load(e.issue(t.TempDir(), identity.RoleServer, "s"))
	must(t, err)
	e.agent, err = identity.Load(e.issue(t.TempDir(), identity.RoleAgent, "vm"))
	must(t, err)
	e.permits = e.grant()
	return e
}

// reachableProgram returns a copy of the test binary that the database's user can reload. TMPDIR may be mounted with noexec.
func reachableProgram(t *testing.T) string {
	dir, err := os.MkdirTemp("/tmp", "pentad-program")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	program, err := os.ReadFile("/proc/self/exe")
	path := filepath.Join(dir, "pentad")
	must(t, errors.Join(err, os.Chmod(dir, 0o755), os.WriteFile(path, program, 0o755)))
	return path
}

// add starts the keeper of a member. dir belongs to the database's user.
func (e *estate) add(member fence.Member, dir string, command []string, user string, drivers Drivers) {
	t := e.t
	m := &realMember{Member: member, Dir: dir, Command: command, e: e, config: Config{
		Store: "orders", Center: member.Name, DataDir: filepath.Join(dir, "keeper"), User: user,
		Listen:       Listen{GRPC: loopback.Address(t), Admin: loopback.Address(t)},
		Certificates: e.issue(dir, identity.RoleWorkload, link.Name("orders", member.Name)),
		Agent:        Agent{Cluster: "vm", Permits: []string{e.permits}}, Drivers: drivers,
	}}
	var owner syscall.Stat_t
	err := syscall.Stat(dir, &owner)
	must(t, errors.Join(err, os.Chown(m.config.Certificates.Key, int(owner.Uid), int(owner.Gid))))
	m.client, err = link.Dial(link.ClientConfig{Store: "orders", Member: m.Name, Address: m.config.Listen.GRPC, Identity: e.agent})
	must(t, err)
	t.Cleanup(m.cleanUp)
	m.start()
	e.members[m.Name] = m
}

// grant serves permits, and returns the address.
func (e *estate) grant() string {
	service, err := stream.NewServer(stream.ServerConfig{Grantor: e, Authorize: func(context.Context, *permitpb.Open) error { return nil }})
	must(e.t, err)
	server := grpc.NewServer(append(stream.ServerOptions(), e.agent.ServerOptions(identity.RoleWorkload)...)...)
	permitpb.RegisterPermitsServer(server, service)
	address := loopback.Address(e.t)
	listener := loopback.Listen(e.t, address)
	go func() { _ = server.Serve(listener) }()
	e.t.Cleanup(server.Stop)
	return address
}

func (e *estate) Open(context.Context, *permitpb.Open) (permit.Lease, error) { return e, nil }
func (e *estate) Hints() <-chan struct{}                                     { return nil }
func (e *estate) Close()                                                     {}

func (e *estate) Answer(_ context.Context, ask *permitpb.Ask) (*permitpb.Answer, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.silent {
		return nil, errors.New("the agent is cut off")
	}
	s := &permitpb.StorePermit{Store: "orders", Token: e.inForce.Token}
	if opens(e.inForce.Action) {
		s.Primary = e.inForce.Member
	}
	e.permitEnd = time.Now().Add(e.permit)
	return permit.Terms{Holds: e.permit, Stores: []*permitpb.StorePermit{s}}.Answer(ask.GetNumber(), 1), nil
}

func (e *estate) change(f func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f()
}

func (m *realMember) writeConfig() string {
	t := m.e.t
	data, err := json.Marshal(m.config)
	must(t, err)
	path := filepath.Join(m.Dir, "keeper.json")
	must(t, os.WriteFile(path, data, 0o644))
	return path
}

func (m *realMember) start() {
	t, path := m.e.t, m.writeConfig()
	log, err := os.OpenFile(filepath.Join(m.Dir, "keeper.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	must(t, err)
	defer log.Close()
	m.process = exec.Command(m.e.program, slices.Concat([]string{asKeeper, path}, m.Command)...)
	m.process.Dir, m.process.Stdout, m.process.Stderr = m.Dir, log, log
	must(t, m.process.Start())
}

func (m *realMember) signal(s syscall.Signal) { must(m.e.t, m.process.Process.Signal(s)) }

func (m *realMember) signalKeeper(s syscall.Signal) { must(m.e.t, syscall.Kill(m.keeperPID(), s)) }

func (m *realMember) keeperPID() (pid int) {
	eventually(m.e.t, m.Name+" has a keeper", func() error {
		text, err := os.ReadFile(filepath.Join(m.config.DataDir, fuse.PIDFile))
		if err == nil {
			pid, err = strconv.Atoi(strings.TrimSpace(string(text)))
		}
		return err
	})
	return pid
}

func (m *realMember) cleanUp() {
	if m.process != nil && m.process.ProcessState == nil {
		_ = m.process.Process.Signal(syscall.SIGTERM)
		_ = m.process.Wait()
	}
	m.client.Close()
	if log, err := os.ReadFile(filepath.Join(m.Dir, "keeper.log")); m.e.t.Failed() && err == nil {
		m.e.t.Logf("the log of %s ends with:\n%s", m.Name, log[max(len(log)-6000, 0):])
	}
}

func (m *realMember) sign(o fence.Order) (*keeperpb.SignedTask, error) {
	nonce, err := m.client.FetchNonce(m.e.t.Context())
	if err != nil {
		return nil, err
	}
	task := fence.Task{Order: o, Self: m.Name, Driver: m.e.driver, HoldsPermit: true, Acknowledgements: m.e.acknowledgements}
	task.Members = []fence.Member{m.e.members["a"].Member, m.e.members["b"].Member}
	return link.Sign(m.e.server, link.Content{Task: task, Nonce: nonce, Revision: 1})
}

// bring returns when the keeper has an order, and doesn't wait for the step.
func (m *realMember) bring(o fence.Order) {
	m.e.t.Helper()
	m.e.change(func() { m.e.inForce = o })
	eventually(m.e.t, fmt.Sprint(m.Name, " gets ", marked(o)), func() error {
		signed, err := m.sign(o)
		if err == nil {
			_, err = m.client.Carry(m.e.t.Context(), signed, time.Millisecond)
		}
		if errors.Is(err, fence.ErrUnderWay) {
			return nil
		}
		return err
	})
}

// obey brings an order until the member has carried it out.
func (m *realMember) obey(o fence.Order) (state fence.State) {
	m.e.t.Helper()
	m.e.change(func() { m.e.inForce = o })
	eventually(m.e.t, fmt.Sprint(m.Name, " obeys ", marked(o)), func() error {
		signed, err := m.sign(o)
		if err == nil {
			state, err = m.client.Carry(m.e.t.Context(), signed, 5*time.Second)
		}
		return err
	})
	return state
}

func (m *realMember) run(dsn, sql string, results ...any) error {
	ctx, cancel := context.WithTimeout(m.e.t.Context(), 20*time.Second)
	defer cancel()
	conn, err := pgx.Connect(ctx, dsn)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return conn.QueryRow(ctx, sql).Scan(results...)
}

// asApp runs a query without the application's preference for a primary. Its isolation level also lets it read at a member that doesn't follow yet.
func (m *realMember) asApp(sql string, results ...any) error {
	return m.run(m.appDSN()+"&default_transaction_isolation=read%20committed", sql, results...)
}

func (m *realMember) appDSN() string {
	return fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", local.AppUser, m.e.group.AppPassword, m.Address, local.AppDatabase)
}

func (m *realMember) write() error {
	return m.asApp("INSERT INTO writes DEFAULT VALUES RETURNING id", new(int))
}

// page returns an error unless a path of the admin page answers with this status.
func (m *realMember) page(path string, want int) error {
	response, err := http.Get("http://" + m.config.Listen.Admin + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != want {
		return fmt.Errorf("%s answers %s, want %d", path, response.Status, want)
	}
	return nil
}

func (m *realMember) awaitOpen() {
	m.e.t.Helper()
	eventually(m.e.t, m.Name+" is open", func() error { return errors.Join(m.page("/primary", http.StatusOK), m.write()) })
}

// awaitClosed waits until the member answers, but takes no writes. It must be readable exactly if it serves the reads of applications.
func (m *realMember) awaitClosed() {
	m.e.t.Helper()
	eventually(m.e.t, m.Name+" is closed", func() error {
		closed := false
		if err := m.asApp("SELECT pg_is_in_recovery()", &closed); err != nil || !closed {
			return fmt.Errorf("in recovery: %v, error: %v", closed, err)
		}
		ready := http.StatusOK
		if m.run(m.appDSN(), "SELECT 1", new(int)) != nil {
			ready = http.StatusServiceUnavailable
		}
		return errors.Join(m.page("/primary", http.StatusServiceUnavailable), m.page("/readable", ready), m.page("/readyz", http.StatusOK))
	})
}

// checkReadOnlyDefault gives an open primary a default that stops the writes of applications, and removes it again.
func (m *realMember) checkReadOnlyDefault() {
	t, dir := m.e.t, m.config.Postgres.DataDir
	path := filepath.Join(dir, "postgresql.conf")
	before, err := os.ReadFile(path)
	must(t, err)
	lock, err := os.ReadFile(filepath.Join(dir, "postmaster.pid"))
	must(t, err)
	var pid int
	_, err = fmt.Sscan(string(lock), &pid)
	must(t, err)
	must(t, errors.Join(os.WriteFile(path, fmt.Appendf(nil, "%s\ndefault_transaction_read_only = on\n", before), 0o600), syscall.Kill(pid, syscall.SIGHUP)))
	eventually(t, "the primary serves only reads", func() error {
		return errors.Join(m.page("/primary", http.StatusServiceUnavailable), m.page("/readyz", http.StatusOK))
	})
	m.awaitCheck(fence.CheckWrites, fence.Yellow, "")
	must(t, os.WriteFile(path, before, 0o600))
	m.awaitCheck(fence.CheckConnections, fence.Green, "")
	must(t, m.page("/primary", http.StatusServiceUnavailable)) // the server has not read the file yet
	must(t, syscall.Kill(pid, syscall.SIGHUP))
	m.awaitOpen()
}

// awaitEnd waits until the member refuses connections. It returns the time of the last look at which it accepted one.
func (m *realMember) awaitEnd() (last time.Time) {
	m.e.t.Helper()
	eventually(m.e.t, "the server of "+m.Name+" ends", func() error {
		began := time.Now()
		if err := m.write(); !errors.Is(err, syscall.ECONNREFUSED) {
			if err == nil {
				last = began
			}
			return fmt.Errorf("it still answers (error: %v)", err)
		}
		return nil
	})
	return last
}

func (m *realMember) awaitFindings(what string, ok func(fence.Findings) bool) (found fence.Findings) {
	m.e.t.Helper()
	eventually(m.e.t, what, func() error {
		f, err := m.client.Findings(m.e.t.Context())
		if found = f.Findings; err == nil && !ok(found) {
			err = fmt.Errorf("the findings are %+v", found)
		}
		return err
	})
	return found
}

// TestKeepersWithPostgres tells one story, because each part needs the servers that the earlier parts have left.
func TestKeepersWithPostgres(t *testing.T) {
	e := newEstate(t)
	a, b := e.members["a"], e.members["b"]
	a.awaitClosed()
	a.obey(standing)
	b.obey(standing)
	a.awaitOpen()
	must(t, a.page("/status", http.StatusOK))
	a.checkReadOnlyDefault()

	t.Log("the fuse is killed, and the next keeper needs a new signature")
	old, err := a.sign(standing)
	must(t, err)
	a.signal(syscall.SIGKILL)
	_ = a.process.Wait()
	a.awaitEnd()
	a.start()
	eventually(t, "the old signature is refused", func() error {
		if _, err := a.client.Carry(t.Context(), old, time.Second); !errors.Is(err, link.ErrOtherNonce) {
			return fmt.Errorf("got %v", err)
		}
		return nil
	})
	a.awaitClosed()
	a.obey(standing)
	a.awaitOpen()

	t.Log("the keeper is stopped, so the fuse ends the server")
	a.signalKeeper(syscall.SIGSTOP)
	e.change(func() { e.silent = true })
	last := a.awaitEnd()
	e.change(func() { t.Logf("the last write began %s before the end of the permit", e.permitEnd.Sub(last)) })
	a.signalKeeper(syscall.SIGCONT)
	a.awaitClosed()
	e.change(func() { e.silent = false })
	a.awaitOpen()

	t.Log("the permit ends, and returns")
	e.change(func() { e.silent = true })
	a.awaitClosed()
	e.change(func() { e.silent = false })
	a.awaitOpen()

	t.Log("the standby is promoted by hand, and keeps its writes until an operator decides")
	b.obey(standing)
	b.signalKeeper(syscall.SIGSTOP) // so that the write comes before the keeper's next look
	must(t, b.run(e.group.AdminDSN(b.Address), "SELECT pg_promote()", new(bool)))
	must(t, b.asApp("INSERT INTO writes VALUES (-1) RETURNING id", new(int)))
	b.signalKeeper(syscall.SIGCONT)
	b.awaitFindings("b reports stray writes", func(f fence.Findings) bool {
		return slices.ContainsFunc(f.Checks, func(c fence.Check) bool { return c.Name == fence.CheckStray && c.Light == fence.Red })
	})
	b.awaitClosed()
	const stray = "SELECT id FROM writes WHERE id = -1"
	must(t, b.asApp(stray, new(int)))
	must(t, os.WriteFile(filepath.Join(b.config.DataDir, resolvedName), nil, 0o644))
	b.obey(standing)
	if err := b.asApp(stray, new(int)); !errors.Is(err, pgx.ErrNoRows) {
		t.Fatalf("after the decision, the stray row gives %v, want no rows", err)
	}

	t.Log("the store moves to b")
	var before, after int
	a.awaitOpen()
	must(t, a.asApp("SELECT count(*) FROM writes", &before))
	catchUp := catchUp2
	catchUp.Position = a.obey(fence2).Position
	b.obey(fence2)
	for _, o := range []fence.Order{catchUp, promote2, open2} {
		b.obey(o)
	}
	a.obey(open2)
	a.awaitClosed()
	must(t, b.asApp("SELECT count(*) FROM writes", &after))
	if after != before {
		t.Errorf("b has %d rows, want %d", after, before)
	}
	b.awaitOpen()
	left := a.awaitFindings("a reports that it lost nothing", func(f fence.Findings) bool {
		return len(f.Moves) == 1 && f.Moves[0].Loss != nil && f.Moves[0].Loss.Transactions == 0
	})
	entered := b.awaitFindings("b reports the pause", func(f fence.Findings) bool { return len(f.Moves) == 1 && f.Moves[0].Pause != nil })
	t.Logf("the parts at a: %v", left.Moves[0].Parts)
	t.Logf("the parts at b: %v", entered.Moves[0].Parts)

	t.Log("the keeper stops its server cleanly")
	b.signal(syscall.SIGTERM)
	must(t, b.process.Wait())
	if _, err := os.Stat(filepath.Join(b.config.Postgres.DataDir, "postmaster.pid")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("postmaster.pid: got %v, want no such file", err)
	}
}
