package ledger

import (
	"context"
	"fmt"
	"testing"
	"time"

	"pentad.dev/pentad/dev/sample/ledger/ledgerpb"
	"pentad.dev/pentad/unitization/fence"
)

func (e *estate) measured(name string) []fence.Move {
	moves, _ := e.members[name].driver.Measure(context.Background(), fence.Request{Store: simStore, Member: name})
	return moves
}

// submit gives n writes to a primary, without waiting for their outcome.
func (e *estate) submit(name string, n int) {
	add := func(c *core) {
		w := &ledgerpb.Write{Id: fmt.Sprint(name, c.last()), Since: everyEpoch}
		c.append([]write{{w, func(result) {}}})
	}

	for range n {
		eventually(e.t, "an open primary", func() (accepted bool) {
			check(e.t, e.members[name].member.do(func(c *core) {
				before := c.last()
				add(c)
				accepted = c.last() > before
			}))
			return accepted
		})
	}
}

func TestAnOldPrimaryCountsTheAcknowledgedWritesThatItLoses(t *testing.T) {
	for asynchronous, want := range map[bool]uint64{false: 0, true: 3} {
		t.Run(fmt.Sprint("asynchronous=", asynchronous), func(t *testing.T) {
			e := newEstate(t)
			old := e.members["hz"].member
			eventually(t, "the first primary", func() bool { return old.State().GetAccepting() })

			e.cut("hz", true)
			check(t, old.do(func(c *core) { c.asynchronous = asynchronous }))
			e.submit("hz", 3)
			e.kill("hz")
			e.move("sh", "sh", "sz")

			e.start("hz")
			if got := e.measured("hz"); len(got) > 0 {
				t.Fatalf("got %+v before the member could compare its log", got)
			}

			e.cut("hz", false)
			eventually(t, "a comparison", func() bool { return len(e.measured("hz")) > 0 })
			e.kill("hz")
			e.start("hz")
			eventually(t, "the same report after a restart", func() bool { return len(e.measured("hz")) == 1 })

			got := e.measured("hz")[0].Loss
			if got.Transactions != want || !got.Compared || got.Uncounted != "" || got.First.IsZero() != (want == 0) {
				t.Errorf("got %+v, want %d lost writes", got, want)
			}
			if got := e.measured("sz"); len(got) > 0 {
				t.Errorf("got %+v from a member that was never the primary", got)
			}
		})
	}
}

func TestAPauseLastsFromTheLastWriteUntilThePermit(t *testing.T) {
	e := newEstate(t)
	e.submit("hz", 1)
	e.obey("hz", fence.Fence, 11, fence.Position{})
	fenced := time.Now()

	order := fence.Request{Store: simStore, Member: "hz", Token: 12, Switchover: "u"}
	_, err := e.members["hz"].driver.Unfence(t.Context(), order)
	check(t, err)

	permitted := time.Now()
	e.permit("hz", order.Token)
	eventually(t, "a pause", func() bool { return len(e.measured("hz")) == 1 })

	got := e.measured("hz")[0]
	if got.UID != "u" || got.Pause.LastCommit.After(fenced) || got.Pause.Opened.Before(permitted) {
		t.Errorf("got %+v for %q, want it to include %s to %s", got.Pause, got.UID, fenced, permitted)
	}
}
