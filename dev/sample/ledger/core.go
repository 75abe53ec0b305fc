package ledger

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/dev/sample/ledger/ledgerpb"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/unitization/fence"
)

// role is the member's role in the store.
type role int

const (
	// replica: it copies the log of a primary, if there is one.
	replica role = iota
	// claiming: it asks a majority to refuse lower tokens and to report their positions.
	claiming
	// primary: it replicates its log. It accepts writes while it is open and has a permit.
	primary
)

func (r role) String() string { return [...]string{"replica", "claiming", "primary"}[r] }

// core is the state of a member, without its sockets and goroutines, and how each call and message changes it. It is not safe for
// concurrent use. Its methods write to the disk before they return, so everything that it reports as stored is on disk.
type core struct {
	store, self string
	majority    int
	disk        disk
	// permit returns the token under which this member may accept writes, and for how long.
	permit func() (token uint64, left time.Duration, named bool)
	now    func() record.Time
	broken breakage
	// asynchronous is as in Config.
	asynchronous bool

	token     uint64 // the highest that it has seen; on disk
	log       []entry
	ids       map[string]uint64
	shards    map[uint32][]uint64
	committed uint64

	role role
	// claimToken is the token under which this member claimed, leadToken the one under which it is the primary now. An open order
	// raises the token of a primary that was promoted under a lower one.
	claimToken, leadToken uint64
	// open means that the primary should accept writes as soon as it can.
	open bool
	// firstIndex is the index of the entry that this primary wrote first; 0: it has not written it yet. All older entries count as
	// acknowledged as soon as this one does (Raft, 5.4.2).
	firstIndex uint64
	links      map[string]*link
	waiting    map[uint64][]func(result)

	lastPrimary string // the last primary that it knows of
	problem     string
	accepting   uint64 // 1 + the token under which it accepts writes; 0: it accepts none

	// journal is nil in a core that doesn't measure. opening is the order whose pause is not measured yet.
	journal *journal
	opening fence.Request
}

// link is what a claiming member or a primary knows about another member.
type link struct {
	claimed bool
	// probing means that the primary doesn't know yet up to where the two logs agree. It then sends one message at a time; asked
	// means that one has no answer yet.
	probing, asked bool
	next, matched  uint64
	sentCommitted  uint64
}

// result is the outcome of a write.
type result struct {
	at       fence.Position
	token    uint64
	repeated bool
	err      error
}

// diskError is the value of the panic when the disk fails. The content of the disk is then unknown, and the member must end.
type diskError struct{ err error }

func (c *core) must(err error) {
	if err != nil {
		panic(diskError{err})
	}
}

func newCore(store, self string, peers []string, d disk, entries []entry, token uint64) *core {
	c := &core{
		store: store, self: self, majority: (len(peers)+1)/2 + 1, disk: d, token: token,
		ids: map[string]uint64{}, shards: map[uint32][]uint64{}, links: map[string]*link{},
		waiting: map[uint64][]func(result){},
	}
	for _, p := range peers {
		c.links[p] = &link{}
	}
	for _, e := range entries {
		c.push(e)
	}
	return c
}

func (c *core) last() uint64 { return uint64(len(c.log)) }

// tokenAt returns the token of an entry; 0 if there is no such entry.
func (c *core) tokenAt(index uint64) uint64 {
	if index == 0 || index > c.last() {
		return 0
	}
	return c.log[index-1].token
}

func (c *core) position() fence.Position {
	return fence.Position{Epoch: c.tokenAt(c.last()), Index: c.last()}
}

func (c *core) positionProto() *ledgerpb.Position {
	return &ledgerpb.Position{Epoch: c.tokenAt(c.last()), Index: c.last()}
}

func (c *core) push(e entry) {
	c.log = append(c.log, e)
	if e.id != "" {
		c.ids[e.id] = c.last()
		c.shards[e.shard] = append(c.shards[e.shard], c.last())
	}
}

