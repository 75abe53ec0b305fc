package feed

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// tappedConn calls read after each Read, before the caller gets the bytes.
type tappedConn struct {
	net.Conn
	read func()
}

func (c tappedConn) Read(p []byte) (int, error) {
	defer c.read()
	return c.Conn.Read(p)
}

func (b *bubble) dialTapped(read func(address string)) Dialer {
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := b.dial(ctx, address)
		return tappedConn{conn, func() { read(address) }}, err
	}
}

func TestAReaderWithGroupsIsToldOfNoOtherFeeds(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		server, l := agent(t, change("a", "1"))
		server.Log("c2/earlier").Begin(5, nil)
		b.serve(t, "a", server)
		reader := memory(t)
		f := followWith(t, FollowerConfig{Set: reader, Peers: peersNamed("a"), Dialer: b.dial, Groups: []string{"intent", "c"}})
		time.Sleep(time.Second)
		server.Log("d/later").Begin(5, nil)
		l.Commit(change("a", "2"))
		time.Sleep(2 * time.Second)
		if got := f.Status()[0].Feeds; len(got) != 1 || !equal(l, reader) {
			t.Errorf("got the feeds %+v, want only %s at %s", got, l.ID(), l.Position())
		}
	})
}

func TestAnImpatientReaderStaysWithOneHealthyPeer(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		server, l := agent(t, change("a", "1"))
		b.serve(t, "a", server)
		b.serve(t, "b", server)
		f, err := NewFollower(FollowerConfig{Set: memory(t), Peers: peersNamed("a", "b"), Dialer: b.dial, Patience: 500 * time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		run(t, f.Run)
		time.Sleep(5100 * time.Millisecond)
		l.Commit(change("a", "2")) // its frame replaces the next heartbeat
		for range 50 {
			if time.Sleep(100 * time.Millisecond); f.Status()[1].Feeds[0].Open {
				t.Fatal("the reader has opened the feed at the second peer")
			}
		}
	})
}

func TestOnlyABusyStreamCollectsChanges(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		server, l := agent(t, change("a", "1"))
		b.serve(t, "a", server)
		var reads atomic.Int64
		reader := memory(t)
		followWith(t, FollowerConfig{Set: reader, Peers: peersNamed("a"), Dialer: b.dialTapped(func(string) { reads.Add(1) })})
		const changes = 5000
		for i := range changes {
			time.Sleep(time.Millisecond)
			l.Commit(change("a", fmt.Sprint(i)))
		}
		time.Sleep(busyInterval)
		if synctest.Wait(); !equal(l, reader) {
			t.Errorf("the last change has not arrived after %s", busyInterval)
		}
		if got := reads.Load(); got > changes/5 {
			t.Errorf("%d changes took %d reads, want at most a fifth", changes, got)
		}
		time.Sleep(time.Second)
		l.Commit(change("a", "alone"))
		if synctest.Wait(); !equal(l, reader) {
			t.Error("a change on a quiet stream waits for a timer")
		}
	})
}

// Readers demote a cluster five seconds after its last heartbeat, which may be a second before the servers hang.
func TestAWriterPassesTwoHungServersWithinThreeSeconds(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		near, far := memory(t), memory(t)
		b.serve(t, "a", near)
		b.serve(t, "b", memory(t))
		b.serve(t, "c", far)
		var hung atomic.Bool
		thawed := make(chan struct{})
		set, l := agent(t, change("a", "1"))
		p, err := NewPublisher(PublisherConfig{
			Set: set, One: peersNamed("a", "b", "c"), OnAhead: func(ID, Position) {},
			Dialer: b.dialTapped(func(address string) {
				if hung.Load() && address != "c" {
					<-thawed
				}
			}),
		})
		if err != nil {
			t.Fatal(err)
		}
		run(t, p.Run)
		if time.Sleep(time.Minute); len(far.IDs()) > 0 {
			t.Error("the farthest server was used while the nearest one answered")
		}
		hung.Store(true)
		if time.Sleep(3 * time.Second); !equal(l, far) {
			t.Error("the farthest server lacks the feed")
		}
		close(thawed)
		eventually(t, "the writer returns to the nearest server", func() bool { return near.Log(l.ID()).Home() && !far.Log(l.ID()).Home() })
	})
}
