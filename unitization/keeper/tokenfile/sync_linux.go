package tokenfile

import (
	"os"
	"syscall"
)

// Sync calls fdatasync(2), which doesn't wait for the file's times to be written.
func (f syncedFile) Sync() error {
	if err := syscall.Fdatasync(int(f.Fd())); err != nil {
		return &os.PathError{Op: "sync", Path: f.Name(), Err: err}
	}
	return nil
}
