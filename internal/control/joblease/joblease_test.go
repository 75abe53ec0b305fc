package joblease

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/permit"
)

const east, west = "shop.east", "shop.west"

// servers is the replicated log of one job.
type servers struct {
	mu sync.Mutex
	// history has each state of the lease. The first is nil.
	history []*leasepb.Lease
	// active is the cell that has the shards.
	active string
	// skew is the error of the leader's clock.
	skew time.Duration
}

func newServers() *servers { return &servers{history: []*leasepb.Lease{nil}, active: east} }

// serve answers a request. A read is behind by some changes, as at a follower.
func (s *servers) serve(r *leasepb.Request, behind int) *leasepb.Response {
	s.mu.Lock()
	defer s.mu.Unlock()

	now, last := time.Now().Add(s.skew), len(s.history)-1
	if r.GetAction() == leasepb.Action_ACTION_READ {
		lease := s.history[max(0, last-behind)]
		return &leasepb.Response{Lease: lease, HolderActive: lease.GetCell() == s.active, NowUnixMs: now.UnixMilli()}
	}

	owns := r.GetCell() == s.active
	next, err := Apply(s.history[last], r, Facts{Version: fmt.Append(nil, last), At: now, Owns: owns, Open: owns})
	if err != nil {
		return &leasepb.Response{Refusal: err.Error()}
	}
	s.history = append(s.history, next)
	return &leasepb.Response{}
}

// clock runs at its own rate from its own zero.
type clock struct {
	zero time.Time
	rate float64
}

func (c clock) read() time.Duration { return time.Duration(float64(time.Since(c.zero)) * c.rate) }

func (c clock) Now() permit.Instant { return permit.InstantAt(c.read(), c.read()) }

// candidate returns a candidate with an exact clock and a network without faults.
func (s *servers) candidate(instance, cell string, scheduled bool) *Candidate {
	own := clock{time.Now().Add(-time.Hour), 1}
	call := func(_ context.Context, r *leasepb.Request) (*leasepb.Response, error) { return s.serve(r, 0), Check(r) }
	return &Candidate{Call: call, Clock: own, SinceBoot: own.read, Cell: cell, Job: "report", Instance: instance, Scheduled: scheduled}
}

// span is the time in which the processes of a run may have lived.
type span struct {
	instance string
	from, to time.Time
}

// world has four instances in two cells, whose calls are delayed, lost and repeated.
type world struct {
	*servers
	running sync.WaitGroup

	mu       sync.Mutex
	random   *rand.Rand
	cutUntil map[string]time.Time
	spans    []span
}

func (w *world) intN(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.random.IntN(n)
}

func (w *world) upTo(d time.Duration) time.Duration {
	return time.Duration(1+w.intN(int(d.Milliseconds()))) * time.Millisecond
}

// delay is usually short, and sometimes longer than a lease.
func (w *world) delay() time.Duration {
	if w.intN(12) == 0 {
		return w.upTo(2 * Lasts)
	}
	return w.upTo(100 * time.Millisecond)
}

func (w *world) isCut(instance string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Now().Before(w.cutUntil[instance])
}

