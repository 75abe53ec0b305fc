//go:build unix

package system

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// TryLock takes an exclusive lock, which lasts until the file is closed or the process ends. The lock stops neither reads nor writes.
// If another open file has the lock, the error matches syscall.EWOULDBLOCK. Windows can't lock a file that is only open for appending.
func TryLock(file *os.File) error { return unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB) }

// Unlock releases the lock of TryLock, also for the children that have inherited the file.
func Unlock(file *os.File) error { return unix.Flock(int(file.Fd()), unix.LOCK_UN) }

// OpenDirectoryLock opens the file with which TryLock locks a whole directory.
func OpenDirectoryLock(path string) (*os.File, error) { return os.Open(path) }

// RecordLockHolder returns the other process that has locked a part of a file with fcntl(2), as databases do.
func RecordLockHolder(file *os.File) (pid int, locked bool) {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart}
	if unix.FcntlFlock(file.Fd(), unix.F_GETLK, &lock) != nil || lock.Type == unix.F_UNLCK {
		return 0, false
	}
	return int(lock.Pid), true
}

// SyncDirectory makes the names in a directory survive a power cut.
func SyncDirectory(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// EnforceMode keeps other users out of a new file or directory if its mode gives them no access. Only Windows needs the call.
func EnforceMode(string, fs.FileMode) error { return nil }

// CheckWritable returns the reason why this user can't create a file in a directory, or nil.
func CheckWritable(directory string) error { return unix.Access(directory, unix.W_OK|unix.X_OK) }

// FileID returns the two numbers that identify a file on this machine.
func FileID(path string) (device, inode uint64, err error) {
	var stat unix.Stat_t
	err = unix.Stat(path, &stat)
	return uint64(stat.Dev), stat.Ino, err
}

// DiskOf describes the file system that has a path.
func DiskOf(path string) (Disk, error) {
	const tmpfsMagic = 0x01021994 // statfs(2)

	var stat unix.Statfs_t
	if err := unix.Statfs(path, &stat); err != nil {
		return Disk{}, err
	}
	return Disk{
		Free:     stat.Bavail * uint64(stat.Bsize),
		Total:    stat.Blocks * uint64(stat.Bsize),
		InMemory: stat.Type == tmpfsMagic,
	}, nil
}
