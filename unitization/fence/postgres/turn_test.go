//go:build e2e

package postgres_test

import (
	"context"
	"os"
	"testing"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/postgres"
)

func TestOneMemberCopiesAtATime(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b", "c").start(t)
	empty := func(name string) {
		w.halt(name)
		w.Must(os.RemoveAll(w.member(name).Config.DataDir))
	}
	empty("b")
	empty("c")
	details := map[string]bool{}
	w.Must(w.Try(t.Context(), "b", standing, func(part string) {
		if part != "copy" {
			return
		}
		// b stands still in its copy for longer than its lease. c must wait, and report progress.
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		expectError(t, w.Node("c").Database.Follow(ctx, fence.Step{Task: w.Task("c", standing), Doing: func(part, detail string) {
			if details[detail] = true; part != "wait to copy" {
				t.Errorf("c does %q while b copies", part)
			} else if len(details) == 5 {
				cancel()
			}
		}}), "wait for the copies")
	}))
	w.Give(standing, "c")
	w.write("a", 1)
	w.AwaitCopies("a")
}

func TestNeitherASilentMemberNorAnotherRoleKeepsTheTurn(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	a := w.member("a")
	silent, err := pgx.Connect(t.Context(), "postgres://pentad@"+a.Address+"/postgres?sslmode=disable&passfile="+a.Dir+"/driver/pgpass")
	w.Must(err)
	defer silent.Close(context.Background())
	for _, holder := range []*pgx.Conn{silent, w.admin("a")} {
		w.halt("b")
		w.Must(os.RemoveAll(w.member("b").Config.DataDir))
		_, err := postgres.TryTurn(t.Context(), holder)
		w.Must(err)
		w.Give(standing, "b")
		if got, want := w.did("b", "wait to copy"), holder == silent; got != want {
			t.Errorf("b has waited: %t, want %t", got, want)
		}
	}
}
