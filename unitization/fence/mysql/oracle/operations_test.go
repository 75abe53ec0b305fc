//go:build e2e

package oracle_test

import (
	"os"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

func TestBackupLockIsRedAndHoldsNoMoveUp(t *testing.T) {
	g := start(t, 2, 1)
	g.configure("b", "performance-schema = ON")
	g.restart("b")
	g.Give(open("a", 0), "b")
	g.Must(g.root("b").Exec(t.Context(), "LOCK INSTANCE FOR BACKUP"))
	g.shows("b", open("a", 0), fence.CheckConflicts, fence.Red, "backup lock")
	g.Move(10, "b")
	g.write("b", 1)
}

func TestReplicationGetsANewPassword(t *testing.T) {
	g := start(t, 2, 1)
	b := g.root("b")
	g.sql("a", "ALTER USER pentad@'%' IDENTIFIED BY 'rotated', CURRENT_USER() IDENTIFIED BY 'rotated'")
	for _, m := range g.local.Members {
		g.Must(os.WriteFile(m.Config.PasswordFile, []byte("rotated"), 0o600))
	}
	g.shows("b", open("a", 0), fence.CheckRole, fence.Red, "password")
	g.Give(open("a", 0), "b") // as the keeper does for that check
	g.Must(b.Exec(t.Context(), "STOP REPLICA; START REPLICA"))
	g.allGreen(open("a", 0))
	g.write("a", 1)
}

func TestMemberThatRefusesReplicasIsRed(t *testing.T) {
	g := start(t, 2, 1)
	g.configure("b", "auto-generate-certs = ON\nrequire-secure-transport = ON")
	g.restart("b")
	g.shows("b", open("a", 0), fence.CheckConnections, fence.Red, "own address")
}

func TestDeletedRelayLogIsRed(t *testing.T) {
	g := start(t, 2, 1)
	g.sql("b", "STOP REPLICA SQL_THREAD")
	g.write("a", 3)
	g.halt("a")
	g.shows("b", open("a", 0), fence.CheckLag, fence.Yellow, "3 received transactions")
	g.sql("b", "STOP REPLICA; RESET REPLICA; START REPLICA")
	g.shows("b", open("a", 0), fence.CheckReplication, fence.Red, "3 received transactions are gone")
	g.Give(open("a", 0))
	g.AwaitCopies("a")
	g.allGreen(open("a", 0))
}

func TestFormerPrimaryCommitsNoPreparedTransaction(t *testing.T) {
	g := start(t, 2, 1)
	g.sql("a", "XA START 'x'; INSERT INTO app.ids VALUES (-1); XA END 'x'; XA PREPARE 'x'")
	at := g.Fence(10)
	_, err := g.Read(t.Context(), "a")
	g.fails(err, "offline mode")
	g.Finish(10, "b", at)
	_, err = g.Read(t.Context(), "a")
	g.fails(err, "offline mode")
	g.shows("a", open("b", 10), fence.CheckConnections, fence.Yellow, "1 prepared XA")
	g.sql("b", "XA COMMIT 'x'")
	g.shows("a", open("b", 10), fence.CheckRole, fence.Red, "have ended")
	g.Give(open("b", 10), "a") // as the keeper does for that check
	_, err = g.Read(t.Context(), "a")
	g.Must(err)
	g.allGreen(open("b", 10))
}

func TestReloadTurnsSemiSyncOnAgain(t *testing.T) {
	g := start(t, 2, 1)
	g.sql("a", "SET GLOBAL rpl_semi_sync_source_enabled = 0")
	g.shows("a", open("a", 0), fence.CheckReplication, fence.Red, "enabled is OFF")
	g.Must(g.Node("a").Reload())
	g.Give(open("a", 0), "a")
	g.write("a", 1)
	g.allGreen(open("a", 0))
}
