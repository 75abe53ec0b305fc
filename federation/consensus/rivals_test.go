package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestOnlyOneOfTwoCandidatesWhoseRequestsCrossWaits(t *testing.T) {
	const roundTrip = 240 * time.Millisecond
	request := func(id string, term, index uint64) *raft.RequestPreVoteRequest {
		return &raft.RequestPreVoteRequest{RPCHeader: raft.RPCHeader{Addr: []byte(id)}, Term: term, LastLogIndex: index}
	}

	for name, c := range map[string]struct {
		rival *raft.RequestPreVoteRequest
		age   time.Duration
		want  time.Duration
	}{
		"a lower id":       {request("a", 2, 7), roundTrip / 2, 180 * time.Millisecond},
		"a higher id":      {request("c", 2, 7), roundTrip / 2, 0},
		"a newer log":      {request("c", 2, 8), roundTrip / 2, 180 * time.Millisecond},
		"an older log":     {request("a", 2, 6), roundTrip / 2, 0},
		"another term":     {request("a", 1, 7), roundTrip / 2, 0},
		"a failed attempt": {request("a", 2, 7), 2 * roundTrip, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var r rivals
			r.note(c.rival)
			time.Sleep(c.age) // the rival's request ages

			if got := r.yield(request("b", 2, 7), roundTrip); got != c.want {
				t.Errorf("%s: got a wait of %s, want %s", name, got, c.want)
			}
		})
	}
}
