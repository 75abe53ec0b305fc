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
	if r.note("first", fence.Sightings{"a": true}) == nil {
		t.Error("an open member must stop the switchover")
	}
	if err := r.note("second", nil); err != nil {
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
