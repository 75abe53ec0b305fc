package feed

import "time"

// node is a record inside a log: one allocation of 96 bytes. The embedded record is immutable once the node is
// linked. The log's lock guards the links.
type node struct {
	Record
	prev, next *node
}

// table holds each key once, ordered by last change. It consists of a ring of nodes through root, in which root.next
// is the oldest, and of a map for each kind. The order is also that of the records' At. So the batch for a reader is
// the end of the ring, after the reader's position.
type table struct {
	root  node
	kinds map[string]*kind
	live  int
	seal  Seal
	dead  tombstones
}

// kind holds the records of one kind. They share one string for the kind's name.
type kind struct {
	name string
	keys map[string]*node
	seal Seal // their share of the table's seal
}

func newTable() *table {
	t := &table{kinds: map[string]*kind{}}
	t.root.prev, t.root.next = &t.root, &t.root
	return t
}

func (t *table) get(kindName, key string) *node {
	if k := t.kinds[kindName]; k != nil {
		return k.keys[key]
	}
	return nil
}

// put makes n the latest record of its key, and moves the key to the end. n.At must not be below that of the last
// record.
func (t *table) put(n *node, now time.Duration) {
	k := t.kinds[n.Kind]
	if k == nil {
		k = &kind{name: n.Kind, keys: map[string]*node{}}
		t.kinds[n.Kind] = k
	}
	n.Kind = k.name
	if old := k.keys[n.Key]; old != nil {
		t.unlink(old)
		n.Key = old.Key // share the first key string, which the map keeps anyway, so that the new one can be freed
	}
	k.keys[n.Key] = n
	n.prev, n.next = t.root.prev, &t.root
	n.prev.next, n.next.prev = n, n
	if n.Value == nil {
		t.dead.push(n, now)
	} else {
		t.live++
		mix := n.mix()
		t.seal += mix
		k.seal += mix
	}
}

// unlink removes n from the ring and from the totals. The caller updates the map.
func (t *table) unlink(n *node) {
	n.prev.next, n.next.prev = n.next, n.prev
	n.prev, n.next = nil, nil // a reader that keeps the record for long must not keep its neighbours in memory
	if n.Value == nil {
		t.dead.count--
	} else {
		t.live--
		mix := n.mix()
		t.seal -= mix
		t.kinds[n.Kind].seal -= mix
	}
}

// retain removes the records for which keep returns false.
func (t *table) retain(keep func(*Record) bool) {
	for n := t.root.next; n != &t.root; {
		next := n.next
		if !keep(&n.Record) {
			delete(t.kinds[n.Kind].keys, n.Key)
			t.unlink(n)
		}
		n = next
	}
}

// merge inserts nodes, which are ordered by At, at their places in the ring. Their keys must not be in the table.
func (t *table) merge(nodes []*node, now time.Duration) {
	at := t.root.next
	for _, n := range nodes {
		t.put(n, now)
		for at != n && !n.At.Before(at.At) {
			at = at.next
		}
		if at == n {
			continue // it belongs at the end
		}
		n.prev.next, n.next.prev = n.next, n.prev
		n.prev, n.next = at.prev, at
		n.prev.next, n.next.prev = n, n
	}
}

// forget drops the tombstones that exceed the policy. It returns the At of the newest one that it dropped (rule 12).
func (t *table) forget(p TombstonePolicy, now time.Duration) (floor Position) {
	for t.dead.count > 0 {
		oldest := t.dead.oldest()
		if t.dead.count <= max(p.MaxCount, 0) && (p.MaxAge < 0 || now-oldest.since < p.MaxAge) {
			break
		}
		n := oldest.node
		delete(t.kinds[n.Kind].keys, n.Key)
		t.unlink(n)
		floor = n.At
	}
	return floor
}

// tombstones is a queue of tombstones, oldest first. If a key gets a value again, its tombstone is unlinked, but
// stays in the queue until it becomes the oldest or the queue is compacted.
type tombstones struct {
	queue []tombstone
	count int // the number of those that are still linked
}

type tombstone struct {
	node  *node
	since time.Duration
}

func (d *tombstones) push(n *node, now time.Duration) {
	if len(d.queue) > 2*d.count+16 {
		kept := d.queue[:0]
		for _, t := range d.queue {
			if t.node.next != nil {
				kept = append(kept, t)
			}
		}
		clear(d.queue[len(kept):])
		d.queue = kept
	}
	d.queue = append(d.queue, tombstone{node: n, since: now})
	d.count++
}

// oldest returns the oldest linked tombstone. count must be above zero.
func (d *tombstones) oldest() tombstone {
	for d.queue[0].node.next == nil {
		d.queue[0] = tombstone{}
		d.queue = d.queue[1:]
	}
	return d.queue[0]
}
