package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// noTimeLimit is the value of rpl_semi_sync_master_timeout in a synchronous store: ten years, in milliseconds.
const noTimeLimit = 10 * 365 * 24 * 3600 * 1000

// Fence implements fence.Database.
func (d *Driver) Fence(ctx context.Context, step fence.Step) error {
	d.releaseReserve()
	return d.step(ctx, step, func(r *run, ctx context.Context) error {
		if err := r.shut(ctx, false); err != nil {
			return err
		}
		if err := r.abandonCopy(ctx); err != nil {
			return err
		}
		if err := r.drain(ctx); err != nil {
			return err
		}
		return r.seal(ctx)
	})
}

// seal notes where the writes of a fenced primary end. What an administrator writes there later is errant.
func (r *run) seal(ctx context.Context) error {
	own, origin, err := r.vet(ctx, nil)
	if err != nil || own.link != nil {
		return err
	}
	if !origin.Known {
		if err := r.settle(own, origin, nil); err != nil {
			r.site.Log.Warn("can't write the driver's notes", "error", err)
		}
	}
	if origin.Errant == resetReason { // no position tells what the target must fetch
		return r.refusePlanned(origin.Errant)
	}
	return nil
}

// shut closes the member if it is open, or if it has no source and so may have been the primary. A replica keeps its readers.
func (r *run) shut(ctx context.Context, haltWaiting bool) error {
	var open bool
	if err := r.db.QueryRowContext(ctx, "SELECT NOT @@read_only").Scan(&open); err != nil {
		return err
	}
	// If the account may not read the link, the member closes all the same.
	if l, _, err := r.db.links(ctx); open || l == nil || err != nil {
		if err := r.close(ctx, haltWaiting); err != nil {
			return err
		}
	} else {
		r.makeRoom(ctx)
		r.logEvents("stop the event scheduler", r.stopScheduler(ctx))
	}
	return r.stopWaiting(ctx)
}

// CatchUp implements fence.Database.
func (d *Driver) CatchUp(ctx context.Context, step fence.Step) error {
	return d.step(ctx, step, (*run).catchUp)
}

