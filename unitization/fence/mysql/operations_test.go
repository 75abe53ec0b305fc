//go:build e2e

package mysql_test

import (
	"os"
	"strings"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

func TestReplicationGetsANewPassword(t *testing.T) {
	g := start(t, 2, 1)
	g.sql("a", "ALTER USER pentad@'%' IDENTIFIED BY 'rotated'")
	for _, m := range g.local.Members {
		g.Must(os.WriteFile(m.Config.PasswordFile, []byte("rotated"), 0o600))
	}
	g.expectCheck("b", open("a", 0), fence.CheckRole, "Red password")
	g.Give(open("a", 0), "b") // as the keeper does for that check
	g.sql("b", "STOP SLAVE; START SLAVE")
	g.expectChecks("b", open("a", 0), nil)
	g.write("a", 1)
}

func TestAMemberThatRefusesReplicasIsRed(t *testing.T) {
	g := startWith(t, 3, 0, map[string]string{"c": "bind-address = 127.0.0.2"})
	g.sql("b", "SET sql_log_bin = 0; CREATE USER pentad@'127.0.0.1' ACCOUNT LOCK")
	g.expectCheck("b", open("a", 0), fence.CheckConnections, "Red own address")
	g.expectCheck("c", open("a", 0), fence.CheckConnections, "Red connection refused")
}

func TestADeletedRelayLogIsRedAndStopsNoStep(t *testing.T) {
	g := start(t, 2, 1)
	g.sql("b", "STOP SLAVE SQL_THREAD")
	g.write("a", 3)
	g.Must(g.Node("a").Server.Halt(t.Context()))
	g.expectCheck("b", open("a", 0), fence.CheckLag, "Yellow 3 received transactions")
	g.sql("b", "STOP SLAVE; RESET SLAVE")
	g.Must(g.Node("b").Reload())
	g.expectCheck("b", open("a", 0), fence.CheckReplication, "Red 3 received transactions are gone")
	g.Must(g.Try(t.Context(), "b", fence.Order{Action: fence.Fence, Token: 10}, nil))
	g.Give(fence.Order{Action: fence.Unfence, Member: "a", Token: 11})
	g.AwaitCopies("a")
}

func TestAFormerPrimaryCommitsNoPreparedTransaction(t *testing.T) {
	g := start(t, 2, 1)
	g.sql("a", "XA START 'x'; INSERT INTO app.ids VALUES (-1); XA END 'x'; XA PREPARE 'x'")
	g.Move(10, "b")
	app, err := dial(t.Context(), g.local.DSN(g.member("a").Address))
	g.Must(err)
	defer app.Close()
	if _, err := app.conn.ExecContext(t.Context(), "XA COMMIT 'x'"); err == nil || !strings.Contains(err.Error(), "read-only") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestReloadTurnsSemiSyncOnAgain(t *testing.T) {
	g := start(t, 2, 1)
	g.sql("a", "SET GLOBAL rpl_semi_sync_master_enabled = 0")
	g.expectCheck("a", open("a", 0), fence.CheckReplication, "Red enabled is off")
	g.Must(g.Node("a").Reload())
	g.Give(open("a", 0), "a")
	g.write("a", 1)
	g.expectChecks("a", open("a", 0), nil)
}
