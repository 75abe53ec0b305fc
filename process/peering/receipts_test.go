package peering

import (
	"context"
	"math/rand/v2"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// slowConn receives 20 KB a second. The rest waits in the buffer of the connection.
type slowConn struct{ net.Conn }

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 1400)])
	time.Sleep(time.Duration(n) * time.Second / 20_000) // simulates the link's rate
	return n, err
}

type slowListener struct{ net.Listener }

func (l slowListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return slowConn{conn}, err
}

func TestKeepalivesDoNotEndASlowTransferInEitherDirection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute) // for the last reads

		echo := grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
			var m wrapperspb.BytesValue
			if err := stream.RecvMsg(&m); err != nil {
				return err
			}
			return stream.SendMsg(&m)
		})
		listener := bufconn.Listen(512 << 10)
		server := grpc.NewServer(append(ServerOptions(), echo, grpc.Creds(WithProgress(insecure.NewCredentials())))...)
		go func() { _ = server.Serve(slowListener{listener}) }()
		defer server.Stop()

		conn, err := Dial("server:1", nil, func(ctx context.Context, _ string) (net.Conn, error) {
			raw, err := listener.DialContext(ctx)
			return slowConn{raw}, err
		})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()

		got, want := &wrapperspb.BytesValue{}, wrapperspb.Bytes(make([]byte, 1<<20))
		if err := conn.Invoke(t.Context(), "/test/Echo", want, got); err != nil || len(got.Value) != len(want.Value) {
			t.Errorf("got %d bytes and error %v, want %d bytes", len(got.Value), err, len(want.Value))
		}
	})
}

func FuzzReceiptsFitOnlyBetweenFrames(f *testing.F) {
	for seed := range uint64(50) {
		f.Add(seed)
	}

	f.Fuzz(func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		data, gaps := make([]byte, clientPreface), map[int]bool{}
		add := func(kind, flags byte) {
			size := random.IntN(1 << random.IntN(18))
			data = append(data, byte(size>>16), byte(size>>8), byte(size), kind, flags, 0, 0, 0, 1)
			data = append(data, make([]byte, size)...)
		}
		for range 30 {
			switch random.IntN(3) {
			case 0:
				add(0, 0)
			case 1:
				add(typeHeaders, flagEndHeaders)
			case 2:
				add(typeHeaders, 0)
				add(typeContinuation, 0)
				add(typeContinuation, flagEndHeaders)
			}
			gaps[len(data)] = true
		}

		position := frames{skip: clientPreface}
		for at := 0; at < len(data); {
			n := min(random.IntN(1<<random.IntN(7)), len(data)-at)
			position.advance(data[at : at+n])
			at += n

			if got, want := position.between(), gaps[at]; got != want {
				t.Fatalf("after %d bytes: got %v, want %v", at, got, want)
			}
		}
	})
}
