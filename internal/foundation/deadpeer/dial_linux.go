//go:build !portable

package deadpeer

import (
	"errors"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// attempts is how many retransmissions or probes in a row must be lost. Probes of a closed window can be minutes apart,
// so the time alone proves nothing.
const attempts = 3

// unanswered returns the time since the last acknowledgement, or 0 unless the kernel has asked for one in vain.
func unanswered(conn *net.TCPConn) (time.Duration, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}

	var info *unix.TCPInfo
	errClosed := raw.Control(func(fd uintptr) { info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) })
	if err := errors.Join(errClosed, err); err != nil || max(info.Retransmits, info.Probes) < attempts {
		return 0, err
	}
	return time.Duration(info.Last_ack_recv) * time.Millisecond, nil
}
