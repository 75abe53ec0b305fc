//go:build !linux || portable

package stall

import "net"

// sent returns zeros, so that all written bytes count as hidden.
func sent(*net.TCPConn) (acked uint64, inFlight bool) { return 0, false }
