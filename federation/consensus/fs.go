package consensus

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"

	"pentad.dev/pentad/internal/foundation/system"
)

// FS is all that a node needs of a file system: the interface of raft-wal, and a lock on the data folder. A
// simulation can replace it completely. It has no rename and no memory mapping.
type FS interface {
	types.VFS
	// Claim creates the folder if it does not exist, and locks it for this process until the result is closed. It
	// returns an error if another process holds the lock. When it returns, the folder's directory entries survive
	// a power cut.
	Claim(dir string) (io.Closer, error)
}

// OS returns the operating system's file system.
func OS() FS { return osFS{fs.New()} }

type osFS struct{ *fs.FS }

// lockFile is locked with flock. The kernel releases the lock when the process ends for any reason.
const lockFile = "LOCK"

// Claim implements FS.
func (osFS) Claim(dir string) (io.Closer, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	if err := system.TryLock(f); err != nil {
		f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("another process uses it (%s is locked)", filepath.Join(dir, lockFile))
		}
		return nil, err
	}
	// If the creation of a file was interrupted, the file may exist and still not survive a power cut. raft-wal
	// syncs the folder only after it created a file itself, not when it finds one.
	for _, d := range []string{dir, filepath.Dir(dir)} {
		if err := system.SyncDirectory(d); err != nil {
			f.Close()
			return nil, err
		}
	}
	return f, nil
}
