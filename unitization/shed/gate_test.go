package shed

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pentad.dev/pentad/process/suite"
)

// heldGate is a gate with a limit of 1 whose place is taken.
type heldGate struct {
	*gate
	running *request
	// decisions describes the calls of decided.
	decisions []string
}

func newHeldGate(maxWaiting int) *heldGate {
	h := &heldGate{}
	h.gate = newGate(1, maxWaiting, faults{}, func(r *request) {
		if r.state == admitted {
			h.running = r
		}
		h.decisions = append(h.decisions, r.method+map[state]string{admitted: " admitted", refused: " refused"}[r.state])
	})
	h.running = h.add("first", 1)
	return h
}

func (h *heldGate) add(name string, importance Importance) *request {
	r := &request{importance: importance, method: name}
	h.arrive(0, r)
	return r
}

// drain finishes all requests at this time, and checks the decisions.
func (h *heldGate) drain(t *testing.T, now time.Duration, want ...string) {
	t.Helper()
	for h.inFlight > 0 {
		h.finish(now, h.running, false)
	}
	if !slices.Equal(h.decisions, want) {
		t.Errorf("got %q, want %q", h.decisions, want)
	}
}

func TestWaitingRequestsGoByImportanceThenByArrival(t *testing.T) {
	h := newHeldGate(10)
	for i, importance := range []Importance{4, 2, 1, 2, 3} {
		h.add(string(rune('a'+i)), importance)
	}
	h.drain(t, 0, "c admitted", "b admitted", "d admitted", "e admitted", "a admitted")
}

func TestARequestIsNotAdmittedAfterItsTime(t *testing.T) {
	h := newHeldGate(10)
	for importance := MostImportant; importance <= LeastImportant; importance++ {
		h.add(importance.String(), importance)
	}
	h.drain(t, 150*time.Millisecond, "1 admitted", "2 admitted", "3 refused", "4 refused")
}

func TestAFullQueueRefusesTheLeastImportantRequest(t *testing.T) {
	h := newHeldGate(2)
	h.add("older", 3)
	h.add("newer", 3)
	if r := h.add("equal", 3); r.state != refused {
		t.Error("a request displaced another of the same importance")
	}
	h.add("important", 1)
	h.drain(t, 0, "newer refused", "important admitted", "older admitted")
}

func TestStressTrafficNeverWaits(t *testing.T) {
	h := newHeldGate(10)
	if r := h.add("full", Stress); r.state != refused {
		t.Error("a full gate did not refuse it at once")
	}
	h.drain(t, 0)
	if r := h.add("empty", Stress); r.state != admitted {
		t.Error("an empty gate did not admit it")
	}
}

func TestAGateKeepsItsInvariantsInAnyOrderOfEvents(t *testing.T) {
	suite.SingleThreaded(t)
	const maxWaiting = 8
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 2))
		g := newGate(1+random.IntN(20), maxWaiting, faults{}, func(*request) {})
		var open []*request
		var now time.Duration
		for step := range 4000 {
			now += time.Duration(math.Exp(random.Float64()*19)) * time.Duration(random.IntN(2)) // from 0 to 0.2 s
			if len(open) == 0 || random.IntN(100) < 52 {
				open = append(open, &request{importance: 1 + Importance(random.IntN(5)), method: fmt.Sprint(random.IntN(3))})
				g.arrive(now, open[len(open)-1])
			} else if r := open[random.IntN(len(open))]; r.state == admitted {
				g.finish(now, r, random.IntN(10) > 0)
			} else if random.IntN(2) == 0 {
				g.leave(now, r)
			} else {
				g.expire(now, r)
			}
			open = slices.DeleteFunc(open, func(r *request) bool { return r.state == refused || r.state == ended })
			count := map[state]int{}
			for _, r := range open {
				count[r.state]++
			}
			limit := g.search.limit
			if count[admitted] != g.inFlight || count[waiting] != g.waiting || g.waiting > maxWaiting || g.waiting > 0 && g.hasRoom() ||
				!(limit >= 1 && limit <= MaxLimit) {
				t.Fatalf("seed %d, step %d: %d in flight and %d waiting at a limit of %v, but the requests say %v",
					seed, step, g.inFlight, g.waiting, limit, count)
			}
		}
	}
}

func TestAFullTableOfMethodsForgetsOnlyUnusedOnes(t *testing.T) {
	m := newMethods()
	for i := range 3 * maxMethods {
		m.compare(0, fmt.Sprint("once ", i), 0, true)
	}
	if got := m.compare(0, "another", 2, false); len(m.known) != maxMethods || got != 2 {
		t.Fatalf("got %d methods and an excess of %v, want %d and 2, as for all unknown methods", len(m.known), got, maxMethods)
	}
	m.compare(forgetAfter/2, "once 0", 0, true)
	m.compare(forgetAfter, "slow", 5, true)
	if got := m.compare(forgetAfter, "slow", 5, true); len(m.known) != 2 || got != 0 {
		t.Errorf("got %d methods and an excess of %v, want 2 and 0", len(m.known), got)
	}
}
