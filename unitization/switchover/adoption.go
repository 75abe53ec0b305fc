package switchover

import (
	"maps"
	"slices"
)

// unconfirmed is the reason in Store.Degraded after Adoption.Unconfirmed or Adoption.AloneUnder was set.
const unconfirmed = "its primary is not known to wait for standbys"

// Adoption records which parts of a store's declaration were observed at its members (OWN-23 to OWN-25).
type Adoption struct {
	// Version identifies the present spec. Observations under any other one are ignored.
	Version string
	// Floor is the first epoch after the last restore. Observations with a lower token are ignored, because a restored
	// estate uses versions again.
	Floor uint64 `json:",omitempty"`
	// Keepers says that keepers drive the members. They obey HoldsPermit in each order; a webhook may ignore it.
	Keepers bool `json:",omitempty"`
	// PrimarySeen says that Store.Primary was observed as the open primary, or was promoted by an order.
	PrimarySeen bool `json:",omitempty"`
	// Holders has the members that are known to need a permit, each with the token under which that was recorded.
	Holders map[string]uint64 `json:",omitempty"`
	// Unconfirmed says that the store is degraded only because its primary has its own settings from before Pentad,
	// and these are not known to make commits wait.
	Unconfirmed bool `json:",omitempty"`
	// AloneUnder is the token under which the primary's commits were seen not to wait, until they are seen to wait again.
	AloneUnder uint64 `json:",omitempty"`
	// Unkept says that the primary was seen to accept writes without its keeper, and not seen under it since.
	Unkept bool `json:",omitempty"`
	// Newcomers lists the members that were added or edited since the primary last obeyed the present spec, sorted.
	Newcomers []string `json:",omitempty"`
	// Elastic is the elastic member. It joins without a new Version, so no observation shows that the primary knows it.
	Elastic string `json:",omitempty"`
}

type (
	// AdoptStore makes the proofs of a store depend on observations. From level 6 on, it follows each DeclareStore.
	AdoptStore struct {
		Store, Version string
		// Keepers is as in Adoption, and Provable as in DeclareStore.
		Keepers, Provable bool
		// Edited lists the members whose entries in the spec have changed.
		Edited []string
		// Added lists the members that spec.members did not have before. Elastic is the elastic member, or empty.
		Added   []string
		Elastic string
	}

	// MemberObserved says what a member did under a version of its store's spec. A false field says nothing.
	MemberObserved struct {
		Store, Member, Version string
		Token                  uint64
		// Open says that it was the open primary, and HoldsPermit that it held a permit.
		Open, HoldsPermit bool
		// Waits says that its commits waited for enough standbys, and Alone that they did not.
		Waits, Alone bool
		// Unkept says that it accepted writes without its keeper, and Kept that its keeper had opened it.
		Unkept, Kept bool
	}
)

func (AdoptStore) event()     {}
func (MemberObserved) event() {}

// PrimaryKnown reports whether Primary is more than a declaration.
func (s *Store) PrimaryKnown() bool { return s.Adoption == nil || s.Adoption.PrimarySeen }

// PermitCloses reports whether the primary is closed for certain when its permit has ended.
func (s *Store) PermitCloses() bool {
	switch {
	case !s.HoldsPermit || !s.PrimaryKnown() || s.mayIgnorePermit(s.Primary):
		return false
	case !s.promisesEndBy(func(string) bool { return true }):
		return false
	case !s.Restored:
		return true
	case s.Adoption != nil && s.Adoption.Keepers: // only a switchover can have opened another member
		return len(s.Maintenance) == 0
	}
	return !slices.ContainsFunc(s.Members, s.mayIgnorePermit)
}

// quorumCloses reports whether the fence of a majority also closes the primary.
func (s *Store) quorumCloses() bool { return s.Elects && s.PrimaryKnown() }

// mayIgnorePermit reports whether a member might take writes without a permit. During a maintenance, an administrator
// may have stopped the keeper and started the server by hand (STORE-46).
func (s *Store) mayIgnorePermit(member string) bool {
	if slices.Contains(s.Maintenance, member) {
		return true
	}
	if s.Adoption == nil {
		return false
	}

	_, holds := s.Adoption.Holders[member]
	return !holds || member == s.Primary && s.Adoption.Unkept
}

// AwaitsConfirmation reports whether an observation can end the degradation. The first order replaces the primary's
// own settings, and STORE-47 applies from then on.
func (s *Store) AwaitsConfirmation() bool {
	return s.Adoption != nil && s.Adoption.Unconfirmed && s.Token == 0
}

// permitEnded reports whether the end of the permits has closed the old primary of a switchover.
func (d *draft) permitEnded(sw *Switchover, move StoreMove) bool {
	store := d.Stores[move.Store]

	// An edit after the backup may have cleared the record. So it counts only together with a fenced majority,
	// without which the old primary acknowledges nothing.
	if store.Restored && store.Adoption != nil && (!store.Guaranteed() || move.WithoutStandby) {
		return false
	}
	return sw.WaitedOut && store.PermitCloses() && store.promisesEnded(sw.Reports[move.Store])
}

// editAdoption changes a copy of a store's Adoption, if it has one. The store must be a draft's own copy.
func (s *Store) editAdoption(edit func(*Adoption)) {
	if s.Adoption == nil {
		return
	}

	a := *s.Adoption
	edit(&a)
	s.Adoption = &a
}

