package fuse

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

const (
	// haltGrace is the time between the halt signal and SIGKILL.
	haltGrace = time.Second
	// searchAfter is how long endHolders waits before it searches /proc. Most servers end sooner, and PostgreSQL's logger gets time for its last lines.
	searchAfter = 20 * time.Millisecond
	// endLimit is how long New and Start wait for killed processes. Only a process that hangs in the kernel takes that long.
	endLimit = 30 * time.Second
)

var errLocked = errors.New("another process has locked it")

// lockFile creates a file if necessary, and locks it. The lock lasts until every process that has inherited the file has closed it.
func lockFile(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDONLY, 0o600)
	if err != nil {
		return nil, err
	}
	if err := lock(file); err != nil {
		return nil, err
	}
	return file, nil
}

// lock locks a file without waiting. If it fails, it closes the file.
func lock(file *os.File) error {
	err := system.TryLock(file)
	if err == nil {
		return nil
	}
	_ = file.Close()
	if errors.Is(err, syscall.EWOULDBLOCK) {
		err = errLocked
	}
	return fmt.Errorf("lock %s: %w", file.Name(), err)
}

// unlock releases a lock and closes its file, which may be nil. Close alone would leave the lock with a child that is between fork and exec.
func unlock(file *os.File) {
	if file != nil {
		_ = system.Unlock(file)
		_ = file.Close()
	}
}

func sameFile(a, b *os.File) bool {
	first, errFirst := a.Stat()
	second, errSecond := b.Stat()
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// inUse returns the error for a folder that another keeper has locked.
func inUse(kind, folder, lock string) error {
	other := "another keeper"
	if pids := holders(lock); len(pids) > 0 {
		other = fmt.Sprintf("another keeper (process %d)", pids[0])
	}
	return process.Usagef("%s %s is in use by %s: stop that keeper, or give each member its own %s", kind, folder, other, kind)
}

// endHolders ends all processes that hold the lock of a file, and returns when the lock is free. They get the signal first, and SIGKILL
// after haltGrace.
func endHolders(ctx context.Context, path string, first syscall.Signal) error {
	began, search := time.Now(), searchAfter
	for {
		file, err := lockFile(path)
		if errors.Is(err, os.ErrNotExist) { // the folder was deleted
			return nil
		} else if !errors.Is(err, errLocked) {
			unlock(file)
			return err
		}
		if waited := time.Since(began); waited >= search {
			if waited >= haltGrace {
				first = syscall.SIGKILL
			}
			signalHolders(path, first)
			search = waited + min(waited, haltGrace/2)
		}
		select {
		case <-time.After(2 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("%s is still locked (visible processes: %v): end the processes that have it open: %w", path, holders(path), context.Cause(ctx))
		}
	}
}

func signalHolders(path string, signal syscall.Signal) {
	target := resolve(path)
	for _, pid := range slices.DeleteFunc(holders(path), func(pid int) bool { return pid == os.Getpid() }) {
		signalIf(pid, signal, func() bool { return holds(pid, target) })
	}
}

// signalIf sends a signal to a process that was found in /proc. An os.Process refers to one process, even if its id is used again. So a second
// look proves that it is the right one.
func signalIf(pid int, signal syscall.Signal, still func() bool) {
	if p, err := os.FindProcess(pid); err == nil {
		if still() {
			_ = p.Signal(signal)
		}
		_ = p.Release()
	}
}
