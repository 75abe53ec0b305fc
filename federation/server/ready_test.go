package server

import (
	"fmt"
	"strings"
	"testing"
)

func TestAServerThatKnowsTheLeaderButCannotReadIsNotReady(t *testing.T) {
	t.Parallel()
	e := newEstate(t, 3)
	for _, s := range e.servers {
		comes(t, "ready", s.ready)
	}
	for _, s := range e.servers {
		s.grpc.Stop() // Raft has its own port, and goes on
	}
	comes(t, "a follower says why it is not ready", func() error {
		if got := fmt.Sprint(e.servers[0].ready(), e.servers[1].ready()); !strings.Contains(got, "the leader confirms no read") {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
}
