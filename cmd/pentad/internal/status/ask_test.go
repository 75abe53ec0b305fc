package status

import (
	"errors"
	"net"
	"testing"
)

// A process without free file descriptors accepts no connection, but the kernel still completes it.
func TestStatusTellsAProcessThatHangsFromAMachineThatIsGone(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := listener.Addr().String()
	if p := ask(t.Context(), "hz-a", address); !errors.Is(p.err, errHangs) {
		t.Errorf("nothing accepts: %v", p.err)
	}
	_ = listener.Close()
	if p := ask(t.Context(), "hz-a", address); p.err == nil || errors.Is(p.err, errHangs) {
		t.Errorf("nothing listens: %v", p.err)
	}
}
