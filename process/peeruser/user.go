package peeruser

import (
	"fmt"
	"net"

	"pentad.dev/pentad/internal/foundation/system"
)

// Of returns the user that a process had when it connected to a Unix socket.
func Of(conn net.Conn) (uint32, error) {
	socket, ok := conn.(*net.UnixConn)
	if !ok {
		return 0, fmt.Errorf("%T is not a Unix socket", conn)
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0, err
	}
	var caller uint32
	var failed error
	if err := raw.Control(func(fd uintptr) { caller, failed = system.PeerUser(fd) }); err != nil {
		return 0, err
	}
	return caller, failed
}
