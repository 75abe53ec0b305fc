package serve

import (
	"sync"
	"time"
	"weak"

	"github.com/cespare/xxhash/v2"

	"pentad.dev/pentad/xds-relay/internal/sample"
)

// division divides a marked assignment among the streams that request it. The table's lock guards it.
type division struct {
	whole      *resource
	assignment *sample.Assignment
	groupSize  int
	// callers has the streams of each identity, and index has the position of each stream there.
	callers map[string][]*inbox
	index   map[*inbox]int

	// samples lets streams with the same seat share bytes until all have answered. Streams add to it under the read lock.
	mu      sync.Mutex
	samples map[sample.Key]weak.Pointer[resource]
}

// maxSamples limits the keys that a division collects while callers come and go.
const maxSamples = 4096

// divide begins, updates or ends the division of an assignment that has changed. A removed assignment keeps its division while streams
// request it, because they may still get its last content. The caller holds the write lock, and marks all streams.
func (t *table) divide(name string, e *entry) {
	if !e.live && len(e.sets) > 0 {
		return
	}
	assignment := sample.Read(e.res.body())
	if assignment == nil {
		delete(t.divisions, name)
		return
	}
	d := t.divisions[name]
	if d == nil {
		d = &division{callers: map[string][]*inbox{}, index: map[*inbox]int{}, samples: map[sample.Key]weak.Pointer[resource]{}}
		t.divisions[name] = d
		for set := range e.sets {
			for ib := range set.members {
				d.add(ib)
			}
		}
	}
	d.whole, d.assignment, d.groupSize = e.res, assignment, assignment.GroupSize(d.groupSize)
	clear(d.samples)
}

// reseat updates the divisions after a stream has changed the assignments that it requests. The caller holds the write lock.
func (t *table) reseat(ib *inbox, requested *interest) {
	for name, d := range t.divisions {
		_, seated := d.index[ib]
		if seated == requested.has(name) {
			continue
		}
		// Only the seats of the last two groups can change.
		peers, before := d.callers[ib.identity], map[*inbox]sample.Seat{}
		for _, peer := range peers[max(0, len(peers)-2*d.groupSize):] {
			before[peer] = d.seat(peer)
		}
		if seated {
			d.remove(ib)
		} else {
			d.add(ib)
		}
		for peer, seat := range before {
			if peer != ib && d.seat(peer) != seat {
				wake(peer.mark(EndpointType, name, time.Time{}, nil)) // without a time, because no commit waits to be pushed
			}
		}
		if t.get(EndpointType, name) == nil {
			delete(t.divisions, name)
		}
	}
}

func (d *division) add(ib *inbox) {
	d.index[ib] = len(d.callers[ib.identity])
	d.callers[ib.identity] = append(d.callers[ib.identity], ib)
}

// remove gives a stream's position to the last stream of its identity.
func (d *division) remove(ib *inbox) {
	peers := d.callers[ib.identity]
	at, last := d.index[ib], len(peers)-1
	peers[at] = peers[last]
	d.index[peers[at]] = at
	delete(d.index, ib)
	peers[last] = nil
	if d.callers[ib.identity] = peers[:last]; last == 0 {
		delete(d.callers, ib.identity)
	}
}

func (d *division) seat(ib *inbox) sample.Seat {
	at, ok := d.index[ib]
	if !ok { // a wildcard stream gets the endpoints of a new cluster before it requests them
		return sample.Seat{Index: int(ib.number % uint64(d.groupSize)), Of: d.groupSize}
	}
	return sample.SeatOf(at, len(d.callers[ib.identity]), d.groupSize)
}

// sampleFor returns a stream's sample of a marked assignment. It returns other resources, and nil, as they are. The read lock is enough.
func (t *table) sampleFor(ib *inbox, res *resource) *resource {
	if res == nil {
		return nil
	}
	d := t.divisions[res.name]
	if d == nil || d.whole != res {
		return res
	}
	key := d.assignment.Key(d.seat(ib), xxhash.Sum64String(ib.node))
	d.mu.Lock()
	defer d.mu.Unlock()
	own := d.samples[key].Value()
	if own == nil {
		if len(d.samples) >= maxSamples {
			clear(d.samples)
		}
		body := d.assignment.Sample(key)
		own = newResource(res.name, body, hashOf(body), res.at)
		d.samples[key] = weak.Make(own)
	}
	return own
}
