package ledger

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pentad.dev/pentad/dev/sample/ledger/ledgerpb"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/unitization/fence/webhook"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

const (
	simStore = "orders"
	// holds is how long a permit is valid in these tests.
	holds = time.Second
	// soon limits every wait. It is long because the machine may be busy.
	soon = time.Minute
)

// estate is a store with three members on loopback addresses. Each has an agent that grants what the test sets.
type estate struct {
	t       testing.TB
	dir     string
	members map[string]*running
	epoch   uint64

	mu      sync.Mutex
	permits *permitpb.StorePermit
	stopped chan struct{}
}

type running struct {
	name    string
	address string
	orders  string
	agent   stream.Peer
	hop     *permit.Hop
	driver  *webhook.Driver
	member  *Member
	cancel  context.CancelFunc
	done    chan error
	// cut is set while the member can't exchange anything except the orders of its agent.
	cut   atomic.Bool
	conns sync.Map
}

func newEstate(t testing.TB) *estate {
	e := &estate{
		t: t, dir: t.TempDir(), members: map[string]*running{}, epoch: 10, stopped: make(chan struct{}),
		permits: &permitpb.StorePermit{Store: simStore, Primary: "hz"},
	}
	for _, name := range simNames {
		r := &running{name: name, address: loopback.Address(t), orders: loopback.Address(t)}
		e.serveAgent(r)
		driver, err := webhook.New(webhook.Config{URL: "http://" + r.orders})
		check(t, err)
		r.driver = driver
		e.members[name] = r
	}
	for _, name := range simNames {
		e.start(name)
	}
	go e.renew()
	t.Cleanup(func() {
		close(e.stopped)
		for name := range e.members {
			e.stop(name)
		}
	})
	return e
}

func (e *estate) peers(but string) (peers []Peer) {
	for _, name := range simNames {
		if name != but {
			peers = append(peers, Peer{Member: name, Address: e.members[name].address})
		}
	}
	return peers
}

func (e *estate) start(name string) {
	e.t.Helper()
	r := e.members[name]
	var err error
	r.member, err = New(Config{
		Store: simStore, Member: name, Dir: filepath.Join(e.dir, name), Listener: loopback.Listen(e.t, r.address),
		WebhookListener: loopback.Listen(e.t, r.orders), Peers: e.peers(name), Agents: []stream.Peer{r.agent}, Dial: e.dialer(r),
	})
	check(e.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	r.cancel, r.done = cancel, make(chan error, 1)
	go func(m *Member, done chan<- error) { done <- m.Run(ctx) }(r.member, r.done)
}

func (e *estate) stop(name string) {
	r := e.members[name]
	if r.cancel == nil {
		return
	}
	r.cancel()
	select {
	case err := <-r.done:
		if err != nil && !errors.Is(err, errKilled) {
			e.t.Errorf("member %s: %v", name, err)
		}
	case <-time.After(soon):
		e.t.Errorf("member %s does not stop", name)
	}
	r.cancel = nil
}

var errKilled = errors.New("killed")

// kill stops a member in the middle of whatever it does. From then on it writes and sends nothing.
func (e *estate) kill(name string) {
	m := e.members[name].member
	m.mu.Lock()
	m.failure = errKilled
	close(m.failed)
	m.mu.Unlock()
	e.stop(name)
}

// dialer can cut a member off: all its connections end, in both directions, and new ones fail.
func (e *estate) dialer(r *running) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		if address == r.agent.Address {
			return (&net.Dialer{}).DialContext(ctx, "tcp", address)
		}
		if e.between(r, address) {
			return nil, errors.New("the network is cut")
		}
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		r.conns.Store(conn, address)
		if e.between(r, address) { // the cut may have missed a connection that is only a moment old
			conn.Close()
		}
		return conn, nil
	}
}

// between reports whether a cut separates a member from an address.
func (e *estate) between(r *running, address string) bool {
	for _, other := range e.members {
		if (other.address == address || other == r) && other.cut.Load() {
			return true
		}
	}
	return false
}

func (e *estate) cut(name string, cut bool) {
	gone := e.members[name]
	gone.cut.Store(cut)
	for _, r := range e.members {
		r.conns.Range(func(conn, address any) bool {
			if cut && (r == gone || address == gone.address) {
				conn.(net.Conn).Close()
			}
			return true
		})
	}
}

// writers writes from n goroutines until stop is called, which returns the acknowledged writes.
func (e *estate) writers(n int) (acknowledged func() int, stop func() map[string]*ledgerpb.AppendResponse) {
	e.t.Helper()
	client, err := NewClient(ClientConfig{Store: simStore, Members: e.peers(""), Patience: soon})
	check(e.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var mu sync.Mutex
	var all sync.WaitGroup
	acked := map[string]*ledgerpb.AppendResponse{}
	for w := range n {
		all.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				id := fmt.Sprintf("w%d-%d", w, i)
				answer, err := client.Append(ctx, &ledgerpb.Write{
					Id: id, Shard: uint32(w), Key: "k", Since: everyEpoch, Payload: make([]byte, 100),
				})
				if err == nil {
					mu.Lock()
					acked[id] = answer
					mu.Unlock()
				}
			}
		})
	}
	acknowledged = func() int {
		mu.Lock()
		defer mu.Unlock()
		return len(acked)
	}
	return acknowledged, func() map[string]*ledgerpb.AppendResponse {
		cancel()
		all.Wait()
		client.Close()
		return acked
	}
}

func check(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

var eventually = await.Poll{Within: soon, Every: 2 * time.Millisecond}.Must
