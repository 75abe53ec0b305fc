package keeper

import (
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

func TestADisasterDoesNotCatchUpBesideAnotherWriter(t *testing.T) {
	onMachine(t, "b", func(w *machine) { w.rival = "a" }, func(s scene) {
		s.obeys(standing, fence2)
		s.fails(catchUp2, "the database in a still accepts writes")
		s.wantCheck(fence.CheckOrder, fence.Red, "stop that database")

		s.with(func() { s.rival = "" })
		s.obeys(catchUp2, promote2, open2)
		s.wantOpen(true)
	})
}

func TestBreakGlassCatchesUpBesideAnotherWriter(t *testing.T) {
	onMachine(t, "b", func(w *machine) { w.rival = "a" }, func(s scene) {
		s.obeys(standing, fence2)

		task := s.task(catchUp2)
		task.BreakGlass = true
		if _, err := s.keeper.member.Carry(s.t.Context(), task); err != nil {
			s.t.Fatal(err)
		}
	})
}
