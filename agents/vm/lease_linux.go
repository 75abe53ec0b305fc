//go:build !portable

package vm

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// lease takes a read lease on the file (fcntl(2), F_SETLEASE). The kernel grants it only while no process has the file open for
// writing, and makes a new writer wait until release. busy means that a process has the file open for writing. If neither held nor
// busy is true, the file system has no leases, or the file belongs to another user.
func lease(f *os.File) (release func(), held, busy bool) {
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	if err != nil {
		return func() {}, false, errors.Is(err, unix.EAGAIN)
	}
	return func() { _, _ = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK) }, true, false
}
