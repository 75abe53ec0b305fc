package serve

import (
	"maps"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Streams share sets of names and resources, but each has its own lists of what is due, unanswered or refused: its backlog. It is short
// while a client accepts its responses. Otherwise it may be as long as the subscription, in each of thousands of streams.

const (
	// identityBacklog limits the memory for the backlogs of an identity, in bytes. The first freeBacklog bytes of a stream don't count.
	identityBacklog, freeBacklog = 256 << 20, 32 << 10
	// entryCost is about the memory for a name in a map or in a response that waits in gRPC, and pointerCost for one in a list.
	entryCost, pointerCost = 64, 8
)

// backlog is the part of a session that accounts for its backlog.
type backlog struct {
	// charged is what the budget contains for the stream.
	charged int
	// requested is the size of the requests since nothing was due. Due names may be texts from them.
	requested int
}

// flightCost returns the memory that an unanswered response keeps. No other stream may need its answers for missing names.
func flightCost(list []*resource) int {
	cost := entryCost * len(list)
	for _, res := range list {
		if res.missing {
			cost += absentCost + res.size
		}
	}
	return cost
}

// chargeBacklog updates the stream's part of the budget.
func (s *core) chargeBacklog() {
	size, due := 0, 0
	if d := s.inbox.demand; d != nil {
		size = d.unknown + entryCost*len(d.markers)
	}
	for _, sub := range s.order {
		sub.shrink()
		due += len(sub.due) + len(sub.changed) + len(sub.held)
		size += entryCost * len(sub.denied)
		for _, f := range sub.flight {
			size += f.cost
		}
		if sub.set != nil { // wildcard streams share their lists
			size += pointerCost * max(len(sub.sent), len(sub.accepted))
		}
	}
	s.backlog.requested = min(s.backlog.requested, due*maxText)
	s.setBacklog(max(0, size+entryCost*due+s.backlog.requested-freeBacklog))
}

// shrink replaces the map of due names when it has lost most of them, because maps keep their memory.
func (sub *subscription) shrink() {
	if sub.mostDue = max(sub.mostDue, len(sub.due)); sub.mostDue > 8+2*len(sub.due) {
		sub.due, sub.mostDue = maps.Collect(maps.All(sub.due)), len(sub.due)
	}
}

func (s *core) setBacklog(bytes int) {
	if bytes != s.backlog.charged {
		s.budget.backlog.Add(int64(bytes - s.backlog.charged))
		s.backlog.charged = bytes
	}
}

// checkBacklog is called after a request that is more than an answer. It returns an error if the stream adds to backlogs that are too
// long. Changes end no stream: they make the backlogs of all replicas grow at once, but only for a moment.
func (s *core) checkBacklog(requestSize int) error {
	s.backlog.requested += requestSize
	s.chargeBacklog()
	if all := s.budget.backlog.Load(); s.backlog.charged > 0 && all > s.budget.maxBacklog {
		return status.Errorf(codes.ResourceExhausted, "the responses that streams of this identity have not accepted take %d bytes here, "+
			"at most %d: try again, and look for streams that don't answer with `pentad relay clients`", all, s.budget.maxBacklog)
	}
	return nil
}
