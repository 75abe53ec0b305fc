package dev

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestClosingAShortcutRemovesOnlyTheLink(t *testing.T) {
	directory := t.TempDir()
	link, err := linkShortcut(directory)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(link.path, "data"), nil, 0o600); err != nil {
		t.Error(err)
	}

	link.close()
	if _, err := os.Stat(filepath.Join(directory, "data")); err != nil {
		t.Errorf("the file in the directory: %v", err)
	}
	if _, err := os.Lstat(filepath.Dir(link.path)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the link's directory: got %v, want it removed", err)
	}
}
