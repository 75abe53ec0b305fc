package keeper

import (
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

// The drivers for Patroni and etcd can compare the logs only when the new primary is open.
func TestAProofCountsUntilTheMemberHasFollowedAnOpenPrimary(t *testing.T) {
	for _, elects := range []bool{false, true} {
		c := core{self: "a", elects: elects}
		c.adopt(true)
		for _, o := range []fence.Order{standing, fence2, promote2, open2} {
			c.task = &fence.Task{Order: o, Self: "a"}
			for _, call := range c.begin(nil).calls {
				c.called(*c.task, call, call == fence.Open)
			}
			if _, got := c.nothingLost(fence.Loss{}); got != (o != open2) {
				t.Errorf("elects %t, after %s: a proof counts: %t", elects, marked(o), got)
			}
		}
	}
}