// call delivers a request once or twice, as a relay does that tries another server. It may arrive after its caller has given up.
func (w *world) call(ctx context.Context, instance string, r *leasepb.Request) (*leasepb.Response, error) {
	answers := make(chan *leasepb.Response, 2)
	for range 1 + w.intN(10)/9 {
		w.running.Go(func() {
			if time.Sleep(w.delay()); w.isCut(instance) { // the time of a bubble is simulated
				return
			}
			answer := w.serve(r, max(0, w.intN(12)-8))
			if time.Sleep(w.delay()); !w.isCut(instance) && w.intN(10) > 0 { // the simulated time passes
				answers <- answer
			}
		})
	}

	select {
	case answer := <-answers:
		return answer, nil
	case <-time.After(w.upTo(Lasts)):
		return nil, context.DeadlineExceeded
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// disturb cuts instances off, moves the unit and changes the leader.
func (w *world) disturb(ctx context.Context, instances []string) {
	for backoff.Sleep(ctx, w.upTo(30*time.Second)) {
		cut, skew := []string{instances[w.intN(len(instances))]}, w.upTo(2*time.Minute)-time.Minute

		w.servers.mu.Lock()
		switch w.intN(4) {
		case 0:
			w.active, cut = map[string]string{east: west, west: east}[w.active], nil
		case 1: // nobody gets an answer during an election, and the next leader has another clock
			w.skew, cut = skew, instances
		}
		w.servers.mu.Unlock()

		until := time.Now().Add(w.upTo(2 * Lasts))
		w.mu.Lock()
		for _, instance := range cut {
			w.cutUntil[instance] = until
		}
		w.mu.Unlock()
	}
}

// work runs the job whenever an instance gets the lease.
func (w *world) work(ctx context.Context, c *Candidate, own clock) {
	for backoff.Sleep(ctx, w.upTo(500*time.Millisecond)) {
		run, _ := c.Try(ctx)
		if run == nil {
			continue
		}

		began := time.Now()
		keeping, stop := context.WithTimeout(ctx, w.upTo(time.Minute))
		w.running.Go(func() { _ = run.Keep(keeping) })

		// A run that crashes reports nothing, and its processes live until the last moment that is allowed.
		alive, crashes := keeping, w.intN(3) == 0
		if crashes {
			alive = ctx
		}
		for left := run.End() - own.read(); left > time.Microsecond; left = run.End() - own.read() {
			if !backoff.Sleep(alive, time.Duration(float64(left)/own.rate)) {
				break
			}
		}
		stop()

		w.mu.Lock()
		if time.Now().After(began) {
			w.spans = append(w.spans, span{c.Instance, began, time.Now()})
		}
		w.mu.Unlock()

		if !crashes {
			releasing, stop := context.WithTimeout(ctx, 3*time.Second)
			_ = run.Release(releasing, false)
			stop()
		}
	}
}

// simulate returns the runs of twenty minutes, and the first that began during another one. The clocks run at rates from slowest to 1.
func simulate(t *testing.T, seed uint64, slowest float64) (runs int, overlap error) {
	w := &world{servers: newServers(), random: rand.New(rand.NewPCG(seed, 0)), cutUntil: map[string]time.Time{}}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
		defer cancel()

		instances := []string{"e1", "e2", "w1", "w2"}
		for i, instance := range instances {
			own := clock{time.Now().Add(-w.upTo(time.Hour)), []float64{slowest, 1}[i%2]}
			c := w.candidate(instance, []string{east, west}[i/2], seed%3 == 0)
			c.Clock, c.SinceBoot = own, own.read
			c.Call = func(ctx context.Context, r *leasepb.Request) (*leasepb.Response, error) {
				return w.call(ctx, instance, r)
			}
			w.running.Go(func() { w.work(ctx, c, own) })
		}
		w.disturb(ctx, instances)
		w.running.Wait()
	})

	slices.SortFunc(w.spans, func(a, b span) int { return a.from.Compare(b.from) })
	for i := 1; i < len(w.spans); i++ {
		if before, next := w.spans[i-1], w.spans[i]; next.from.Before(before.to) {
			return len(w.spans), fmt.Errorf("%s began %s before %s ended", next.instance, before.to.Sub(next.from), before.instance)
		}
	}
	return len(w.spans), nil
}

func TestTwoInstancesNeverHoldALeaseAtOnce(t *testing.T) {
	for seed := range uint64(30) {
		if runs, err := simulate(t, seed, 1/1.01); err != nil || runs < 5 {
			t.Errorf("seed %d: %d runs, want at least 5 and no overlap: %v", seed, runs, err)
		}
	}
}

func TestTheSimulationFindsOverlapsIfClocksDriftTooMuch(t *testing.T) {
	for seed := range uint64(30) {
		if _, err := simulate(t, seed, 0.7); err != nil {
			return
		}
	}
	t.Error("no run overlapped with another")
}

func mustTake(t *testing.T, c *Candidate) *Run {
	t.Helper()
	run, err := c.Try(t.Context())
	if run == nil {
		t.Fatalf("%s has not got the lease: %v", c.Instance, err)
	}
	return run
}

// await tries each second, and returns the run and how long it has waited.
func await(t *testing.T, c *Candidate) (*Run, time.Duration) {
	t.Helper()
	for began := time.Now(); time.Since(began) < time.Minute; backoff.Sleep(t.Context(), time.Second) {
		if run, _ := c.Try(t.Context()); run != nil {
			return run, time.Since(began)
		}
	}
	t.Fatalf("%s has not got the lease within a minute", c.Instance)
	return nil, 0
}

