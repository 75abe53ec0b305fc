//go:build e2e

package mysql_test

import (
	"fmt"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

const (
	grantEvents = "GRANT SUPER, SET USER ON *.* TO pentad@'%';"
	// The administrator defines this event, so read_only doesn't stop it.
	createTick = "CREATE TABLE app.ticks (id SERIAL, server INT); CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO app.ticks (server) VALUES (@@server_id);"
	statuses   = "SELECT GROUP_CONCAT(name, ' ', status ORDER BY name) FROM mysql.event"
)

func startScheduled(t *testing.T, acknowledgements int) *group {
	return startWith(t, 2, acknowledgements, map[string]string{"a": "event-scheduler = ON", "b": "event-scheduler = ON"})
}

func (g *group) value(name, query string) (value string) {
	g.t.Helper()
	c := g.administrator(name)
	defer c.Close()
	g.Must(c.conn.QueryRowContext(g.t.Context(), query).Scan(&value))
	return value
}

// expectTicks waits until the event has run again at the primary. If it had run at the replica, that would be errant.
func (g *group) expectTicks(order fence.Order) {
	g.t.Helper()
	last, server := g.value(order.Member, "SELECT COALESCE(MAX(id), 0) FROM app.ticks"), g.value(order.Member, "SELECT @@server_id")
	for _, name := range []string{"a", "b"} {
		g.await(name, fmt.Sprintf("SELECT COALESCE(GROUP_CONCAT(DISTINCT server), '') FROM app.ticks WHERE id > %s", last), server)
		g.expectChecks(name, order, nil)
	}
}

func TestEventsRunAtThePrimaryOnly(t *testing.T) {
	g := startScheduled(t, 1)
	g.sql("a", grantEvents+createTick+"CREATE ROLE jobs; CREATE DEFINER = jobs EVENT app.off ON SCHEDULE EVERY 1 SECOND DISABLE DO DELETE FROM app.ticks;"+
		"SET NAMES latin1, sql_mode = ANSI, time_zone = '+08:00';"+
		"CREATE DEFINER = app@'%' EVENT app.`z``?'; \xe4` ON SCHEDULE EVERY 1 DAY ON COMPLETION PRESERVE COMMENT 'kept' DO DO '\xe4'")
	const definitions = `SELECT GROUP_CONCAT(CONCAT_WS(' ', name, status, definer, HEX(body), character_set_client, collation_connection, sql_mode,
		time_zone, starts, on_completion, comment) ORDER BY name) FROM mysql.event`
	move := func(token uint64, from, to string) {
		t.Helper()
		want := g.value(from, definitions)
		g.Move(token, to)
		if got := g.value(to, definitions); got != want {
			t.Fatalf("%s has the events\n%s, want\n%s", to, got, want)
		}
		g.expectTicks(open(to, token))
		g.expectNothingLost(from)
	}
	move(10, "a", "b")

	t.Log("back again, with an event that was disabled meanwhile")
	g.sql("b", "ALTER EVENT app.`z``?'; ä` DISABLE")
	move(20, "b", "a")

	t.Log("an abort under a new keeper")
	g.Fence(30)
	g.await("a", "SELECT @@event_scheduler", "OFF")
	g.Must(g.Node("a").Reload())
	abort := fence.Order{Action: fence.Unfence, Member: "a", Token: 31, Step: 1}
	g.Give(abort)
	g.expectTicks(abort)

	t.Log("restarts")
	for _, name := range []string{"a", "b"} {
		g.Must(g.Node(name).Restart(t.Context()))
		g.await(name, "SELECT @@event_scheduler", "OFF")
	}
	g.Give(abort)
	g.expectTicks(abort)

	t.Log("a new copy")
	g.empty("b")
	g.Give(abort, "b")
	g.expectTicks(abort)
	g.Move(40, "b")
	g.expectTicks(open("b", 40))
	g.await("b", statuses, "off DISABLED,tick ENABLED,z`?'; ä DISABLED")
}

func TestADisasterEnablesOnlyTheEventsThatWereSeenEnabled(t *testing.T) {
	g := startScheduled(t, 0)
	g.sql("a", grantEvents+createTick+"CREATE EVENT app.off ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1; CREATE EVENT app.late ON SCHEDULE EVERY 1 DAY DO DO 1")
	g.expectTicks(open("a", 0))
	g.await("a", "SELECT MAX(modified) < NOW() FROM mysql.event", 1)
	g.sql("a", "ALTER EVENT app.late DISABLE")
	g.write("a", 1)
	g.AwaitCopies("a")
	g.Must(g.Node("a").Server.Halt(t.Context()))
	g.Must(g.Node("b").Restart(t.Context()))
	g.Move(10, "b", "b")
	g.await("b", statuses, "late SLAVESIDE_DISABLED,off DISABLED,tick ENABLED")
	g.await("b", "SELECT COUNT(*) > 0 FROM app.ticks WHERE server = 2", 1)
	g.expectChecks("b", open("b", 10), map[string]string{"events": `Yellow "app.late"`})
}

func TestEventsThatWouldStopAreRedAndGoOnWithoutTheGrant(t *testing.T) {
	g := startWith(t, 2, 0, map[string]string{"a": "event-scheduler = ON"})
	g.sql("a", "CREATE DEFINER = app@'%' EVENT app.e ON SCHEDULE EVERY 1 DAY DO DO 1")
	g.expectChecks("b", open("a", 0), map[string]string{"events": "Red lacks the privileges"})
	g.Must(g.Node("a").Restart(t.Context()))
	g.Give(open("a", 0))
	g.await("a", "SELECT @@event_scheduler", "ON")
	g.sql("a", grantEvents)
	g.expectChecks("b", open("a", 0), map[string]string{"events": "Red event_scheduler is off here"})
}
