package switchover

import (
	"math/bits"

	"pentad.dev/pentad/unitization/fence"
)

// keeper is the keeper beside a member, with the settings of its database. The token file is member.kept. member.hung is a signed Task
// that an agent has delayed.
type keeper struct {
	// done is the order whose step has ended last, or 0 if a step has changed the member since. busy is the order of a long step.
	done, busy uint8
	// source is the member that the database copies from, plus 1.
	source uint8
	// claimed says that the member may be opened, because it was promoted or was the primary.
	claimed bool
	// promoting says that the database still works on a promotion whose step was cancelled.
	promoting bool
	// off says that the machine has no power.
	off bool
}

// adopt starts all keepers under the standing order, which is Open for the primary with the token 0.
func (x *explorer) adopt(w *world) {
	x.standing = intern(&x.machine.orders, task{Order: Order{Action: Open, Member: x.c.primary}})
	primary := indexOf(x.c.primary)
	for m := range x.c.members {
		w.keepers[m] = keeper{done: x.standing, claimed: m == primary}
		if m != primary && !x.c.elects {
			w.keepers[m].source = uint8(primary) + 1
		}
	}
}

// inForce returns the order that a server signs after a linearizable read. It is 0 while a restored store waits.
func (x *explorer) inForce(w *world) uint8 {
	f := &x.machine.facts[w.machine]
	if f.order == 0 && f.restored == 0 {
		return x.standing
	}
	return f.order
}

// meaning returns what an order means for a member.
func (x *explorer) meaning(order uint8, m int) fence.Action {
	o := &x.machine.orders[order]
	return fence.Order{Action: fence.Action(o.Action), Member: o.Member}.At(centers[m : m+1])
}

func (x *explorer) opens(order uint8, m int) bool {
	meaning := x.meaning(order, m)
	return meaning == fence.Open || meaning == fence.Unfence
}

func (x *explorer) tokenOf(order uint8) uint8 { return uint8(x.machine.orders[order].Token) }

// keep lists the next steps of all keepers, their databases and their clients.
func (x *explorer) keep(w world, emit func(action, world)) {
	for m := range x.c.members {
		x.crash(w, m, emit)
		if w.keepers[m].off {
			continue
		}
		x.renew(w, m, emit)
		x.bring(w, m, emit)
		x.goOn(w, m, emit)
		x.reportStep(w, m, emit)
		if !x.c.elects {
			x.serve(w, m, emit)
		}
	}
}

// bring lists the Tasks that an agent may bring to a keeper: the order in force, and a Task that it has delayed.
func (x *explorer) bring(w world, m int, emit func(action, world)) {
	if order := x.inForce(&w); order != 0 && !w.isCut(m) {
		x.begin(w, m, order, emit)
		if w.hangs > 0 && w.members[m].hung == 0 {
			n := w
			n.hangs--
			n.members[m].hung = order
			emit(action{what: "the agent delays a signed Task", a: m}, n)
		}
	}
	if hung := w.members[m].hung; hung != 0 {
		x.begin(w, m, hung, emit)
	}
	if x.c.broken.has(brokenStaleSigner) {
		x.begin(w, m, x.standing, emit)
	}
}

// begin stores the token of a Task, and starts its step. It first cancels a long step and waits for its lock (rule 24 of stores). Most
// steps end at once, to keep the number of worlds small.
func (x *explorer) begin(w world, m int, order uint8, emit func(action, world)) {
	k, token := &w.keepers[m], x.tokenOf(order)
	if token < w.members[m].kept || k.busy == order || k.done == order {
		return
	}
	w.members[m].kept = token
	if k.busy != 0 && !x.c.elects && !x.c.broken.has(brokenLockReleased) {
		k.promoting, k.busy = x.opens(k.busy, m) && k.claimed, 0
	}
	if x.c.elects {
		x.transact(w, m, order, emit)
		return
	}
	x.carryOut(w, m, order, emit)
	if w.slows > 0 && k.busy == 0 {
		w.slows--
		k.busy = order
		emit(action{"a long step begins: " + x.meaning(order, m).String(), m, int(token)}, w)
	}
}

