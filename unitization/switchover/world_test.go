package switchover

// scenario is the start of an exploration, and what may happen in it.
type scenario struct {
	name string
	// The estate: the centers with active cells and with the primary, the kind of store, and either two units or one unit with two
	// shards.
	active, primary string
	// members is the number of members of the store. With 0, the units have no store, and a cell's own workload takes the writes.
	members                  int
	synchronous, holdsPermit bool
	twoUnits                 bool
	// keepers says that a keeper drives each member. Such a world has no guards, because a real database takes a write from any client.
	// elects says that the members elect their own leader.
	keepers, elects bool
	// requests are the switchovers x, y and z. waits lists those that begin when the previous one is at least in the given phase.
	requests []Request
	waits    map[int]Phase
	// lossy says that acknowledged writes may be lost: in a Disaster with an asynchronous store.
	lossy bool
	// resyncs lets the leader order a degraded store to wait for its standbys, at any time and whatever their state.
	resyncs bool
	// ticks is T.
	ticks uint8
	// relays says that guards get permits through a relay. Otherwise they hold sessions themselves. chains is the number of
	// centers, counted from a, whose guards have clocks. Guards in the other centers get answers without delay.
	relays bool
	chains int
	// writes is the number of writes, at most two.
	writes int
	// deadlines says that each write ends before the permit under which it was admitted. This is assumed if no fence stops writes
	// in progress (rule 18).
	deadlines bool
	// The highest number of each fault.
	leaders, restarts, cuts, hangs, forgets, aborts uint8
	// slows is the number of long steps in keepers, and crashes the number of their restarts.
	slows, crashes uint8
	// cutCenter is the center that loses its connections.
	cutCenter int
	// forGood says that the connections never return.
	forGood bool
	// abortsWhenCut lets operators abort only switchovers that are visibly stuck.
	abortsWhenCut bool
	// closes lets the leader close the session of a relay without connection. The first session of a relay that has restarted is
	// always closed.
	closes bool
	// lateAnswers lets an answer of a relay or server arrive after the next one.
	lateAnswers bool
	// losses is how often all servers are lost and restored from a backup. The backup is made at the start, or with anyBackup at
	// any time. Requests from index after on are made after the restore, the others before.
	losses    uint8
	anyBackup bool
	after     int
	// liveness looks for worlds from which no end can be reached.
	liveness bool

	brokenMachine breakage
	broken        worldBreakage
}

// worldBreakage is a set of rules for permit holders, relays, agents, stores and the leader that the model breaks.
type worldBreakage uint64

const (
	brokenGuardWithoutEnd worldBreakage = 1 << iota
	brokenCountFromAnswer
	brokenRelayGrantsFullT
	brokenStaleRead
	brokenRemoveAtOnce
	brokenRegisterLater
	brokenWaitTooShort
	brokenWaitFromLog
	brokenAckByPosition
	brokenAckWithoutDrain
	brokenSessionKept
	brokenGuardGoesBack
	brokenControllerCalls
	brokenTokensIgnored
	brokenStoreWithoutPermit
	brokenTokenForgotten
	brokenSinceIgnored
	brokenDeadlines
	brokenNoWait
	brokenIncarnationReused
	brokenLockReleased
	brokenPromotionOutlives
	brokenReportBeforeEnd
	brokenFenceKeepsCopying
	brokenFollowLeavesOpen
	brokenDiscardEarly
	brokenDiscardBeforeCopy
	brokenAcknowledgedBeforeToken
	brokenStaleSigner
	brokenSignatureOutlives
	brokenRestartsOpen
	brokenFenceWithoutQuorum
	brokenKeyNotCompared
	brokenLateGrant
	brokenOpenReportedAlone
)

func (b worldBreakage) has(rule worldBreakage) bool { return b&rule != 0 }

// world is the whole estate at one instant. It is comparable, and small because there are millions of worlds.
type world struct {
	machine uint16
	// How many of each fault may still happen.
	leaders, restarts, cuts, hangs, forgets, aborts uint8
	// cut is the set of centers without connections.
	cut uint8
	// waited counts the leader's waits since it applied each freeze, and closing those since it closed the relay's first session.
	waited  [3]uint8
	closing uint8
	chains  [2]chain
	writes  [2]write
	members [3]member
	// top is the highest token under which a write was accepted, by shard.
	top [2]uint8
	// stale is the view of a server that has fallen behind. It is used only if brokenStaleRead is planted.
	stale uint8
	// saved is the machine's state in the backup, plus 1. lost is the view when everything was lost. rested is the leader's wait
	// since it applied the restored state.
	losses, lost, rested uint8
	saved                uint16
	// The fields below are used only in worlds with keepers. key is the token in the data of a store that elects its leader.
	keepers             [3]keeper
	slows, crashes, key uint8
}

// permit is a view with its remaining time.
type permit struct{ view, left uint8 }

