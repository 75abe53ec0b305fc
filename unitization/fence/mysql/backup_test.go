//go:build e2e

package mysql_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
)

func TestABackupAndBinlogsRestoreAPointAfterASwitchover(t *testing.T) {
	suite.Need(t, suite.Command("mariadb-backup", "mariadb-backup"))
	g := start(t, 3, 1)
	c, backup := g.member("c"), filepath.Join(g.member("c").Folder, "backup")
	shell := func(format string, args ...any) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "bash", "-o", "pipefail", "-c", fmt.Sprintf(format, args...))
		cmd.Dir = c.Folder
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
	}
	g.write("a", 2)
	g.AwaitCopies("a")
	shell(`mariadb-backup %s --socket=%s --user="$(id -un)" --backup --target-dir=%s`, c.Command[1], c.Config.Socket, backup)
	g.expectChecks("c", open("a", 0), nil)
	g.write("a", 2)
	g.Move(10, "b")
	g.write("b", 2)
	want, stop := g.IDs("b"), g.value("b", "SELECT @@gtid_binlog_pos")
	g.sql("b", "DELETE FROM app.ids; FLUSH BINARY LOGS")

	t.Log("a server without a driver gets the backup of c, and the binlogs of b")
	shell("mariadb-backup --no-defaults --prepare --target-dir=%s", backup)
	info, err := os.ReadFile(filepath.Join(backup, "xtrabackup_binlog_info"))
	g.Must(err)
	server := g.Node("c").Server
	g.Must(server.Halt(t.Context()))
	server.Prepare = func(context.Context) (fence.Launch, error) {
		return fence.Launch{Args: []string{"--datadir=" + backup, "--skip-slave-start", "--event-scheduler=OFF"}, Halt: syscall.SIGKILL}, nil
	}
	g.Must(server.Start(t.Context()))
	g.await("c", "SELECT COUNT(*) FROM app.ids", 2)
	shell(`mariadb-binlog --no-defaults --start-position=%s --stop-position=%s %s/binlog.0* | mariadb --no-defaults --binary-mode --socket=%s --user="$(id -un)"`,
		strings.Fields(string(info))[2], stop, g.member("b").Config.DataDir, c.Config.Socket)
	if got := g.IDs("c"); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
