package sidecar

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc/credentials"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/peeruser"
)

// maxRefused limits the open connections of refused callers. The connections of others are closed without a reason.
const maxRefused = 16

// callers are the credentials of the socket. They check the user of each connection, which the kernel states.
type callers struct {
	credentials.TransportCredentials
	// users is nil if every user may call.
	users []uint32
	log   *slog.Logger
	// complaints limits the log lines that other users can cause.
	complaints *rate.Limiter
	refused    *atomic.Int32
}

func newCallers(plain credentials.TransportCredentials, users []uint32, log *slog.Logger) *callers {
	return &callers{TransportCredentials: plain, users: users, log: log, complaints: rate.NewLimiter(rate.Every(time.Minute), 5), refused: &atomic.Int32{}}
}

// check returns an error, and logs it, if the user of a connection may not use the sidecar.
func (c *callers) check(raw net.Conn) error {
	user, err := peeruser.Of(raw)
	if err == nil && (c.users == nil || slices.Contains(c.users, user)) {
		return nil
	}
	if err == nil {
		err = fmt.Errorf("user %d may not use this sidecar, only %v: add the number to users in its configuration", user, c.users)
	}
	if c.complaints.Allow() {
		c.log.Warn("refused a caller at the socket", "error", err)
	}
	return err
}

// ServerHandshake implements credentials.TransportCredentials.
func (c *callers) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	err := c.check(raw)
	if err == nil {
		return c.TransportCredentials.ServerHandshake(raw)
	}
	if c.refused.Add(1) > maxRefused {
		c.refused.Add(-1)
		return nil, nil, err
	}
	refused := identity.RefuseCaller(raw, err)
	return &refusedConn{Conn: raw, open: c.refused}, refused, nil
}

// Clone implements credentials.TransportCredentials.
func (c *callers) Clone() credentials.TransportCredentials {
	clone := *c
	clone.TransportCredentials = c.TransportCredentials.Clone()
	return &clone
}

// refusedConn is counted until it is closed.
type refusedConn struct {
	net.Conn
	open   *atomic.Int32
	closed atomic.Bool
}

// Close implements net.Conn.
func (c *refusedConn) Close() error {
	if !c.closed.Swap(true) {
		c.open.Add(-1)
	}
	return c.Conn.Close()
}
