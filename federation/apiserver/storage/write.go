package storage

import (
	"bytes"
	"context"
	"fmt"
	"reflect"

	"k8s.io/apimachinery/pkg/conversion"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
)

// base is the object on which a write is based. Its revision is 0 if there is none.
type base struct {
	obj      runtime.Object
	revision uint64
	plain    []byte
	stale    bool // whether a write would store it in another form
}

// Create implements storage.Interface. It ignores the time to live, which would need a leader that proposes expiries.
func (s *Storage) Create(ctx context.Context, key string, obj, out runtime.Object, _ uint64) error {
	key, err := storage.PrepareKey(s.prefix, key, false)
	if err != nil {
		return err
	}
	if revision, err := s.versioner.ObjectResourceVersion(obj); err == nil && revision != 0 {
		return storage.ErrResourceVersionSetOnCreate
	}
	plain, sealed, err := s.seal(ctx, key, obj)
	if err != nil {
		return err
	}
	outcome, err := s.state.Propose(ctx, Write{Key: key, Value: sealed})
	if err != nil {
		return err
	}
	if !outcome.OK {
		return storage.NewKeyExistsError(key, 0)
	}
	if out == nil {
		return nil
	}
	return s.decodeStored(ctx, key, plain, outcome, out)
}

// decodeStored decodes the stored object after a write. For some kinds, the state machine adds fields that only it
// knows.
func (s *Storage) decodeStored(ctx context.Context, key string, plain []byte, outcome Outcome, out runtime.Object) error {
	revision := outcome.Revision
	if current := outcome.Current; current != nil && !s.planted.sentAnswer.Active() {
		var err error
		if plain, _, err = s.open(ctx, key, current.Value); err != nil {
			return err
		}
		revision = current.Revision
	}
	return s.decode(plain, out, revision)
}

// GuaranteedUpdate implements storage.Interface.
func (s *Storage) GuaranteedUpdate(ctx context.Context, key string, destination runtime.Object, ignoreNotFound bool,
	preconditions *storage.Preconditions, tryUpdate storage.UpdateFunc, cached runtime.Object) error {
	key, err := storage.PrepareKey(s.prefix, key, false)
	if err != nil {
		return err
	}
	ptr, err := conversion.EnforcePtr(destination)
	if err != nil {
		return fmt.Errorf("output object: %w", err)
	}
	swap := &swap{s: s, key: key, typ: ptr.Type(), ignoreNotFound: ignoreNotFound}
	swap.try = func(h *base) (*attempt, error) {
		if err := preconditions.Check(key, h.obj); err != nil {
			return nil, err
		}
		updated, _, err := tryUpdate(h.obj, storage.ResponseMeta{ResourceVersion: h.revision})
		if err != nil {
			return nil, err
		}
		plain, sealed, err := s.seal(ctx, key, updated)
		if err != nil {
			return nil, err
		}
		same := !h.stale && h.plain != nil && bytes.Equal(plain, h.plain)
		return &attempt{value: sealed, result: plain, nothing: same}, nil
	}
	return swap.run(ctx, cached, destination)
}

// Delete implements storage.Interface.
func (s *Storage) Delete(ctx context.Context, key string, out runtime.Object, preconditions *storage.Preconditions,
	validate storage.ValidateObjectFunc, cached runtime.Object, _ storage.DeleteOptions) error {
	key, err := storage.PrepareKey(s.prefix, key, false)
	if err != nil {
		return err
	}
	ptr, err := conversion.EnforcePtr(out)
	if err != nil {
		return fmt.Errorf("output object: %w", err)
	}
	swap := &swap{s: s, key: key, typ: ptr.Type()}
	swap.try = func(h *base) (*attempt, error) {
		if err := preconditions.Check(key, h.obj); err != nil {
			return nil, err
		}
		if err := validate(ctx, h.obj); err != nil {
			return nil, err
		}
		return &attempt{result: h.plain}, nil
	}
	return swap.run(ctx, cached, out)
}

// attempt is the change that a caller wants to make to an object.
type attempt struct {
	value   []byte // the value to store, or nil to delete the object
	result  []byte // what the caller gets back, in plain form
	nothing bool   // whether the object wouldn't change
}

// swap is the compare-and-swap loop of updates and deletions.
type swap struct {
	s              *Storage
	key            string
	typ            reflect.Type
	ignoreNotFound bool
	try            func(*base) (*attempt, error)
}

// run starts with the object from the caller or from this replica, which may be outdated. That saves a round trip to a
// quorum, and is safe because of the compare-and-swap. If try refuses the change, or finds nothing to change, the
// result counts only for a current object.
func (w *swap) run(ctx context.Context, cached, out runtime.Object) error {
	h, current, err := w.start(ctx, cached)
	if err != nil {
		return err
	}
	for {
		a, refusal := w.try(h)
		if refusal != nil || a.nothing {
			if current {
				if refusal != nil {
					return refusal
				}
				return w.s.decode(h.plain, out, h.revision)
			}
			was := h.revision
			if h, err = w.current(ctx); err != nil {
				return err
			}
			if current = true; refusal != nil && h.revision == was {
				return refusal
			}
			continue
		}
		outcome, err := w.s.state.Propose(ctx, Write{Key: w.key, Value: a.value, Expect: h.revision, before: h.plain})
		if err != nil {
			return err
		}
		if outcome.OK {
			return w.s.decodeStored(ctx, w.key, a.result, outcome, out)
		}
		if h, err = w.load(ctx, outcome.Current); err != nil {
			return err
		}
		current = true
	}
}

func (w *swap) start(ctx context.Context, cached runtime.Object) (h *base, current bool, err error) {
	if cached != nil {
		h, err = w.fromCaller(cached)
		return h, false, err
	}
	item := find(w.s.state.Local(), w.key)
	if item == nil && !w.ignoreNotFound { // "not found" must also be based on a current state
		h, err = w.current(ctx)
		return h, true, err
	}
	h, err = w.load(ctx, item)
	return h, false, err
}

func (w *swap) current(ctx context.Context) (*base, error) {
	view, err := w.s.consistent(ctx)
	if err != nil {
		return nil, err
	}
	return w.load(ctx, find(view, w.key))
}

func find(view View, key string) *Item {
	if item, found := view.Get(key); found {
		return &item
	}
	return nil
}

func (w *swap) load(ctx context.Context, item *Item) (*base, error) {
	h := &base{obj: newOf(w.typ)}
	if item == nil {
		if !w.ignoreNotFound {
			return nil, storage.NewKeyNotFoundError(w.key, 0)
		}
		return h, runtime.SetZeroValue(h.obj)
	}
	var err error
	if h.plain, h.stale, err = w.s.open(ctx, w.key, item.Value); err != nil {
		return nil, err
	}
	h.revision = item.Revision
	return h, w.s.decode(h.plain, h.obj, item.Revision)
}

func (w *swap) fromCaller(obj runtime.Object) (*base, error) {
	revision, err := w.s.versioner.ObjectResourceVersion(obj)
	if err != nil {
		return nil, fmt.Errorf("resource version of the suggested object: %w", err)
	}
	if err := w.s.versioner.PrepareObjectForStorage(obj); err != nil {
		return nil, err
	}
	plain, err := runtime.Encode(w.s.codec, obj)
	if err != nil {
		return nil, err
	}
	return &base{obj: obj, revision: revision, plain: plain}, w.s.versioner.UpdateObject(obj, revision)
}