func (r *run) catchUp(ctx context.Context) error {
	own, origin, err := r.closeAndDrain(ctx)
	if err == nil {
		err = r.refusePlanned(origin.why(own))
	}
	goal := r.Order.Position
	if err != nil || own.position().Compare(goal) >= 0 {
		return err
	}
	r.Doing("find", "")
	refusal := func(p peer) error {
		switch {
		case p.err != nil:
			return p.err
		case p.lineage != own.lineage:
			return fmt.Errorf("member %s has another database", p.Name)
		case p.open:
			return fmt.Errorf("member %s is open", p.Name)
		case p.position().Compare(goal) < 0:
			return fmt.Errorf("member %s has only %s", p.Name, p.position())
		case !own.within(p.history):
			return fmt.Errorf("member %s lacks transactions that this member has: abort the switchover, and choose another target", p.Name)
		case !p.feeds(own.at()):
			return fmt.Errorf("member %s has errant transactions among those that this member lacks: "+
				"if no other member has the position, start a Disaster with member %[1]s as the target", p.Name)
		}
		return nil
	}
	errs := []error{fmt.Errorf("no closed member can supply the position %s", goal)}
	for others := r.Others(); len(others) > 0; {
		for _, p := range r.askAll(ctx, others, answerLimit, func(p peer) bool { return refusal(p) == nil }) {
			others = slices.DeleteFunc(others, func(m fence.Member) bool { return m == p.Member })
			err := refusal(p)
			if err == nil {
				p.link = nil // what it has applied is enough
				if err = r.fetch(ctx, p); err == nil {
					if own, origin, err = r.vet(ctx, nil); err != nil {
						return err
					}
					return r.refusePlanned(origin.why(own))
				}
				if r.db == nil { // a restart has failed
					return err
				}
				err = errors.Join(err, r.drain(ctx))
			}
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// closeAndDrain returns the view of a member that is closed, and has applied its relay log.
func (r *run) closeAndDrain(ctx context.Context) (view, originNote, error) {
	own, err := r.db.look(ctx)
	if err == nil && own.open {
		err = r.shut(ctx, false)
	} else if err == nil {
		r.makeRoom(ctx)
	}
	if err == nil {
		err = r.abandonCopy(ctx)
	}
	if err == nil {
		err = r.drain(ctx)
	}
	if err != nil {
		return own, originNote{}, err
	}
	return r.vet(ctx, nil)
}

// Promote implements fence.Database.
func (d *Driver) Promote(ctx context.Context, step fence.Step) error {
	return d.step(ctx, step, func(r *run, ctx context.Context) error {
		own, err := r.db.look(ctx)
		if err != nil || own.open && own.token() == r.Order.Token {
			return err
		}
		if _, _, err = r.closeAndDrain(ctx); err != nil {
			return err
		}
		return errors.Join(r.detach(ctx), family.ForgetReached(r.site, r.Task))
	})
}

// detach removes the source of a member that has applied its relay log.
func (r *run) detach(ctx context.Context) error {
	own, origin, err := r.vet(ctx, nil)
	if err != nil || own.link == nil {
		return err
	}
	r.Doing("detach", "")
	if len(own.errant) > 0 { // without a source, only the note tells them from a primary's writes
		if err := r.settle(own, origin, nil); err != nil {
			return err
		}
	}
	return r.db.script(ctx, "STOP SLAVE", "RESET SLAVE ALL")
}

// Open implements fence.Database.
func (d *Driver) Open(ctx context.Context, step fence.Step) error {
	return d.step(ctx, step, (*run).openMember)
}

func (r *run) openMember(ctx context.Context) error {
	token := r.Order.Token
	own, err := r.db.look(ctx)
	switch {
	case err != nil:
		return err
	case r.Acknowledgements > 1:
		return fmt.Errorf("acknowledgements: is %d, but MariaDB waits for only one replica", r.Acknowledgements)
	case own.binlogIndex == "":
		return errors.New("the server has no binlog: set log_bin in its configuration")
	case token != 0 && own.token() > token:
		return fmt.Errorf("%w: the table pentad.token has %d, and the order has %d", fence.ErrLowerToken, own.token(), token)
	}
	before, err := r.notes()
	if err != nil {
		return err
	}
	if !own.open || own.link != nil {
		if err = r.takeOver(ctx, before); err != nil {
			return err
		}
	}
	own, origin, err := r.vet(ctx, nil)
	if err != nil {
		return err
	}
	errant, fork := origin.Errant != "", own.without(nil).at().String() // replicas fetch what was written here since the fence
	if errant {
		fork = strings.TrimPrefix(own.at().String()+","+mark, ",")
	}
	var synced bool
	if err := r.db.QueryRowContext(ctx, "SELECT @@sync_binlog = 1 AND "+flushesCommits).Scan(&synced); err != nil {
		return err
	}
	if own.find(token) < 0 {
		r.logEvents("take over the events", r.inheritEvents(ctx, before.Events))
	}
	filters, _ := r.knownBinlogFilters(ctx, r.db) // the check privileges explains a failure
	r.Doing("open", "")
	if err := r.setWaiting(ctx, before); err != nil {
		return err
	}
	err = r.note(func(n *notes) {
		n.Primary = &primaryNote{
			Token: max(token, own.token()), Synchronous: r.Acknowledgements > 0, Others: r.Others(), Lineage: own.lineage, BinlogIndex: own.binlogIndex,
			Binlog: noteBinlog(r.config.DataDir, own), Unsynced: !synced && r.Acknowledgements == 0,
			Filters: filters, ReopenedTorn: n.Primary != nil && (n.Primary.Torn || n.Primary.ReopenedTorn),
		}
		n.Origin = originNote{Errant: origin.Errant}
	})
	if err != nil {
		return err
	}
	// In the row format, the binlog names the table, so a count of lost transactions can leave the driver's own out.
	if err := r.db.exec(ctx, "SET binlog_format = ROW"); err != nil {
		return err
	}
	// The token comes before all other writes, so that a position never has an older token than its last write. In a synchronous store, this
	// returns when a replica follows.
	if own.find(token) < 0 {
		r.Doing("token", "")
		if err := r.db.exec(ctx, "INSERT IGNORE INTO pentad.token (token, member, fork) VALUES (?, ?, ?)", token, r.Self, fork); err != nil {
			return err
		}
	}
	r.stopWatching()
	if err := r.serve(ctx); err != nil {
		return err
	}
	r.startedClosed.Store(false)
	r.opened.Store(true)
	if err := r.db.exec(ctx, "SET GLOBAL read_only = 0"); err != nil {
		return err
	}
	r.keepReserve()
	r.logEvents("start the event scheduler", r.resumeScheduler(ctx))
	if errant {
		if err := r.acceptErrant(ctx, own); err != nil {
			return err
		}
	}
	defer r.noteReached(ctx, r.db)
	return r.db.exec(ctx, "UPDATE pentad.token SET opened = UTC_TIMESTAMP(6) WHERE token = ? AND opened IS NULL", token)
}

// acceptErrant makes the data of an errant member that has opened the store's data. The mark makes all older copies errant instead. before
// is the member's view before it wrote the token.
func (r *run) acceptErrant(ctx context.Context, before view) error {
	if before.find(r.Order.Token) >= 0 {
		err := r.db.exec(ctx, "UPDATE pentad.token SET fork = CONCAT_WS(',', NULLIF(fork, ''), ?) WHERE token = ?", mark, r.Order.Token)
		if err != nil {
			return err
		}
	}
	if err := r.db.exec(ctx, "SET GLOBAL gtid_strict_mode = 1"); err != nil {
		return err
	}
	return r.note(func(n *notes) { n.Origin = originNote{} })
}

// takeOver returns when the member has no source, and all writes that it must have as the primary.
func (r *run) takeOver(ctx context.Context, before notes) error {
	own, _, err := r.closeAndDrain(ctx)
	if err != nil {
		return err
	}
	if err := r.allowWrites(ctx); err != nil {
		return err
	}
	if before.Primary != nil && !r.opened.Load() && !r.faults.skipReclaim.Active() {
		if err = r.reclaim(ctx, own, before.Primary); err != nil {
			return err
		}
	}
	return r.detach(ctx)
}

// setWaiting makes commits wait for a replica if the Store is synchronous. It never weakens a database that it has only adopted: Inspect
// reports that the Store differs.
func (r *run) setWaiting(ctx context.Context, before notes) error {
	if r.Acknowledgements > 0 {
		return r.db.startWaiting(ctx)
	}
	if r.Order.Token != 0 || before.Primary != nil && before.Primary.Synchronous {
		return r.db.exec(ctx, "SET GLOBAL rpl_semi_sync_master_enabled = 0")
	}
	return nil
}
