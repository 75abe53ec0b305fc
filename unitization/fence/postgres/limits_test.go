//go:build e2e

package postgres_test

import (
	"context"
	"maps"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/unitization/fence"
)

// The test follows docs/guides/connect/stores/postgres-parameters.md.
func TestLimitsAreLoweredAndRaised(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	change := func(member, value string, order fence.Order) {
		w.alter(member, "max_connections = "+value)
		w.restartCleanly(member, order)
	}
	expect := func(a, b string) {
		t.Helper()
		got := map[string]string{}
		for _, node := range w.Nodes {
			got[node.Name] = node.Database.Inspect(t.Context(), fence.Task{}).Settings["max_connections"]
		}
		if want := map[string]string{"a": a, "b": b}; !maps.Equal(got, want) {
			t.Fatalf("the members report %v, want %v", got, want)
		}
	}
	// In the wrong order, the standby keeps its old limit.
	change("b", "40", standing)
	expect("60", "60")
	w.expectCheck(w.Task("b", standing), fence.CheckSettings, fence.Yellow, "max_connections=60")
	change("a", "40", standing)
	expect("40", "60")
	w.write("a", 1)
	w.AwaitCopies("a")
	w.restartCleanly("b", standing)
	expect("40", "40")
	w.expectCheck(w.Task("b", standing), fence.CheckSettings, fence.Green)

	change("a", "45", standing)
	w.expectCheck(w.Task("b", standing), fence.CheckConflicts, fence.Red, "paused")
	change("b", "50", standing)
	change("a", "50", standing)
	expect("50", "50")

	// Neither a crash nor a fence fails for a change that waits for a restart.
	w.alter("a", "max_connections = 30")
	w.Must(w.Node("a").Restart(t.Context()))
	w.Give(standing)
	expect("50", "50")
	// A Disaster may promote a member with a higher limit. The old primary must follow it.
	change("b", "70", standing)
	w.Move(10, "b")
	w.write("b", 1)
	w.AwaitCopies("b")
	expect("70", "70")
}

// exhaust opens sessions of the application until a member refuses one, and returns the last.
func (w world) exhaust(member string) (last *pgx.Conn) {
	for {
		conn, err := pgx.Connect(w.t.Context(), w.DSN(w.member(member).Address))
		if err != nil && strings.Contains(err.Error(), "53300") {
			return last
		}
		w.Must(err)
		w.t.Cleanup(func() { _ = conn.Close(context.Background()) })
		last = conn
	}
}

func TestARewindWorksWhenApplicationsHaveAllConnections(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	w.cutOff("b")
	w.write("a", 2)
	order := w.failOver()
	w.exhaust("b")
	w.Give(order, "a")
	if w.expectLoss("a", 2, ""); w.did("a", "copy") {
		t.Error("the old primary needed a whole copy")
	}
}

func TestAMoveWorksWhenApplicationsHaveAllConnections(t *testing.T) {
	t.Parallel()
	w := create(t, 1, "a", "b").start(t)
	for _, node := range w.Nodes {
		node.Database.Close()
	}
	for _, node := range w.Nodes {
		w.await(node.Name, "SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name = 'pentad'")
	}
	w.exhaust("a")
	app := w.exhaust("b")
	w.expectCheck(w.Task("b", standing), fence.CheckConnections, fence.Yellow, "of 60 connections")
	w.Move(10, "b")
	w.Eventually("commit with the old primary as the standby", func(ctx context.Context) error { return client{app}.Write(ctx, 1) })
	w.expectLoss("a", 0, "")
}
