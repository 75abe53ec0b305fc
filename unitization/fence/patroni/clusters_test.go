//go:build e2e

package patroni

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/access"
	"pentad.dev/pentad/unitization/fence/postgres/local"
)

const (
	patience = 3 * time.Minute
	password = "secret"
)

// site is a real Patroni cluster with one node.
type site struct {
	t                                     *testing.T
	name, dir, binDir, dcs, api, database string
	owner                                 local.Account
	driver                                *Driver
	patroni                               *exec.Cmd
	// members are all sites. losses are the losses that the driver has stored.
	members []fence.Member
	losses  []fence.Loss
	// parameters are added to PostgreSQL's parameters in the dynamic configuration, and local to the block postgresql of the node's file.
	parameters, local block
}

type block = map[string]any

// startSites starts etcd, a primary cluster with the table writes, and a standby cluster. The options change each site before its start.
func startSites(t *testing.T, options ...func(*site)) (a, b *site) {
	binDir, err := local.Find()
	suite.Need(t, err, suite.Command("patroni", "patroni and python3-etcd"), suite.Command("etcd", "etcd-server"))
	dcs, peer := loopback.Address(t), "http://"+loopback.Address(t)
	etcd := exec.Command("etcd", "--name=one", "--data-dir="+t.TempDir(), "--listen-client-urls=http://"+dcs, "--advertise-client-urls=http://"+dcs,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=one="+peer, "--unsafe-no-fsync")
	must(t, etcd.Start())
	t.Cleanup(func() {
		_ = etcd.Process.Kill()
		_ = etcd.Wait()
	})

	a = newSite(t, "a", dcs, binDir, nil, options)
	a.start()
	setup := strings.ReplaceAll(setupFromManual(t), "'PASSWORD'", "'"+password+"'") + "CREATE TABLE writes (id int PRIMARY KEY)"
	eventually(t, func() error { return a.exec(setup) })
	b = newSite(t, "b", dcs, binDir, a, options)
	b.start()
	a.members = []fence.Member{{Name: "a", Address: a.database}, {Name: "b", Address: b.database}}
	b.members = a.members
	return a, b
}

func setupFromManual(t *testing.T) string {
	page, err := os.ReadFile("../../../docs/guides/connect/stores/patroni.md")
	must(t, err)
	return string(regexp.MustCompile("(?s)```sql\n(.*?)```").FindSubmatch(page)[1])
}

func newSite(t *testing.T, name, dcs, binDir string, source *site, options []func(*site)) *site {
	owner, err := local.Owner()
	must(t, err)
	dir, err := os.MkdirTemp("", "patroni") // the owner can't enter t.TempDir
	must(t, err)
	must(t, os.Chown(dir, owner.UID, owner.GID))
	s := &site{t: t, name: name, dir: dir, binDir: binDir, dcs: dcs, api: loopback.Address(t), database: loopback.Address(t), owner: owner}
	t.Cleanup(func() {
		if s.kill(); t.Failed() {
			text, _ := os.ReadFile(filepath.Join(dir, "log"))
			t.Logf("the end of the log of %s:\n%s", name, text[max(0, len(text)-5000):])
		}
		_ = os.RemoveAll(dir)
	})

	s.parameters = block{"fsync": "off", "shared_buffers": "16MB", "unix_socket_directories": dir, "autovacuum": "off"}
	s.local = block{}
	for _, option := range options {
		option(s)
	}
	s.writeConfig(source)
	passwordFile := filepath.Join(dir, "password")
	must(t, os.WriteFile(passwordFile, []byte(password), 0o600))
	s.driver, err = New(Config{
		API:      API{Addresses: []string{s.api}, Login: access.Login{User: "keeper", PasswordFile: passwordFile}},
		Database: Database{Login: access.Login{User: "pentad", PasswordFile: passwordFile}}, Allow: []string{"127.0.0.1/32"},
	}, fence.Site{})
	must(t, err)
	t.Cleanup(s.driver.Close)
	return s
}

// writeConfig writes Patroni's file. With a source, Patroni creates a standby cluster.
func (s *site) writeConfig(source *site) {
	dynamic := block{"ttl": 60, "loop_wait": 1, "retry_timeout": 10, "postgresql": block{"use_pg_rewind": true, "parameters": s.parameters}}
	if source != nil {
		host, port, _ := net.SplitHostPort(source.database)
		dynamic["standby_cluster"] = block{"host": host, "port": port}
	}
	account := func(name string) block { return block{"username": name, "password": password} }
	maps.Copy(s.local, block{
		"listen": s.database, "connect_address": s.database, "data_dir": filepath.Join(s.dir, "data"), "bin_dir": s.binDir, "pgpass": filepath.Join(s.dir, "pgpass"),
		"authentication": block{"superuser": account("postgres"), "replication": account("replicator")},
		"pg_hba":         []string{"host all all 127.0.0.1/32 scram-sha-256", "host replication all 127.0.0.1/32 scram-sha-256"},
		"basebackup":     []any{"no-sync", block{"checkpoint": "fast"}},
	})
	config, err := json.Marshal(block{
		"scope": s.name, "name": s.name + "1", "etcd3": block{"host": s.dcs}, "watchdog": block{"mode": "off"},
		"restapi":   block{"listen": s.api, "connect_address": s.api, "authentication": account("keeper")},
		"bootstrap": block{"dcs": dynamic, "initdb": []string{"no-sync"}}, "postgresql": s.local,
	})
	must(s.t, err)
	must(s.t, os.WriteFile(filepath.Join(s.dir, "patroni.yaml"), config, 0o644))
}

func (s *site) start() {
	output, err := os.OpenFile(filepath.Join(s.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	must(s.t, err)
	defer output.Close()
	s.patroni = s.command("patroni", "patroni.yaml")
	s.patroni.Stdout, s.patroni.Stderr = output, output
	must(s.t, s.patroni.Start())
}

// command returns a command that runs in the site's folder, as the owner of the data.
func (s *site) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.SysProcAttr = s.dir, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = []string{"HOME=" + s.dir, "PATH=/usr/bin:/bin", "PGHOST=" + s.dir} // no default leads to another server
	if os.Getuid() != s.owner.UID {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(s.owner.UID), Gid: uint32(s.owner.GID)}
	}
	return cmd
}

// reset makes Patroni create the cluster again at its next start, as the manual describes it.
func (s *site) reset(source *site) {
	must(s.t, os.RemoveAll(filepath.Join(s.dir, "data")))
	remove := s.command("patronictl", "-c", "patroni.yaml", "remove", s.name)
	remove.Stdin = strings.NewReader(s.name + "\nYes I am aware\n" + s.name + "1\n")
	if output, err := remove.CombinedOutput(); err != nil {
		s.t.Fatalf("patronictl remove: %v: %s", err, output)
	}
	s.writeConfig(source)
}

// kill ends Patroni and its server at once, as a power cut does.
func (s *site) kill() {
	if s.patroni == nil {
		return
	}
	_ = syscall.Kill(-s.patroni.Process.Pid, syscall.SIGKILL)
	_ = s.patroni.Wait()
	s.patroni = nil
	path := filepath.Join(s.dir, "data", "postmaster.pid")
	text, _ := os.ReadFile(path)
	first, _, _ := strings.Cut(string(text), "\n")
	if pid, _ := strconv.Atoi(first); pid <= 0 || syscall.Kill(pid, syscall.SIGQUIT) != nil {
		return
	}
	eventually(s.t, func() error {
		if _, err := os.Stat(path); err == nil {
			return errors.New("the server still runs")
		}
		return nil
	})
}

// connect logs in as the superuser.
func (s *site) connect(ctx context.Context) (*pgx.Conn, error) {
	return pgx.Connect(ctx, fmt.Sprintf("postgres://postgres:%s@%s/postgres?sslmode=disable", password, s.database))
}

func (s *site) exec(sql string, into ...any) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if len(into) > 0 {
		return conn.QueryRow(ctx, sql).Scan(into...)
	}
	_, err = conn.Exec(ctx, sql)
	return err
}