// chain is the relay of a center with its guard.
type chain struct {
	guard permit
	// answer is the relay's answer on its way to the guard. late is an answer that a later one has overtaken.
	answer, late permit
	// session is the relay's process, 1 or 2. boot is the time since it started, up to T.
	session, boot uint8
	held          permit
	// fetched is a server's answer on its way to the relay.
	fetched permit
	// sub is the remaining time of the guard's permit, as far as the relay knows. closed contains, by shard, the freezes for which
	// the guard has no write in progress.
	sub    uint8
	closed [2]uint8
	// ackSession and ackFreeze are an acknowledgement on its way to the leader.
	ackSession, ackFreeze uint8
}

// The states of a write.
const (
	unborn   uint8 = iota
	inFlight       // a guard has admitted it
	pending        // a primary has it
	accepted
	over // refused, or given up
)

// write is a write for a shard. The guard of cell admitted it when the range had the state of epoch since. The primary at took it
// with its token. left is the remaining time of the permit under which it was admitted.
type write struct{ state, cell, shard, since, at, token, left uint8 }

// member is a member of the store with its agent.
type member struct {
	open bool
	// kept is the highest stored token, tail the token of the last entry, and log the set of writes.
	kept, tail, log uint8
	// left is the remaining time of the permit.
	left uint8
	// report is on its way to the leader. hung is an order that was passed on and is carried out some time later.
	report reported
	hung   uint8
}

type reported struct {
	order, tail, index uint8
	// primary and before describe the member before a fence. They are used only in scenarios that lose all servers.
	primary bool
	before  uint8
}

func (x *explorer) start() world {
	w := world{leaders: x.c.leaders, restarts: x.c.restarts, cuts: x.c.cuts, hangs: x.c.hangs, forgets: x.c.forgets,
		aborts: x.c.aborts, losses: x.c.losses, slows: x.c.slows, crashes: x.c.crashes}
	if x.c.losses > 0 && !x.c.anyBackup {
		w.saved = 1
	}
	if x.c.members > 0 {
		w.members[indexOf(x.c.primary)].open = true
	}
	if x.c.keepers {
		x.adopt(&w)
	}
	for i := range w.chains[:x.c.chains] {
		w.chains[i].session, w.chains[i].boot = 1, x.c.ticks
	}
	return w
}

func indexOf(center string) int { return int(center[0] - centers[0]) }

// each lists every step that can happen next.
func (x *explorer) each(w world, emit func(action, world)) {
	x.violated = ""
	next := emit
	emit = func(a action, n world) { next(a, x.canonical(n)) }
	if !x.c.keepers || x.c.holdsPermit || x.c.losses > 0 { // in other worlds, nothing depends on time
		x.tick(w, emit)
	}
	x.faults(w, emit)
	x.lead(w, emit)
	if x.c.losses > 0 {
		x.lose(w, emit)
		x.leadRestored(w, emit)
	}
	if x.c.keepers {
		x.keep(w, emit)
		return
	}
	for i := range w.chains[:x.c.chains] {
		x.hold(w, i, emit)
	}
	x.write(w, emit)
	for m := range x.c.members {
		x.agent(w, m, emit)
		x.replicate(w, m, emit)
	}
}

// canonical maps worlds that differ in nothing important to the same world: the writes are interchangeable, and a message without
// new information counts as lost.
func (x *explorer) canonical(w world) world {
	for i := range w.chains[:x.c.chains] {
		ch := &w.chains[i]
		if useless(ch.fetched, ch.held) {
			ch.fetched = permit{}
		}
		if useless(ch.answer, ch.guard) {
			ch.answer = permit{}
		}
		if useless(ch.late, ch.guard) {
			ch.late = permit{}
		}
	}
	if w.writes[1].less(w.writes[0]) {
		w.writes[0], w.writes[1] = w.writes[1], w.writes[0]
		for m := range w.members {
			log := &w.members[m].log
			*log = *log>>1&1 | *log<<1&2
		}
	}
	return w
}

func useless(message, have permit) bool {
	return message.view == have.view && message.left <= have.left
}

func (a write) less(b write) bool {
	if a.state != b.state {
		return a.state > b.state
	}
	if a.cell != b.cell {
		return a.cell < b.cell
	}
	if a.shard != b.shard {
		return a.shard < b.shard
	}
	if a.since != b.since {
		return a.since < b.since
	}
	if a.at != b.at {
		return a.at < b.at
	}
	if a.left != b.left {
		return a.left < b.left
	}
	return a.token < b.token
}

// invariants returns the violated invariant of a world, if there is one.
func (x *explorer) invariants(w world) string {
	open := 0
	var acked uint8
	for i, wr := range w.writes {
		if wr.state == accepted {
			acked |= 1 << i
		}
	}
	if x.c.keepers {
		return x.keeperInvariants(&w, acked)
	}
	for m := range w.members {
		if !x.accepts(&w, m) {
			continue
		}
		open++
		if !x.c.lossy && acked&^w.members[m].log != 0 {
			return "an acknowledged write is missing at the primary"
		}
	}
	if open > 1 {
		return "two primaries accept writes"
	}
	return ""
}

// accepts reports whether a member takes writes.
func (x *explorer) accepts(w *world, m int) bool {
	member := &w.members[m]
	return member.open && (member.left > 0 || !x.c.holdsPermit || x.c.broken.has(brokenStoreWithoutPermit))
}
