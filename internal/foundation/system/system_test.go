package system

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestADirectoryHasOneLockHolderAtATime(t *testing.T) {
	dir := t.TempDir()
	open := func() *os.File {
		file, err := OpenDirectoryLock(dir)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = file.Close() })
		return file
	}
	first, second := open(), open()

	if err := TryLock(first); err != nil {
		t.Fatal(err)
	}
	if err := TryLock(second); !errors.Is(err, syscall.EWOULDBLOCK) {
		t.Fatalf("a second lock: got %v, want EWOULDBLOCK", err)
	}

	if err := errors.Join(Unlock(first), TryLock(second)); err != nil {
		t.Fatalf("after Unlock: %v", err)
	}
	if err := errors.Join(second.Close(), TryLock(first)); err != nil {
		t.Fatalf("after Close: %v", err)
	}
}

func TestALockedFileCanBeWrittenByItsName(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "export"))
	if err != nil {
		t.Fatal(err)
	}

	if err := errors.Join(TryLock(file), os.WriteFile(file.Name(), []byte("record"), 0o600), file.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyALinuxBuildHasTheFeaturesOfLinux(t *testing.T) {
	if _, err := ReadProc("stat"); (err == nil) != Linux {
		t.Errorf("ReadProc: got %v, and Linux is %t", err, Linux)
	}

	err := NeedLinux("the keeper")
	if (err == nil) != Linux || err != nil && !strings.HasPrefix(err.Error(), "the keeper needs Linux") {
		t.Errorf("NeedLinux: got %v, and Linux is %t", err, Linux)
	}
}
