package render

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/internal/foundation/await"
)

// traffic makes calls until it is stopped, and counts their results.
type traffic struct {
	conn    *grpc.ClientConn
	path    string
	stop    atomic.Bool
	running sync.WaitGroup

	mu       sync.Mutex
	answered map[string]int
	// first is the time of the first answer, and last the start of the last call with that answer, by cell or status.
	first, last map[string]time.Time
}

func startTraffic(conn *grpc.ClientConn, path, shard string) *traffic {
	tr := &traffic{conn: conn, path: path,
		answered: map[string]int{}, first: map[string]time.Time{}, last: map[string]time.Time{}}
	for range 4 {
		tr.running.Go(func() {
			for !tr.stop.Load() {
				began := time.Now()
				got, err := send(conn, path, HeaderShard, shard)
				if err != nil {
					got = status.Code(err).String()
				}
				tr.mu.Lock()
				if tr.answered[got]++; tr.answered[got] == 1 {
					tr.first[got] = time.Now()
				}
				if began.After(tr.last[got]) {
					tr.last[got] = began
				}
				tr.mu.Unlock()
			}
		})
	}
	return tr
}

// until waits for some more answers from a cell, or with a status.
func (tr *traffic) until(t *testing.T, answer string) {
	t.Helper()
	count := func() int {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		return tr.answered[answer]
	}
	const some = 20
	had := count()

	poll := await.Poll{Within: patience, Every: time.Millisecond}
	if !poll.True(func() bool { return count() >= had+some }) {
		t.Fatalf("%s: %d more answers of %d that are %s", tr.path, count()-had, some, answer)
	}
}

// turns checks that no call that began after the first new answer got the old one.
func (tr *traffic) turns(t *testing.T, since time.Time, from, to string) {
	t.Helper()
	first, last := tr.first[to].Sub(since), tr.last[from].Sub(since)
	t.Logf("%s: the first answer %s after %v, the last call with %s began after %v", tr.path, to, first, from, last)
	if last > first {
		t.Errorf("%s: a call that began after %v got %s; the first %s was there after %v", tr.path, last, from, to, first)
	}
}

// end stops the calls and returns the different answers, sorted.
func (tr *traffic) end() []string {
	tr.stop.Store(true)
	tr.running.Wait()
	var out []string
	for answer := range tr.answered {
		out = append(out, answer)
	}
	slices.Sort(out)
	return out
}

func TestAFreezeRefusesWritesAtOnceWhileReadsPass(t *testing.T) {
	r := newServed(t, hangzhou)
	r.unitization("users", users("orders"))
	r.own("users", steady)
	r.render()
	conn := r.dial("xds:///orders")
	lands(t, conn, writePath, "rz01.hz-a", HeaderShard, "7")
	writes, reads := startTraffic(conn, writePath, "7"), startTraffic(conn, readPath, "7")
	others := startTraffic(conn, writePath, "30")
	for _, tr := range []*traffic{writes, reads, others} {
		tr.until(t, "rz01.hz-a")
	}
	start := time.Now()
	r.own("users", switchover[1])
	r.render()
	writes.until(t, "FailedPrecondition")
	if got := fmt.Sprint(writes.end()); got != "[FailedPrecondition rz01.hz-a]" {
		t.Fatalf("writes: %s", got)
	}
	writes.turns(t, start, "rz01.hz-a", "FailedPrecondition")
	for _, tr := range []*traffic{reads, others} {
		if got := fmt.Sprint(tr.end()); got != "[rz01.hz-a]" {
			t.Errorf("%s of what is not frozen, or a read: %s", tr.path, got)
		}
	}
}

func TestASwitchoverMovesCallsWithoutAFailedRead(t *testing.T) {
	r := newServed(t, hangzhou)
	r.unitization("users", users("orders"))
	r.own("users", steady)
	r.render()
	conn := r.dial("xds:///orders")
	lands(t, conn, writePath, "rz01.hz-a", HeaderShard, "7")
	reads := startTraffic(conn, readPath, "7")
	for i, status := range switchover[1:] {
		reads.until(t, []string{"rz01.hz-a", "rz01.hz-a", "rz03.sh-a"}[i])
		r.own("users", status)
		r.render()
	}
	t.Logf("open at its new owner after %v", lands(t, conn, writePath, "rz03.sh-a", HeaderShard, "7"))
	if got := fmt.Sprint(reads.end()); got != "[rz01.hz-a rz03.sh-a]" {
		t.Errorf("reads: %s", got)
	}
}

// After a missed record, a move may change the routes without a freeze in between. Then every call still reaches one of the two
// cells, because the routes have named the new cell before.
func TestAMoveWithoutAFreezeFailsNoCall(t *testing.T) {
	r := newServed(t, hangzhou)
	r.unitization("users", users("orders"))
	r.own("users", steady)
	r.render()
	conn := r.dial("xds:///orders")
	lands(t, conn, writePath, "rz01.hz-a", HeaderShard, "7")
	lands(t, conn, writePath, "rz01.sh-a", HeaderCell, "rz01.sh-a") // named and connected before the move
	writes := startTraffic(conn, writePath, "7")
	writes.until(t, "rz01.hz-a")
	start := time.Now()
	r.own("users", owned(8, "0-49 rz01 sh-a", "50-99 rz03 sh-a sh-b"))
	r.render()
	writes.until(t, "rz01.sh-a")
	if got := fmt.Sprint(writes.end()); got != "[rz01.hz-a rz01.sh-a]" {
		t.Fatalf("writes: %s", got)
	}
	writes.turns(t, start, "rz01.hz-a", "rz01.sh-a")
}

// The old cell's cluster and endpoints are removed in the same commit that moves its shards. Clients must keep them until they use the
// new routes.
func TestAMoveThatRemovesTheOldCellFailsNoCall(t *testing.T) {
	r := newServed(t, hangzhou)
	r.unitization("users", users("orders"))
	r.own("users", steady)
	r.render()
	conn := r.dial("xds:///orders")
	lands(t, conn, writePath, "rz01.hz-a", HeaderShard, "7")
	lands(t, conn, writePath, "rz01.hz-b", HeaderCell, "rz01.hz-b")
	writes := startTraffic(conn, writePath, "7")
	writes.until(t, "rz01.hz-a")
	fewer := users("orders")
	fewer.Units[0].Cells = fewer.Units[0].Cells[1:]
	r.unitization("users", fewer)
	r.own("users", owned(8, "0-49 rz01 hz-b", "50-99 rz03 sh-a sh-b"))
	r.render()
	if _, ok := r.log.Get(TypeCluster, "orders:grpc/rz01.hz-a"); ok {
		t.Fatal("the old cell's cluster still exists")
	}
	writes.until(t, "rz01.hz-b")
	if got := fmt.Sprint(writes.end()); got != "[rz01.hz-a rz01.hz-b]" {
		t.Fatalf("writes: %s", got)
	}
}
