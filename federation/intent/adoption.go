package intent

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/adoption"
	"pentad.dev/pentad/unitization/switchover"
)

// declareAndAdopt updates the ownership with a Store. current is nil for a creation.
func (e *entry) declareAndAdopt(o v1alpha1.Object, current *Object) field.ErrorList {
	store := o.(*v1alpha1.Store)
	level := e.state.members.level
	if errs := e.advance(declareStore(store, level)); len(errs) > 0 || level < v1alpha1.AdoptionLevel {
		return errs
	}

	event := adoption.Event(store)
	if old, ok := current.Declared().(*v1alpha1.Store); ok {
		for _, was := range old.Spec.AllMembers() {
			same := func(m v1alpha1.StoreMember) bool { return reflect.DeepEqual(m, was) }
			if !slices.ContainsFunc(store.Spec.AllMembers(), same) {
				event.Edited = append(event.Edited, was.Center)
			}
		}
		for _, now := range store.Spec.Members {
			if !slices.ContainsFunc(old.Spec.Members, func(m v1alpha1.StoreMember) bool { return m.Center == now.Center }) {
				event.Added = append(event.Added, now.Center)
			}
		}
	}
	return e.advance(event)
}

// adoptStores ends the trust in declarations if the entry has raised the estate to v1alpha1.AdoptionLevel. That includes
// stores that a switchover or a restore has closed.
func (e *entry) adoptStores() {
	if e.f.state.members.level >= v1alpha1.AdoptionLevel || e.state.members.level < v1alpha1.AdoptionLevel {
		return
	}

	for store := range e.state.lookup().Stores() {
		e.advance(adoption.Event(store)) // it is never refused
	}
}

func (e *entry) observe(observations []*intentpb.MemberObservation) {
	for _, o := range observations {
		e.advance(switchover.MemberObserved{ // it is never refused
			Store:       o.GetStore(),
			Member:      o.GetMember(),
			Version:     o.GetVersion(),
			Token:       o.GetToken(),
			Open:        o.GetOpen(),
			HoldsPermit: o.GetHoldsPermit(),
			Waits:       o.GetWaits(),
			Alone:       o.GetAlone(),
			Unkept:      o.GetUnkept(),
			Kept:        o.GetKept(),
		})
	}
}

// checkStoreReports does the work of checkOperation for StoreReports, which needs reports or observations.
func checkStoreReports(r *intentpb.StoreReports) error {
	observations := r.GetObservations()
	if len(observations) == 0 {
		return checkReports(r.GetReports())
	}
	if err := checkBatch("observations", len(observations)); err != nil {
		return err
	}

	for i, o := range observations {
		at := fmt.Sprintf("observations[%d].", i)
		err := errors.Join(named(at+"store", o.GetStore()), named(at+"member", o.GetMember()), bounded(at+"version", o.GetVersion()))
		if err != nil {
			return err
		}
	}

	if len(r.GetReports()) == 0 {
		return nil
	}
	return checkReports(r.GetReports())
}