// write commits one transaction with this id.
func (s *site) write(id int) error { return s.exec(fmt.Sprintf("INSERT INTO writes VALUES (%d)", id)) }

// wantWrites waits until the site has exactly these ids.
func (s *site) wantWrites(want string) {
	s.t.Helper()
	eventually(s.t, func() error {
		var got string
		if err := s.exec("SELECT coalesce(string_agg(id::text, ' ' ORDER BY id), '') FROM writes", &got); err != nil || got != want {
			return errors.Join(fmt.Errorf("%s has the writes %q, want %q", s.name, got, want), err)
		}
		return nil
	})
}

func (s *site) step(order fence.Order) fence.Step {
	return fence.Step{
		Task: fence.Task{Order: order, Self: s.name, Members: s.members}, MayDiscard: order.Token > 0, Doing: func(string, string) {},
		Lost: func(loss fence.Loss) error { s.losses = append(s.losses, loss); return nil },
	}
}

// call carries out an order once.
func (s *site) call(order fence.Order) error {
	ctx, d, step := s.t.Context(), s.driver, s.step(order)
	switch step.Action() {
	case fence.Fence:
		return d.Fence(ctx, step)
	case fence.CatchUp:
		return d.CatchUp(ctx, step)
	case fence.Promote:
		return d.Promote(ctx, step)
	case fence.Follow:
		return d.Follow(ctx, step)
	case fence.Unfence:
		if err := d.Promote(ctx, step); err != nil {
			return err
		}
	}
	return d.Open(ctx, step)
}

// obey repeats an order until it is carried out, as a keeper does. It returns the position afterwards.
func (s *site) obey(action fence.Action, member string, token uint64, position fence.Position) fence.Position {
	s.t.Helper()
	order, began := fence.Order{Action: action, Member: member, Token: token, Position: position}, time.Now()
	eventually(s.t, func() error { return s.call(order) })
	s.t.Logf("%s at %s, token %d: %s", order.At(s.name), s.name, token, time.Since(began).Round(time.Millisecond))
	open, at, err := s.driver.Status(s.t.Context())
	if want := member == s.name && (action == fence.Open || action == fence.Unfence); err != nil || open != want {
		s.t.Fatalf("after %s, %s reports open %t, %v", order.At(s.name), s.name, open, err)
	}
	return at
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t testing.TB, try func() error) {
	t.Helper()
	await.Poll{Within: patience, Every: 200 * time.Millisecond}.MustSucceed(t, "success", try)
}
