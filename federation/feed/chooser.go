package feed

import (
	"slices"
	"time"
)

// chooser decides from which peers to copy each feed (rule 18). It only holds state and does no I/O. The first peer
// of a feed is the feed's home, or else the nearest peer. While the copy stays behind an announced position, the feed
// is also copied from a second peer.
type chooser struct {
	patience time.Duration
	broken   breakage
	want     func(ID) (Filter, bool)
	// silentAfter is how long the first peer may send nothing about a feed.
	silentAfter time.Duration
	// ended returns the position up to which a feed was removed from this process. Copies up to that position must
	// not come back. ended may be nil.
	ended func(ID) Position
	// order holds the numbers of all peers, nearest first.
	order []int
	peers map[int]*candidate
	feeds map[ID]*choice
}

// candidate holds what a connected peer offers.
type candidate struct{ offers map[ID]*offer }

// offer is what a peer has announced about a feed.
type offer struct {
	position Position
	home     bool
	filter   Filter
	// delivered is the position that the peer's frames and heartbeats have reached. heard is when the last of them
	// arrived.
	delivered Position
	heard     time.Duration
	// refused is true if the peer has refused to send the feed. A new announcement resets it.
	refused bool
}

// choice holds the peers from which a feed is copied. An unused place is noPeer.
type choice struct {
	first, second int
	filter        Filter
	// target is an announced position that the copy hasn't reached yet, and since is when it was noticed.
	target Position
	since  time.Duration
	// opened is when the present first peer became the first.
	opened time.Duration
	// caught is since when the first peer has kept up with the copy. It is 0 if the peer is behind.
	caught time.Duration
}

const noPeer = -1

// step tells the follower to open or to shut a feed at a peer. A feed that is open with another filter is opened
// again.
type step struct {
	peer   int
	id     ID
	open   bool
	filter Filter
}

// newChooser returns a chooser with the peers 0 to n-1.
func newChooser(n int, patience time.Duration, want func(ID) (Filter, bool), broken breakage) *chooser {
	c := &chooser{patience: patience, silentAfter: 2 * patience, broken: broken, want: want, peers: map[int]*candidate{}, feeds: map[ID]*choice{}}
	for peer := range n {
		c.order = append(c.order, peer)
	}
	return c
}

func (c *chooser) connect(peer int) {
	c.peers[peer] = &candidate{offers: map[ID]*offer{}}
}

// reorder sets the peers, nearest first. The caller must disconnect those that are no longer among them.
func (c *chooser) reorder(order []int) { c.order = order }

// offers returns what a connected peer offers.
func (c *chooser) offers(peer int) map[ID]*offer {
	if p := c.peers[peer]; p != nil {
		return p.offers
	}
	return nil
}

