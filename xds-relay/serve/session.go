package serve

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unique"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/feed"
)

// session is the state machine of one stream, for the variant of the protocol that its client uses. Its inputs are requests and the
// changes in commits, its outputs are responses. It does no I/O and reads no clock. Only one goroutine may use it at a time.
type session[Q request] interface {
	// request processes one request. If the request refuses a response, it returns the refusal. An error ends the stream.
	request(req Q, now time.Time) (*Nack, error)
	// shared returns the part that both variants have in common.
	shared() *core
}

// request contains the part of the requests that both variants have in common.
type request interface {
	proto.Message
	GetNode() *corev3.Node
}

// maxMessage limits the stored part of a client's error message, and maxText the names of resources and nodes, in bytes.
const maxMessage, maxText = 2000, 1024

// maxFlight is the highest number of unanswered responses of a type. The second one is for changes that must not wait for the
// answer to the first.
const maxFlight = 2

// core is the common part of sotw and delta: what a stream requests, what is due, and what it has answered. The variants differ in
// how requests contain names, and in what responses leave out.
type core struct {
	cfg   Config
	table *table
	inbox *inbox
	// base is the view without a supplement. It may be nil.
	base *view
	// budget is shared by all streams of the client's identity. units is the cost of the requests since the last check.
	budget  *budget
	units   int
	backlog backlog
	// incremental says that responses contain only changes, for every type, and the names of removed resources.
	incremental bool
	// mosn says that the client is a MOSN (see mosn.go).
	mosn bool

	// listeners are the names that a request for all listeners means, or nil for all.
	listeners []string
	// supplement is nil unless another xDS server adds resources.
	supplement *supplement

	types map[string]*subscription
	order []*subscription // by rank
	nonce uint64
	// behind says that a gate has lapsed on this stream, and the client has not caught up since.
	behind bool
	// oversized contains the responses that were too large to send, since the last check.
	oversized []*oversized
	// missed contains the waits that ended without success, since the last check.
	missed []*Miss
	// search is set while it is unknown which policies the client rejects. cleared contains the resources that it refuses also without
	// their policies.
	search  *search
	cleared map[resourceID]*resource
}

func newCore(cfg Config, t *table) core {
	return core{cfg: cfg, table: t, inbox: newInbox(), types: make(map[string]*subscription)}
}

func (s *core) shared() *core { return s }

// begin takes from the first request what depends on the data plane.
func (s *core) begin(v View, n Node) (err error) {
	s.mosn = n.Agent == MOSN
	if v.Listeners == nil {
		return nil
	}
	if s.listeners, err = v.Listeners(n); err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	return nil
}

// meant returns the names that a request means. A request for all listeners means those of the data plane, if it has its own.
func (s *core) meant(url string, names []string, all bool) []string {
	if url != ListenerType || len(s.listeners) == 0 || !all && !slices.Contains(names, "*") {
		return names
	}
	return s.listeners
}

// oversized is a set that is too large for a client.
type oversized struct {
	kind kind
	size int
}

// subscription is the state of one type in a stream.
type subscription struct {
	kind     kind
	named    bool // a name was requested on this stream (rule 9)
	wildcard bool
	set      *interest

	// answer says that a request is waiting for its response.
	answer bool
	// initial says that the first response to an incremental wildcard must be sent even if it is empty.
	initial bool
	// full says that the whole set must be sent. It is only for whole kinds. changed contains the names that have changed since the
	// last response.
	full    bool
	changed map[string]struct{}
	// due contains the names that must be sent, for kinds that are sent in part. The value is true if the client waits for the
	// name, and false if the name has only changed.
	due map[string]bool
	// mostDue is the highest known length of this map.
	mostDue int
	// held contains removals that wait for routes (see gate.go).
	held map[string]struct{}
	// since is the time of the oldest change that has not been sent yet.
	since time.Time

	flight []flight
	// nonce identifies the last response that the client has answered.
	nonce string
	// shown says that the client has the set, because it was sent on this stream or the client's version shows it.
	shown bool
	// sent contains the clusters in the last response. kept contains those among them that wait to be removed.
	sent, kept []*resource
	// accepted is the last set that the client has accepted. It is only for whole kinds.
	accepted []*resource
	// waiting is when a gate began to hold something back. waited is its value before the present check.
	waiting, waited time.Time
	// lingers is when removed resources can be left out that still wait for the client's routes. sentAt is the time of the last
	// response.
	lingers, sentAt time.Time
	// settled is the position up to which every change is acknowledged. refused says that the last answer was a NACK.
	settled feed.Position
	refused bool
	// wait is set while this relay must catch up with the state that the client got elsewhere.
	wait *wait
	miss *Miss

	acked   string
	ackedAt time.Time
	nack    *Nack
	// denied contains the names in refused responses that the client still requests and has not accepted since then.
	// The value is true if the client has blamed the resource: its reason has the name, or the response had no other.
	denied map[string]bool
	// tooLarge says that the last set was not sent because of its size.
	tooLarge bool
	nacks    uint64
}

