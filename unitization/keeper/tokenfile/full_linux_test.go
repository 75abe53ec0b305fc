package tokenfile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"pentad.dev/pentad/process/suite"
)

func TestATokenIsStoredOnAFullDisk(t *testing.T) {
	dir := t.TempDir()
	// The mount exists only for this thread, which ends with the test.
	runtime.LockOSThread()
	err := syscall.Unshare(syscall.CLONE_NEWNS)
	if err == nil {
		err = syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, "")
	}
	if err == nil {
		err = syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64k")
	}
	if err != nil {
		suite.Need(t, fmt.Errorf("mounting a small disk needs root: %w", err))
	}
	defer func() { must(t, syscall.Unmount(dir, 0)) }()

	f, err := Open(filepath.Join(dir, "token"))
	must(t, err)
	if err := os.WriteFile(filepath.Join(dir, "filler"), make([]byte, 1<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the disk is not full: %v", err)
	}
	must(t, errors.Join(keep(f, 1, "first block"), keep(f, 2, "second block")))
	has(t, f, 2, "second block")
}
