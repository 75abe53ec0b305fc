package oracle

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql"
)

func TestServesAsksTheProgram(t *testing.T) {
	for script, want := range map[string]bool{
		"echo mysqld Ver 8.4.2 for Linux": true, "echo mysqld Ver 10.11.6-MariaDB for debian-linux-gnu": false, "exit 1": false,
	} {
		if got := Serves(mysql.Config{DataDir: t.TempDir()}, []string{"sh", "-c", script}); got != want {
			t.Errorf("%s: got %t, want %t", script, got, want)
		}
	}
}

// prepared runs Prepare on a data directory with some files.
func prepared(t *testing.T, n notes, files map[string]string) *Driver {
	t.Helper()
	d := &Driver{config: mysql.Config{DataDir: t.TempDir()}, site: fence.Site{Folder: t.TempDir(), Log: slog.New(slog.DiscardHandler)}}
	n.WasPrimary = new(true)
	err := d.note(func(old *notes) { *old = n })
	for name, text := range files {
		name = filepath.Join(d.config.DataDir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600))
	}
	if _, failure := d.Prepare(t.Context()); err != nil || failure != nil {
		t.Fatal(err, failure)
	}
	return d
}

func TestPrepareUsesOnlyACompleteCopy(t *testing.T) {
	for phase, want := range map[string]string{"": "old", clearing: "new", moving: "new"} {
		d := prepared(t, notes{Copy: phase}, map[string]string{"mysql.ibd": "old", ".pentad/copy/new/mysql.ibd": "new"})
		if got, err := os.ReadFile(filepath.Join(d.config.DataDir, "mysql.ibd")); string(got) != want || hasData(d.scratch("new")) {
			t.Errorf("phase %q: got %q and %v, want only the %s data", phase, got, err, want)
		}
	}
}

func TestPowerCutMakesAnUnsyncedMemberErrant(t *testing.T) {
	for unsynced, want := range map[bool]string{true: tornReason, false: ""} {
		d := prepared(t, notes{Server: serverNote{Unsynced: unsynced, Boot: "an earlier one", BinlogIndex: "index"}},
			map[string]string{"mysql.ibd": "", "index": "log", "log": binlogMagic + strings.Repeat("\x01", headerSize)})
		if n, err := d.notes(); n.Origin.Errant != want {
			t.Errorf("unsynced %t: got %q and %v, want %q", unsynced, n.Origin.Errant, err, want)
		}
	}
}
