package redis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unique"

	"github.com/cespare/xxhash/v2"

	"pentad.dev/pentad/agents/registry"
)

// ledger remembers when each entry was last renewed, and decides which entries are alive (rule 13). It does no I/O, and reads no clock.
type ledger struct {
	layout *layout
	faults faults

	mu   sync.Mutex
	keys map[string][]record
	// started says that the current watch has read all keys once. An unknown entry has then been written a moment ago.
	started bool
	epoch   time.Time
}

// at returns a time in the short form that records have.
func (l *ledger) at(now time.Time) time.Duration {
	if l.epoch.IsZero() {
		l.epoch = now
	}
	return now.Sub(l.epoch)
}

// record is what the ledger knows about one item. It has hashes instead of the item, because a URL of Dubbo has some 500 bytes.
type record struct {
	text, beside uint64
	identity
	rank int64
	// changed is the time of the first read that had the item as it is now, or that lacked it. It counts from the ledger's epoch.
	changed time.Duration
	// missing says that the item has vanished without a message.
	missing                    bool
	mortal, bad, otherProtocol bool
	// dead says that the entry doesn't count until it is renewed.
	dead bool
	// shown says that the observer has the entry.
	shown bool
}

type identity struct {
	service unique.Handle[string]
	id      string
}

// changes are what an observer must learn after a read. Only Service and ID of the deleted entries are set.
type changes struct {
	put, deleted []registry.Entry
}

func newLedger(l *layout, f faults) *ledger {
	return &ledger{layout: l, faults: f, keys: map[string][]record{}}
}

// restart prepares for a new watch, whose observer has nothing yet. Live entries get a new life, because their writers may have been cut off too.
func (l *ledger) restart(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.started = false
	for _, records := range l.keys {
		for i := range records {
			records[i].shown, records[i].changed = false, l.at(now)
		}
	}
}

// start notes that the watch has read all keys.
func (l *ledger) start() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.started = true
}

// known returns the keys that have entries.
func (l *ledger) known() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Keys(l.keys))
}

// update takes the items that a key had at now. announced says that a writer has announced a removal from the key.
func (l *ledger) update(key string, items []item, now time.Time, announced bool) changes {
	l.mu.Lock()
	defer l.mu.Unlock()
	records, c := l.next(key, l.keys[key], items, now, announced)
	if len(records) == 0 {
		delete(l.keys, key)
	} else {
		l.keys[key] = records
	}
	return c
}

// peek returns the live entries among a key's items, and remembers nothing.
func (l *ledger) peek(key string, items []item, now time.Time) []registry.Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	old := slices.Clone(l.keys[key])
	for i := range old {
		old[i].shown = false
	}
	_, c := l.next(key, old, items, now, true)
	return c.put
}

// next returns the records of a key after a read, and their difference from the old ones.
func (l *ledger) next(key string, old []record, items []item, now time.Time, announced bool) ([]record, changes) {
	at := l.at(now)
	unseen := make(map[uint64]record, len(old))
	for _, r := range old {
		unseen[r.text] = r
	}
	records := make([]record, 0, len(items))
	present := make(map[uint64]item, len(items))
	decoded := map[uint64]*entry{}
	for _, it := range items {
		text, beside := xxhash.Sum64String(it.text), xxhash.Sum64String(it.beside)
		if _, twice := present[text]; twice {
			continue
		}
		present[text] = it
		r, known := unseen[text]
		delete(unseen, text)
		switch {
		case !known || r.bad && r.beside != beside || l.faults.trustWritersClock.Active():
			e := l.decode(key, it)
			decoded[text], r = &e, l.newRecord(e, now)
		case r.beside != beside, r.missing:
			r.changed, r.dead = at, false
		case r.mortal && at-r.changed > l.layout.life && !l.faults.neverExpire.Active():
			r.dead = true
		}
		r.text, r.beside, r.missing = text, beside, false
		records = append(records, r)
	}
	// Writers that announce their removals haven't removed these entries. Redis has probably lost them, and the writers get one life to
	// write them again (rule 11).
	if l.layout.channels != "" && !announced && !l.faults.believeSilentLoss.Active() {
		for _, r := range unseen {
			if !r.missing {
				r.missing, r.changed = true, at
			}
			if r.shown && at-r.changed <= l.layout.life {
				records = append(records, r)
			}
		}
	}

	var c changes
	best := choose(records)
	for i := range records {
		r := &records[i]
		winner, ok := best[r.identity]
		wins := ok && winner == i
		if wins && !r.shown {
			e := decoded[r.text]
			if e == nil {
				e = new(l.decode(key, present[r.text]))
			}
			c.put = append(c.put, e.Entry)
		}
		r.shown = wins
	}
	for _, r := range old {
		if _, stays := best[r.identity]; r.shown && !stays {
			c.deleted = append(c.deleted, registry.Entry{Service: r.service.Value(), Instance: registry.Instance{ID: r.id}})
		}
	}
	return records, c
}

func (l *ledger) decode(key string, it item) entry {
	if it.wrongType {
		service, _ := l.layout.keys.service(key)
		err := fmt.Errorf("the key has another Redis type than the layout, which has %s", l.layout.keyType)
		return entry{Entry: registry.Entry{Service: service, Instance: badInstance(key, it, err)}}
	}
	return l.layout.decode(key, it)
}

func (l *ledger) newRecord(e entry, now time.Time) record {
	mortal := !e.deadline.IsZero()
	return record{
		identity: identity{service: unique.Make(e.Service), id: strings.Clone(e.ID)},
		rank:     e.rank, changed: l.at(now),
		mortal: mortal, bad: e.Err != nil, otherProtocol: e.otherProtocol,
		// An old deadline in the first read means a dead writer, or a slow clock. Only a renewal tells them apart.
		dead: mortal && e.deadline.Before(now) && (!l.started && !l.faults.trustOldEntries.Active() || l.faults.trustWritersClock.Active()),
	}
}

// choose returns the index of the live record that counts for each instance.
func choose(records []record) map[identity]int {
	usable := slices.ContainsFunc(records, func(r record) bool { return !r.dead && !r.bad })
	best := make(map[identity]int, len(records))
	for i, r := range records {
		if r.dead || r.otherProtocol && usable {
			continue
		}
		if j, ok := best[r.identity]; !ok || r.beats(records[j]) {
			best[r.identity] = i
		}
	}
	return best
}

func (r record) beats(other record) bool {
	if r.missing != other.missing {
		return other.missing
	}
	return cmp.Or(cmp.Compare(r.rank, other.rank), cmp.Compare(r.text, other.text)) > 0
}