// cut removes all entries after index.
func (c *core) cut(index uint64) {
	if index >= c.last() {
		return
	}
	if index < c.committed {
		panic(fmt.Sprintf("%s of %s: entry %d is acknowledged and would be dropped", c.self, c.store, c.committed))
	}
	c.must(c.disk.truncate(int(index)))
	for _, e := range c.log[index:] {
		if e.id != "" {
			delete(c.ids, e.id)
			s := c.shards[e.shard]
			c.shards[e.shard] = slices.DeleteFunc(s, func(i uint64) bool { return i > index })
		}
	}
	clear(c.log[index:])
	c.log = c.log[:index]
}

// keep stores a token on disk before the member does anything else with it (rule 15 of ownership).
func (c *core) keep(token uint64) {
	if token <= c.token {
		return
	}
	if !c.broken.has(brokenKeep) {
		c.must(c.disk.keep(token))
	}
	c.token = token
	c.must(c.disk.note(Event{What: Kept, At: c.now(), Store: c.store, Member: c.self, Token: token}))
}

// ready reports whether this member is the primary and its first own entry is acknowledged.
func (c *core) ready() bool {
	return c.role == primary && c.firstIndex > 0 && c.committed >= c.firstIndex
}

// permitted returns how long the permit under leadToken is still valid.
func (c *core) permitted() time.Duration {
	token, left, named := c.permit()
	if !named || token != c.leadToken {
		return 0
	}
	return left
}

// accepts reports whether the member accepts writes at this moment.
func (c *core) accepts() bool {
	return c.ready() && c.open && (c.permitted() > 0 || c.broken.has(brokenPermit))
}

// refresh records when the member begins and stops accepting writes. It is called after each change, and regularly.
func (c *core) refresh() {
	is := uint64(0)
	if c.accepts() {
		is = c.leadToken + 1
	}
	if is == c.accepting {
		return
	}
	event := Event{At: c.now(), Store: c.store, Member: c.self}
	if was := c.accepting; was != 0 {
		closed := event
		closed.What, closed.Token, closed.Why = Closed, was-1, "ordered"
		if c.ready() && c.open && c.leadToken == was-1 {
			closed.Why = "no permit"
			if token, left, named := c.permit(); named && token == c.leadToken && left < 0 {
				closed.At = closed.At.Add(left) // the time when the permit ended
			}
		}
		c.must(c.disk.note(closed))
	}
	if is != 0 {
		event.What, event.Token = Opened, is-1
		c.must(c.disk.note(event))
		c.measurePause()
	}
	c.accepting = is
}

// due reports whether tick or refresh have anything to do. It is called often, and they seldom have.
func (c *core) due() bool {
	_, left, named := c.permit()
	return c.role == replica && named && left > 0 || c.accepts() != (c.accepting != 0) || c.broken.has(brokenFirst)
}

// tick makes this member the primary if its permit names it and it isn't the primary yet. That happens after a restart, and in a
// new store, before the first switchover. The permit must contain the token that the member has stored: a permit from before a
// fence is no reason to reopen. A member that has neither a token nor entries adopts the token of the permit.
func (c *core) tick() {
	if c.broken.has(brokenFirst) {
		c.must(c.disk.sync())
	}
	token, left, named := c.permit()
	if c.role != replica || !named || left <= 0 {
		return
	}
	if token == c.token || c.token == 0 && c.last() == 0 {
		c.keep(token)
		c.claim(token, true)
	}
}

// stepDown makes this member a replica. The next primary may or may not acknowledge the writes that are waiting.
func (c *core) stepDown(why string) {
	if c.role == replica {
		return
	}
	c.role, c.open, c.firstIndex, c.problem = replica, false, 0, ""
	waiting := c.waiting
	c.waiting = map[uint64][]func(result){}
	for _, all := range waiting {
		for _, done := range all {
			done(result{err: fmt.Errorf("%w: %s", ErrUnknown, why)})
		}
	}
}

var (
	// ErrNotPrimary means that the member doesn't accept writes, and has not written this one.
	ErrNotPrimary = errors.New("writes not accepted")
	// ErrUnknown means that the member was closed before it could acknowledge the write, which may or may not be in the log.
	ErrUnknown = errors.New("closed before the write was acknowledged")
)
