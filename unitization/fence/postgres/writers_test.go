//go:build e2e

package postgres_test

import (
	"testing"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/internal/witnesstest"
)

func TestMembersSeeWhoElseAcceptsWrites(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b", "c").start(t)
	expectNo := func(member, name string) {
		for _, c := range w.Node(member).Database.Inspect(t.Context(), w.Task(member, standing)).Checks {
			if c.Name == name {
				t.Errorf("%s reports %+v", member, c)
			}
		}
	}

	w.expectCheck(w.Task("b", standing), fence.CheckPrimary, fence.Green, "a accepts writes")
	expectNo("a", fence.CheckRivals)

	w.sql("c", "SELECT pg_promote()")
	w.expectCheck(w.Task("a", standing), fence.CheckRivals, fence.Yellow, "in c accepts writes")

	w.halt("a")
	expectNo("b", fence.CheckPrimary)
}

func TestAStandbyObservesOtherMembersAtAnyDistance(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	witnesstest.Run(t, w.Node("b").Database, w.Task("b", standing))
}
