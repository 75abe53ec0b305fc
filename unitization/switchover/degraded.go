package switchover

import (
	"fmt"
	"slices"
	"strings"
)

// resyncName starts the name and the UID in the orders of a Resync, which belong to no switchover.
const resyncName = "resync"

// IsResync reports whether the UID of an order belongs to a Resync.
func IsResync(uid string) bool { return strings.HasPrefix(uid, resyncName+"-") }

// Guaranteed reports whether each acknowledged write is on a majority of the members.
func (s *Store) Guaranteed() bool { return s.Synchronous && s.Degraded == "" }

// NeedsResync reports whether a store is degraded and open, and no order in force would end that. A primary in maintenance is left alone.
func (s *Store) NeedsResync() bool {
	return s.Degraded != "" && s.Accepting && s.Lock == "" && !s.Restored && !s.Proving() &&
		!s.AwaitsConfirmation() && !s.seenAlone() && !slices.Contains(s.Maintenance, s.Primary)
}

// Proving reports whether the primary's report on the order in force ends the degradation.
func (s *Store) Proving() bool { return s.Proof != 0 && s.Proof == s.Token }

// resync orders the primary of a degraded store to open again under a new token, and to wait for its standbys. The primary reports that order
// only after a majority has the token, and with it all earlier writes (rule 47 of stores).
func (d *draft) resync(e Resync) []Problem {
	store := d.Stores[e.Store]
	if store == nil || store.Token != e.Token || !store.NeedsResync() || d.recovery(e.Store) != nil {
		return nil
	}
	epoch := d.nextEpoch()
	uid := fmt.Sprintf("%s-%d", resyncName, epoch)
	store = d.editStore(e.Store)
	store.Order = &Order{Action: Open, Member: store.Primary, Token: epoch, Switchover: uid, UID: uid, Step: 1}
	store.Token, store.Proof, store.WithoutStandby = epoch, epoch, false
	if d.broken.has(brokenGuaranteedAtOnce) {
		store.Degraded, store.Proof = "", 0
	}
	return nil
}

func (RequireProof) event() {}

// requireProof replaces an observation of the primary's own settings by the proof of STORE-47.
func (d *draft) requireProof(e RequireProof) []Problem {
	store := d.Stores[e.Store]
	if store == nil || store.Order != nil && store.Order.Action == Open || !store.Guaranteed() && !store.AwaitsConfirmation() {
		return nil
	}

	store = d.editStore(e.Store)
	store.setConfirmed(true)
	store.Degraded = "failover was armed, and the primary has not proved yet that its standbys have all writes"
	return nil
}

// Proves reports whether a member's report ends the degradation of a store.
func (s *Store) Proves(member, uid string, r Report) bool {
	o := s.Order
	return s.Proving() && o != nil && member == o.Member && uid == o.UID && r.Step == o.Step && r.Token == o.Token
}

// setAcknowledgements records whether the primary that a switchover opens with a token waits for its standbys.
func (d *draft) setAcknowledgements(switchover string, move StoreMove, token uint64) {
	store := d.editStore(move.Store)
	store.WithoutStandby, store.Proof = move.WithoutStandby, 0
	switch {
	case move.WithoutStandby && !d.broken.has(brokenGuaranteeKept):
		store.Degraded = "switchover " + switchover + " opened it without a standby"
	case store.Degraded != "":
		store.Proof = token
	}
}

// redeclare updates the guarantee of a store whose spec has changed. An edit takes effect at the members some time later, and a new member may
// have no data yet. So the store is degraded until its primary has proved the new guarantee.
func (store *Store) redeclare(e DeclareStore, members []string) {
	if store.AwaitsConfirmation() && (!e.Synchronous || !e.Provable || !slices.Equal(store.Members, members)) {
		store.setConfirmed(true) // the edit decides from here on, and no observation may end what it causes
	}

	switch {
	case !e.Synchronous || !e.Provable:
		store.Degraded, store.WithoutStandby, store.Proof = "", false, 0
	case !store.Synchronous:
		store.Degraded, store.Proof = "spec.replication was changed to Synchronous", 0
	case !slices.Equal(store.Members, members):
		store.Proof = 0
		if store.Degraded == "" {
			store.Degraded = "spec.members was changed"
		}
	}
}

// checkWithoutStandby refuses the stores in spec.withoutStandby for which Pentad can't turn the wait for standbys off.
func (p *planner) checkWithoutStandby() {
	for i, name := range p.r.WithoutStandby {
		path, store := fmt.Sprintf("spec.withoutStandby[%d]", i), p.s.Stores[name]
		switch {
		case p.r.Mode != Disaster:
			p.refuse(path, name, "only in a Disaster")
		case store == nil:
			p.refuse(path, name, "there is no such store")
		case !store.Synchronous:
			p.refuse(path, name, "the store is Asynchronous, and waits for no standby: remove it from the list")
		case store.Elects:
			p.refuse(path, name, "the store elects its own leader, and can't work without a majority: restore the majority with the database's own tools")
		case !p.w.Stores[name].Keepers:
			p.refuse(path, name, "a webhook decides by itself when it acknowledges: make it stop waiting, and declare the Store as Asynchronous")
		}
	}
}

// checkLoss refuses a Disaster that may lose acknowledged writes of a synchronous store, unless the request accepts that.
func (p *planner) checkLoss(store *Store, move StoreMove) {
	if p.r.Mode != Disaster || !store.Synchronous || p.r.AcceptDataLoss || move.Primary == move.Target && !store.Restored {
		return
	}
	why := ""
	switch {
	case store.Degraded != "":
		why = "is degraded, because " + store.Degraded + ", and its standbys may lack acknowledged writes"
	case move.WithoutStandby && store.Restored:
		why = "was restored from a backup, which may not show that it ran without a standby"
	case move.WithoutStandby && len(store.Members) > 2:
		why = fmt.Sprintf("has %d members, and the missing ones may have acknowledged writes that %s lacks", len(store.Members), move.Target)
	default:
		return
	}
	p.refuse("spec.acceptDataLoss", false, "store %s %s: set acceptDataLoss (--accept-data-loss) to go on", move.Store, why)
}

// enoughWithoutStandby reports whether the fence of a store may end without a majority. Of a pair, either member has every acknowledged write.
// With more members, the others get the time until the permits have ended, because one of them may have more than the target.
func enoughWithoutStandby(sw *Switchover, store *Store, move StoreMove) bool {
	_, target := sw.Reports[move.Store][move.Target]
	return move.WithoutStandby && target && (len(store.Members) <= 2 || sw.WaitedOut)
}
