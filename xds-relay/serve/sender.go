package serve

import (
	"sync"
	"time"
)

// sender sends the responses of all streams of one connection, in a goroutine that exists only while there is work. So gRPC writes
// many responses with one system call, and a connection with many streams gets no more turns than one with a single stream.
type sender struct {
	running *sync.WaitGroup

	mu      sync.Mutex
	streams int
	queue   []*stream
	busy    bool
}

// attach changes the number of the sender's streams, and returns it.
func (s *sender) attach(streams int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.streams += streams
	return s.streams
}

func (s *sender) enqueue(st *stream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.streams == 0 { // the server may have stopped
		return
	}
	if s.queue = append(s.queue, st); !s.busy {
		s.busy = true
		s.running.Go(s.run)
	}
}

func (s *sender) run() {
	for {
		s.mu.Lock()
		batch := s.queue
		s.queue, s.busy = nil, len(batch) > 0
		s.mu.Unlock()
		if len(batch) == 0 {
			return
		}
		for _, st := range batch {
			st.flush()
		}
	}
}

// claim records that responses may be due. If it returns true, the caller must flush or enqueue the stream. Otherwise a flush is
// under way, and another will follow it.
func (st *stream) claim() bool { return st.claims.Add(1) == 1 }

// wake makes the stream send what is due. It doesn't block.
func (st *stream) wake() {
	if st.claim() {
		st.sender.enqueue(st)
	}
}

// flush sends everything that is due, without waiting for the client.
func (st *stream) flush() {
	claims := st.claims.Load()
	out, mayBlock, err := st.due()
	if mayBlock {
		st.server.running.Go(func() { st.send(out, claims, err) })
	} else {
		st.send(out, claims, err)
	}
}

// due returns the responses that are due. gRPC takes one message without blocking if the client has read all earlier ones, as its
// answers show. A client that answers without reading delays only the streams of its own connection.
func (st *stream) due() (out []*response, mayBlock bool, err error) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.core == nil {
		return nil, false, nil
	}
	out, again, err := st.core.respond(time.Now())
	for _, o := range st.core.oversized {
		st.server.tooLarge(st, o)
	}
	for _, m := range st.core.missed {
		st.server.tookBack(st, m)
	}
	st.core.oversized, st.core.missed = nil, nil
	st.core.chargeBacklog()
	st.wakeAt(again)
	unanswered := 0
	for _, sub := range st.core.order {
		unanswered += len(sub.flight)
	}
	return out, len(out) > 0 && unanswered > 1, err
}

// wakeAt replaces the stream's timer. Zero means never. The caller holds the stream's lock.
func (st *stream) wakeAt(t time.Time) {
	if st.timer != nil {
		st.timer.Stop()
		st.timer = nil
	}
	if !t.IsZero() {
		st.timer = time.AfterFunc(max(time.Until(t), time.Millisecond), st.wake)
	}
}

// send completes a flush, and ends the stream if failure is set. While a slow client blocks it, changes collect in the inbox.
func (st *stream) send(out []*response, claims int64, failure error) {
	for _, r := range out {
		if err := st.grpc.SendMsg(r); err != nil {
			failure = err
			break
		}
		st.server.metrics.pushed(r)
	}
	if failure != nil {
		st.end(failure)
	} else if st.claims.Add(-claims) > 0 {
		st.sender.enqueue(st)
	}
}
