package stores

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

func afterMs(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }

// tracedMove is a move from a to b that freezes at the start, and is done after 500 ms.
func tracedMove(mode v1alpha1.SwitchoverMode) Move {
	m := done("ab", mode, "a", "b", 0)
	m.Status.History = nil

	phases := []v1alpha1.SwitchoverPhase{
		v1alpha1.PhaseFrozen, v1alpha1.PhaseFencing, v1alpha1.PhaseCatchingUp, v1alpha1.PhaseCaughtUp,
		v1alpha1.PhaseCommitted, v1alpha1.PhasePromoted, v1alpha1.PhaseOpened, v1alpha1.PhaseDone,
	}
	for i, ms := range []int{0, 20, 200, 240, 250, 300, 300, 500} {
		m.Status.History = append(m.Status.History, v1alpha1.PhaseTime{Phase: phases[i], Time: metav1.NewMicroTime(afterMs(ms))})
	}
	return m
}

// timed returns a step whose signature takes 2 ms.
func timed(action string, received, ended int) *modelpb.StoreStep {
	return &modelpb.StoreStep{
		Action:         action,
		ReceivedUnixUs: afterMs(received).UnixMicro(),
		SigningUs:      2000,
		TookUs:         uint64(ended-received-2) * 1000,
	}
}

func did(center string, steps ...*modelpb.StoreStep) edit {
	move := part("ab", 0)
	move.Steps = steps
	return reports(center, move)
}

// targetSteps are the steps of b, by a clock that is ahead.
func targetSteps(ahead int) edit {
	return did("b", timed("Fence", ahead+30, ahead+90), timed("CatchUp", ahead+210, ahead+230),
		timed("Promote", ahead+260, ahead+290), timed("Open", ahead+310, ahead+480))
}

func describeSpans(spans []answers.StoreSpan) string {
	var b strings.Builder
	for _, s := range spans {
		line := fmt.Sprintf("%d-%d %s %s %s", s.Start.Milliseconds(), (s.Start + s.Took).Milliseconds(), s.Process, s.Member, s.Does)
		if s.Beside {
			line += " (beside)"
		}
		fmt.Fprintln(&b, strings.Join(strings.Fields(line), " "))
	}
	return b.String()
}

func TestAWaterfallFollowsAMoveThroughAllProcesses(t *testing.T) {
	const want = `0-20 servers wait until the guards have stopped their writes
20-30 servers commit the order Fence, and send it to a
30-32 agent a gets a server's signature
32-190 keeper a Fence
32-90 keeper b Fence (beside)
190-200 servers get the report
200-210 servers commit the order CatchUp, and send it to b
210-212 agent b gets a server's signature
212-230 keeper b CatchUp
230-240 servers get the report
240-250 servers record that the target has caught up
250-260 servers commit the order Promote, and send it to b
260-262 agent b gets a server's signature
262-290 keeper b Promote
290-300 servers get the report
300-310 servers commit the order Open, and send it to b
310-312 agent b gets a server's signature
312-480 keeper b Open
262-600 keeper a Follow (beside)
`
	e := evidence(did("a", timed("Fence", 30, 190), timed("Follow", 260, 600)), targetSteps(0))

	if got := describeSpans(Waterfall(e, tracedMove(v1alpha1.SwitchoverPlanned))); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestADisasterDoesNotWaitForTheFenceOfAnOldPrimaryThatReturnsLater(t *testing.T) {
	m := tracedMove(v1alpha1.SwitchoverDisaster)
	m.Status.WaitedOut = true

	got := describeSpans(Waterfall(evidence(did("a", timed("Fence", 400, 450)), targetSteps(0)), m))
	rows := []string{"32-90 keeper b Fence\n", "keeper a Fence (beside)", "90-200 servers get the report, and wait until the old"}
	for _, want := range rows {
		if !strings.Contains(got, want) {
			t.Errorf("got\n%swant %q in it", got, want)
		}
	}
}

func TestThereIsNoWaterfallAfterTheAgentOfTheNewPrimaryHasRestarted(t *testing.T) {
	e := evidence(did("a", timed("Fence", 30, 190)), did("b", timed("Open", 60_000, 60_010)))

	if got := Waterfall(e, tracedMove(v1alpha1.SwitchoverPlanned)); got != nil {
		t.Errorf("got\n%swant nothing", describeSpans(got))
	}
}

func TestTheAwaitedSpansHaveNoGapWhateverTheClocks(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		a, b := random.IntN(1000)-500, random.IntN(1000)-500
		spans := Waterfall(evidence(did("a", timed("Fence", a+30, a+190)), targetSteps(b)), tracedMove(v1alpha1.SwitchoverPlanned))

		var end time.Duration
		for _, s := range spans {
			if !s.Beside && s.Start != end || s.Took <= 0 {
				t.Fatalf("with clocks %d and %d ms ahead, got\n%s", a, b, describeSpans(spans))
			}
			if !s.Beside {
				end += s.Took
			}
		}

		if end < 470*time.Millisecond || end > 500*time.Millisecond {
			t.Fatalf("with clocks %d and %d ms ahead, the store opens after %s, want 470 to 500 ms", a, b, end)
		}
	}
}
