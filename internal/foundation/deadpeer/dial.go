package deadpeer

import (
	"context"
	"net"
	"time"

	"pentad.dev/pentad/process/outbound"
)

const (
	// limit is how long a peer may acknowledge nothing.
	limit = 25 * time.Second
	// lookEvery is the time between two looks at a connection.
	lookEvery = 5 * time.Second
)

// Dial connects as package outbound does, which turns keepalive on. On Linux, the connection is also closed when the peer
// stops acknowledging data.
//
// It doesn't use TCP_USER_TIMEOUT. That option also ends a connection whose live peer doesn't read, as during a COPY that
// waits for a lock.
func Dial(ctx context.Context, address string, allowed outbound.AllowList) (net.Conn, error) {
	conn, err := outbound.System().Dial(ctx, address, allowed)
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn, err
	}
	watch(tcp)

	if idle := idleContextOf(ctx); idle != nil {
		idle.restart()
		return notingConn{tcp, idle}, nil
	}
	return tcp, nil
}

// watch ends at its first look after the connection was closed.
func watch(conn *net.TCPConn) {
	time.AfterFunc(lookEvery, func() {
		switch silence, err := unanswered(conn); {
		case err != nil:
		case silence < limit:
			watch(conn)
		default:
			_ = conn.SetLinger(0) // or the kernel would deliver the old request when the peer is back
			_ = conn.Close()
		}
	})
}
