package switchover

import "pentad.dev/pentad/unitization/fence"

// carryOut does a step at a database with one primary, as fence.Database describes it. A step that can't end yet leaves the member closed.
func (x *explorer) carryOut(w world, m int, order uint8, emit func(action, world)) {
	k, meaning := &w.keepers[m], x.meaning(order, m)
	step := action{"the keeper carries out " + meaning.String(), m, int(x.tokenOf(order))}
	if x.opens(order, m) {
		if k.claimed && (w.members[m].left > 0 || !x.c.holdsPermit) {
			x.openDatabase(&w, m)
			k.done = order
			emit(step, w)
		}
		return
	}
	if meaning != fence.Follow || !x.c.broken.has(brokenFollowLeavesOpen) {
		x.shut(&w, m)
	}
	if meaning != fence.Fence || !x.c.broken.has(brokenFenceKeepsCopying) {
		k.source = 0
	}
	k.done = order
	switch meaning {
	case fence.CatchUp:
		x.catchUpFromClosed(&w, m, x.machine.orders[order].Position)
	case fence.Promote:
		k.claimed = true
	case fence.Follow:
		x.follow(&w, m, order)
	}
	emit(step, w)
}

// shut closes a database. Its clients get errors for the writes that it has not acknowledged.
func (x *explorer) shut(w *world, m int) {
	w.members[m].open = false
	if !x.c.broken.has(brokenPromotionOutlives) {
		w.keepers[m].promoting = false
	}
	for i, wr := range w.writes {
		if wr.state == pending && int(wr.at) == m {
			w.writes[i] = write{state: over}
		}
	}
}

// openDatabase lets a database take writes. In a lossy scenario, or with acceptDataLoss for a degraded store, the operator has accepted the
// loss of the writes that it lacks now.
func (x *explorer) openDatabase(w *world, m int) {
	w.members[m].open, w.keepers[m].promoting, w.keepers[m].source = true, false, 0
	lossy := x.c.lossy
	for i, r := range x.c.requests {
		phase := x.machine.facts[w.machine].phases[i]
		lossy = lossy || x.c.resyncs && r.AcceptDataLoss && phase >= PhaseCommitted && phase != PhaseAborted
	}
	for i, wr := range w.writes {
		if lossy && wr.state == accepted && w.members[m].log>>i&1 == 0 {
			w.writes[i] = write{state: over}
		}
	}
}

// extends reports whether a member's log continues the log of another one.
func (m member) extends(other member) bool { return other.log&^m.log == 0 && other.tail <= m.tail }

func (m *member) copyFrom(source member) { m.log, m.tail = source.log, source.tail }

func (w *world) reaches(m, other int) bool {
	return !w.isCut(m) && !w.isCut(other) && !w.keepers[other].off
}

// catchUpFromClosed copies from a closed member that has the position. It may discard the member's own writes only if the source has a
// higher token, because a primary has then opened without them.
func (x *explorer) catchUpFromClosed(w *world, m int, to Position) {
	own := &w.members[m]
	for from, source := range w.members[:x.c.members] {
		supplies := w.reaches(m, from) && !source.open && positionOf(source).Compare(to) >= 0
		if positionOf(*own).Compare(to) < 0 && supplies && (source.extends(*own) || source.tail > own.tail) {
			own.copyFrom(source)
		}
	}
	if positionOf(*own).Compare(to) < 0 {
		w.keepers[m].done = 0
	}
}

// follow makes a member copy from the order's target. If the member has diverged, it waits until the target is open under the order's token.
func (x *explorer) follow(w *world, m int, order uint8) {
	k, own := &w.keepers[m], &w.members[m]
	from, token := indexOf(x.machine.orders[order].Member), x.tokenOf(order)
	target := w.members[from]
	mayDiscard := token > 0 && (target.open && target.tail == token || x.c.broken.has(brokenDiscardEarly))
	k.claimed = false
	switch {
	case !w.reaches(m, from), !target.extends(*own) && !mayDiscard:
		k.done = 0
		return
	case target.extends(*own):
	case x.c.broken.has(brokenDiscardBeforeCopy):
		own.copyFrom(member{})
	default:
		own.copyFrom(target)
	}
	k.source = uint8(from) + 1
}

// serve lists what a database does by itself, and for its clients.
func (x *explorer) serve(w world, m int, emit func(action, world)) {
	k, own := w.keepers[m], w.members[m]
	if k.promoting {
		n := w
		x.openDatabase(&n, m)
		emit(action{what: "a cancelled promotion ends", a: m}, n)
	}
	if from := int(k.source) - 1; from >= 0 && w.reaches(m, from) && w.members[from].extends(own) {
		n := w
		n.members[m].copyFrom(w.members[from])
		emit(action{"a follower copies", m, from}, n)
	}
	if !x.accepts(&w, m) {
		return
	}
	if k.done != 0 && x.opens(k.done, m) && own.tail < x.tokenOf(k.done) {
		n := w
		n.members[m].tail = x.tokenOf(k.done)
		emit(action{what: "the primary writes its token", a: m}, n)
	}
	for i, wr := range w.writes[:x.c.writes] {
		n := w
		switch {
		case wr.state == unborn && (i == 0 || w.writes[0].state != unborn):
			n.members[m].log |= 1 << i
			n.writes[i] = write{state: pending, at: uint8(m)}
			if !x.c.synchronous || x.machine.orders[k.done].alone {
				n.writes[i] = write{state: accepted}
			}
			emit(action{"a member takes the write", m, i}, n)
		case wr.state == pending && int(wr.at) == m && x.mayAcknowledge(&w, m, i):
			n.writes[i] = write{state: accepted}
			emit(action{"a write is acknowledged", m, i}, n)
		}
	}
}

// mayAcknowledge reports whether a majority has a write, and also the token under which the primary is open. Without the token, a position
// with that write may be lower than the position of an old primary that has diverged.
func (x *explorer) mayAcknowledge(w *world, primary, i int) bool {
	have, token := 0, x.tokenOf(w.keepers[primary].done)
	for _, member := range w.members[:x.c.members] {
		if member.log>>i&1 == 1 && (member.tail == token || x.c.broken.has(brokenAcknowledgedBeforeToken)) {
			have++
		}
	}
	return 2*have > x.c.members
}

// majorityHas reports whether the data of a majority of the members has a token.
func (x *explorer) majorityHas(w *world, token uint8) bool {
	have := 0
	for _, member := range w.members[:x.c.members] {
		if member.tail == token {
			have++
		}
	}
	return 2*have > x.c.members
}

// onMajority returns the set of writes that a majority of the members has.
func (x *explorer) onMajority(w *world) (writes uint8) {
	for i := range w.writes {
		have := 0
		for _, member := range w.members[:x.c.members] {
			have += int(member.log >> i & 1)
		}
		if 2*have > x.c.members {
			writes |= 1 << i
		}
	}
	return writes
}
