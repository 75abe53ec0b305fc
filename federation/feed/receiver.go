package feed

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"pentad.dev/pentad/federation/feed/feedpb"
	"pentad.dev/pentad/process/backoff"
)

// receiver is the receiving half of a stream. It only holds state and does no I/O. Its owner calls open, shut, handle
// and next under one lock. The staged frames belong to the stream, and are dropped with it (rule 8).
type receiver struct {
	mu        sync.Mutex // locked by the owner, except where a method says so
	set       *Set
	inbox     *inbox
	broken    breakage
	tamper    tamper
	now       func() time.Duration
	jitter    func() float64 // returns a random number from 0 to 1
	validator Validator
	// refuses returns an error if a feed must not be accepted at a position: because of rule 5, or because the sender
	// may not write it. If refuses is nil, all feeds are accepted.
	refuses func(ID, Position) error
	// fromWriter is true on the writer's own stream. Such a stream keeps the filter of the existing copy. Its seals
	// count when those of other streams differ.
	fromWriter bool
	// report is called with what an operator should know. It may be nil.
	report func(ID, string, error)
	count  *counters

	last  uint64 // the number of the last sub-stream
	subs  map[uint64]*incoming
	feeds map[ID]*incoming
	// staged is the approximate size of all staged records, over all feeds.
	staged int
	out    []*feedpb.ReceiverMessage
	acks   []*incoming
	// waiting holds the feeds that are to be opened again later.
	waiting []*incoming
	// lost holds the feeds that are no longer copied over this stream, since the owner last checked.
	lost []ID
	// opens counts the messages in out that open a sub-stream.
	opens int
	// over is true if the stream has ended. A message that is still being handled then opens nothing.
	over bool
}

// incoming is the receiver's state of one feed on one stream. The feed may use several sub-streams one after the
// other.
type incoming struct {
	id     ID
	log    *Log
	filter Filter
	// stream is the number of the present sub-stream. It is 0 while the feed waits to be opened again.
	stream uint64
	// digests holds the digests with which the present sub-stream was opened, until the first batch has arrived (rule
	// 15).
	digests digests
	// again is true if the present sub-stream requested a reset that isn't applied yet.
	again  bool
	staged *batch
	frames uint64 // the number of processed frames
	// theirs is the position that the sender's frames and heartbeats have reached. heard is when the last of them
	// arrived.
	theirs Position
	heard  time.Duration
	// stated is the highest position that was stated to the sender (rule 4).
	stated   Position
	acking   bool
	rejected uint64
	reports  []*feedpb.Rejection
	// refusals counts the refused batches since the last valid one. waits is when to open the feed again.
	refusals int
	waits    time.Duration
	// absent is why the feed isn't copied over this stream. It is empty if it is.
	absent string
}

func newReceiver(set *Set, in *inbox) *receiver {
	return &receiver{
		set: set, inbox: in, broken: set.opts.broken, tamper: set.opts.tamper, now: set.opts.Now, jitter: rand.Float64,
		count: newCounters(nil),
		subs:  map[uint64]*incoming{}, feeds: map[ID]*incoming{},
	}
}

// open starts to copy a feed, or the part of it that filter selects. If the feed is open with another filter, it is
// opened again.
func (r *receiver) open(id ID, filter Filter) {
	in := r.feeds[id]
	switch {
	case r.over:
		return
	case in == nil || in.log == nil || in.log.Removed():
		r.shut(id)
		in = &incoming{id: id, log: r.set.LogFiltered(id, filter), filter: filter}
		r.feeds[id] = in
	case in.absent == "" && (r.fromWriter || in.filter.Equal(filter)):
		return
	default:
		r.closeStream(in, feedpb.Reason_REASON_DONE, "")
		in.filter, in.absent = filter, ""
	}
	r.openStream(in)
}

// shut stops copying a feed.
func (r *receiver) shut(id ID) {
	if in := r.feeds[id]; in != nil {
		r.closeStream(in, feedpb.Reason_REASON_DONE, "")
		in.waits = 0
		delete(r.feeds, id)
		if in.log != nil {
			in.log.detach(r.inbox)
		}
	}
}

// end releases all logs after the end of the stream. It takes the lock.
func (r *receiver) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.over = true
	for _, in := range r.feeds {
		if in.log != nil {
			in.log.detach(r.inbox)
		}
	}
}

// openStream opens a sub-stream at the copy's present position (rules 10 and 11).
func (r *receiver) openStream(in *incoming) {
	if r.over {
		return
	}
	in.log.attach(r.inbox) // before the log is read, so that no later change is missed
	if in.log.Removed() {
		r.inbox.observe(in.log, moved)
	}
	if r.fromWriter {
		in.filter = in.log.Filter()
	}
	in.log.mu.RLock()
	held, highest, same := in.log.pos, in.log.highestLocked(), in.log.filter.Equal(in.filter)
	records := in.log.listed(!held.IsZero())
	in.log.mu.RUnlock()
	if r.broken.has(highestNotPassed) {
		highest = held
	}
	in.again = in.again || !same && !held.IsZero() // rule 16: start as if from zero
	r.last++
	in.stream, in.frames, in.stated, in.waits = r.last, 0, highest, 0
	r.unstage(in)
	r.subs[in.stream] = in
	in.digests = nil
	if len(records) > 0 {
		in.digests = digestsOf(records, in.filter, bucketsFor(len(records), r.set.opts.bucketRecords), r.broken)
	}
	r.opens++
	r.out = append(r.out, &feedpb.ReceiverMessage{Message: &feedpb.ReceiverMessage_Open{Open: &feedpb.Open{
		Stream: in.stream, Feed: string(in.id), Filter: filterProto(in.filter), Held: positionProto(held),
		Highest: positionProto(highest), Again: in.again, Digests: in.digests.proto(), Buckets: uint32(len(in.digests)),
	}}})
}

