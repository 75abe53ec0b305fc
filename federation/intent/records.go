package intent

import (
	"fmt"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/switchover"
)

// inFeed reports whether objects of a kind are records in the intent feed.
func inFeed(kind string) bool {
	d := v1alpha1.Describe(kind)
	return d != nil && d.InFeed()
}

// records returns the feed records that an entry changes. They are committed together, so that readers never see a
// freeze without its orders.
func (e *entry) records() []feed.Change {
	var changes []feed.Change
	for _, event := range e.events {
		if !inFeed(event.Kind) || event.statusOnly && event.Kind != v1alpha1.KindStore && !e.f.config.broken.has(brokenFeedSpecs) {
			continue
		}
		if event.Prev != nil && event.Object != nil && sameDeclaration(event.Object, event.Prev, e.state.members.level) &&
			!e.f.config.broken.has(brokenFeedSpecs) {
			continue // the feed has the same declaration already
		}
		change := feed.Change{Kind: event.Kind, Key: event.Name}
		if event.Object != nil {
			change.Value = e.f.declaration(event.Object)
		}
		changes = append(changes, change)
	}
	changes = append(changes, e.drains()...)
	changes = append(changes, e.actingChanges()...)
	now := e.state.ownership
	for _, name := range touched(e.before.Maps, now.Maps) {
		changes = append(changes, ownershipChange(name, now.Maps[name]))
	}
	for _, name := range touched(e.before.Stores, now.Stores) {
		changes = append(changes, orderChange(name, now.Stores[name]))
	}
	changes = append(changes, e.f.state.expiries.livenessChanges(e.state.expiries)...)
	changes = append(changes, e.state.identities.changes(e.f.state.identities, e.certified)...)
	return append(changes, levelChanges(e.f.state.members.level, e.state.members.level)...)
}

// drains returns the records of the drained centers, if the entry raises the estate to the level at which the feed
// includes drains.
func (e *entry) drains() (changes []feed.Change) {
	level := e.state.members.level
	if e.f.state.members.level >= v1alpha1.DrainLevel || level < v1alpha1.DrainLevel {
		return nil
	}
	e.state.scan(v1alpha1.KindCenter, "", func(object *Object) bool {
		if drainOf(object.decoded) != "" {
			changes = append(changes, feed.Change{Kind: object.Kind, Key: object.Name, Value: e.f.declarationAt(object, level)})
		}
		return true
	})
	return changes
}

func ownershipChange(name string, m *switchover.Map) feed.Change {
	change := feed.Change{Kind: model.KindOwnership, Key: name}
	if m != nil {
		change.Value = ownershipRecord(name, m)
	}
	return change
}

// orderChange returns the feed record of a store's order. It has no value, and so deletes the record, if the store is
// gone or never had an order.
func orderChange(name string, s *switchover.Store) feed.Change {
	change := feed.Change{Kind: model.KindStoreOrder, Key: name}
	if s != nil && s.Order != nil {
		change.Value = orderRecord(name, s.Order)
	}
	return change
}

// ownershipRecord encodes a map as its feed record. Equal maps give equal bytes.
func ownershipRecord(name string, m *switchover.Map) []byte {
	record := &modelpb.Ownership{Unitization: name, Shards: uint32(m.Shards), Epoch: m.Epoch, Wanted: m.Wanted}
	for _, r := range m.Ranges {
		owned := &modelpb.OwnedRange{
			From: uint32(r.From), To: uint32(r.To), Unit: r.Unit, Cells: r.Cells, Since: r.Since,
			State: modelpb.RangeState_RANGE_STATE_OPEN,
		}
		if r.Frozen {
			owned.State = modelpb.RangeState_RANGE_STATE_FROZEN
		}
		record.Ranges = append(record.Ranges, owned)
	}
	value, err := model.Encode(record)
	if err != nil {
		panic(fmt.Sprintf("intent: Ownership %q cannot be encoded: %v", name, err))
	}
	return value
}

// orderRecord encodes an order as its feed record.
func orderRecord(name string, o *switchover.Order) []byte {
	record := &modelpb.StoreOrder{
		Store: name, Action: actions[o.Action], Member: o.Member, Token: o.Token,
		Switchover: o.Switchover, SwitchoverUid: o.UID, Step: uint32(o.Step),
	}
	if o.Action == switchover.CatchUp {
		record.Position = &modelpb.StorePosition{Epoch: o.Position.Epoch, Index: o.Position.Index}
	}
	if o.Action == switchover.Open || o.Action == switchover.Unfence {
		record.Primary = o.Member
	}
	value, err := model.Encode(record)
	if err != nil {
		panic(fmt.Sprintf("intent: StoreOrder %q cannot be encoded: %v", name, err))
	}
	return value
}

// actions translates each action into its protobuf value.
var actions = [...]modelpb.StoreAction{
	switchover.Fence:   modelpb.StoreAction_STORE_ACTION_FENCE,
	switchover.CatchUp: modelpb.StoreAction_STORE_ACTION_CATCH_UP,
	switchover.Promote: modelpb.StoreAction_STORE_ACTION_PROMOTE,
	switchover.Open:    modelpb.StoreAction_STORE_ACTION_OPEN,
	switchover.Unfence: modelpb.StoreAction_STORE_ACTION_UNFENCE,
}

// commitPieces commits all changes but the last one by one, each at its own revision. Only tests with a broken rule
// use it.
func (f *FSM) commitPieces(changes *[]feed.Change) {
	at := f.state.position()
	for len(*changes) > 1 {
		before := at
		before.Seq -= uint64(len(*changes) - 1)
		if !f.feed.Position().Before(before) {
			return
		}
		if err := f.feed.CommitAt(before, (*changes)[0]); err != nil {
			panic(err)
		}
		*changes = (*changes)[1:]
	}
}
