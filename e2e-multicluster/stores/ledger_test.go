//go:build e2e

package stores

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/process/backoff"
)

// ledger has a client at each member that keeps writing, whether or not that member is the primary.
type ledger struct {
	*pair
	stop func()

	mu sync.Mutex
	// acknowledged is in the order of the answers.
	acknowledged []note
}

type note struct {
	id             int64
	center         string
	sent, answered time.Time
}

func (p *pair) startLedger() *ledger {
	var clients sync.WaitGroup
	var last atomic.Int64
	ctx, cancel := context.WithCancel(p.Context())
	l := &ledger{pair: p, stop: func() { cancel(); clients.Wait() }}
	p.Cleanup(l.stop)

	for _, m := range p.store.Members {
		db := p.open(m.Center)
		clients.Go(func() {
			defer db.Close()

			for backoff.Sleep(ctx, 200*time.Millisecond) {
				n := note{id: last.Add(1), center: m.Center, sent: time.Now()}
				if _, err := db.ExecContext(ctx, fmt.Sprintf("INSERT INTO notes VALUES (%d)", n.id)); err == nil {
					l.add(n)
				}
			}
		})
	}
	return l
}

func (l *ledger) add(n note) {
	l.mu.Lock()
	defer l.mu.Unlock()

	n.answered = time.Now()
	l.acknowledged = append(l.acknowledged, n)
}

// awaitWrite waits until a member acknowledges a write that was sent after a time.
func (l *ledger) awaitWrite(center string, after time.Time) {
	l.Helper()
	l.until(center+" takes writes", func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return slices.ContainsFunc(l.acknowledged, func(n note) bool { return n.center == center && n.sent.After(after) })
	})
}

// mustStall lets a cut last for some time. It checks that the cut separates the databases of a pair, so that no commit ends.
func (l *ledger) mustStall(d time.Duration) {
	l.Helper()
	begun := time.Now()
	time.Sleep(d) // the length of the cut

	l.mu.Lock()
	defer l.mu.Unlock()
	if last := l.acknowledged[len(l.acknowledged)-1]; last.sent.After(begun.Add(d / 2)) {
		l.Errorf("%s acknowledged a write that was sent %s after the cut", last.center, last.sent.Sub(begun))
	}
}

// verify checks that exactly these members have written, one after the other, and that the last one has every write.
func (l *ledger) verify(want ...string) {
	l.Helper()
	l.stop()

	db := l.open(want[len(want)-1])
	defer db.Close()

	var got []string
	for i, n := range l.acknowledged {
		got = append(got, n.center)
		if pause := n.answered.Sub(l.acknowledged[max(i-1, 0)].answered); pause > 2*time.Second {
			l.Logf("%s without writes, until one in %s", pause.Round(100*time.Millisecond), n.center)
		}

		if err := db.QueryRow(fmt.Sprintf("SELECT id FROM notes WHERE id = %d", n.id)).Scan(new(int64)); err != nil {
			l.Errorf("write %d, which %s has acknowledged: %v", n.id, n.center, err)
		}
	}

	if got = slices.Compact(got); !slices.Equal(got, want) {
		l.Errorf("got the writers %v, want %v", got, want)
	}
	l.Logf("%d writes were acknowledged", len(l.acknowledged))
}
