package intent

import (
	"errors"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

var (
	// ErrCompacted means that the requested history is no longer available. API clients get status 410, and list
	// again.
	ErrCompacted = errors.New("revision is compacted")
	// ErrAhead means that this replica hasn't reached the requested revision yet.
	ErrAhead = errors.New("revision is ahead of this replica")
)

// View holds the objects at one revision. It never changes. Keeping one for a while costs nothing.
type View struct {
	revision, incarnation uint64
	// only is the kind of the objects in the view. It is empty if the view contains all kinds.
	only      string
	objects   objects
	ownership switchover.State
	members   membership
}

// Revision returns the view's revision.
func (v View) Revision() uint64 { return v.revision }

// Incarnation returns the incarnation of the estate as a decimal number. It is empty before the first command, and in a view of one kind.
func (v View) Incarnation() string { return decimal(v.incarnation) }

// Get returns an object.
func (v View) Get(kind, name string) (*Object, bool) {
	if v.only != "" && v.only != kind {
		return nil, false
	}
	return v.objects.get(kind, name)
}

// Range calls fn for the objects of a kind, sorted by the bytes of their names, from start on, until fn returns
// false.
func (v View) Range(kind, start string, fn func(*Object) bool) {
	if v.only == "" || v.only == kind {
		v.objects.scan(kind, start, fn)
	}
}

// Lookup returns what is declared, for v1alpha1.DeriveStatus and ValidateReferences. It returns nil for a view of one
// kind.
func (v View) Lookup() v1alpha1.Lookup {
	if v.only != "" {
		return nil
	}
	return lookup{v.objects, v.members.level}
}

// View returns the present state.
func (f *FSM) View() View {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.view()
}

func (s *state) view() View {
	return View{revision: s.revision, incarnation: s.incarnation, objects: s.objects, ownership: s.ownership, members: s.members}
}

// Ownership returns the ownership in the view. It is empty in a view of one kind. The caller must not change it.
func (v View) Ownership() switchover.State { return v.ownership }

// Ownership returns the present ownership and its revision, and a channel that is closed at the next change. A caller
// that has waited for a revision gets the ownership at that revision or a later one. The caller must not change the
// state.
func (f *FSM) Ownership() (switchover.State, uint64, <-chan struct{}) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.ownership, f.state.revision, f.owned
}

// notifyOwnership wakes the callers that wait for a change of the ownership. The caller holds the lock.
func (f *FSM) notifyOwnership() {
	close(f.owned)
	f.owned = make(chan struct{})
}

// ViewAt returns the objects of one kind at an exact revision. The view contains only that kind, because each kind
// has its own history. ViewAt fails with ErrCompacted or ErrAhead.
func (f *FSM) ViewAt(kind string, revision uint64) (View, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if revision > f.state.revision {
		return View{}, ErrAhead
	}
	h, err := f.history(kind)
	if err != nil {
		return View{}, err
	}
	at, ok := h.at(revision)
	if !ok {
		return View{}, ErrCompacted
	}
	return View{revision: revision, only: kind, objects: objects{tree: at}}, nil
}