func TestASuccessorWaitsOnlyForAHolderThatHasNotReportedItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServers()
		if err := mustTake(t, s.candidate("e1", east, false)).Release(t.Context(), false); err != nil {
			t.Fatal(err)
		}
		if run := mustTake(t, s.candidate("e2", east, false)); run.Interrupted != "" {
			t.Errorf("after a release, the run of %q counts as interrupted", run.Interrupted)
		}

		run, waited := await(t, s.candidate("e3", east, false))
		if waited != Lasts+time.Second || run.Interrupted != "e2" {
			t.Errorf("waited %s and replaced %q, want %s and e2", waited, run.Interrupted, Lasts+time.Second)
		}
		if got := s.history[len(s.history)-1].GetInterruptions(); got != 1 {
			t.Errorf("the lease counts %d interruptions, want 1", got)
		}
	})
}

func TestALostAnswerCostsNoWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newServers().candidate("e1", east, false)
		reliable := c.Call
		c.Call = func(ctx context.Context, r *leasepb.Request) (*leasepb.Response, error) {
			answer, err := reliable(ctx, r)
			if r.GetAction() == leasepb.Action_ACTION_TAKE {
				return nil, context.DeadlineExceeded
			}
			return answer, err
		}
		if run, _ := c.Try(t.Context()); run != nil {
			t.Fatal("a run began without an answer")
		}

		c.Call = reliable
		if run := mustTake(t, c); run.Interrupted != "" {
			t.Errorf("the run has replaced %q, want nobody", run.Interrupted)
		}
	})
}

func TestARunEndsWhenItsCellLosesTheUnit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServers()
		run := mustTake(t, s.candidate("e1", east, false))
		end := run.End()

		s.active = west
		if err := run.Keep(t.Context()); err == nil || !strings.Contains(err.Error(), "takes no writes") || run.End() != end {
			t.Errorf("got %v and the end %s, want a refusal and %s", err, run.End(), end)
		}
	})
}

func TestAScheduledJobStaysWithItsHolderWhileThatStartsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServers()
		finish := func(run *Run) {
			if err := run.Release(t.Context(), false); err != nil {
				t.Fatal(err)
			}
		}
		nextMinute := func() { backoff.Sleep(t.Context(), time.Minute) }

		finish(mustTake(t, s.candidate("e1", east, true)))
		if _, err := s.candidate("e2", east, true).Try(t.Context()); !errors.Is(err, ErrTaken) {
			t.Errorf("just after a short run, e2 got %v, want %v", err, ErrTaken)
		}

		nextMinute()
		early := s.candidate("e2", east, true)
		if run, err := early.Try(t.Context()); run != nil || err != nil {
			t.Errorf("before the holder's start, e2 got %v and %v, want it to wait", run, err)
		}
		finish(mustTake(t, s.candidate("e1", east, true)))
		if _, err := early.Try(t.Context()); !errors.Is(err, ErrTaken) {
			t.Errorf("after the holder's start, e2 got %v, want %v", err, ErrTaken)
		}

		nextMinute() // e1 is dead
		run, waited := await(t, s.candidate("e2", east, true))
		if finish(run); waited < Lasts {
			t.Errorf("e2 has waited %s for the holder, want %s", waited, Lasts)
		}

		nextMinute()
		s.active = west
		mustTake(t, s.candidate("w1", west, true))
	})
}

func TestAWrongRequestNamesItsField(t *testing.T) {
	for want, change := range map[string]func(*leasepb.Request){
		`job: "a/b"`:      func(r *leasepb.Request) { r.Job = "a/b" },
		`cell: "shop"`:    func(r *leasepb.Request) { r.Cell = "shop" },
		`address: "e1:1"`: func(r *leasepb.Request) { r.Address = "e1:1" },
		`session: ""`:     func(r *leasepb.Request) { r.Session = "" },
		`instance: ""`:    func(r *leasepb.Request) { r.Instance = "" },
		"version: has 17": func(r *leasepb.Request) { r.Version = make([]byte, 17) },
		"action: 9":       func(r *leasepb.Request) { r.Action = 9 },
	} {
		r := &leasepb.Request{Action: leasepb.Action_ACTION_TAKE, Cell: east, Job: "report", Session: "s", Instance: "e1"}
		change(r)
		if err := Check(r); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