// goOn lets a long step take effect. It needs no caller and no connection to a server.
func (x *explorer) goOn(w world, m int, emit func(action, world)) {
	order := w.keepers[m].busy
	if order == 0 {
		return
	}
	w.keepers[m].busy = 0
	if x.c.elects {
		x.grant(w, m, order, emit)
	} else {
		x.carryOut(w, m, order, emit)
	}
}

// reportStep reports the order in force after its step has ended. Late reports are left to the worlds without keepers.
func (x *explorer) reportStep(w world, m int, emit func(action, world)) {
	order, k, member := x.machine.facts[w.machine].order, w.keepers[m], w.members[m]
	early := x.c.broken.has(brokenReportBeforeEnd) && k.busy == order && !member.open
	if order == 0 || w.isCut(m) || k.done != order && !early {
		return
	}
	r := reported{order: order}
	switch x.meaning(order, m) {
	case fence.Fence, fence.CatchUp:
		r.tail, r.index = member.tail, uint8(bits.OnesCount8(member.log))
	case fence.Open, fence.Unfence:
		if !x.c.elects && member.tail != x.tokenOf(order) {
			return
		}
		if x.c.resyncs && !x.machine.orders[order].alone && !x.majorityHas(&w, member.tail) && !x.c.broken.has(brokenOpenReportedAlone) {
			return
		}
	}
	x.deliver(w, m, r, emit)
}

// replace restarts a keeper alone (STORE-50). Its database stays as it is, and keeps its permit. A promotion that the keeper has begun may still
// end. The next keeper repeats the step of the Task in force at any later time, without a new signature.
func (x *explorer) replace(w world, m int, emit func(action, world)) {
	k := &w.keepers[m]
	if k.busy == 0 {
		k.busy = k.done
	} else if x.opens(k.busy, m) && k.claimed {
		k.promoting = true
	}
	emit(action{what: "the keeper restarts, and its database goes on", a: m}, w)
}

// crash restarts a keeper, alone or with its fuse and its database. After the latter, only the token file and the data survive. If an operator will
// confirm that the old primary is off, its machine stays off until the order to fence is committed.
func (x *explorer) crash(w world, m int, emit func(action, world)) {
	k, member := &w.keepers[m], &w.members[m]
	if k.off {
		if x.machine.facts[w.machine].order != 0 {
			k.off, member.open = false, x.c.broken.has(brokenRestartsOpen)
			emit(action{what: "the machine has power again", a: m}, w)
		}
		return
	}
	if w.crashes == 0 {
		return
	}
	w.crashes--
	if member.hung != 0 && x.opens(member.hung, m) && !x.c.broken.has(brokenSignatureOutlives) {
		member.hung = 0 // a stale server may sign every other Task again
	}
	if !x.c.elects {
		x.replace(w, m, emit)
		x.shut(&w, m)
		k.busy, member.left = 0, 0
	}
	k.done = 0
	emit(action{what: "the keeper restarts", a: m}, w)
	if m == 0 && x.confirms(PoweredOff) && x.machine.facts[w.machine].order == 0 {
		k.off = true
		emit(action{what: "the machine loses power", a: m}, w)
	}
}

// confirms reports whether the scenario's first switchover has this fact about the old primary, which is in a.
func (x *explorer) confirms(fact Fact) bool {
	return len(x.c.requests) > 0 && x.c.requests[0].Facts["s"] == fact
}

// keeperInvariants returns the violated invariant of a world with keepers, if there is one. acked is the set of acknowledged writes.
func (x *explorer) keeperInvariants(w *world, acked uint8) string {
	var open, held uint8
	for m := range x.c.members {
		held |= w.members[m].log
		unreached := m == 0 && w.keepers[m].done == x.standing && x.confirms(BreakGlass)
		if !x.accepts(w, m) || unreached {
			continue
		}
		open |= 1 << m
		if acked&^w.members[m].log != 0 {
			return "an acknowledged write is missing at the primary"
		}
	}
	switch {
	case bits.OnesCount8(open) > 1:
		return "two primaries accept writes"
	case open&^x.machine.facts[w.machine].allowed != 0:
		return "a member accepts writes after the evidence of its fence"
	case x.c.resyncs && x.machine.facts[w.machine].guaranteed && acked&^x.onMajority(w) != 0:
		return "the store is not degraded, but no majority has an acknowledged write"
	case acked&^held != 0:
		return "an acknowledged write is discarded, although no primary has opened without it"
	}
	return ""
}
