//go:build e2e

package postgres_test

import (
	"path/filepath"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

func TestAStandbyGetsTheLastWritesOfAPlannedFenceThatReachesItFirst(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	w.Planned = true
	order := fence.Order{Action: fence.Fence, Token: 10}

	waits, fenced := make(chan struct{}), make(chan error, 1)
	go func() {
		fenced <- w.Try(t.Context(), "b", order, func(part string) {
			if part == "receive last writes" {
				close(waits)
			}
		})
	}()

	select {
	case <-waits:
	case err := <-fenced:
		t.Fatalf("the standby didn't wait for the primary: %v", err)
	}
	w.write("a", 3)
	w.Give(order, "a")
	w.Must(<-fenced)

	if got, want := w.Expect("b", false), w.Expect("a", false); got != want {
		t.Errorf("the standby is at %s, want %s", got, want)
	}
}

func TestAPlannedFenceEndsAtAStandbyWhosePrimaryStaysOpen(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	w.Planned = true

	before := w.Fence(10, "b")
	w.write("a", 3)

	if got := w.Expect("b", false); got != before {
		t.Errorf("the fenced standby has moved from %s to %s", before, got)
	}
}

func TestAFollowerKeepsItsConnectionIfOpenHasTheNextToken(t *testing.T) {
	t.Parallel()
	w := create(t, 1, "a", "b").start(t)

	for _, c := range []struct {
		from, to      string
		promote, open uint64
		keeps         bool
	}{
		{from: "a", to: "b", promote: 10, open: 11, keeps: true},
		{from: "b", to: "a", promote: 20, open: 25, keeps: false},
	} {
		w.Give(fence.Order{Action: fence.CatchUp, Member: c.to, Token: c.promote - 1, Position: w.Fence(c.promote - 1)})
		w.Give(fence.Order{Action: fence.Promote, Member: c.to, Token: c.promote})
		w.Node(c.from).Parts()

		w.Give(opened(c.to, c.open))
		if keeps := !w.did(c.from, "connect"); keeps != c.keeps {
			t.Errorf("with the tokens %d and %d, the follower keeps its connection: %t, want %t", c.promote, c.open, keeps, c.keeps)
		}
		w.write(c.to, 1)
	}
}

// fillSegment makes the WAL of a primary end well inside a segment.
func (w world) fillSegment(primary string) {
	w.t.Helper()
	w.sql(primary, "SELECT pg_switch_wal()", "SELECT pg_logical_emit_message(true, 'test', repeat('x', 3000000))")
}

// moveAtOnce gives the followers the order Open before they have finished Promote, as a switchover does.
func (w world) moveAtOnce(token uint64, target string) {
	w.t.Helper()
	w.Give(fence.Order{Action: fence.CatchUp, Member: target, Token: token - 2, Position: w.Fence(token - 2)})
	w.Give(fence.Order{Action: fence.Promote, Member: target, Token: token - 1}, target)
	w.Give(opened(target, token))
}

func TestFollowersMakeTheFirstSegmentOfANewPrimaryThemselves(t *testing.T) {
	t.Parallel()
	w := create(t, 1, "a", "b", "c").start(t)
	w.Planned = true
	w.fillSegment("a")

	stop := w.Load()
	w.AwaitWrites("a")
	w.moveAtOnce(10, "b")
	w.AwaitWrites("b")
	stop()

	inWAL := func(member string, path ...string) string {
		return filepath.Join(w.member(member).Config.DataDir, "pg_wal", filepath.Join(path...))
	}
	var timeline string
	w.Must(w.admin("b").QueryRow(t.Context(), "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)").Scan(&timeline))
	segments, err := filepath.Glob(inWAL("b", timeline+"????????????????"))
	w.Must(err)
	first := filepath.Base(segments[0])

	for _, follower := range []string{"a", "c"} {
		if !w.did(follower, "seed segment") {
			t.Errorf("%s has streamed the segment", follower)
		}
		for _, name := range []string{first, timeline + ".history"} {
			if readFile(t, inWAL(follower, name)) != readFile(t, inWAL("b", name)) {
				t.Errorf("%s has another %s than the primary", follower, name)
			}
			readFile(t, inWAL(follower, "archive_status", name+".done"))
		}
	}

	// A member with such a segment survives a crash, and can be the next primary.
	w.halt("c")
	w.moveAtOnce(20, "c")
	if missing := w.Oracle.Missing(w.IDs("c")); len(missing) > 0 {
		t.Errorf("the acknowledged writes %v are lost", missing)
	}
}

func TestFollowersStreamTheFirstSegmentWithoutTheRightToEndIt(t *testing.T) {
	t.Parallel()
	w := create(t, 1, "a", "b").start(t)
	w.sql("a", "REVOKE EXECUTE ON FUNCTION pg_switch_wal FROM pentad")
	w.fillSegment("a")

	w.moveAtOnce(10, "b")
	w.write("b", 1)

	if w.did("a", "wait for promotion") {
		t.Error("the follower has waited for a segment that the primary can't end")
	}
}
