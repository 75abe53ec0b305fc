//go:build e2e

package oracle_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	gomysql "github.com/go-sql-driver/mysql"

	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/conformance"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
	"pentad.dev/pentad/unitization/fence/mysql/local"
	"pentad.dev/pentad/unitization/fence/mysql/oracle"
)

var (
	// guide is read before the process leaves root.
	guide []byte
	// missing says why MySQL can't run here.
	missing error
	// scratch has all groups. The path of t.TempDir is too long for a socket.
	scratch string
)

func TestMain(m *testing.M) {
	var err error
	guide, _ = os.ReadFile("../../../../docs/guides/connect/stores/mysql.md") // the test of the guide fails without it
	if _, missing = local.FindMySQL(); missing == nil {
		missing = local.LeaveRoot()
	}
	if scratch, err = os.MkdirTemp("", "mysql"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(scratch)
	_ = gomysql.SetLogger(&gomysql.NopLogger{})
	m.Run()
}

var template = sync.OnceValues(func() (*local.Group, error) {
	return local.Create(context.Background(), local.Options{
		MySQL: true, Folder: scratch, Members: []string{"template"}, SQL: "CREATE TABLE app.ids (id BIGINT PRIMARY KEY);\n",
	})
})

// group has the members a, b and perhaps c.
type group struct {
	*conformance.Store
	t     *testing.T
	local *local.Group
}

func create(t *testing.T, members, acknowledgements int) (*group, conformance.Group) {
	t.Parallel()
	suite.Need(t, missing)
	g := &group{t: t}
	dir, err1 := os.MkdirTemp(scratch, "")
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	from, err := template()
	if err = errors.Join(err, err1); err == nil {
		g.local, err = local.Create(t.Context(), local.Options{MySQL: true, Folder: dir, Members: []string{"a", "b", "c"}[:members], Template: from})
	}
	if err != nil {
		t.Fatal(err)
	}
	described := conformance.Group{
		Driver: "mysql", Acknowledgements: acknowledgements,
		Connect: func(ctx context.Context, address string) (conformance.Client, error) {
			return dial(ctx, g.local.DSN(address))
		},
		Audit: func(ctx context.Context, address string) (conformance.Client, error) {
			return dial(ctx, fmt.Sprintf("pentad:%s@tcp(%s)/app", g.password(), address))
		},
	}
	for _, m := range g.local.Members {
		build := func(site fence.Site) (fence.Database, error) { return oracle.New(g.member(m.Name).Config, site) }
		described.Members = append(described.Members, conformance.Member{Name: m.Name, Address: m.Address, Command: m.Command, Dir: m.Folder, New: build})
	}
	return g, described
}

// start returns a running group whose primary is a. All members have its first writes.
func start(t *testing.T, members, acknowledgements int) *group {
	g, described := create(t, members, acknowledgements)
	g.Store = conformance.New(t, described)
	g.Give(open("a", 0))
	g.write("a", 2)
	g.AwaitCopies("a")
	return g
}

func open(name string, token uint64) fence.Order {
	return fence.Order{Action: fence.Open, Member: name, Token: token}
}

func (g *group) member(name string) *local.Member { return &g.local.Members[name[0]-'a'] }

func (g *group) password() string {
	text, _ := outbound.ReadText(g.member("a").Config.PasswordFile) // a login fails without it
	return text
}

type client struct{ *family.Session }

func dial(ctx context.Context, dsn string) (c client, _ error) {
	config, err := gomysql.ParseDSN(dsn)
	if err == nil {
		c.Session, err = family.Connect(ctx, config)
	}
	return c, err
}

func (c client) Write(ctx context.Context, id int64) error {
	return c.Exec(ctx, "INSERT INTO app.ids VALUES (?)", id)
}

func (c client) IDs(ctx context.Context) ([]int64, error) {
	texts, err := c.Column(ctx, "SELECT id FROM app.ids")
	ids := make([]int64, len(texts))
	for i, text := range texts {
		ids[i], _ = strconv.ParseInt(text, 10, 64)
	}
	return ids, err
}

// root opens an administrator's session, which lasts until the test ends.
func (g *group) root(name string) (c client) {
	g.t.Helper()
	g.Eventually("connect to "+name, func(ctx context.Context) (err error) {
		c, err = dial(ctx, fmt.Sprintf("root:%s@unix(%s)/?multiStatements=true", g.password(), g.member(name).Config.Socket))
		return err
	})
	g.t.Cleanup(c.Close)
	return c
}

func (g *group) sql(name, statements string, args ...any) {
	g.t.Helper()
	c := g.root(name)
	defer c.Close()
	g.Must(c.Exec(g.t.Context(), statements, args...))
}

func (g *group) value(name, query string) string {
	g.t.Helper()
	c := g.root(name)
	defer c.Close()
	values, err := c.Column(g.t.Context(), query)
	g.Must(err)
	return strings.Join(values, " ")
}

// await waits until a query returns 1.
func (g *group) await(name, query string) {
	g.t.Helper()
	g.Eventually(name+": "+query, func(context.Context) error {
		if got := g.value(name, query); got != "1" {
			return fmt.Errorf("got %q", got)
		}
		return nil
	})
}

func (g *group) write(name string, count int) {
	g.t.Helper()
	g.Must(g.Write(g.t.Context(), name, count))
}

func (g *group) halt(name string)    { g.Must(g.Node(name).Server.Halt(g.t.Context())) }
func (g *group) restart(name string) { g.Must(g.Node(name).Restart(g.t.Context())) }

// empty stops a member, and empties its data directory.
func (g *group) empty(name string) {
	g.halt(name)
	dir := g.member(name).Config.DataDir
	g.Must(errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)))
}

