package feed

import (
	"errors"
	"fmt"
	"slices"

	"pentad.dev/pentad/federation/feed/feedpb"
)

// errMalformed means that a message violates the protocol.
var errMalformed = errors.New("malformed message")

// sender is the sending half of a stream. It only holds state and does no I/O. Its owner calls handle, tick and next
// under one lock. It remembers nothing about readers after the stream ends (rule 11).
type sender struct {
	set    *Set
	inbox  *inbox
	broken breakage
	// offers reports whether the reader may have the feed.
	offers func(*Log) bool
	// withhold returns what the reader doesn't get of a feed that it opens with a filter. It may be nil.
	withhold func(ID, Filter) Withheld
	// plausible reports whether a position that a reader states can be true (rule 5). If it is nil, every position is
	// accepted.
	plausible func(Position) bool
	// acked is called for each acknowledgement. It may be nil.
	acked func(ID, *feedpb.Ack)
	// refused is called for each feed that the receiver doesn't accept. It may be nil.
	refused func(ID, string)
	// noticed is called with each message from the receiver to the feed's operator. It may be nil.
	noticed func(ID, string)

	subs      map[uint64]*outgoing
	feeds     map[ID]*offered
	ready     []*outgoing // sub-streams that send one frame each in turn
	control   []*feedpb.SenderMessage
	announce  []ID            // feeds to be announced now
	remembers map[ID]Position // used only by a broken rule
	// unsealed holds the sub-streams with a filter whose seal is due. scans is the number of records that may still
	// be scanned for seals.
	unsealed []*outgoing
	scans    int
}

// outgoing is the sender's state of a sub-stream.
type outgoing struct {
	stream     uint64
	log        *Log
	filter     Filter
	withheld   Withheld
	cursor     Position
	again      bool    // whether the reader requested the whole set
	digests    digests // what the reader has, for the first batch only (rule 15)
	generation uint64
	// mark is the last of the writer's marks that was forwarded. At first it is the one from before the stream (rule
	// 20).
	mark   Position
	batch  *outBatch
	verify bool    // whether a heartbeat is due because the content was repaired
	proven version // with a filter: the state whose seal was sent last
	due    bool    // whether it is in unsealed
	sent   uint64  // the number of sent frames
	taken  uint64  // the number of frames that the receiver has processed
	queued bool
	spoke  bool // whether anything was sent since the last tick
	closed bool
	floor  Position // the floor when the stream opened; used only by a broken rule
}

// outBatch is a batch with fixed content (rule 7), of which a part may have been sent.
type outBatch struct {
	Batch
	sealed   bool
	seal     Seal
	kept     digests
	label    string
	liveness liveness
	next     int
}

func newSender(set *Set, in *inbox, offers func(*Log) bool) *sender {
	s := &sender{
		set: set, inbox: in, broken: set.opts.broken, offers: offers,
		subs: map[uint64]*outgoing{}, feeds: map[ID]*offered{}, remembers: map[ID]Position{},
	}
	for _, id := range set.IDs() {
		s.feedChanged(id, homed)
	}
	return s
}

// handle processes a message from the receiver. An error ends the stream.
func (s *sender) handle(m *feedpb.ReceiverMessage) error {
	if n := len(s.control); n > mostWaiting {
		return fmt.Errorf("%w: %d earlier answers are still waiting to be read", errMalformed, n)
	}
	switch m := m.GetMessage().(type) {
	case *feedpb.ReceiverMessage_Open:
		return s.open(m.Open)
	case *feedpb.ReceiverMessage_Ack:
		return s.ack(m.Ack)
	case *feedpb.ReceiverMessage_Close:
		if o := s.subs[m.Close.GetStream()]; o != nil {
			s.drop(o)
		}
	case *feedpb.ReceiverMessage_Refused:
		if s.refused != nil && s.feeds[ID(m.Refused.GetFeed())] != nil {
			s.refused(ID(m.Refused.GetFeed()), m.Refused.GetReason())
		}
	case *feedpb.ReceiverMessage_Notice:
		if s.noticed != nil {
			s.noticed(ID(m.Notice.GetFeed()), m.Notice.GetText())
		}
	}
	return nil
}

func (s *sender) open(m *feedpb.Open) error {
	id, stream := ID(m.GetFeed()), m.GetStream()
	if s.subs[stream] != nil {
		return fmt.Errorf("%w: open feed %s: sub-stream %d is already open", errMalformed, id, stream)
	}
	theirs, err := digestsFrom(m.GetDigests(), m.GetBuckets())
	if err != nil {
		return fmt.Errorf("open feed %s: %w", id, err)
	}
	l, ok := s.set.Get(id)
	if !ok || !s.offers(l) {
		s.close(stream, feedpb.Reason_REASON_ABSENT, "")
		return nil
	}
	s.superseded(id, l)
	f := s.feed(id, l)
	if len(f.subs) > 0 {
		return fmt.Errorf("%w: open feed %s: it is already open as sub-stream %d", errMalformed, id, f.subs[0].stream)
	}
	o := &outgoing{
		stream: stream, log: l, filter: filterOf(m.GetFilter()), cursor: positionOf(m.GetHeld()), again: m.GetAgain(),
		digests: theirs,
	}
	if s.withhold != nil {
		o.withheld = s.withhold(id, o.filter)
	}
	l.mu.RLock()
	o.mark, o.generation, o.floor = l.mark, l.generation, l.floor
	l.mu.RUnlock()
	if s.broken.has(freshCached) {
		o.mark = Position{}
	}
	if p, ok := s.remembers[id]; ok && s.broken.has(senderRemembers) {
		o.cursor = p
	}
	s.subs[stream] = o
	f.subs = append(f.subs, o)
	s.raiseHighest(l, o.cursor, positionOf(m.GetHighest()))
	if s.acked != nil {
		s.acked(id, &feedpb.Ack{Held: m.GetHeld(), Highest: m.GetHighest()})
	}
	s.queue(o)
	return nil
}

