package oracle

import (
	"cmp"
	"context"
	"fmt"

	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// mayReopen returns an error if a closed primary has lost transactions, unless a switchover has chosen it since (STORE-55).
func (r *run) mayReopen(ctx context.Context, own view) error {
	n, err := r.notes()
	was := cmp.Or(n.Primary, &primaryNote{})
	before := family.ReadReached(r.site)
	recorded := n.Primary != nil && before != family.Reached{}
	if err != nil || r.Order.Token > max(own.token, was.Token) && !recorded {
		return err
	}
	r.Doing("compare", "")
	peers := r.askAll(ctx, r.Others(), glanceLimit, nil)
	own, _, err = r.vet(ctx, nil) // the token's row of an interrupted Open may have committed meanwhile
	if err != nil {
		return err
	}
	writer := cmp.Or(was.UUID, own.uuid) // a restored backup has another UUID
	for _, p := range peers {
		lost := p.executed.plus(p.retrieved).from(writer).minus(own.executed)
		if p.err == nil && p.uuid != writer && len(lost) > 0 && (recorded || p.token >= was.Token) {
			return family.StaysClosed(r.site, fmt.Errorf("member %s has %.200s", p.Name, lost))
		}
	}
	restored, err := r.wasRestored(ctx, r.db, own, n, before)
	if restored {
		return family.StaysClosed(r.site, family.ErrOlderData)
	}
	return err
}

// wasRestored reports whether a closed primary has older data than it had. After a crash without syncs, a lower position doesn't prove that.
func (d *Driver) wasRestored(ctx context.Context, s *session, v view, n notes, before family.Reached) (bool, error) {
	if n.Primary == nil || v.open {
		return false, nil
	}
	now, err := s.Reached(ctx, v.position(nil))
	return err == nil && (n.Origin.Errant != tornReason || now.LSN < before.LSN) && now.Behind(before, d.config.DataDir, v.server.BinlogIndex), err
}

// noteReached records the position of the open primary.
func (d *Driver) noteReached(ctx context.Context, s *session, v view) {
	if now, err := s.Reached(ctx, v.position(nil)); err == nil && v.open {
		d.noting.Lock()
		defer d.noting.Unlock()
		now.Note(d.site)
	}
}
