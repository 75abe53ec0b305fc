//go:build linux && e2e

package failover

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pentad.dev/pentad/process/backoff"
)

const (
	// writeEvery is the pause after each attempt to connect or to write, and writeWithin limits the attempt.
	writeEvery  = 10 * time.Millisecond
	writeWithin = 5 * time.Second
)

// write is an acknowledged write.
type write struct {
	id             int64
	site           string
	sent, answered time.Time
}

// writer tries to write at both members all the time. So a dead member doesn't delay it, and it sees if both accept writes.
type writer struct {
	lab  *lab
	stop func()
	last atomic.Int64

	mu sync.Mutex
	// writes is in the order of the answers.
	writes []write
}

func startWriter(l *lab) *writer {
	file, err := os.Create(filepath.Join(l.logs, "writer.log"))
	l.must(err)
	logger := log.New(file, "", log.Lmicroseconds|log.LUTC)

	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(l.Context())
	w := &writer{lab: l, stop: func() { cancel(); running.Wait(); _ = file.Close() }}

	for _, site := range members {
		running.Go(func() {
			previous := ""
			report := func(result string) {
				if result != previous {
					logger.Println(site, result)
				}
				previous = result
			}

			for backoff.Sleep(ctx, writeEvery) {
				w.session(ctx, site, report)
			}
		})
	}
	return w
}

// session writes until its connection ends. It stays connected to a standby, whose sessions can write after a promotion.
func (w *writer) session(ctx context.Context, site string, report func(string)) {
	attempt, cancel := context.WithTimeout(ctx, writeWithin)
	conn, err := w.lab.connect(attempt, writerMachine, "user=writer dbname=postgres host="+w.lab.ip(database(site)))
	cancel()
	if err != nil {
		report(err.Error())
		return
	}
	defer conn.Close(ctx)

	for {
		next := write{id: w.last.Add(1), site: site, sent: time.Now()}
		attempt, cancel := context.WithTimeout(ctx, writeWithin)
		_, err := conn.Exec(attempt, "INSERT INTO writes VALUES ($1)", next.id)
		cancel()

		if err != nil {
			report(err.Error())
		} else {
			w.add(next)
			report("accepts writes")
		}

		if conn.IsClosed() || !backoff.Sleep(ctx, writeEvery) {
			return
		}
	}
}

func (w *writer) add(next write) {
	w.mu.Lock()
	defer w.mu.Unlock()

	next.answered = time.Now()
	w.writes = append(w.writes, next)
}

func (w *writer) acknowledged() []write {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clip(w.writes)
}

// writing returns an error until a site has acknowledged a write that was sent after a time.
func (w *writer) writing(site string, after time.Time) error {
	if !slices.ContainsFunc(w.acknowledged(), func(x write) bool { return x.site == site && x.sent.After(after) }) {
		return fmt.Errorf("the database in %s accepts no writes", site)
	}
	return nil
}

// lost counts the writes that a site's database lacks.
func (w *writer) lost(site string, writes []write) (n int) {
	var ids []int64
	for _, x := range writes {
		ids = append(ids, x.id)
	}

	w.lab.must(w.lab.query(database(site), "postgres", &n, "SELECT count(*) FROM (SELECT unnest($1::bigint[]) EXCEPT TABLE writes) x", ids))
	return n
}

// longestPause returns the longest time between two acknowledgements, and its end.
func longestPause(writes []write) (pause time.Duration, end time.Time) {
	for i := 1; i < len(writes); i++ {
		if d := writes[i].answered.Sub(writes[i-1].answered); d > pause {
			pause, end = d, writes[i].answered
		}
	}
	return pause, end
}

// twoWriters reports whether another site accepted a write that was sent after the new primary's first acknowledgement.
func twoWriters(writes []write, primary string) bool {
	first := slices.IndexFunc(writes, func(x write) bool { return x.site == primary })
	return slices.ContainsFunc(writes, func(x write) bool { return x.site != primary && x.sent.After(writes[first].answered) })
}

func TestALateAnswerIsNoSecondWriter(t *testing.T) {
	at := func(site string, sent, answered int64) write {
		return write{site: site, sent: time.Unix(sent, 0), answered: time.Unix(answered, 0)}
	}

	if twoWriters([]write{at("b", 2, 3), at("a", 1, 4)}, "b") {
		t.Error("a write that was sent before the move counts as a second writer")
	}
	if !twoWriters([]write{at("b", 2, 3), at("a", 4, 5)}, "b") {
		t.Error("a write that was sent after the move doesn't count as a second writer")
	}
}
