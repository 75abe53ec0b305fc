package stall

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheWaitForAnAnswerEndsWhenBytesStopMoving(t *testing.T) {
	const timeout = 2 * time.Second
	for name, c := range map[string]struct {
		size            int
		drains          time.Duration // for how long the kernel sees acknowledgements
		inFlight, alive bool
		want            time.Duration
	}{
		"a small request":              {size: 100, alive: true, want: timeout},
		"the send buffer drains":       {size: 800 << 10, drains: time.Hour, inFlight: true, want: time.Hour + timeout},
		"the peer is dead":             {size: 800 << 10, inFlight: true, want: timeout},
		"only this connection is dead": {size: 800 << 10, inFlight: true, alive: true, want: LossTimeouts * timeout},
		"a proxy before a live peer":   {size: 800 << 10, alive: true, want: 100 * time.Second},
		"a proxy before a dead peer":   {size: 800 << 10, want: timeout},
		"a proxy swallows a snapshot":  {size: 8 << 20, alive: true, want: maxHidden},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				near, far := net.Pipe()
				go func() { _, _ = io.Copy(io.Discard, far) }() // ends only if the stall closes the connection

				began, conn := time.Now(), New(near)
				conn.sent = func() (uint64, bool) { return uint64(min(time.Since(began), c.drains)), c.inFlight }
				conn.SetLimit(&Limit{Timeout: timeout, Alive: func() bool { return c.alive }})
				if err := conn.SetDeadline(began.Add(timeout)); err != nil {
					t.Fatal(err)
				}
				if _, err := conn.Write(make([]byte, c.size)); err != nil {
					t.Fatal(err)
				}

				_, err := conn.Read(make([]byte, 1))
				if got := time.Since(began); got != c.want || !errors.Is(err, os.ErrDeadlineExceeded) {
					t.Errorf("got %v after %s, want a timeout after %s", err, got, c.want)
				}
			})
		})
	}
}

func TestAWriteContinuesAsLongAsThePeerReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		go func() {
			for range 60 {
				time.Sleep(time.Second) // simulates a slow reader
				_, _ = far.Read(make([]byte, 1))
			}
		}()

		conn := New(near)
		conn.SetLimit(&Limit{Timeout: 2 * time.Second})
		if n, err := conn.Write(make([]byte, 100)); n != 60 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("got %v after %d bytes, want a timeout after 60", err, n)
		}
	})
}
