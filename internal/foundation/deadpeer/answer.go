package deadpeer

import (
	"context"
	"errors"
	"io"
	"net"
)

// NoAnswer reports whether an error means that the peer was silent, or that the connection failed. It is false for a
// refusal in the peer's protocol, and for local faults such as a missing password file.
func NoAnswer(err error) bool {
	// crypto/tls also wraps the peer's alerts in an OpError.
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		return failed.Op != "remote error"
	}

	_, lookup := errors.AsType[*net.DNSError](err)
	return lookup || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}
