package switchover

import "pentad.dev/pentad/unitization/fence"

// transact does a step at a store that elects its leader. The store's own consensus is trusted, so the model has one key for all members,
// and no writes. A member counts as open while writers have the permission that its Open has granted.
func (x *explorer) transact(w world, m int, order uint8, emit func(action, world)) {
	k, token, meaning := &w.keepers[m], x.tokenOf(order), x.meaning(order, m)
	step := action{"the keeper carries out " + meaning.String(), m, int(token)}
	if meaning == fence.Fence && x.c.broken.has(brokenFenceWithoutQuorum) {
		n := w
		n.keepers[m].done = order
		emit(action{"a member without a quorum reports the fence", m, int(token)}, n)
	}
	if w.isCut(m) || token < w.key && !x.c.broken.has(brokenKeyNotCompared) {
		return
	}
	if meaning != fence.Follow {
		w.key = token
		for other := range w.members {
			w.members[other].open = false
		}
	}
	if !x.opens(order, m) {
		k.done = order
		emit(step, w)
		return
	}
	x.grant(w, m, order, emit)
	if w.slows > 0 && k.busy == 0 {
		w.slows--
		k.busy = order
		emit(action{"the key is written, and the grant is delayed", m, int(token)}, w)
	}
}

// grant lets writers write. No transaction can contain this request, and the keeper can't take it back. It names a role that belongs to the
// token, so it fails after a later order has deleted that role.
func (x *explorer) grant(w world, m int, order uint8, emit func(action, world)) {
	if w.key == x.tokenOf(order) || x.c.broken.has(brokenLateGrant) {
		w.members[m].open, w.keepers[m].done = true, order
	}
	emit(action{"a grant arrives", m, int(x.tokenOf(order))}, w)
}
