//go:build e2e

package mysql_test

import (
	"testing"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/internal/witnesstest"
)

func TestMembersSeeWhoElseAcceptsWrites(t *testing.T) {
	g, order := start(t, 2, 0), open("a", 0)
	g.expectCheck("b", order, fence.CheckPrimary, "Green a accepts writes")

	g.sql("b", "SET GLOBAL read_only = OFF")
	g.expectCheck("a", order, fence.CheckRivals, "Yellow in b accepts writes")
}

func TestAReplicaObservesOtherMembersAtAnyDistance(t *testing.T) {
	g := start(t, 2, 0)
	witnesstest.Run(t, g.Node("b").Database, g.Task("b", open("a", 0)))
}
