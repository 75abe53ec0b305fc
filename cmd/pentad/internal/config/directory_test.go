package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestADirectoryOfRegistryFilesIsChecked(t *testing.T) {
	dir := t.TempDir()
	if _, err := Check(dir, "registry", false); err == nil || !strings.Contains(err.Error(), "has no file") {
		t.Errorf("an empty directory: got %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "a.yaml"), []byte("services: []"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Check(dir, "registry", false); err != nil {
		t.Error(err)
	}
}
