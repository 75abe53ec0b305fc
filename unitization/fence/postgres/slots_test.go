//go:build e2e

package postgres_test

import (
	"context"
	"fmt"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

func TestFailoverSlotsSurviveSwitchovers(t *testing.T) {
	t.Parallel()
	g := create(t, 0, "a", "b").configure(t, "wal_level = logical\nhot_standby_feedback = on\nwal_receiver_status_interval = 1s")
	if g.version(t) < 17 {
		w := g.start(t)
		w.sql("a", "SELECT pg_create_logical_replication_slot('search', 'test_decoding')")
		w.expectCheck(w.Task("a", standing), fence.CheckSlots, fence.Yellow, "would not have the logical slots search")
		return
	}
	w := g.configure(t, "sync_replication_slots = on").configure(t, "primary_slot_name = own_b", "b").idle(t)
	w.restartCleanly("a", standing)
	w.sql("a", "SELECT pg_create_physical_replication_slot('own_b', true)", "CREATE TABLE events (name text)")
	w.alter("a", "synchronized_standby_slots = own_b")
	w.Give(standing)
	w.await("b", "SELECT current_setting('primary_slot_name') = 'own_b'")
	w.sql("a", "SELECT pg_create_logical_replication_slot('search', 'test_decoding', failover => true)")

	const changes = "pg_logical_slot_get_changes('search', NULL, NULL)"
	order := standing
	for _, target := range []string{"b", "a"} {
		primary := order.Member
		w.Eventually("synchronize the slot to "+target, func(ctx context.Context) error {
			w.Node(primary).Database.Inspect(ctx, w.Task(primary, order))
			w.sql(primary, "SELECT pg_log_standby_snapshot()", "INSERT INTO events VALUES ('')", "SELECT FROM "+changes)
			for _, check := range w.Node(target).Database.Inspect(ctx, w.Task(target, order)).Checks {
				if check.Name == fence.CheckSlots && check.Light != fence.Green {
					return fmt.Errorf("%+v", check)
				}
			}
			return nil
		})
		w.expectCheck(w.Task(primary, order), fence.CheckSlots, fence.Green, "search")
		w.sql(primary, "INSERT INTO events VALUES ('before "+target+"')")
		order = opened(target, order.Token+10)
		w.Move(order.Token, target)
		w.sql(target, "INSERT INTO events VALUES ('after "+target+"')")
		w.await(target, "SELECT count(*) = 2 FROM "+changes+" WHERE data ~ '(before|after) "+target+"'")
	}

	// A member that is gone holds the consumer up only for a short time.
	w.halt("b")
	w.sql("a", "INSERT INTO events VALUES ('alone')")
	w.expectCheck(w.Task("a", order), fence.CheckSlots, fence.Yellow, "wait for no standby")
	w.await("a", "SELECT count(*) = 1 FROM "+changes+" WHERE data ~ 'alone'")
	w.Give(order)
	w.expectCheck(w.Task("a", order), fence.CheckSlots, fence.Green)
}

func TestAStandbyTakesItsSlotWhenAReloadTurnsSynchronizationOn(t *testing.T) {
	t.Parallel()
	g := create(t, 0, "a", "b").configure(t, "wal_level = logical\nhot_standby_feedback = on")
	if g.version(t) < 17 {
		return // these versions have no such parameter
	}
	w := g.start(t)
	w.Move(10, "b")
	for _, name := range []string{"b", "a"} {
		w.alter(name, "sync_replication_slots = on")
		w.await(name, "SELECT current_setting('sync_replication_slots')::bool")
		w.expectCheck(w.Task(name, opened("b", 10)), fence.CheckSlots, fence.Green)
	}
	w.await("b", "SELECT active FROM pg_replication_slots WHERE slot_name = 'pentad_a'")
}
