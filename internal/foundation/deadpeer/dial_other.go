//go:build !linux || portable

package deadpeer

import (
	"errors"
	"net"
	"time"
)

func unanswered(*net.TCPConn) (time.Duration, error) { return 0, errors.ErrUnsupported }
