//go:build e2e

package postgres_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/conformance"
	"pentad.dev/pentad/unitization/fence/postgres/local"
)

// world is a running group.
type world struct {
	*conformance.Store
	*group
	t *testing.T
}

// start starts the members, and opens the first.
func (g *group) start(t *testing.T) world { return world{conformance.Start(t, g.describe()), g, t} }

// idle returns the group with drivers, but starts no server.
func (g *group) idle(t *testing.T) world { return world{conformance.New(t, g.describe()), g, t} }

func (w world) member(name string) local.Member {
	return w.Members[slices.IndexFunc(w.Members, func(m local.Member) bool { return m.Name == name })]
}

// admin connects as the superuser.
func (w world) admin(member string) (conn *pgx.Conn) {
	w.t.Helper()
	w.Eventually("connect to "+member, func(ctx context.Context) (err error) {
		conn, err = pgx.Connect(ctx, w.AdminDSN(w.member(member).Address))
		return err
	})
	w.t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// sql runs each statement as the superuser.
func (w world) sql(member string, statements ...string) {
	w.t.Helper()
	conn := w.admin(member)
	defer conn.Close(w.t.Context())
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	for _, statement := range statements {
		if _, err := conn.Exec(ctx, statement); err != nil {
			w.t.Fatalf("%s at %s: %v", statement, member, err)
		}
	}
}

// alter changes settings such as "work_mem = 1", and reloads them.
func (w world) alter(member string, settings ...string) {
	w.t.Helper()
	var statements []string
	for _, setting := range settings {
		statements = append(statements, "ALTER SYSTEM SET "+setting)
	}
	w.sql(member, append(statements, "SELECT pg_reload_conf()")...)
}

// await waits until a query returns true.
func (w world) await(member, query string) {
	w.t.Helper()
	conn := w.admin(member)
	defer conn.Close(w.t.Context())
	w.Eventually(query, func(ctx context.Context) error {
		var holds bool
		if err := conn.QueryRow(ctx, query).Scan(&holds); err != nil || holds {
			return err
		}
		return fmt.Errorf("it is false at %s", member)
	})
}

func (w world) write(member string, count int) {
	w.t.Helper()
	w.Must(w.Write(w.t.Context(), member, count))
}

// openAlone promotes and opens a member, and tells no other one.
func (w world) openAlone(member string, token uint64) fence.Order {
	w.t.Helper()
	w.Give(fence.Order{Action: fence.Promote, Member: member, Token: token}, member)
	order := fence.Order{Action: fence.Open, Member: member, Token: token}
	w.Give(order, member)
	return order
}

// did reports whether a member's steps since the last call had a part.
func (w world) did(member, part string) bool {
	return slices.ContainsFunc(w.Node(member).Parts(), func(p fence.Part) bool { return p.Name == part })
}

// expectCheck waits until a check has a light, and its finding and remedy have the words.
func (w world) expectCheck(task fence.Task, name string, light fence.Light, words ...string) {
	w.t.Helper()
	w.Eventually("the check "+name+" at "+task.Self, func(ctx context.Context) error {
		checks := w.Node(task.Self).Database.Inspect(ctx, task).Checks
		for _, c := range checks {
			text := c.Finding + " " + c.Remedy
			if c.Name == name && c.Light == light && (c.Remedy == "") == (light == fence.Green) &&
				!slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) }) {
				return nil
			}
		}
		return fmt.Errorf("want %s with %q, got %+v", light, words, checks)
	})
}

func expectError(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Fatalf("got the error %v, want one with %q", err, words)
	}
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// configure appends lines to the postgresql.conf of the named members, or of all.
func (g *group) configure(t *testing.T, lines string, names ...string) *group {
	for _, m := range g.Members {
		if path := filepath.Join(m.Config.DataDir, "postgresql.conf"); len(names) == 0 || slices.Contains(names, m.Name) {
			writeFile(t, path, readFile(t, path)+lines+"\n")
		}
	}
	return g
}

// version returns the major version of the servers.
func (g *group) version(t *testing.T) int {
	version, err := strconv.Atoi(strings.TrimSpace(readFile(t, filepath.Join(g.Members[0].Config.DataDir, "PG_VERSION"))))
	if err != nil {
		t.Fatal(err)
	}
	return version
}

func opened(member string, token uint64) fence.Order {
	return fence.Order{Action: fence.Open, Member: member, Token: token}
}

// startByHand starts a server without a driver.
func (w world) startByHand(log string, command ...string) *conformance.Server {
	server := &conformance.Server{Command: command, Log: log}
	server.Prepare = func(context.Context) (fence.Launch, error) { return fence.Launch{Halt: syscall.SIGQUIT}, nil }
	w.Must(server.Start(w.t.Context()))
	w.t.Cleanup(func() { _ = server.Halt(context.Background()) })
	return server
}

func (w world) halt(member string) { w.Must(w.Node(member).Server.Halt(w.t.Context())) }

// expectLoss checks a member's last report. uncounted is a part of the reason, or empty for an exact count.
func (w world) expectLoss(member string, transactions uint64, uncounted string) {
	w.t.Helper()
	losses := w.Node(member).Losses()
	if len(losses) == 0 {
		w.t.Fatalf("%s has reported no loss", member)
	}
	if got := losses[len(losses)-1]; got.Transactions != transactions || (got.Uncounted == "") != (uncounted == "") || !strings.Contains(got.Uncounted, uncounted) {
		w.t.Errorf("%s reports %+v, want %d transactions and the reason %q", member, got, transactions, uncounted)
	}
}

// restartCleanly restarts a member as its unit does, and gives it the order in force.
func (w world) restartCleanly(member string, order fence.Order) {
	w.t.Helper()
	w.Must(w.Node(member).Server.Stop(w.t.Context(), syscall.SIGINT))
	w.Must(w.Node(member).Restart(w.t.Context()))
	w.Give(order, member)
}
