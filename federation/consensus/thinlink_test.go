package consensus

import (
	"context"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// thinLink is a proxy that accepts bytes at once, and passes them on at 100 KB/s while it is slow.
type thinLink struct{ slow atomic.Bool }

func (l *thinLink) dial(ctx context.Context, address string) (net.Conn, error) {
	far, err := dialTCP(ctx, address)
	if err != nil {
		return nil, err
	}

	near, inner := net.Pipe()
	go carry(inner, far, 0)
	go carry(thinConn{far, l}, inner, 0)
	return near, nil
}

type thinConn struct {
	net.Conn
	link *thinLink
}

func (c thinConn) Write(p []byte) (int, error) {
	if c.link.slow.Load() {
		time.Sleep(time.Duration(len(p)) * time.Second / 100_000) // simulates the link's rate
	}
	return c.Conn.Write(p)
}

// withBacklog returns a cluster with a stopped voter that lacks 250 KB, up to index. With snapshot, the others no
// longer have these entries.
func withBacklog(t *testing.T, snapshot bool, dial func(context.Context, string) (net.Conn, error)) (
	c *cluster, late *member, index uint64) {
	c = newCluster(t, 3, func(_ int, cfg *Config) {
		cfg.Dial, cfg.RPCTimeout = dial, time.Second
		cfg.TrailingLogs, cfg.SegmentSize = 1, 64<<10
	})
	late = c.others(c.leader())[0]
	c.stop(late)

	// The first message may already be waiting for the voter, so fill it with small entries.
	for range 130 {
		c.put("small", "x")
	}
	c.put("large", strings.Repeat("x", 250_000))
	c.put("small", "y")
	_, index = c.put("small", "z")
	if !snapshot {
		return c, late, index
	}

	for _, m := range c.others(late) {
		eventually(t, "the entries are applied", func() bool { return m.node.Status().Applied >= index })
		if err := m.node.raft.Load().Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
	}
	return c, late, index
}

func TestAVoterCatchesUpOverAThinLink(t *testing.T) {
	t.Parallel()
	for name, snapshot := range map[string]bool{"by entries": false, "by a snapshot": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var link thinLink
			c, late, index := withBacklog(t, snapshot, link.dial)

			var installed atomic.Bool
			c.links.set(func(_, to string, req any, answer bool) error {
				if _, is := req.(*raft.InstallSnapshotRequest); is && answer && to == late.id {
					installed.Store(true)
				}
				return nil
			})
			link.slow.Store(true)
			c.start(late)

			eventually(t, "the voter notices the transfer", late.node.Replicating)
			eventually(t, "the voter confirms all entries", func() bool { return c.seen(late).Match >= index })
			if got := installed.Load(); got != snapshot {
				t.Errorf("a snapshot was installed: %v, want %v", got, snapshot)
			}
		})
	}
}

// seen returns the leader's view of a member.
func (c *cluster) seen(m *member) MemberStatus {
	for _, status := range c.leader().node.Members() {
		if status.ID == m.id {
			return status
		}
	}
	return MemberStatus{}
}

func TestABacklogIsSentInBatchesOfLimitedSize(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	late := c.others(c.leader())[0]
	c.stop(late)

	var index uint64
	for i := range 8 {
		_, index = c.put(strconv.Itoa(i), strings.Repeat("x", 100_000))
	}

	c.links.set(func(_, _ string, req any, _ bool) error {
		if !hasEntries(req) {
			return nil
		}
		batch, size := req.(*raft.AppendEntriesRequest), 0
		for _, e := range batch.Entries {
			size += len(e.Data)
		}

		if size > 256<<10 {
			t.Errorf("a batch has %d bytes, want at most 256 KiB", size)
		}
		if last := batch.Entries[len(batch.Entries)-1].Index; batch.LeaderCommitIndex > last {
			t.Errorf("a batch ends at entry %d, but commits entry %d", last, batch.LeaderCommitIndex)
		}
		return nil
	})
	c.start(late)
	eventually(t, "the voter catches up", func() bool { return late.node.Status().Applied >= index })
}

// dyingConn loses everything after its first 20 KB, and its end too. Only the first connection to get that far dies.
type dyingConn struct {
	net.Conn
	died    *atomic.Pointer[dyingConn]
	written int
}

func (c *dyingConn) Write(p []byte) (int, error) {
	if c.written > 20_000 {
		c.died.CompareAndSwap(nil, c)
	}
	if c.died.Load() == c {
		return 0, errCut
	}
	c.written += len(p)
	return c.Conn.Write(p)
}

func (c *dyingConn) Close() error {
	if c.died.Load() == c {
		return nil
	}
	return c.Conn.Close()
}

func TestAVoterStopsWaitingForTheRestOfASnapshot(t *testing.T) {
	t.Parallel()
	var died atomic.Pointer[dyingConn]
	var target atomic.Value
	c, late, index := withBacklog(t, true, func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dialTCP(ctx, address)
		if err != nil || target.Load() != address {
			return conn, err
		}
		t.Cleanup(func() { conn.Close() })
		return &dyingConn{Conn: conn, died: &died}, nil
	})

	target.Store(late.address)
	c.start(late)
	eventually(t, "the voter catches up", func() bool { return late.node.Status().Applied >= index })
	if died.Load() == nil {
		t.Error("no connection died")
	}
}
