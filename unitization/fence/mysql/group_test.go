//go:build e2e

package mysql_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"database/sql"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	gomysql "github.com/go-sql-driver/mysql"

	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/conformance"
	"pentad.dev/pentad/unitization/fence/mysql"
	"pentad.dev/pentad/unitization/fence/mysql/local"
)

// manual is the operator's page. TestMain reads it first, because the servers' user may not reach it.
var manual string

func TestMain(m *testing.M) {
	text, err := os.ReadFile("../../../docs/guides/connect/stores/mariadb.md")
	if _, missing := local.Find(); err == nil && missing == nil {
		err = local.LeaveRoot()
	}
	if err != nil {
		log.Fatal(err)
	}
	manual = string(text)
	_ = gomysql.SetLogger(log.New(io.Discard, "", 0)) // fences end the clients' connections
	m.Run()
	_ = os.RemoveAll(templateFolder)
}

var templateFolder string

// template is installed once, and all groups are copies of it.
var template = sync.OnceValues(func() (_ *local.Group, err error) {
	if templateFolder, err = os.MkdirTemp("", "mariadb"); err != nil {
		return nil, err
	}
	return local.Create(context.Background(), local.Options{
		Folder: templateFolder, Members: []string{"a"}, SQL: "CREATE TABLE app.ids (id BIGINT PRIMARY KEY);\n",
	})
})

// group is a replicated database under test.
type group struct {
	*conformance.Store
	t     testing.TB
	local *local.Group
	// faults are planted in each new driver.
	faults []string
	// configure changes the configuration of each new driver.
	configure func(*mysql.Config)
}

// describe creates the members a, b and so on.
func (g *group) describe(members, acknowledgements int) conformance.Group {
	t := g.t
	_, err := local.Find()
	suite.Need(t, err)
	folder, err := os.MkdirTemp("", "mariadb") // the path of t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	options := local.Options{Folder: folder, Members: []string{"a", "b", "c"}[:members], Listen: map[string]string{}}
	if options.Template, err = template(); err != nil {
		t.Fatal(err)
	}
	for _, name := range options.Members {
		options.Listen[name] = loopback.Address(t)
	}
	if g.local, err = local.Create(t.Context(), options); err != nil {
		t.Fatal(err)
	}
	described := conformance.Group{Driver: "mysql", Acknowledgements: acknowledgements, Connect: g.connect, Audit: g.audit}
	for _, m := range g.local.Members {
		described.Members = append(described.Members, conformance.Member{
			Name: m.Name, Address: m.Address, Command: m.Command, Dir: m.Folder,
			New: func(site fence.Site) (fence.Database, error) {
				config := g.member(m.Name).Config
				if g.configure != nil {
					g.configure(&config)
				}
				d, err := mysql.New(config, site)
				for _, fault := range g.faults {
					mysql.Plant(d, fault)
				}
				return d, err
			},
		})
	}
	return described
}

// start returns a running group whose primary is a.
func start(t *testing.T, members, acknowledgements int, faults ...string) *group {
	t.Parallel()
	g := &group{t: t, faults: faults}
	g.Store = conformance.Start(t, g.describe(members, acknowledgements))
	return g
}

func (g *group) member(name string) local.Member { return g.local.Members[name[0]-'a'] }

type client struct {
	pool *sql.DB
	conn *sql.Conn
}

func dial(ctx context.Context, dsn string) (client, error) {
	pool, err := sql.Open("mysql", dsn)
	if err != nil {
		return client{}, err
	}
	conn, err := pool.Conn(ctx)
	if err != nil {
		_ = pool.Close()
	}
	return client{pool, conn}, err
}

func (g *group) connect(ctx context.Context, address string) (conformance.Client, error) {
	return dial(ctx, g.local.DSN(address))
}

// audit connects with the driver's account.
func (g *group) audit(ctx context.Context, address string) (conformance.Client, error) {
	password, err := os.ReadFile(g.member("a").Config.PasswordFile)
	if err != nil {
		return nil, err
	}
	return dial(ctx, fmt.Sprintf("pentad:%s@tcp(%s)/app", strings.TrimSpace(string(password)), address))
}

func (c client) Write(ctx context.Context, id int64) error {
	_, err := c.conn.ExecContext(ctx, fmt.Sprintf("INSERT INTO ids VALUES (%d)", id))
	return err
}

func (c client) IDs(ctx context.Context) (ids []int64, _ error) {
	rows, err := c.conn.QueryContext(ctx, "SELECT id FROM ids")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var id int64
		if err := rows.Scan(&id); err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, rows.Err()
}

func (c client) Close() {
	_ = c.conn.Close()
	_ = c.pool.Close()
}

// administrator connects to a member with all privileges.
func (g *group) administrator(name string) (c client) {
	g.t.Helper()
	me, err := user.LookupId(strconv.Itoa(os.Geteuid()))
	g.Must(err)
	g.Eventually("connect to "+name, func(ctx context.Context) (err error) {
		c, err = dial(ctx, fmt.Sprintf("%s@unix(%s)/?multiStatements=true", me.Username, g.member(name).Config.Socket))
		return err
	})
	return c
}

