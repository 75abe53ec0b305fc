package guard

import (
	"bytes"
	"io"
	"net/http"
	"strconv"
	"time"
)

// maxHeldBody is the largest body that a gateway can send again to another cell.
const maxHeldBody = 1 << 20

// holdRequest decides on an HTTP request. It may replace the request's body with a copy.
func (g *Guard) holdRequest(w http.ResponseWriter, r *http.Request, read bool, about *Request) Decision {
	d := g.decideNow(read, about)
	limit := g.holds(&d)
	if limit == 0 {
		return d
	}

	// A larger body stays in the network, and so does one of unknown length, whose sender may wait for an answer.
	size := r.ContentLength
	if size < 0 || size > maxHeldBody {
		size = 0
	}
	if !g.room.enter(size) {
		return d
	}
	defer g.room.leave(size)

	until := holdUntil(r.Context(), limit, callerTimeout(r.Header))
	if size > 0 && !readAhead(w, r, until) {
		return d
	}
	return g.hold(r.Context(), until, d, read, about)
}

// readAhead reads the whole body into memory. Only then does net/http notice that a caller over HTTP/1.1 has left, so that its request
// isn't carried out long after it has given up.
func readAhead(w http.ResponseWriter, r *http.Request, until time.Time) bool {
	body := make([]byte, r.ContentLength)

	interrupt := time.AfterFunc(time.Until(until), func() { _ = http.NewResponseController(w).SetReadDeadline(until) })
	_, err := io.ReadFull(r.Body, body)
	if !interrupt.Stop() || err != nil {
		return false
	}

	r.Body = io.NopCloser(bytes.NewReader(body))
	return true
}

// callerTimeout returns how long the caller waits, or 0 if its headers don't say.
func callerTimeout(h http.Header) time.Duration {
	if ms, err := strconv.ParseUint(h.Get("x-pentad-timeout-ms"), 10, 32); err == nil {
		return time.Duration(ms) * time.Millisecond
	}

	// See "Timeout" in https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md. Hours are longer than any hold.
	units := map[byte]time.Duration{'M': time.Minute, 'S': time.Second, 'm': time.Millisecond, 'u': time.Microsecond, 'n': time.Nanosecond}
	if value := h.Get("grpc-timeout"); len(value) >= 2 && len(value) <= 9 {
		if n, err := strconv.ParseUint(value[:len(value)-1], 10, 32); err == nil {
			return time.Duration(n) * units[value[len(value)-1]]
		}
	}
	return 0
}
