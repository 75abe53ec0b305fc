package peeruser

import (
	"fmt"
	"net"

	"golang.org/x/sys/unix"
)

// Of returns the user that a process had when it connected to a Unix socket (unix(7), SO_PEERCRED).
func Of(conn net.Conn) (uint32, error) {
	socket, ok := conn.(*net.UnixConn)
	if !ok {
		return 0, fmt.Errorf("%T is not a Unix socket", conn)
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0, err
	}
	var caller *unix.Ucred
	var failed error
	if err := raw.Control(func(fd uintptr) { caller, failed = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }); err != nil {
		return 0, err
	}
	if failed != nil {
		return 0, failed
	}
	return caller.Uid, nil
}
