//go:build !e2e

// With the tag e2e, this package's tests run in a network namespace whose loopback interface is down.

package deadpeer

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/process/outbound"
)

func TestAnIdleTimeoutCountsFromTheLastData(t *testing.T) {
	const timeout, roundTrip = time.Second, 500 * time.Millisecond

	for name, c := range map[string]struct {
		answers int
		want    time.Duration
	}{
		"a dead peer":             {0, timeout},
		"a distant peer":          {10, 10*roundTrip + timeout},
		"a peer that never stops": {100, timeout + maxExtension},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			outer, cancelOuter := WithIdleTimeout(t.Context(), 2*timeout)
			defer cancelOuter()
			inner, cancelInner := WithIdleTimeout(outer, timeout)
			defer cancelInner()
			derived, cancel := context.WithCancel(inner)
			defer cancel()

			for i := range c.answers {
				defer time.AfterFunc(time.Duration(i+1)*roundTrip, idleContextOf(derived).restart).Stop()
			}

			<-derived.Done()
			if got := time.Since(began); got != c.want || !errors.Is(derived.Err(), context.DeadlineExceeded) {
				t.Errorf("%s: got %v after %s, want a timeout after %s", name, derived.Err(), got, c.want)
			}
			if outer.Err() != nil {
				t.Errorf("%s: the outer context has ended too", name)
			}
		})
	}
}

func TestAnIdleContextEndsWithItsParent(t *testing.T) {
	parent, cancelParent := context.WithCancel(t.Context())
	ctx, cancel := WithIdleTimeout(parent, time.Hour)
	defer cancel()

	cancelParent()
	if <-ctx.Done(); !errors.Is(ctx.Err(), context.Canceled) {
		t.Errorf("got %v, want Canceled", ctx.Err())
	}
}

func TestDataOnAConnectionRestartsTheIdleTimeout(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()

	ctx, cancel := WithIdleTimeout(t.Context(), time.Hour)
	defer cancel()
	conn, err := Dial(ctx, listener.Addr().String(), outbound.AllowList{netip.MustParsePrefix("127.0.0.1/32")})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	peer, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_, _ = peer.Write([]byte("x"))
	peer.Close()

	timer := idleContextOf(ctx).timer
	timer.Stop()
	if _, err := io.ReadAll(conn); err != nil || !timer.Stop() {
		t.Errorf("the timer doesn't run after a read (%v)", err)
	}
}