// disconnect removes a peer's offers. It returns the feeds that were copied from the peer, for which the caller must
// call decide.
func (c *chooser) disconnect(peer int) []ID {
	delete(c.peers, peer)
	var ids []ID
	for id := range c.feeds {
		if c.shut(peer, id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// shut records that a feed is no longer open at a peer. It returns false if the feed wasn't open there. Otherwise the
// caller must call decide.
func (c *chooser) shut(peer int, id ID) bool {
	f := c.feeds[id]
	if f == nil || f.first != peer && f.second != peer {
		return false
	}
	if f.first == peer {
		f.first = noPeer
	}
	if f.second == peer {
		f.second = noPeer
	}
	return true
}

func (c *chooser) announced(peer int, id ID, o *offer) {
	offers := c.offers(peer)
	if offers == nil {
		return
	}
	if old := offers[id]; old != nil {
		o.delivered, o.heard = old.delivered, old.heard
	}
	offers[id] = o
}

// gone records that a peer no longer offers a feed to this process.
func (c *chooser) gone(peer int, id ID) { delete(c.offers(peer), id) }

// lost records that a feed is no longer open at a peer. Either the peer refused it, or this process removed its copy,
// and then the peer may still have later data. The caller must call decide.
func (c *chooser) lost(peer int, id ID, removed bool) {
	if removed {
		c.shut(peer, id)
	} else {
		c.refused(peer, id)
	}
}

func (c *chooser) refused(peer int, id ID) {
	if o := c.offers(peer)[id]; o != nil {
		o.refused = true
	}
}

// delivered records the position that a peer's frames and heartbeats of a feed have reached, and when the last
// arrived.
func (c *chooser) delivered(peer int, id ID, p Position, heard time.Duration) {
	o := c.offers(peer)[id]
	if o == nil {
		return
	}
	o.delivered, o.heard = p, heard
	if o.position.Before(p) {
		o.position = p
	}
}

// decide returns the steps for a feed whose copy is at held.
func (c *chooser) decide(id ID, held Position, now time.Duration) []step {
	filter, wanted := c.want(id)
	f := c.feeds[id]
	if f == nil {
		if !wanted {
			return nil
		}
		f = &choice{first: noPeer, second: noPeer, filter: filter}
		c.feeds[id] = f
	}
	first, second := noPeer, noPeer
	if wanted {
		first = c.rank(id, filter)
		second = c.other(f, id, filter, first, held, now)
	} else {
		delete(c.feeds, id)
	}
	return c.move(f, id, filter, first, second, now)
}

// move returns the steps from the present peers of a feed to the new ones.
func (c *chooser) move(f *choice, id ID, filter Filter, first, second int, now time.Duration) []step {
	var steps []step
	refilter := !f.filter.Equal(filter)
	for _, p := range []int{first, second} {
		if p != noPeer && (refilter || p != f.first && p != f.second) {
			steps = append(steps, step{peer: p, id: id, open: true, filter: filter})
		}
	}
	for _, p := range []int{f.first, f.second} {
		if p != noPeer && p != first && p != second {
			steps = append(steps, step{peer: p, id: id})
		}
	}
	if f.first != first {
		f.opened, f.caught = now, 0
	}
	f.first, f.second, f.filter = first, second, filter
	return steps
}

// offer returns a connected peer's offer of a feed if it covers filter.
func (c *chooser) offer(peer int, id ID, filter Filter) *offer {
	o := c.offers(peer)[id]
	switch {
	case o == nil || o.refused || !o.filter.Covers(filter) && !c.broken.has(servesWider):
		return nil
	case c.ended != nil && !o.home && !c.ended(id).Before(o.position):
		return nil // the peer has only removed data; but the home is asked, so that its writer learns of the removal
	}
	return o
}

// rank returns the first peer for a feed.
func (c *chooser) rank(id ID, filter Filter) int {
	best := noPeer
	for _, p := range c.order {
		o := c.offer(p, id, filter)
		if o != nil && o.home {
			return p
		}
		if o != nil && best == noPeer {
			best = p
		}
	}
	return best
}

// other returns the second peer for a feed, or noPeer. A second peer is needed if the copy has stayed behind an
// announced position for the patience, or if the first peer has sent nothing about the feed for silentAfter
// although its stream is alive. The peer with the highest position is chosen. It stays until the first peer has kept
// up for the patience.
func (c *chooser) other(f *choice, id ID, filter Filter, first int, held Position, now time.Duration) int {
	if first == noPeer || c.broken.has(noSecondStream) {
		return noPeer
	}
	second := f.second
	if second == first || second != noPeer && c.offer(second, id, filter) == nil {
		second = noPeer
	}
	o := c.offer(first, id, filter)
	if o == nil { // another goroutine has removed the feed since rank chose this peer
		return noPeer
	}
	silent := first == f.first && now-max(o.heard, f.opened) >= c.silentAfter
	if second != noPeer {
		switch kept := !silent && !o.delivered.Before(held); {
		case !kept:
			f.caught = 0
		case f.caught == 0:
			f.caught = now
		case now-f.caught >= c.patience:
			second = noPeer
		}
	}
	ahead, position := c.ahead(id, filter, first, second)
	switch {
	case ahead == noPeer:
		f.target = Position{}
	case silent && second == noPeer && !position.Before(held):
		f.target, f.caught = Position{}, 0
		return ahead
	case !held.Before(position):
		f.target = Position{}
	case f.target.IsZero() || !held.Before(f.target):
		f.target, f.since = position, now
	case now-f.since >= c.patience:
		f.target, f.caught = Position{}, 0
		return ahead
	}
	return second
}

// ahead returns the peer that announced the highest position, among those from which the feed isn't copied.
func (c *chooser) ahead(id ID, filter Filter, first, second int) (int, Position) {
	ahead, most := noPeer, Position{}
	for _, p := range c.order {
		if o := c.offer(p, id, filter); p != first && p != second && o != nil && most.Before(o.position) {
			ahead, most = p, o.position
		}
	}
	return ahead, most
}
