//go:build !portable

package stall

import (
	"net"

	"golang.org/x/sys/unix"
)

// sent reads tcpi_bytes_acked and tcpi_unacked of TCP_INFO. It returns zeros if the socket is nil or closed.
func sent(socket *net.TCPConn) (acked uint64, inFlight bool) {
	if socket == nil {
		return 0, false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0, false
	}

	_ = raw.Control(func(fd uintptr) {
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			acked, inFlight = info.Bytes_acked, info.Unacked > 0
		}
	})
	return acked, inFlight
}
