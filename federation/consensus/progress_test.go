package consensus

import (
	"errors"
	"testing"
	"time"
)

// dropEntries lets only messages without entries reach these members.
func (c *cluster) dropEntries(members ...*member) {
	c.links.set(func(_, to string, req any, _ bool) error {
		for _, m := range members {
			if m.id == to && hasEntries(req) {
				return errCut
			}
		}
		return nil
	})
}

func TestVotersThatAnswerOnlyHeartbeatsAreBehind(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	leader, _ := c.put("k", "first")

	c.dropEntries(c.members...)
	_, _, _ = leader.node.Propose(timeout(t, time.Second), command{"k", "second"}.encode()) // can't be committed
	voters := func(are func(MemberStatus) bool) (count int) {
		for _, node := range c.nodes() {
			for _, m := range node.Members() {
				if are(m) {
					count++
				}
			}
		}
		return count
	}
	eventually(t, "two voters are behind", func() bool {
		return voters(func(m MemberStatus) bool { return m.Lag > 0 && m.Delay > time.Second }) == 2
	})

	c.links.set(nil)
	eventually(t, "all voters have caught up", func() bool {
		return voters(func(m MemberStatus) bool { return m.Match > 0 && m.Lag == 0 && m.Delay == 0 }) == 3
	})
}

func TestAReplicaThatReceivesNoEntriesIsNotPromoted(t *testing.T) {
	t.Parallel()
	c := newClusterOf(t, 2, 1, nil)
	leader, replica := c.leader(), c.members[1]
	if err := leader.node.AddReplica(timeout(t, limit), Member{ID: replica.id, Address: replica.address}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the replica follows", func() bool { return c.seen(replica).Match > 0 })

	c.dropEntries(replica)
	c.put("k", "v")
	eventually(t, "the replica is late", func() bool { return c.seen(replica).Delay > leader.node.cfg.RPCTimeout })

	if err := leader.node.Promote(timeout(t, 5*time.Second), replica.id); !errors.Is(err, ErrLagging) {
		t.Errorf("got %v, want ErrLagging", err)
	}
}
