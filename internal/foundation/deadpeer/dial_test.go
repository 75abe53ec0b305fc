//go:build linux && e2e

package deadpeer_test

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/process/outbound"
)

func TestDialKeepsALivePeerThatDoesNotRead(t *testing.T) {
	run(t, "ip", "link", "set", "lo", "up")
	listener, err := net.Listen("tcp", alive+":0")
	must(t, err)
	defer listener.Close()

	conn, err := deadpeer.Dial(t.Context(), listener.Addr().String(), outbound.AllowList{netip.MustParsePrefix(alive + "/32")})
	must(t, err)
	defer conn.Close()

	must(t, conn.SetDeadline(time.Now().Add(longQuery)))
	if _, err := conn.Write(make([]byte, 64<<20)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want that the write still waits", err)
	}
}
