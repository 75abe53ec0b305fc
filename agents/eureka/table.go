package eureka

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unique"

	"pentad.dev/pentad/agents/registry"
)

// mark is what the table keeps of an instance: enough to compute the hash, and to see a change.
type mark struct {
	status, vip unique.Handle[string]
	sum         uint64
}

func markOf(r record) mark { return mark{unique.Make(r.status), unique.Make(r.vip), r.sum} }

// table is the content of a server, as far as a watch has reported it.
type table struct {
	marks  map[key]mark
	counts counts
}

// counts has the number of instances for each status.
type counts map[string]int

// hash returns the counts in the form of Applications.getReconcileHashCode.
func (c counts) hash() string {
	var hash strings.Builder
	for _, status := range slices.Sorted(maps.Keys(c)) {
		if c[status] > 0 {
			fmt.Fprintf(&hash, "%s_%d_", status, c[status])
		}
	}
	return hash.String()
}

func newTable(all []record) *table {
	t := &table{marks: make(map[key]mark, len(all)), counts: counts{}}
	t.apply(all)
	return t
}

// changes returns the records of a delta that change the table, and the hash that the table has after them. A delta repeats the changes
// of the last three minutes, so most of its records change nothing.
func (t *table) changes(delta []record) (changed []record, hash string) {
	after := maps.Clone(t.counts)
	for _, r := range latest(delta) {
		old, known := t.marks[r.key()]
		if r.deleted && !known || !r.deleted && old == markOf(r) {
			continue
		}
		if known {
			after[old.status.Value()]--
		}
		if !r.deleted {
			after[r.status]++
		}
		changed = append(changed, r)
	}
	return changed, after.hash()
}

// left returns the instances that records take out of services: by a deletion, or by a change of VIP.
func (t *table) left(records []record) (gone []registry.Entry) {
	for _, r := range records {
		mark, known := t.marks[r.key()]
		if !known {
			continue
		}
		old, now := r, maps.Collect(r.services())
		old.vip = mark.vip.Value()
		for name, instance := range old.services() {
			if _, stays := now[name]; r.deleted || !stays {
				gone = append(gone, registry.Entry{Service: name, Instance: instance})
			}
		}
	}
	return gone
}

func (t *table) apply(records []record) {
	for _, r := range records {
		if old, known := t.marks[r.key()]; known {
			t.counts[old.status.Value()]--
			delete(t.marks, r.key())
		}
		if !r.deleted {
			t.marks[r.key()] = markOf(r)
			t.counts[r.status]++
		}
	}
}

// vanished counts the instances that are missing in next, although the delta doesn't delete them.
func (t *table) vanished(next *table, delta []record) (n int) {
	deleted := map[key]bool{}
	for _, r := range delta {
		deleted[r.key()] = r.deleted
	}
	for k := range t.marks {
		if _, stays := next.marks[k]; !stays && !deleted[k] {
			n++
		}
	}
	return n
}

// latest returns the last record of each instance.
func latest(records []record) []record {
	at := make(map[key]int, len(records))
	result := make([]record, 0, len(records))
	for _, r := range records {
		if i, seen := at[r.key()]; seen {
			result[i] = r
		} else {
			at[r.key()] = len(result)
			result = append(result, r)
		}
	}
	return result
}

// merge applies a delta to a list of all instances. The server caches both answers separately, so the list may be the older one. If the
// result doesn't have the delta's hash, merge returns the list alone, and false.
func merge(all, delta listing) ([]record, bool) {
	live := func(records []record) []record {
		return slices.DeleteFunc(latest(records), func(r record) bool { return r.deleted })
	}
	merged := live(slices.Concat(all.records, delta.records))
	c := counts{}
	for _, r := range merged {
		c[r.status]++
	}
	if delta.hashed && c.hash() == delta.hash {
		return merged, true
	}
	return live(all.records), false
}
