package lrs

import (
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"pentad.dev/pentad/federation/load"
)

// oldAfter is how long a number of calls must have lacked an outcome before their end no longer counts as a failure.
const oldAfter = time.Minute

// unanswered finds the failed calls for which an Envoy reports no outcome: those that max_stream_duration or their caller has ended.
// Such a call was issued, is neither a success nor an error, and is no longer in progress (rule XDS-31). Each stream has its own. A nil
// value finds nothing.
type unanswered struct {
	// opaque has the ports that the Envoy carries as TCP or Dubbo, as SERVICE:PORT. Their calls never have an outcome.
	opaque map[string]bool
	// before and now have the balances of the previous and the present report.
	before, now map[account]balance
}

type account struct {
	cluster, center string
	track           load.Track
}

// balance counts the calls to one target that have no outcome, and may be in progress.
type balance struct {
	service string
	target  load.Target
	waiting uint64
	// old is the part of waiting that has lasted for oldAfter. An HTTP stream is in progress after its success, so each open stream can hide
	// one failure. Without old, these failures would all appear when the streams end, perhaps days later.
	old uint64
	// lowest is the lowest value of waiting during the last age.
	lowest uint64
	age    time.Duration
}

// newUnanswered takes the encoded metadata of an Envoy's node. It lists the listeners that render.EgressListener describes.
func newUnanswered(metadata []byte) *unanswered {
	u := &unanswered{opaque: map[string]bool{}, before: map[account]balance{}, now: map[account]balance{}}
	var m structpb.Struct
	_ = proto.Unmarshal(metadata, &m) // a node with invalid metadata gets no listeners
	for _, listener := range m.GetFields()["pentad.dev"].GetStructValue().GetFields()["listeners"].GetListValue().GetValues() {
		if parts := strings.SplitN(listener.GetStringValue(), "/", 3); len(parts) == 3 && (parts[0] == "tcp" || parts[0] == "dubbo") {
			u.opaque[parts[2]] = true
		}
	}
	return u
}

// settle returns how many calls to a center have ended without an outcome. refused is the number of calls that the cluster's circuit
// breaker has refused. Envoy reports some of these as errors too, and counted says how many.
func (u *unanswered) settle(cluster string, c sent, refused uint64) (lost, counted uint64) {
	port := cluster
	if end := strings.IndexAny(cluster, "|/"); end >= 0 {
		port = cluster[:end]
	}
	if u == nil || u.opaque[port] {
		return 0, 0
	}
	key := account{cluster, c.Target.Center, c.Target.Track}
	b := u.before[key]
	delete(u.before, key)
	begun := b.waiting + c.Counts.Issued
	counted = min(refused, c.Counts.Failed, above(c.Counts.Ended()+c.active, begun))
	open := above(begun, c.Counts.Ended()-counted)
	lost = above(open, max(c.active, b.old))

	b.service, b.target, b.waiting = c.Service, c.Target, min(open, c.active)
	b.old, b.lowest, b.age = min(b.old, b.waiting), min(b.lowest, b.waiting), b.age+c.Period.Every
	if b.age >= oldAfter {
		b.old, b.lowest, b.age = b.lowest, b.waiting, 0
	}
	if b.waiting > 0 {
		u.now[key] = b
	}
	return lost, counted
}

// endReport returns the lost calls to the targets that the report has left out. Envoy does that if nothing has begun, had an outcome,
// or is in progress.
func (u *unanswered) endReport(every time.Duration) (out []load.Report) {
	if u == nil {
		return nil
	}
	for _, b := range u.before {
		out = append(out, load.Report{Service: b.service, Target: b.target, Counts: load.Counts{Failed: b.waiting - b.old}, Period: load.Period{Every: every}})
	}
	clear(u.before)
	u.before, u.now = u.now, u.before
	return out
}

func above(a, b uint64) uint64 { return a - min(a, b) }
