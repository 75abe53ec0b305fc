package system

import (
	"os"

	"golang.org/x/sys/unix"
)

// bootClock continues during sleep, unlike Linux's clock of the same name. See clock_gettime(3) of macOS.
const bootClock = unix.CLOCK_MONOTONIC_RAW

// SyncData is File.Sync, because only its F_FULLFSYNC flushes the drive's cache.
func SyncData(file *os.File) error { return file.Sync() }

// Exchange swaps two paths atomically.
func Exchange(a, b string) error { return unix.RenamexNp(a, b, unix.RENAME_SWAP) }

// PeerUser returns the user that a process had when it connected to a Unix socket.
func PeerUser(socket uintptr) (uint32, error) {
	peer, err := unix.GetsockoptXucred(int(socket), unix.SOL_LOCAL, unix.LOCAL_PEERCRED)
	if err != nil {
		return 0, err
	}
	return peer.Uid, nil
}