// configure adds lines to a member's option file.
func (g *group) configure(name, lines string) {
	file := filepath.Join(g.member(name).Folder, "my.cnf")
	text, err := os.ReadFile(file)
	if err = errors.Join(err, os.WriteFile(file, fmt.Appendln(text, lines), 0o600)); err != nil {
		g.t.Fatal(err)
	}
}

func (g *group) inspect(name string, order fence.Order) fence.Evidence {
	return g.Node(name).Database.Inspect(g.t.Context(), g.Task(name, order))
}

// shows waits until a check has a light, and a text in its finding.
func (g *group) shows(name string, order fence.Order, check string, light fence.Light, text string) {
	g.t.Helper()
	g.Eventually(fmt.Sprintf("%s at %s: want %s with %q", check, name, light, text), func(context.Context) error {
		checks := slices.DeleteFunc(g.inspect(name, order).Checks, func(c fence.Check) bool { return c.Name != check && c.Light == fence.Green })
		if slices.ContainsFunc(checks, func(c fence.Check) bool {
			return c.Name == check && c.Light == light && strings.Contains(c.Finding, text)
		}) {
			return nil
		}
		return fmt.Errorf("got %+v", checks)
	})
}

// allGreen waits until no member has a finding, except about the machine's disk.
func (g *group) allGreen(order fence.Order) {
	g.t.Helper()
	g.Eventually("wait for green checks", func(context.Context) error {
		for _, node := range g.Nodes {
			for _, c := range g.inspect(node.Name, order).Checks {
				if c.Light != fence.Green && c.Name != fence.CheckDisk {
					return fmt.Errorf("%s: %+v", node.Name, c)
				}
			}
		}
		return nil
	})
}

// fails ends the test unless an error contains a text.
func (g *group) fails(err error, text string) {
	g.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		g.t.Fatalf("got the error %v, want one with %q", err, text)
	}
}

// loss returns a member's last report. It must be exact, or unknown for a reason that contains a text.
func (g *group) loss(name, unknown string) fence.Loss {
	g.t.Helper()
	all := g.Node(name).Losses()
	if n := len(all) - 1; n < 0 || !strings.Contains(all[n].Uncounted, unknown) || unknown == "" && all[n].Uncounted != "" {
		g.t.Fatalf("%s has reported %+v, want Uncounted with %q", name, all, unknown)
	}
	return all[len(all)-1]
}

// complete ends the test unless a member has all acknowledged writes.
func (g *group) complete(name string) {
	g.t.Helper()
	if lost := g.Oracle.Missing(g.IDs(name)); len(lost) > 0 {
		g.t.Fatalf("%s lacks %d acknowledged writes", name, len(lost))
	}
}

func TestConformance(t *testing.T) {
	conformance.Run(t, conformance.Subject{Create: func(t *testing.T, acknowledgements int) conformance.Group {
		_, described := create(t, 3, acknowledgements)
		return described
	}})
}
