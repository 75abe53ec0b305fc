package load

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"pentad.dev/pentad/federation/feed"
)

// testServer is a Reader behind a real gRPC server, in simulated time.
type testServer struct {
	*Reader
	t        *testing.T
	listener *bufconn.Listener
}

// background runs a function until stop is called or the test ends.
func background(t *testing.T, run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil && !errors.Is(err, grpc.ErrServerStopped) {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return stop
}

func startServer(t *testing.T) *testServer {
	set := must(feed.OpenSet("", feed.Options{}))
	s, g := &testServer{NewReader(set), t, bufconn.Listen(1 << 16)}, grpc.NewServer()
	must(feed.NewService(feed.ServiceConfig{Set: set, Heartbeat: Heartbeat, Authorize: func(context.Context, feed.ID) error { return nil }})).RegisterAs(Service, g)
	background(t, s.Run)
	background(t, func(ctx context.Context) error {
		context.AfterFunc(ctx, g.Stop)
		return g.Serve(s.listener)
	})
	return s
}

// relay writes its feed every second, with 100 calls each time if it is busy. connect publishes the feed.
func (s *testServer) relay(name string, revision uint64, busy bool) (log *feed.Log, connect func() (cut func())) {
	set := must(feed.OpenSet("", feed.Options{}))
	log = set.Log(FeedID(name, 1))
	w := NewWriter(log, time.Second)
	background(s.t, func(ctx context.Context) error {
		for ; ctx.Err() == nil; time.Sleep(w.Next()) {
			if err := w.Write(Status{Center: "hz-a", Revision: revision}); err != nil {
				return err
			}
			if busy {
				w.Add([]Report{{"orders", toShanghai, Counts{Issued: 100}, Period{Every: time.Second}}})
			}
		}
		return nil
	})
	return log, func() func() {
		return background(s.t, must(feed.NewPublisher(feed.PublisherConfig{
			Set: set, One: []feed.Peer{{Name: "server", Address: "server", Service: Service}}, Heartbeat: Heartbeat, OnAhead: func(feed.ID, feed.Position) {},
			Dialer: func(ctx context.Context, _ string) (net.Conn, error) { return s.listener.DialContext(ctx) },
		})).Run)
	}
}

func TestARelayThatIsCutOffMakesLoadUnknownOnlyUntilItIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(t)
		_, connect := s.relay("vm/near", 8, true)
		connect()
		_, connect = s.relay("vm/far", 7, true)
		cut, before := connect(), uint64(0)
		expect := func(after time.Duration, why string, rate float64, inForce bool) (added uint64) {
			t.Helper()
			time.Sleep(after)
			l := s.Service("orders")
			if l.Known != (why == "") || !strings.Contains(l.Why, why) || l.Rate(nil).Issued != rate || s.InForce(8) != inForce {
				t.Errorf("got %+v and in force: %v; want %q, %v calls a second and %v", l, s.InForce(8), why, rate, inForce)
			}
			if total := l.Total(nil).Issued; total < before {
				t.Errorf("the total fell from %d to %d", before, total)
			}
			added, before = l.Total(nil).Issued-before, l.Total(nil).Issued
			return added
		}
		expect(5500*time.Millisecond, "", 200, false)
		cut()
		expect(staleAfter+time.Second, "relay vm/far has been silent", 200, false)
		expect(goneAfter-staleAfter+Heartbeat, "", 100, true)
		if got := s.set.IDs(); len(got) != 1 {
			t.Errorf("the server has the feeds %v", got)
		}
		cut = connect()
		if added := expect(5*time.Second, "", 200, false); added > 1000 {
			t.Errorf("the relay returned, and %d calls were added in 5 s: want at most 1000", added)
		}
		cut()
		expect(forgetAfter+time.Minute, "", 100, true)
		if got := s.set.Ended(); len(got) > 0 {
			t.Errorf("the server still remembers %v", got)
		}
	})
}

func TestAnIdleRelayMakesNoCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(t)
		log, connect := s.relay("vm/one", 1, false)
		connect()
		time.Sleep(time.Minute)
		if l := s.Service("orders"); log.Position().Seq != 1 || !l.Known || len(l.Rates) > 0 {
			t.Errorf("the feed is at %s, and the load is %+v", log.Position(), l)
		}
	})
}
