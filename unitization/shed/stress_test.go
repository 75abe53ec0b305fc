package shed

import (
	"math"
	"testing"
	"time"

	"pentad.dev/pentad/process/suite"
)

func TestMarkedLoadFillsTheSpareCapacityAndHurtsNoUser(t *testing.T) {
	suite.SingleThreaded(t)
	for _, tt := range []struct {
		scene
		// answered is the least percentage of the marked requests that must be answered.
		answered float64
	}{
		{scene{name: "85 % in all", load: 0.3, first: 0.15, marked: 0.55, sudden: true}, 99},
		{scene{name: "a slow rise to 130 %", load: 0.3, first: 0.15, marked: 1}, 85},                  // 91 % fit
		{scene{name: "a jump to 360 %", load: 0.6, first: 0.3, marked: 3, sudden: true}, 12},          // 13.3 % fit
		{scene{name: "few users beside 200 %", load: 0.05, first: 0.04, marked: 2, sudden: true}, 45}, // 47.5 % fit
	} {
		got := simulate(tt.scene, &faults{}, seeds())
		t.Logf("%s: %s; %.1f %% of the marked requests", tt.name, got, got.marked.answeredPercent())
		if err := (promise{tt.scene, 99.9, 99.5, 250 * time.Millisecond}).check(got); err != nil {
			t.Errorf("%s: %v", tt.name, err)
		}
		if got := got.marked.answeredPercent(); got < tt.answered {
			t.Errorf("%s: %.1f %% of the marked requests were answered, want %v %%", tt.name, got, tt.answered)
		}
	}
}

func TestMarkedRequestsThatHangTakeNoPlaceOfARealOne(t *testing.T) {
	h := newHeldGate(10)
	h.drain(t, 0)
	for range 100 {
		h.add("hangs", Stress)
	}
	if r := h.add("real", LeastImportant); r.state != admitted || h.stress.inFlight != defaultInitialLimit {
		t.Errorf("got the state %d beside %d marked requests, want it admitted beside %d", r.state, h.stress.inFlight, defaultInitialLimit)
	}
}

// A small instance needs a second for a window, so users would wait for seconds while cuts only use up the headroom.
func TestTheFirstCutStopsTheGrowthOfMarkedRequests(t *testing.T) {
	s := stress{inFlight: 5}
	s.hasRoom(0, 30)
	s.inFlight++
	for range fewAnswers {
		s.answer(time.Second, &request{importance: MostImportant}, 320*time.Millisecond, math.Log(4))
	}
	if s.hasRoom(time.Second, 30) {
		t.Errorf("got a limit of %.1f at four times the usual latency, want no room beside %d marked requests", s.limit, s.inFlight)
	}
}
