//go:build !portable

package stall

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"pentad.dev/pentad/process/loopback"
)

func TestBytesInTheSendBufferCountOnlyWhenThePeerTakesThem(t *testing.T) {
	listener := loopback.Listen(t, loopback.Address(t))
	defer listener.Close()
	near, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	conn := New(tls.Client(near, nil)) // any wrapper with NetConn

	var written uint64
	for acked := uint64(0); acked >= written; acked, _ = conn.sent() {
		if err := near.SetWriteDeadline(time.Now().Add(50 * time.Millisecond)); err != nil {
			t.Fatal(err)
		}
		n, _ := near.Write(make([]byte, 16<<20))
		written += uint64(n)
	}

	if _, err := io.CopyN(io.Discard, far, int64(written)); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) { // the polling interval
		acked, inFlight := conn.sent()
		if acked >= written && !inFlight {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("%d bytes are acknowledged, want %d", acked, written)
		}
	}
}
