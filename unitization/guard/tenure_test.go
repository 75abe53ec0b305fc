package guard

import (
	"testing"
	"time"
)

func TestATenureDescribesTheCell(t *testing.T) {
	b := newBench(t, nil)
	tenure := b.NewTenure()
	expect := func(when string, want Standing) {
		t.Helper()
		if got := tenure.Renew(); got != want {
			t.Errorf("%s: got %+v, want %+v", when, got, want)
		}
	}

	expect("without a map", Standing{})
	b.grant(1, users(1, nil))
	expect("with a permit", Standing{Known: true, Active: true, Left: 5 * time.Second})
	b.clock.pass(5 * time.Second)
	expect("at the permit's end", Standing{Known: true, Expired: true})

	keep := users(1, nil)
	keep.Keep = true
	b.grant(2, keep)
	b.clock.pass(6 * time.Second)
	expect("with Keep", Standing{Known: true, Active: true, Keep: true, Left: -time.Second})

	b.grant(3, users(2, frozen))
	expect("in a freeze", Standing{Known: true, Frozen: true})
	b.grant(4, users(3, moved))
	expect("after the move", Standing{Known: true})
	if b.TakesWrites(ownCell) || !b.TakesWrites("rz01.sh-a") {
		t.Error("after the move, only the new cell should take writes")
	}
}

func TestAFreezeOfTheLastShardsWaitsForTheEndOfATenure(t *testing.T) {
	b := newBench(t, nil)
	b.grant(1, users(1, nil))
	tenure := b.NewTenure()
	tenure.Renew()
	tenure.Renew()

	b.grant(2, users(2, frozen))
	tenure.Renew()
	if closed := b.closed(); len(closed) != 0 {
		t.Errorf("acknowledged %v while the program runs", closed)
	}

	tenure.Release()
	if closed := b.closed(); len(closed) != 1 {
		t.Errorf("acknowledged %v, want the freeze", closed)
	}
}

func TestAFreezeOfOtherShardsWaitsOnlyForARenewal(t *testing.T) {
	b := newBench(t, nil)
	before, after := users(1, nil), users(2, frozen)
	before.Ranges[1].Cells, after.Ranges[1].Cells = []string{ownCell}, []string{ownCell}
	b.grant(1, before)
	tenure := b.NewTenure()
	tenure.Renew()

	b.grant(2, after)
	if got := tenure.Renew(); !got.Active || len(b.closed()) != 1 {
		t.Errorf("got %+v and acknowledged %v, want an active cell and the freeze", got, b.closed())
	}
}
