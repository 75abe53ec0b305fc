//go:build unix

package port

import (
	"errors"
	"net"
	"sync"
	"syscall"
	"testing"

	"pentad.dev/pentad/internal/foundation/system"
)

func next(t *testing.T, p *Pool) int {
	t.Helper()
	t.Cleanup(p.Close)
	number, err := p.Next()
	if err != nil {
		t.Fatal(err)
	}
	return number
}

func TestPoolsThatTryTheSamePortsAtOnceGetDifferentOnes(t *testing.T) {
	var start Pool
	next(t, &start)
	var got sync.Map
	var all sync.WaitGroup
	for range 8 {
		p := &Pool{from: start.from, to: start.to, next: start.next}
		t.Cleanup(p.Close)
		all.Go(func() {
			for range 50 {
				number, err := p.Next()
				if _, twice := got.LoadOrStore(number, true); err != nil || twice {
					t.Errorf("port %d: given twice: %t, error: %v", number, twice, err)
				}
			}
		})
	}
	all.Wait()
}

func TestAPortStaysReservedBetweenListeners(t *testing.T) {
	number := next(t, &Pool{})
	for range 3 {
		other := Pool{from: number, to: number + 1, next: number}
		if _, err := other.Next(); err == nil {
			t.Fatal("another pool got the port")
		}
		if _, err := net.Dial("tcp", Address(number)); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("a connection without a listener: got %v, want it refused", err)
		}
		listener, err := net.Listen("tcp", Address(number))
		if err != nil {
			t.Fatal(err)
		}
		listener.Close()
	}
}

func TestKeepIgnoresOldConnectionsButNotAListener(t *testing.T) {
	var p Pool
	number := next(t, &p)
	listener, err := net.Listen("tcp", Address(number))
	if err != nil {
		t.Fatal(err)
	}
	caller, err := net.Dial("tcp", Address(number))
	if err != nil {
		t.Fatal(err)
	}
	defer caller.Close()
	called, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer called.Close()
	p.Close()
	if err := p.Keep(number); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("with a listener: got %v, want EADDRINUSE", err)
	}
	listener.Close()
	if err := p.Keep(number); err != nil {
		t.Errorf("with an old connection: %v", err)
	}
}

func TestAReservedPortIsFreeForUDP(t *testing.T) {
	conn, err := net.ListenPacket("udp", Address(next(t, &Pool{})))
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
}

// On macOS, any TCP socket at the port would keep the listener out.
func TestOnlyLinuxHoldsTheTCPPortItself(t *testing.T) {
	release, err := bind(syscall.SOCK_STREAM, next(t, &Pool{}), false)
	if err == nil {
		release()
	}
	if got := errors.Is(err, syscall.EADDRINUSE); got != system.Linux {
		t.Errorf("an exclusive bind: got %v, and system.Linux is %t", err, system.Linux)
	}
}
