package guard

import (
	"slices"
	"testing"
	"time"
)

func TestAWriteOfAnotherProcessMustFitIntoThePermit(t *testing.T) {
	for _, c := range []struct {
		after time.Duration
		keep  bool
		want  Reason
	}{{0, false, ""}, {3800 * time.Millisecond, false, ""}, {3950 * time.Millisecond, false, NoPermit}, {time.Hour, true, ""}} {
		b, m := newBench(t, nil), users(1, nil)
		m.Keep = c.keep
		b.grant(1, m)
		b.clock.pass(c.after)
		if d := b.Admit([]string{"7"}, time.Second); d.Reason != c.want || (b.InFlight() == 1) != (c.want == "") {
			t.Errorf("%+v: got %q, and %d writes in flight", c, d.Reason, b.InFlight())
		}
	}
}

func TestALeaseEndsBeforeThePermit(t *testing.T) {
	b := newBench(t, nil)
	lease := b.NewLease()
	b.grant(1, users(1, nil))
	b.clock.pass(3 * time.Second)
	if shards, _, holds := lease.Renew(); len(shards) != 25 || holds != 1800*time.Millisecond {
		t.Errorf("got %v for %s", shards, holds)
	}
	b.clock.pass(2 * time.Second)
	if shards, stop, holds := lease.Renew(); len(shards) != 0 || len(stop) != 25 || holds != 0 {
		t.Errorf("without a permit: got %v for %s, and %v to stop", shards, holds, stop)
	}
}

func TestAFreezeWaitsForEachLeaseUntilItsReportOrItsEnd(t *testing.T) {
	b := newBench(t, nil)
	b.grant(1, users(1, nil))
	reporting, silent := b.NewLease(), b.NewLease()
	silent.Renew()
	b.clock.pass(time.Second)
	b.grant(1, users(1, nil))
	reporting.Renew()
	reporting.Renew()
	b.grant(2, users(2, frozen))
	_, stop, _ := reporting.Renew()
	b.clock.move(3999*time.Millisecond, time.Hour) // setting the clock ends nothing in the job
	if left := silent.Release(nil); left != 25 {
		t.Fatalf("before its end, the silent lease has %d shards", left)
	}
	b.clock.pass(time.Millisecond)
	silent.Release(nil)
	for _, shard := range stop {
		if closed := b.closed(); len(closed) > 0 {
			t.Fatalf("closed %v before shard %d has stopped", closed, shard)
		}
		reporting.Release(map[int]bool{shard: true})
	}
	if closed := b.closed(); !slices.Equal(closed, []uint64{2}) {
		t.Errorf("closed %v, want the freeze", closed)
	}
}