func (a *Adoption) forgetHolders(match func(member string) bool) {
	a.Holders = maps.Clone(a.Holders)
	maps.DeleteFunc(a.Holders, func(member string, _ uint64) bool { return match(member) })

	if len(a.Holders) == 0 {
		a.Holders = nil // as after decoding
	}
}

// needsPermit reports whether the spec requires a member to hold a permit.
func (s *Store) needsPermit(member string) bool {
	return s.HoldsPermit && slices.Contains(s.Members, member) && !slices.Contains(s.Maintenance, member)
}

func (d *draft) adoptStore(e AdoptStore) []Problem {
	store := d.Stores[e.Store]
	if store == nil || store.Adoption != nil && store.Adoption.Version == e.Version && len(e.Edited) == 0 {
		return nil
	}

	store = d.editStore(e.Store)
	unchecked := store.Adoption == nil || slices.Contains(e.Edited, store.Primary)
	if store.Adoption == nil {
		store.Adoption = &Adoption{PrimarySeen: store.Order != nil && store.Order.Action == Open}
		if d.Restored != nil {
			store.Adoption.Floor = d.Restored.Epoch
		}
	}

	store.editAdoption(func(a *Adoption) {
		a.Version = e.Version
		a.Keepers = e.Keepers
		a.Elastic = e.Elastic
		a.addNewcomers(store.Members, slices.Concat(e.Edited, e.Added))
		a.forgetHolders(func(member string) bool { return slices.Contains(e.Edited, member) })
	})

	if unchecked && e.Provable && store.Token == 0 && store.Guaranteed() {
		store.setConfirmed(false)
	}
	return nil
}

func (s *Store) setConfirmed(confirmed bool) {
	s.editAdoption(func(a *Adoption) { a.Unconfirmed = !confirmed })

	s.Degraded = unconfirmed
	if confirmed {
		s.Degraded = ""
	}
}

// Learns reports whether an observation would change the state.
func (s State) Learns(e MemberObserved) bool {
	next, _ := s.Apply(e)
	return next.Stores[e.Store] != s.Stores[e.Store]
}

// memberObserved records an observation. It may arrive late, even during a Disaster: while the version is the same,
// every later order to open has also required a permit.
func (d *draft) memberObserved(e MemberObserved) []Problem {
	store := d.Stores[e.Store]
	if store == nil || store.Adoption == nil || store.Restored {
		return nil
	}
	if e.Version != store.Adoption.Version || e.Token < store.Adoption.Floor {
		return nil
	}

	primary := e.Member == store.Primary
	if e.Open && primary && (!store.PrimaryKnown() || len(store.Adoption.Newcomers) > 0) {
		d.editStore(e.Store).editAdoption(func(a *Adoption) { a.PrimarySeen, a.Newcomers = true, nil })
	}
	if was := store.Adoption.Unkept; primary && store.Accepting && (e.Unkept && !was || e.Kept && was) {
		d.editStore(e.Store).editAdoption(func(a *Adoption) { a.Unkept = !was })
	}
	if _, recorded := store.Adoption.Holders[e.Member]; e.HoldsPermit && store.needsPermit(e.Member) && !recorded {
		d.editStore(e.Store).editAdoption(func(a *Adoption) { a.Holders = put(a.Holders, e.Member, e.Token) })
	}

	switch {
	case !primary:
	case store.Token != 0:
		d.commitsObserved(e)
	case e.Waits && store.AwaitsConfirmation():
		d.editStore(e.Store).setConfirmed(true)
	case e.Alone && store.Guaranteed():
		d.editStore(e.Store).setConfirmed(false)
	}

	if store.Lock != "" && d.Stores[e.Store] != store {
		d.advance(store.Lock)
	}
	return nil
}

// commitsObserved degrades a store whose primary has stopped waiting for standbys although an order made it wait. Only
// a new token ends that, because the standbys may lack the writes of that time.
func (d *draft) commitsObserved(e MemberObserved) {
	switch store := d.Stores[e.Store]; {
	case e.Token != store.Token || !store.Accepting:
	case e.Alone && store.Guaranteed():
		store = d.editStore(e.Store)
		store.Degraded = unconfirmed
		store.editAdoption(func(a *Adoption) { a.AloneUnder = e.Token })
	case e.Waits && store.seenAlone():
		d.editStore(e.Store).editAdoption(func(a *Adoption) { a.AloneUnder = 0 })
	}
}

// seenAlone reports whether a Resync must wait for an operator. An order doesn't correct every setting.
func (s *Store) seenAlone() bool {
	return s.Adoption != nil && s.Token != 0 && s.Adoption.AloneUnder == s.Token
}

// notePromotion records a primary that has reported its promotion. It is closed, and a keeper opens it only by a later
// Task, which has the present HoldsPermit.
func (s *Store) notePromotion() {
	s.editAdoption(func(a *Adoption) {
		a.PrimarySeen = true
		a.Unconfirmed = false
		a.Newcomers = nil
		a.Unkept = false

		if a.Keepers && s.needsPermit(s.Primary) {
			a.Holders = put(a.Holders, s.Primary, s.Token)
		}
	})
}
