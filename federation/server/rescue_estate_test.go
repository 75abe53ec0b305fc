package server

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestAServerWhoseDataIsDeletedEndsAndLeavesABackup(t *testing.T) {
	t.Parallel()
	e := newEstate(t, 1)
	comes(t, "a ready server", e.servers[0].ready)
	before, dir := e.servers[0].machine, e.configs[0].DataDir
	comes(t, "an estate with a state", func() error {
		if before.Incarnation() == 0 {
			return errors.New("it has no incarnation")
		}
		return nil
	})

	check(t, os.Rename(dir, filepath.Join(t.TempDir(), "gone")))
	if err := e.ended(0); !errors.Is(err, errLogDeleted) {
		t.Fatalf("the server ended with %v, want %v", err, errLogDeleted)
	}
	if _, err := New(e.configs[0], e.log.With("server", "restarted")); !errors.Is(err, errLogDeleted) {
		t.Fatalf("a restart returned %v, want %v", err, errLogDeleted)
	}

	file, err := os.Open(filepath.Join(dir, rescueFile))
	check(t, err)
	defer file.Close()

	rescued, _, err := readBackup(file)
	check(t, err)
	if rescued.Revision() != before.Revision() || rescued.Incarnation() != before.Incarnation() {
		t.Errorf("the backup has revision %d, want %d of the same incarnation", rescued.Revision(), before.Revision())
	}
}
