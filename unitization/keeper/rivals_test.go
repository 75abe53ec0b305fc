package keeper

import (
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

func TestADisasterDoesNotCatchUpBesideAnotherWriter(t *testing.T) {
	onMachine(t, "b", func(w *machine) { w.others = fence.Sightings{"a": true} }, func(s scene) {
		s.obeys(standing, fence2)
		s.fails(catchUp2, "the database in a still accepts writes")
		s.wantCheck(fence.CheckOrder, fence.Red, "stop that database")

		s.with(func() { s.others = nil })
		s.fails(catchUp2, "doesn't answer now")

		s.with(func() { s.others = fence.Sightings{"a": false} })
		s.obeys(catchUp2, promote2, open2)
		s.wantOpen(true)
	})
}

func TestAShortStallDoesNotHideAWriterThatWasSeenDuringTheFence(t *testing.T) {
	onMachine(t, "b", func(w *machine) { w.others = fence.Sightings{"a": true} }, func(s scene) {
		s.obeys(standing, fence2)
		time.Sleep(inspectEvery) // the permits end, in virtual time

		s.with(func() { s.others, s.stalled = nil, true })
		s.fails(catchUp2, "accepted writes a moment ago")

		time.Sleep(sightingLasts) // the machine has really died
		s.obeys(catchUp2)
	})
}

func TestAPrimaryThatItsPermitHasHaltedBehindAProxyDelaysNoDisaster(t *testing.T) {
	var r rivals
	now := time.Now()

	r.note("uid", fence.Sightings{"a": true}, sighting{at: now})
	if err := r.judge("uid", nil, now, now.Add(time.Millisecond)); err != nil {
		t.Error(err)
	}
}

func TestBreakGlassCatchesUpBesideAnotherWriter(t *testing.T) {
	onMachine(t, "b", func(w *machine) { w.others = fence.Sightings{"a": true} }, func(s scene) {
		s.obeys(standing, fence2)

		task := s.task(catchUp2)
		task.BreakGlass = true
		if _, err := s.keeper.member.Carry(s.t.Context(), task); err != nil {
			s.t.Fatal(err)
		}
	})
}

func TestANewDisasterDoesNotWaitForAMemberThatAnEarlierOneSawOpen(t *testing.T) {
	var r rivals
	if r.judge("first", fence.Sightings{"a": true}, time.Now(), time.Now()) == nil {
		t.Error("an open member must stop the switchover")
	}
	if err := r.judge("second", nil, time.Now(), time.Now()); err != nil {
		t.Error(err)
	}
}

func TestTheSearchForWritersWaitsLongerBehindASlowLink(t *testing.T) {
	for inspection, want := range map[time.Duration]time.Duration{0: leastPatience, time.Second: time.Second, time.Minute: mostPatience} {
		if got := (&rivals{inspection: inspection}).patience(); got != want {
			t.Errorf("after an inspection of %s: got %s, want %s", inspection, got, want)
		}
	}
}
