//go:build !linux

package peeruser

import (
	"errors"
	"net"
)

// Of works only on Linux. Elsewhere every caller is refused.
func Of(net.Conn) (uint32, error) {
	return 0, errors.New("this socket works only on Linux, because it must know the user of each caller")
}
