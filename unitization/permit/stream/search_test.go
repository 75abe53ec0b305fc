package stream

import (
	"errors"
	"testing"
	"time"
)

func TestARelayDoesNotWaitForADeadRegionAfterAnElection(t *testing.T) {
	inBubble(t, func(t *testing.T, n *network, a *authority) {
		servers := []string{"near", "dead-1", "dead-2", "far"}
		for _, name := range servers {
			n.root(t, name, a, 0)
		}
		r := n.relay(t, "relay", "s1", nil, servers...)
		g := n.guard(t, "guard", "relay")
		time.Sleep(settled) // the guard gets its first permit

		n.hang("dead-1")
		n.hang("dead-2")
		a.set(func(a *authority) { a.readErr = errors.New("no leader") })
		stays(t, "the guard is open during the election", 2*time.Second, g.open)

		a.set(func(a *authority) { a.readErr = nil })
		eventually(t, "a new permit", 200*time.Millisecond, func() bool { return r.client.Status().Left > 4*time.Second })
		stays(t, "the guard is open after the election", settled, g.open)
	})
}

func TestAPermitOutlastsTheLossOfTheNearestServers(t *testing.T) {
	inBubble(t, func(t *testing.T, n *network, a *authority) {
		servers := []string{"dead-1", "dead-2", "dead-3", "far"}
		for _, name := range servers {
			n.root(t, name, a, 0)
		}
		n.relay(t, "relay", "s1", nil, servers...)
		g := n.guard(t, "guard", "relay")
		time.Sleep(settled) // the guard gets its first permit

		for _, name := range servers[:3] {
			n.hang(name)
		}
		stays(t, "the guard is open", 2*settled, g.open)
	})
}

func TestAGuardFindsTheOnlyRelayWithAPermit(t *testing.T) {
	inBubble(t, func(t *testing.T, n *network, a *authority) {
		n.root(t, "server", a, 0)
		n.relay(t, "empty-1", "s1", nil, "missing")
		n.relay(t, "empty-2", "s2", nil, "missing")
		n.relay(t, "dead", "s3", nil, "server")
		n.relay(t, "good", "s4", nil, "server")
		n.hang("dead")

		g := n.guard(t, "guard", "empty-1", "empty-2", "dead", "good")
		eventually(t, "a permit", 2*time.Second, g.open)
	})
}

func TestAClientConnectsOnlyToTheNearestPeerIfThatAnswers(t *testing.T) {
	inBubble(t, func(t *testing.T, n *network, a *authority) {
		n.root(t, "near", a, 0)
		n.root(t, "far", a, 0)
		n.relay(t, "relay", "s1", nil, "near", "far")
		time.Sleep(time.Minute) // leaves time for an unwanted second connection

		if got := n.dialed(); got != 1 {
			t.Errorf("got %d connections, want 1", got)
		}
	})
}
