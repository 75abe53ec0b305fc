package guard

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/unitization/permit"
)

func TestOnlyTheStreamsOfAShardThatHasLeftEnd(t *testing.T) {
	b := newBench(t, nil)
	open := func(kind streamKind, shards ...string) context.Context {
		ctx, stop := b.follow(context.Background(), shards, kind)
		t.Cleanup(stop)
		return ctx
	}
	expect := func(what string, sweeps int, stream context.Context, want bool) {
		t.Helper()
		for range sweeps {
			b.sweep()
		}
		if got := stream.Err() != nil; got != want {
			t.Errorf("%s has ended: got %t, want %t", what, got, want)
		}
	}
	t.Cleanup(func() {
		if n := len(b.followers.open); n > 0 {
			t.Errorf("the guard keeps %d stopped streams", n)
		}
	})
	b.grant(1, users(3, nil))
	own, foreign, keyless, socket := open(readingStream, "7"), open(readingStream, "30"), open(readingStream), open(writingSocket, "7")
	expect("a writing WebSocket with a permit", 100, socket, false)
	b.clock.pass(time.Minute)
	expect("a writing WebSocket without a permit", 1, socket, true)
	expect("a read without a permit", 100, own, false)
	b.grant(2, users(3, nil))
	socket = open(writingSocket, "7")
	writing := open(writingStream, "7")
	b.grant(3, users(4, frozen))
	expect("a writing WebSocket in a freeze", 1, socket, true)
	expect("a write early in a freeze", 1, writing, false)
	expect("a write that holds up a freeze", 1, writing, true)
	expect("a read in a freeze", 100, own, false)
	b.grant(4, users(5, moved))
	expect("a read before callers have the new routes", sweepsAway-1, own, false)
	expect("a read after the move", 1, own, true)
	expect("a read that old routes have sent", sweepsAway, open(readingStream, "7"), true)
	expect("a read of a shard that was never here", 100, foreign, false)
	expect("a read without a shard", 100, keyless, false)
	expect("a read that begins long after the move", 100, open(readingStream, "7"), false)
}

func TestAnIdleWritingStreamLearnsItsNewCell(t *testing.T) {
	t.Parallel()
	r := newRelay(t, permit.Longest, users(3, nil))
	w := newWorkload(t, nil, r)
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(t.Context(), HeaderShard, "7"), patience)
	defer cancel()
	s, err := w.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, watch)
	if err != nil {
		t.Fatal(err)
	}
	m := wrapperspb.String("m")
	if err := first(s.SendMsg(m), s.RecvMsg(m)); err != nil {
		t.Fatal(err)
	}
	r.tell(users(5, moved))
	if got := refusedFor(t, s.RecvMsg(m)); got != WrongCell {
		t.Errorf("got %q, want %q", got, WrongCell)
	}
}
