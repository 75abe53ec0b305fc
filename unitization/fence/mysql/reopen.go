package mysql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// reclaimLimit is how long a restarted primary waits for the other members' positions.
const reclaimLimit = time.Second

// reclaim fetches the writes that a restarted primary has sent to its replicas, but no longer has itself. It fails if some are still missing,
// unless a switchover has chosen the member (rules 11 and 55 of stores).
func (r *run) reclaim(ctx context.Context, own view, was *primaryNote) error {
	r.Doing("compare", "")
	// With a new binlog, the position doesn't say what the tables have, and a fetch would apply transactions twice.
	blind := was.Binlog.wasReset(ctx, r.config.DataDir, own.binlogIndex) && was.Binlog.precedes(r.config.DataDir, own.binlogIndex)
	peers := slices.DeleteFunc(r.askAll(ctx, r.Others(), reclaimLimit, func(peer) bool { return false }), func(p peer) bool {
		return p.err != nil || p.open || p.lineage != own.lineage || p.token() > r.Order.Token
	})
	for _, p := range peers {
		if blind || !p.returnsWrites(own) {
			continue
		}
		err := r.fetch(ctx, p)
		if err != nil {
			return family.StaysClosed(r.site, err)
		}
		if own, err = r.db.look(ctx); err != nil {
			return err
		}
	}
	before := family.ReadReached(r.site)
	if r.Order.Token > was.Token && before == (family.Reached{}) {
		return ctx.Err()
	}
	own, origin, err := r.vet(ctx, nil)
	if err != nil {
		return err
	}
	own = own.without(nil)
	for _, p := range peers {
		sent := from(own.serverID, p.received().list(), p.state)
		if p.token() >= was.Token && p.marks >= own.marks && p.serverID != own.serverID && !own.at().covers(sent) {
			return family.StaysClosed(r.site, fmt.Errorf("member %s has %s, and this member can't fetch that from its position %q", p.Name, sent, own.at()))
		}
	}
	now, err := r.db.Reached(ctx, own.position())
	if err == nil && origin.Errant == resetReason && now.Behind(before, r.config.DataDir, own.binlogIndex) {
		return family.StaysClosed(r.site, family.ErrOlderData)
	}
	return err
}

// returnsWrites reports whether a replica has writes that its primary lacks, and can send them.
func (p peer) returnsWrites(own view) bool {
	ahead := p.history
	ahead.state = append(p.received().list(), p.state...)
	if p.token() < own.token() || own.at().covers(ahead.at()) || !own.within(ahead) || !p.feeds(own.at()) {
		return false
	}
	// Writes that an administrator made at that replica don't belong to the store.
	return !slices.ContainsFunc(ahead.at().list(), func(g gtid) bool { return !own.at().has(g) && g.server != own.serverID })
}

// wasRestored reports whether a closed primary has older data than it had. The position alone doesn't prove that: it includes a transaction
// that is being written, which a crash removes.
func (d *Driver) wasRestored(ctx context.Context, s *session, v view) bool {
	before := family.ReadReached(d.site)
	now, err := s.Reached(ctx, v.without(nil).position())
	return err == nil && now.LSN < before.LSN && now.Behind(before, d.config.DataDir, v.binlogIndex)
}

// noteReached records the position of the open primary.
func (d *Driver) noteReached(ctx context.Context, s *session) {
	v, err := s.look(ctx)
	if err != nil || !v.open {
		return
	}
	if now, err := s.Reached(ctx, v.position()); err == nil {
		d.noting.Lock()
		defer d.noting.Unlock()
		now.Note(d.site)
	}
}