// flight is a response that has been neither acknowledged nor refused, with its resources, sorted by name.
type flight struct {
	nonce, version string
	resources      []*resource
	at             time.Time
	// covers is the position up to which every change of the type has been sent with this response. It is zero if some changes
	// remain.
	covers feed.Position
	// cost is its part of the backlog.
	cost int
}

func (f flight) has(name string) bool {
	_, ok := slices.BinarySearchFunc(f.resources, name, func(r *resource, name string) int { return cmp.Compare(r.name, name) })
	return ok
}

// close removes the stream from the index.
func (s *core) close() {
	defer s.supplement.leave(s.inbox)
	for url, sub := range s.types {
		s.table.exchange(s.inbox, url, sub.set, nil, false)
		s.budget.release(sub.set)
		sub.set, sub.wildcard = nil, false
	}
	if d := s.inbox.demand; d != nil {
		d.workload, _ = s.table.exchange(s.inbox, d.CallsKind, d.workload, nil, false)
	}
	s.table.forget(s.inbox)
	s.setBacklog(0)
}

func (s *core) subscription(url string) (sub *subscription, first bool, err error) {
	if sub = s.types[url]; sub != nil {
		return sub, false, nil
	}
	url = unique.Make(url).Value() // streams share the text, so it stays in the processor's cache
	sub = &subscription{kind: kindOf(url), due: make(map[string]bool)}
	if sub.kind.label == "" {
		return nil, false, status.Errorf(codes.InvalidArgument, "type_url: %.200q is not a type that relays serve: they serve the "+
			"listeners, routes, clusters and endpoints of xDS v3, so remove the others from the client's configuration", url)
	}
	if s.mosn && url == RouteType {
		sub.kind.whole = true
	}
	if s.incremental {
		sub.kind.whole, sub.kind.incremental = false, true
	}
	s.types[url] = sub
	at, _ := slices.BinarySearchFunc(s.order, sub, func(a, b *subscription) int { return a.kind.rank - b.kind.rank })
	s.order = slices.Insert(s.order, at, sub)
	return sub, true, nil
}

// answer is the part of a request that answers a response. It says which response, and why, if the client refuses it.
type answer struct {
	nonce, version string
	refusal        *rpcstatus.Status
}

// answered finds the response that a request answers. Only the nonce counts: a request that was sent before the client received the
// newest response contains an older version, and does not answer that response. Requests that answer nothing cost units of the budget,
// depending on the number of their names.
func (s *core) answered(sub *subscription, a answer, names int, now time.Time) *Nack {
	i := slices.IndexFunc(sub.flight, func(f flight) bool {
		if s.cfg.faults.ackByVersion && a.refusal == nil {
			return f.version == a.version
		}
		return f.nonce == a.nonce
	})
	if i < 0 {
		s.units += 1 + names/unitNames
		return nil
	}
	f := sub.flight[i]
	// A stream keeps the order, so an answer to the second of two responses shows that the client received the first one, too.
	sub.flight = slices.Delete(sub.flight, 0, i+1)
	sub.nonce = f.nonce
	if e := a.refusal; e != nil {
		s.deny(sub, f.resources, e.GetMessage()[:min(len(e.GetMessage()), maxMessage)])
		sub.refused = true
		sub.nacks++
		code := codes.Code(e.GetCode())
		if code > codes.Unauthenticated {
			code = codes.Unknown // codes.Code can't be read from JSON with any other number
		}
		sub.nack = &Nack{
			Type: sub.kind.url, Version: f.version, Code: code, At: now, Total: len(f.resources),
			// The copy doesn't keep the rest of the message in memory.
			Message: strings.ToValidUTF8(strings.Clone(e.GetMessage()[:min(len(e.GetMessage()), maxMessage)]), ""),
		}
		for _, res := range f.resources[:min(len(f.resources), shownNames)] {
			sub.nack.Names = append(sub.nack.Names, res.name)
		}
		s.suspect(sub, f.resources, now)
		return sub.nack
	}
	if len(sub.denied) > 0 {
		for _, res := range f.resources {
			delete(sub.denied, res.name)
		}
	}
	sub.acked, sub.ackedAt, sub.refused = f.version, now, false
	if sub.kind.whole {
		sub.accepted = f.resources
	}
	if !f.covers.IsZero() {
		sub.settled = f.covers
	}
	return nil
}

