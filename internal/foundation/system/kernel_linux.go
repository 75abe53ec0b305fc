package system

import (
	"os"

	"golang.org/x/sys/unix"
)

const bootClock = unix.CLOCK_BOOTTIME

// SyncData is File.Sync that need not wait for the file's times to be written.
func SyncData(file *os.File) error { return unix.Fdatasync(int(file.Fd())) }

// Exchange swaps two paths atomically.
func Exchange(a, b string) error {
	return unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE)
}

// PeerUser returns the user that a process had when it connected to a Unix socket. See unix(7).
func PeerUser(socket uintptr) (uint32, error) {
	peer, err := unix.GetsockoptUcred(int(socket), unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return 0, err
	}
	return peer.Uid, nil
}