// sql runs statements as the administrator.
func (g *group) sql(name, statements string) {
	g.t.Helper()
	c := g.administrator(name)
	defer c.Close()
	if _, err := c.conn.ExecContext(g.t.Context(), statements); err != nil {
		g.t.Fatalf("%s: %s: %v", name, statements, err)
	}
}

// await waits until a query for one value returns want.
func (g *group) await(name, query string, want any) {
	g.t.Helper()
	g.Eventually(name+": "+query, func(ctx context.Context) error {
		c := g.administrator(name)
		defer c.Close()
		var got string
		if err := c.conn.QueryRowContext(ctx, query).Scan(&got); err != nil || got == fmt.Sprint(want) {
			return err
		}
		return fmt.Errorf("got %q, want %v", got, want)
	})
}

func (g *group) write(name string, count int) {
	g.t.Helper()
	g.Must(g.Write(g.t.Context(), name, count))
}

// hang starts writes at a member without replicas, one after the other. It returns a function that waits for their end.
func (g *group) hang(name string, count int) (wait func()) {
	ended := make(chan struct{})
	for i := range count {
		go func() {
			_ = g.Write(g.t.Context(), name, 1) // the oracle has the result
			ended <- struct{}{}
		}()
		g.await(name, "SELECT COUNT(*) FROM information_schema.processlist WHERE user = 'app' AND (state = 'Commit' OR state LIKE '%ACK%')", i+1)
	}
	return func() {
		for range count {
			<-ended
		}
	}
}

func (g *group) missing(name string) int { return len(g.Oracle.Missing(g.IDs(name))) }

func (g *group) lastLoss(name string) fence.Loss {
	g.t.Helper()
	losses := g.Node(name).Losses()
	if len(losses) == 0 {
		g.t.Fatalf("%s has reported no loss", name)
	}
	return losses[len(losses)-1]
}

// copied reports whether a member has made a new copy since the last call.
func (g *group) copied(name string) bool {
	return strings.Contains(fmt.Sprint(g.Node(name).Parts()), " copy ")
}

// snapshot stops a member, and returns a function that stops it again and takes its data back to now.
func (g *group) snapshot(name string) (restore func()) {
	node, data := g.Node(name), g.member(name).Config.DataDir
	saved := filepath.Join(g.member(name).Folder, "saved")
	g.Must(node.Server.Halt(g.t.Context()))
	g.Must(exec.Command("cp", "-a", data, saved).Run())
	return func() {
		g.Must(node.Server.Halt(g.t.Context()))
		g.Must(os.RemoveAll(data))
		g.Must(os.Rename(saved, data))
	}
}

// useTLS gives all servers a certificate, and makes all drivers verify it.
func (g *group) useTLS() {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	fields := &x509.Certificate{
		Subject: pkix.Name{CommonName: "127.0.0.1"}, IPAddresses: []net.IP{{127, 0, 0, 1}}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	certificate, err1 := x509.CreateCertificate(rand.Reader, fields, fields, key.Public(), key)
	secret, err2 := x509.MarshalPKCS8PrivateKey(key)
	file := filepath.Join(g.member("a").Folder, "server.pem")
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})...)
	errs := []error{err, err1, err2, os.WriteFile(file, text, 0o600)}
	for i, m := range g.local.Members {
		g.local.Members[i].Config.CAFile = file
		options := filepath.Join(m.Folder, "my.cnf")
		text, err := os.ReadFile(options)
		errs = append(errs, err, os.WriteFile(options, fmt.Appendf(text, "ssl-cert = %s\nssl-key = %[1]s\n", file), 0o600))
	}
	if err := errors.Join(errs...); err != nil {
		g.t.Fatal(err)
	}
}

// backupOf returns a copyCommand that makes a physical backup of a member on this machine.
func (g *group) backupOf(name string) []string {
	m := g.member(name)
	return []string{"sh", "-c", fmt.Sprintf(`test "$PENTAD_SOURCE_MEMBER" = %s &&
		mariadb-backup %s --socket=%s --user="$(id -un)" --backup --stream=mbstream --target-dir=.`, name, m.Command[1], m.Config.Socket)}
}

// empty stops a member, and empties its data folder.
func (g *group) empty(name string) {
	data := g.member(name).Config.DataDir
	g.Must(errors.Join(g.Node(name).Server.Halt(g.t.Context()), os.RemoveAll(data), os.Mkdir(data, 0o700)))
	if err := g.Node(name).Restart(g.t.Context()); !errors.Is(err, fence.ErrNoData) {
		g.t.Fatalf("the start with an empty folder: got %v, want %v", err, fence.ErrNoData)
	}
}

func open(name string, token uint64) fence.Order {
	return fence.Order{Action: fence.Open, Member: name, Token: token, Step: 3}
}