// deny records the resources of a refused response. It leaves out those that the client no longer requests: its budget doesn't contain
// their names any more.
func (s *core) deny(sub *subscription, refused []*resource, reason string) {
	s.table.mu.RLock()
	defer s.table.mu.RUnlock()
	sh := s.table.shelf(sub.kind.url)
	if sub.denied == nil {
		sub.denied = make(map[string]bool)
	}
	for _, res := range refused {
		if sub.set.has(res.name) || sub.wildcard && sh.has(res.name) {
			sub.denied[res.name] = len(refused) == 1 || strings.Contains(reason, res.name)
		}
	}
}

// tooMany refuses a request for more names than a stream may request.
func (s *core) tooMany(sub *subscription, names int) error {
	if names <= s.cfg.MaxNames {
		return nil
	}
	return status.Errorf(codes.InvalidArgument, "resource_names: the request has %d names of type %s, but may have at most %d", names,
		sub.kind.url, s.cfg.MaxNames)
}

// subscribe changes the stream's names to those of a request. Every added name gets an answer, whatever the client may have had
// before. A removed name needs none.
func (s *core) subscribe(sub *subscription, names []string, star, wildcard, first bool) error {
	names = sorted(names, star)
	for _, name := range names {
		if len(name) > maxText {
			return status.Errorf(codes.InvalidArgument, "resource_names: a name of type %s has %d bytes, but may have at most %d: %.64q...",
				sub.kind.url, len(name), maxText, name)
		}
	}
	if err := s.need(sub.kind.url, names, wildcard); err != nil {
		return err
	}
	old, created := sub.set, false
	var err error
	sub.set, err = s.budget.exchange(old, func() (set *interest) {
		set, created = s.table.exchange(s.inbox, sub.kind.url, old, names, wildcard)
		return set
	}, func(set *interest) { s.table.exchange(s.inbox, sub.kind.url, set, nil, false) })
	if err != nil {
		return err
	}
	if cost := 1 + len(names)/unitNames; created { // for each name, under the table's write lock
		s.units += cost
	} else { // also if the request answers a response
		s.units = max(s.units, cost)
	}
	for _, name := range names {
		if old.has(name) || s.cfg.faults.ignoreAddedNames && !first {
			continue
		}
		sub.answer = true
		if sub.kind.whole {
			sub.touch(name)
		} else {
			sub.due[name] = true
		}
	}
	if old != nil {
		for _, name := range old.names {
			if !sub.set.has(name) {
				delete(sub.due, name)
				delete(sub.held, name)
				if !wildcard {
					delete(sub.changed, name)
				}
				delete(sub.denied, name)
			}
		}
	}
	if !wildcard {
		sub.kept, sub.sent, sub.accepted = sub.among(sub.kept), sub.among(sub.sent), sub.among(sub.accepted)
	}
	if wildcard && !sub.wildcard {
		sub.answer, sub.full = true, sub.kind.whole
	}
	sub.wildcard = wildcard
	return nil
}

// among returns the resources in list that the stream still requests by name.
func (sub *subscription) among(list []*resource) []*resource {
	if !slices.ContainsFunc(list, func(r *resource) bool { return !sub.set.has(r.name) }) {
		return list
	}
	return slices.DeleteFunc(slices.Clone(list), func(r *resource) bool { return !sub.set.has(r.name) })
}

// touch records that a name in a whole set has changed.
func (sub *subscription) touch(name string) {
	sub.full = true
	if sub.changed == nil {
		sub.changed = make(map[string]struct{}, 1)
	}
	sub.changed[name] = struct{}{}
}

// idle reports whether the client has acknowledged everything.
func (sub *subscription) idle() bool {
	return len(sub.flight) == 0 && !sub.full && len(sub.due) == 0 && !sub.refused
}

// sorted returns the names as an interest needs them: sorted, without duplicates, and without the wildcard.
func sorted(names []string, star bool) []string {
	if len(names) == 0 {
		return nil
	}
	out := slices.Clone(names)
	slices.Sort(out)
	out = slices.Compact(out)
	if star {
		out = slices.DeleteFunc(out, func(name string) bool { return name == "*" })
	}
	return out
}
