package server

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// trickle slows large messages down to 10 KB/s while it is on. Small ones on other connections pass.
type trickle struct {
	on      atomic.Bool
	delayed atomic.Int64 // in KB
}

type trickleListener struct {
	net.Listener
	*trickle
}

func (l trickleListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return trickleConn{conn, l.trickle}, err
}

type trickleConn struct {
	net.Conn
	*trickle
}

func (c trickleConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 1000)])
	if n == 1000 && c.on.Load() {
		c.delayed.Add(1)
		time.Sleep(100 * time.Millisecond) // simulates the link's rate
	}
	return n, err
}

// largeEntries fails the test if a server stores two large entries in one term.
type largeEntries struct {
	t    *testing.T
	term atomic.Uint64
}

func (*largeEntries) Leads(uint64) {}

func (l *largeEntries) Appended(index, term uint64, data []byte) {
	if len(data) >= 200_000 && l.term.Swap(term) == term {
		l.t.Errorf("entry %d is a copy of the large write", index)
	}
}

func TestReadsContinueWhileALargeWriteCrossesSlowLinks(t *testing.T) {
	t.Parallel()
	var forwarding, replication trickle
	e := layEstate(t, 3)
	for i := range e.configs {
		usual := e.configs[i].adjust.Consensus
		e.configs[i].adjust.Consensus = func(c *consensus.Config) {
			usual(c)
			c.Listener = trickleListener{c.Listener, &replication}
			c.Observer = &largeEntries{t: t}
		}
		e.start(i, func(s *Server) {
			s.env.GRPC = trickleListener{s.env.GRPC, &forwarding}
			s.backend.attempt = time.Second
		})
	}
	at := (e.leader() + 1) % 3
	follower, centers := e.servers[at], e.api(at, patient).Centers()
	create(t, centers, center("small", "hangzhou"))

	forwarding.on.Store(true)
	replication.on.Store(true)
	large := center("large", "hangzhou")
	large.Annotations = map[string]string{"content": strings.Repeat("x", 200_000)}
	go func() { _, _ = centers.Create(t.Context(), large, createOptions) }() // on a busy machine, the client may give up first

	for _, link := range []*trickle{&forwarding, &replication} {
		eventually(t, "the transfer outlasts an attempt", patient, func() bool { return link.delayed.Load() > 30 })
		if _, err := follower.backend.ReadRevision(t.Context()); err != nil {
			t.Errorf("a read during the transfer: %v", err)
		}
		link.on.Store(false)
	}

	eventually(t, "the large write is applied", patient, func() bool {
		_, ok := follower.machine.View().Get("Center", "large")
		return ok
	})
	create(t, centers, center("next", "hangzhou"))

	for name, want := range map[string]bool{"large": true, "small": false} {
		command := &intentpb.Command{Operation: &intentpb.Command_Delete{Delete: &intentpb.Delete{Kind: "Center", Name: name}}}
		if got := carriesLarge(follower.machine.View(), command, 100); got != want {
			t.Errorf("the deletion of %s has a large result: %v, want %v", name, got, want)
		}
	}
}
