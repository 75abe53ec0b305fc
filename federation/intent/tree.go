package intent

import iradix "github.com/hashicorp/go-immutable-radix/v2"

// tree is an immutable map, sorted by key. A change returns a new tree, which shares all nodes with the old one
// except those on the path to the change. The zero tree is empty.
type tree[V any] struct{ radix *iradix.Tree[V] }

// Len returns the number of keys.
func (t tree[V]) Len() int {
	if t.radix == nil {
		return 0
	}
	return t.radix.Len()
}

func (t tree[V]) get(key string) (value V, ok bool) {
	if t.radix == nil {
		return value, false
	}
	return t.radix.Get([]byte(key))
}

// with returns a copy of t in which a key is set, and the previous value.
func (t tree[V]) with(key string, value V) (next tree[V], prev V, replaced bool) {
	if t.radix == nil {
		t.radix = iradix.New[V]()
	}
	t.radix, prev, replaced = t.radix.Insert([]byte(key), value)
	return t, prev, replaced
}

// without returns a copy of t without a key. The key may be absent.
func (t tree[V]) without(key string) tree[V] {
	if t.radix != nil {
		t.radix, _, _ = t.radix.Delete([]byte(key))
	}
	return t
}

// from calls fn for all keys in order, from start on, until fn returns false.
func (t tree[V]) from(start string, fn func(key string, value V) bool) {
	t.walk(start, func(key []byte, value V) bool { return fn(string(key), value) })
}

// walk is like from, but doesn't copy the keys. fn must not change them.
func (t tree[V]) walk(start string, fn func(key []byte, value V) bool) {
	if t.radix == nil {
		return
	}
	it := t.radix.Root().Iterator()
	it.SeekLowerBound([]byte(start))
	for key, value, ok := it.Next(); ok && fn(key, value); key, value, ok = it.Next() {
	}
}
