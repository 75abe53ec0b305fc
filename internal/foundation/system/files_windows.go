package system

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/windows"
)

// lockedByte is far beyond the end of any file, because Windows lets no other handle read or write a locked range.
func lockedByte() *windows.Overlapped { return &windows.Overlapped{OffsetHigh: math.MaxInt32} }

// TryLock takes an exclusive lock. If another open file has the lock, the error matches syscall.EWOULDBLOCK.
func TryLock(file *os.File) error {
	const flags = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY

	err := windows.LockFileEx(windows.Handle(file.Fd()), flags, 0, 1, 0, lockedByte())
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return syscall.EWOULDBLOCK
	}
	return err
}

// Unlock releases the lock of TryLock.
func Unlock(file *os.File) error {
	return windows.UnlockFileEx(windows.Handle(file.Fd()), 0, 1, 0, lockedByte())
}

// OpenDirectoryLock opens a file in the directory, because Windows can't lock the directory itself.
func OpenDirectoryLock(path string) (*os.File, error) {
	return os.OpenFile(filepath.Join(path, DirectoryLockFile), os.O_CREATE|os.O_RDWR, 0o600)
}

// SyncDirectory does nothing, because File.Sync fails for a directory. A power cut may undo the latest rename.
func SyncDirectory(string) error { return nil }

// SyncData is File.Sync.
func SyncData(file *os.File) error { return file.Sync() }

// EnforceMode keeps other users out of a new file or directory if its mode gives them no access. Windows ignores these bits of a mode,
// and a new file inherits the access control list (ACL) of its directory.
func EnforceMode(path string, mode fs.FileMode) error {
	if mode&0o077 != 0 {
		return nil
	}

	acl, err := ownACL()
	if err == nil {
		const replace = windows.DACL_SECURITY_INFORMATION | windows.PROTECTED_DACL_SECURITY_INFORMATION
		err = windows.SetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, replace, nil, nil, acl, nil)
	}

	noACLs := errors.Is(err, errors.ErrUnsupported) || errors.Is(err, windows.ERROR_INVALID_FUNCTION)
	if err != nil && !noACLs {
		return fmt.Errorf("keep other users out of %s: %w: use a directory that you own", path, err)
	}
	return nil
}

// ownACL allows (A) only the user of this process full access (FA). Files (OI) and directories (CI) inherit the entry.
func ownACL() (*windows.ACL, error) {
	token, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}

	descriptor, err := windows.SecurityDescriptorFromString("D:P(A;OICI;FA;;;" + token.User.Sid.String() + ")")
	if err != nil {
		return nil, err
	}
	acl, _, err := descriptor.DACL()
	return acl, err
}
