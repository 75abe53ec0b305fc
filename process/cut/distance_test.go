package cut

import (
	"bytes"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/process"
)

func TestALargeEchoTakesOneRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		socket, server := net.Pipe()
		go func() { _, _ = io.Copy(server, server) }()

		conn := delay(socket, 40*time.Millisecond)
		want := bytes.Repeat([]byte("0123456789"), 100_000)
		began := time.Now()
		if _, err := conn.Write(want); err != nil {
			t.Fatal(err)
		}

		got := make([]byte, len(want))
		_, err := io.ReadFull(conn, got)
		if took := time.Since(began); err != nil || !bytes.Equal(got, want) || took != 80*time.Millisecond {
			t.Errorf("got %v after %s, want the same bytes after 80ms", err, took)
		}

		_ = conn.Close()
		time.Sleep(time.Second) // synctest fails if a goroutine is left after that
	})
}

func TestBytesInFlightArriveAfterAClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		socket, server := net.Pipe()
		conn := delay(socket, 40*time.Millisecond)
		_, _ = conn.Write([]byte("late"))
		_ = conn.Close()

		if got, err := io.ReadAll(server); string(got) != "late" || err != nil {
			t.Errorf("got %q and %v, want the bytes and then the end", got, err)
		}
		time.Sleep(time.Second) // the delayed goroutines end before the bubble does
	})
}

func TestOnlyConnectionsBetweenTheNamedRegionsAreDelayed(t *testing.T) {
	e := newEstate(t)
	e.file.Distances = []Distance{{Regions: [2]string{"shanghai", "hangzhou"}, RoundTripMs: 2}}
	e.save()
	if err := e.cut.load(); err != nil {
		t.Fatal(err)
	}

	for place, want := range map[process.Place]bool{shA: true, hzB: false, szA: false} {
		here, there := e.connect(place)
		if _, got := here.(*conn).Conn.(distantConn); got != want {
			t.Errorf("%s: delayed: got %t, want %t", place.Center, got, want)
		}

		goesOn(t, "write", later(say(here, "a")))
		goesOn(t, "read", later(hear(there, "a")))
	}
}
