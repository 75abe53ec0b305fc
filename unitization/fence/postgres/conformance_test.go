//go:build e2e

package postgres_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sys/unix"

	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/conformance"
	"pentad.dev/pentad/unitization/fence/postgres"
	"pentad.dev/pentad/unitization/fence/postgres/local"
)

// template returns the database that all groups start from.
var template func() (*local.Template, error)

func TestMain(m *testing.M) {
	var dir string
	_, missing := local.Find()
	if missing == nil {
		missing = local.BecomeOwner()
	}
	// The tests copy many small files, which costs far less in memory.
	var memory unix.Statfs_t
	if unix.Statfs("/dev/shm", &memory) == nil && memory.Bavail*uint64(memory.Bsize) > 1<<30 && os.Getenv("TMPDIR") == "" {
		_ = os.Setenv("TMPDIR", "/dev/shm")
	}
	template = sync.OnceValues(func() (_ *local.Template, err error) {
		if missing != nil {
			return nil, missing
		}
		if dir, err = os.MkdirTemp("", "pentad-postgres"); err != nil {
			return nil, err
		}
		return local.NewTemplate(context.Background(), filepath.Join(dir, "template"), "CREATE TABLE writes (id bigint PRIMARY KEY)")
	})
	code := m.Run()
	if err := os.RemoveAll(dir); err != nil {
		fmt.Println(err)
	}
	os.Exit(code)
}

// group is a group whose members can be changed until they start.
type group struct {
	*local.Group
	acknowledgements int
	// fault is the rule that the drivers break, or 0.
	fault int
}

func create(t testing.TB, acknowledgements int, names ...string) *group {
	t.Helper()
	return createWith(t, local.Options{Members: names, Acknowledgements: acknowledgements})
}

func createWith(t testing.TB, options local.Options) *group {
	t.Helper()
	_, missing := local.Find()
	suite.Need(t, missing)
	from, err := template()
	if err != nil {
		t.Fatal(err)
	}
	options.Dir = t.TempDir()
	created, err := from.Create(options)
	if err != nil {
		t.Fatal(err)
	}
	return &group{Group: created, acknowledgements: options.Acknowledgements}
}

func (g *group) describe() conformance.Group {
	described := conformance.Group{Driver: "postgres", Acknowledgements: g.acknowledgements}
	described.Connect = func(ctx context.Context, address string) (conformance.Client, error) {
		conn, err := pgx.Connect(ctx, g.DSN(address))
		return client{conn}, err
	}
	for _, m := range g.Members {
		described.Members = append(described.Members, conformance.Member{
			Name: m.Name, Address: m.Address, Command: m.Command, Dir: m.Dir,
			New: func(site fence.Site) (fence.Database, error) {
				driver, err := postgres.New(m.Config, site)
				if err == nil {
					driver.Break(g.fault)
				}
				return driver, err
			},
		})
	}
	return described
}

type client struct{ conn *pgx.Conn }

func (c client) Write(ctx context.Context, id int64) error {
	// A client may try to get past a read-only default, so this one does.
	_, err := c.conn.Exec(ctx, fmt.Sprintf("SET TRANSACTION READ WRITE; INSERT INTO writes VALUES (%d)", id))
	return err
}

func (c client) IDs(ctx context.Context) ([]int64, error) {
	// The suite also reads at a member that has returned, and doesn't follow yet.
	if _, err := c.conn.Exec(ctx, "SET default_transaction_isolation = 'read committed'"); err != nil {
		return nil, err
	}
	rows, _ := c.conn.Query(ctx, "SELECT id FROM writes") // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowTo[int64])
}

func (c client) Close() { _ = c.conn.Close(context.Background()) }

func TestConformance(t *testing.T) {
	conformance.Run(t, conformance.Subject{
		Create: func(t *testing.T, acknowledgements int) conformance.Group {
			return createWith(t, local.Options{Members: []string{"hz-a", "sh-a", "sz-a"}, Acknowledgements: acknowledgements, Archive: acknowledgements == 0}).describe()
		},
		HaltInSteps: suite.Soak(),
	})
}