// closeStream closes the present sub-stream.
func (r *receiver) closeStream(in *incoming, reason feedpb.Reason, detail string) {
	if in.stream == 0 {
		return
	}
	r.out = append(r.out, &feedpb.ReceiverMessage{Message: &feedpb.ReceiverMessage_Close{Close: &feedpb.Closed{
		Stream: in.stream, Reason: reason, Detail: detail,
	}}})
	r.forget(in)
}

func (r *receiver) forget(in *incoming) {
	delete(r.subs, in.stream)
	in.stream, in.digests = 0, nil
	r.unstage(in)
}

// refuse closes the sub-stream, and opens it again at the present position (rule 10).
func (r *receiver) refuse(in *incoming, reason feedpb.Reason, err error) {
	r.count.refused.WithLabelValues(reasonLabel(reason)).Inc()
	if r.report != nil {
		r.report(in.id, "refused a batch of a feed, requesting it again", err)
	}
	if r.broken.has(refusalKeepsStream) {
		r.unstage(in)
		return
	}
	r.closeStream(in, reason, reasonOf(err))
	r.retry(in)
}

// retry opens a feed again. The first attempts are immediate, and the pauses then grow. They vary at random, because
// two copies that repair themselves from each other might otherwise just swap their content.
func (r *receiver) retry(in *incoming) {
	in.refusals++
	if in.refusals <= 2 {
		r.openStream(in)
		return
	}
	pause := backoff.After(in.refusals, 10*time.Millisecond, 2*time.Second)
	in.waits = r.now() + pause/2 + time.Duration(r.jitter()*float64(pause))
	r.waiting = append(r.waiting, in)
}

// These limits apply to the messages that wait to be sent on one stream. A peer that sends requests but doesn't read
// the answers loses its stream before it uses much memory. A correct peer causes only a few waiting messages per
// feed.
const (
	mostWaiting = 100_000
	mostOpens   = 4096
	// mostFeeds is the largest number of feeds that a writer may publish on one stream.
	mostFeeds = 10_000
)

// handle processes a message from the sender, and returns the announcements in it. An error ends the stream.
func (r *receiver) handle(m *feedpb.SenderMessage) ([]*feedpb.Announcement, error) {
	as := m.GetAnnouncements().GetAnnouncements()
	switch {
	case len(r.out) > mostWaiting || r.opens > mostOpens+8*len(r.feeds):
		return nil, fmt.Errorf("%w: %d earlier answers are still waiting to be read", errMalformed, len(r.out))
	case r.fromWriter && len(r.feeds)+r.unknown(as) > mostFeeds:
		return nil, fmt.Errorf("%w: announcements: more than %d feeds on one stream", errMalformed, mostFeeds)
	}
	switch m := m.GetMessage().(type) {
	case *feedpb.SenderMessage_Announcements:
		for _, a := range as {
			if a.GetFeed() == "" {
				return nil, fmt.Errorf("%w: announcement: feed: must be set", errMalformed)
			}
		}
		return as, nil
	case *feedpb.SenderMessage_Frame:
		if in := r.subs[m.Frame.GetStream()]; in != nil {
			r.frame(in, m.Frame)
		}
	case *feedpb.SenderMessage_Progresses:
		for _, p := range m.Progresses.GetProgresses() {
			if in := r.subs[p.GetStream()]; in != nil {
				r.progress(in, p)
			}
		}
	case *feedpb.SenderMessage_Closed:
		if in := r.subs[m.Closed.GetStream()]; in != nil {
			r.closed(in, m.Closed)
		}
	}
	return nil, nil
}

// unknown returns how many feeds are announced for the first time.
func (r *receiver) unknown(as []*feedpb.Announcement) (n int) {
	for _, a := range as {
		if r.feeds[ID(a.GetFeed())] == nil {
			n++
		}
	}
	return n
}

// tick opens the feeds that have waited long enough. It returns the time until the next one is due, or 0 if none is
// waiting.
func (r *receiver) tick() time.Duration {
	var next time.Duration
	waiting := r.waiting
	r.waiting = nil
	for _, in := range waiting {
		left := in.waits - r.now()
		switch {
		case in.waits == 0: // opened or shut meanwhile
		case left <= 0:
			r.openStream(in)
		default:
			r.waiting = append(r.waiting, in)
			if next == 0 || left < next {
				next = left
			}
		}
	}
	return next
}

func reasonLabel(reason feedpb.Reason) string {
	labels := [...]string{"unspecified", "done", "refused", "seal", "filter", "absent", "repaired", "malformed"}
	if reason < 0 || int(reason) >= len(labels) {
		return labels[0]
	}
	return labels[reason]
}
