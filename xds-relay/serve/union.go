package serve

import (
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/xds-relay/internal/sample"
)

// union is a view with the resources of another view and those of a Supplement. It shares their bytes, and exists while it has streams.
type union struct {
	*view
	sources
	views  *views
	prefix string
	stop   chan struct{}
	// streams is guarded by the lock of views.
	streams map[*inbox]struct{}

	copying             sync.Mutex
	fromBase, fromAdded *feed.Cursor
}

// sources identifies a union.
type sources struct {
	base  *view
	added *feed.Log
}

// ProbeNode is the node id of the short streams with which sidecars check a relay. They get no Supplement, because each would build a union.
const ProbeNode = "pentad sidecar"

// addSupplement moves a new session to the union of its view and its supplement, if it has one.
func (s *Server) addSupplement(c *core, base *view) error {
	if s.cfg.Supplement == nil || c.inbox.node == ProbeNode {
		return nil
	}
	added := s.cfg.Supplement(c.inbox.identity, base.Class)
	if added == nil {
		return nil
	}
	if err := c.need("", nil, true); err != nil { // the supplement must not take the name of a resource that isn't rendered yet
		added.Close()
		return err
	}
	u := s.views.join(c.inbox, base, added, s.cfg.faults)
	u.update()
	c.table = u.table
	c.supplement = &supplement{Supplement: added, union: u, until: time.Now().Add(added.Wait), types: make(map[string]*awaiting)}
	if len(c.listeners) > 0 { // the view creates its listeners on demand, so the wildcard has only the added ones
		c.listeners = append([]string{"*"}, c.listeners...)
	}
	return nil
}

// join adds a stream to a union, which it starts if necessary.
func (vs *views) join(ib *inbox, base *view, added *Supplement, broken faults) *union {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	from := sources{base, added.Resources}
	u := vs.unions[from]
	if u == nil {
		both := base.View
		both.Demand = nil // the other server's listeners may name any cluster
		both.Class += " with " + added.Name
		both.Resources = feed.NewLog("union", feed.Filter{}, feed.Options{MaxValue: sample.MaxWhole})
		_, _ = both.Resources.Begin(1, nil) // can't fail on a new log
		u = &union{
			view: newView(both, broken), sources: from, views: vs, prefix: added.Prefix, stop: make(chan struct{}), streams: make(map[*inbox]struct{}),
			fromBase: base.Resources.Cursor(feed.Position{}), fromAdded: added.Resources.Cursor(feed.Position{}),
		}
		if vs.unions == nil {
			vs.unions = make(map[sources]*union)
		}
		vs.unions[from] = u
		vs.running.Go(func() { u.run(u.stop) })
		vs.running.Go(u.follow)
	}
	u.streams[ib] = struct{}{}
	return u
}

// leave ends a stream's use of its supplement, which may be nil. The last stream stops the union.
func (s *supplement) leave(ib *inbox) {
	if s == nil {
		return
	}
	s.Close()
	u := s.union
	u.views.mu.Lock()
	defer u.views.mu.Unlock()
	if delete(u.streams, ib); len(u.streams) == 0 {
		delete(u.views.unions, u.sources)
		close(u.stop)
	}
}

func (u *union) follow() {
	defer u.fromBase.Close()
	defer u.fromAdded.Close()
	for {
		select {
		case <-u.stop:
			return
		case <-u.fromBase.Wake():
		case <-u.fromAdded.Wake():
		}
		u.update()
	}
}

// update applies the changes of both feeds to the table.
func (u *union) update() {
	u.copying.Lock()
	defer u.copying.Unlock()
	u.copy(u.fromBase, false)
	absences := u.copy(u.fromAdded, true)
	u.pump()
	if absences { // they change no resource, so they have marked no inbox
		u.views.mu.Lock()
		defer u.views.mu.Unlock()
		for ib := range u.streams {
			ib.signal()
		}
	}
}

// copy commits the next batch of one of the feeds, and reports whether it says that names are absent.
func (u *union) copy(from *feed.Cursor, added bool) (absences bool) {
	b, _ := from.Next()
	var changes []feed.Change
	if b.Reset {
		for r := range u.Resources.All() {
			if u.mayAdd(r) == added {
				changes = append(changes, feed.Change{Kind: r.Kind, Key: r.Key})
			}
		}
	}
	for _, r := range b.Records {
		if !added || u.mayAdd(r) {
			changes = append(changes, feed.Change{Kind: r.Kind, Key: r.Key, Value: r.Value})
			absences = absences || r.Value != nil && strings.HasPrefix(r.Kind, absentPrefix)
		}
	}
	_, _ = u.Resources.Commit(changes...) // can't fail with records that a feed has accepted
	return absences
}

// mayAdd reports whether the supplement may write a record. It never replaces a resource of the view.
func (u *union) mayAdd(r *feed.Record) bool {
	if strings.HasPrefix(r.Kind, absentPrefix) {
		return true
	}
	if !supplemented(r.Kind) || !strings.HasPrefix(r.Key, u.prefix) {
		return false
	}
	_, own := u.base.Resources.Get(r.Kind, r.Key)
	if !own && u.OnDemand != nil {
		_, own = u.OnDemand(r.Kind, r.Key)
	}
	return !own
}
