package consensus

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// Raft uses one request and one answer for all heartbeats to a member. If the answer that stands for a late one shared memory with the
// request, the next real answer would make the member the sender of all later heartbeats, and it would refuse them.
func TestAnAnswerAfterALateHeartbeatLeavesTheSenderAlone(t *testing.T) {
	sender := &transport{contacts: newContacts(), backoff: &electionBackoff{base: 8 * time.Millisecond}}
	sender.backoff.doubled.Store(1)
	sender.contacts.answered("n2", 1, 0)
	sender.heartbeats.pending = map[heartbeatKey]*heartbeat{{"n2", 1}: {done: make(chan struct{})}} // it is never answered

	req, resp := &raft.AppendEntriesRequest{RPCHeader: header("n1"), Term: 1}, &raft.AppendEntriesResponse{}
	if err := sender.heartbeat("n2", "n2", req, resp); err != nil || !resp.Success {
		t.Fatalf("the late heartbeat is not reported as answered: %v", err)
	}
	resp.ID, resp.Addr = append(resp.ID[:0], "n2"...), append(resp.Addr[:0], "n2"...) // as raft decodes the next answer
	if string(req.ID) != "n1" || string(req.Addr) != "n1" {
		t.Errorf("the next heartbeat names %q and %q as its sender, want n1", req.ID, req.Addr)
	}
}

func TestALateHeartbeatKeepsTheLeaseDuringATransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sender := &transport{
			contacts:    newContacts(),
			backoff:     &electionBackoff{base: time.Second},
			replicating: func() bool { return true },
		}
		sender.contacts.answered("n2", 1, 0)
		lost := &heartbeat{done: make(chan struct{}), err: errCut}
		sender.heartbeats.pending = map[heartbeatKey]*heartbeat{{"n2", 1}: lost}
		time.AfterFunc(time.Minute, func() { close(lost.done) })

		for _, want := range []error{nil, errCut} {
			time.Sleep(time.Second) // the time between two heartbeats
			if got := sender.heartbeat("n2", "n2", &raft.AppendEntriesRequest{Term: 1}, &raft.AppendEntriesResponse{}); !errors.Is(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		}
	})
}