func (s *sender) ack(m *feedpb.Ack) error {
	o := s.subs[m.GetStream()]
	if o == nil {
		return nil // the sub-stream was closed meanwhile
	}
	if m.GetFrames() > o.sent {
		return fmt.Errorf("%w: acknowledgement of frame %d, but only %d were sent", errMalformed, m.GetFrames(), o.sent)
	}
	o.taken = max(o.taken, m.GetFrames())
	if !s.broken.has(highestAtOpenOnly) {
		s.raiseHighest(o.log, positionOf(m.GetHeld()), positionOf(m.GetHighest()))
	}
	if s.acked != nil {
		s.acked(o.log.id, m)
	}
	s.queue(o)
	return nil
}

// raiseHighest stores the positions that a reader states (rule 4).
func (s *sender) raiseHighest(l *Log, held, highest Position) {
	if highest.Before(held) {
		highest = held
	}
	if s.plausible == nil || l.id == IntentID || s.plausible(highest) {
		l.raiseHighest(highest)
	}
}

// tick sends signs of life: a heartbeat for each sub-stream that has sent nothing since the last tick, and the
// announcements that could wait. The owner calls it once per heartbeat.
func (s *sender) tick() {
	for id, f := range s.feeds {
		if f.due && !f.queued {
			f.queued = true
			s.announce = append(s.announce, id)
		}
	}
	slices.Sort(s.announce)
	s.scans = min(s.scans+scansATick, scansATick)
	var beats []*feedpb.Progress
	for _, o := range s.sorted() {
		if p := s.progress(o, true); p != nil {
			beats = append(beats, p)
		}
		o.spoke = false
	}
	for s.scans > 0 && len(s.unsealed) > 0 {
		o := s.unsealed[0]
		s.unsealed, o.due = s.unsealed[1:], false
		if p := s.proof(o); p != nil {
			beats = append(beats, p)
		}
	}
	s.control = append(s.control, progressesOf(beats)...)
	if len(s.control) == 0 {
		s.control = append(s.control, &feedpb.SenderMessage{})
	}
}

// sorted returns the sub-streams in a fixed order, which makes tests repeatable.
func (s *sender) sorted() []*outgoing {
	subs := make([]*outgoing, 0, len(s.subs))
	for _, o := range s.subs {
		subs = append(subs, o)
	}
	slices.SortFunc(subs, func(a, b *outgoing) int { return int(a.stream) - int(b.stream) })
	return subs
}

// next returns the next message to send, or nil.
func (s *sender) next() *feedpb.SenderMessage {
	s.inbox.take(s.feedChanged)
	if len(s.control) > 0 {
		m := s.control[0]
		s.control = s.control[1:]
		return m
	}
	if len(s.announce) > 0 {
		return s.announcements()
	}
	return s.data()
}

// data returns the next frame. If the writers' marks have caused heartbeats, it returns these in one message.
func (s *sender) data() *feedpb.SenderMessage {
	var beats []*feedpb.Progress
	for len(s.ready) > 0 && len(beats) < mostBeats {
		o := s.ready[0]
		s.ready[0] = nil
		s.ready = s.ready[1:]
		o.queued = false
		f, p := s.produce(o)
		o.spoke = o.spoke || f != nil || p != nil
		if p != nil {
			beats = append(beats, p)
		}
		if f != nil {
			s.queue(o) // behind the other sub-streams
			s.control = append(s.control, progressesOf(beats)...)
			return &feedpb.SenderMessage{Message: &feedpb.SenderMessage_Frame{Frame: f}}
		}
	}
	s.control = append(s.control, progressesOf(beats)...)
	if len(s.control) == 0 {
		return nil
	}
	m := s.control[0]
	s.control = s.control[1:]
	return m
}

// mostBeats is the largest number of heartbeats in one message.
const mostBeats = 1000

func progressesOf(beats []*feedpb.Progress) (ms []*feedpb.SenderMessage) {
	for part := range slices.Chunk(beats, mostBeats) {
		ms = append(ms, &feedpb.SenderMessage{Message: &feedpb.SenderMessage_Progresses{
			Progresses: &feedpb.Progresses{Progresses: part},
		}})
	}
	return ms
}

func (s *sender) queue(o *outgoing) {
	if !o.queued && !o.closed {
		o.queued = true
		s.ready = append(s.ready, o)
	}
}

// close ends a sub-stream from the sender's side.
func (s *sender) close(stream uint64, reason feedpb.Reason, detail string) {
	if o := s.subs[stream]; o != nil {
		s.drop(o)
	}
	s.control = append(s.control, &feedpb.SenderMessage{Message: &feedpb.SenderMessage_Closed{
		Closed: &feedpb.Closed{Stream: stream, Reason: reason, Detail: detail},
	}})
}

func (s *sender) drop(o *outgoing) {
	o.closed, o.batch = true, nil
	delete(s.subs, o.stream)
	if f := s.feeds[o.log.id]; f != nil {
		if i := slices.Index(f.subs, o); i >= 0 {
			f.subs = slices.Delete(f.subs, i, i+1)
		}
	}
}
