package oracle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// noTimeLimit is rpl_semi_sync_source_timeout in a synchronous store: ten years, in milliseconds. Servers for 64 bits accept that.
const noTimeLimit uint64 = 10 * 365 * 24 * 3600 * 1000

// Fence implements fence.Database.
func (d *Driver) Fence(ctx context.Context, step fence.Step) error {
	family.ReleaseReserve(d.config.DataDir)
	return d.step(ctx, step, (*run).connect, (*run).shut, (*run).drain, (*run).seal)
}

// seal notes where the writes of a fenced primary end. Its position then stands, although FLUSH gets a GTID in spite of super_read_only.
func (r *run) seal(ctx context.Context) error {
	own, o, err := r.vet(ctx, nil)
	if err != nil || own.link != nil {
		return err
	}
	r.tryNote(func(n *notes) { n.Origin = o.settled(own) })
	if o.Binlog.File == "" {
		return nil
	}
	return r.refusePlanned(o) // no position tells what the target must fetch from an errant primary
}

// CatchUp implements fence.Database.
func (d *Driver) CatchUp(ctx context.Context, step fence.Step) error {
	return d.step(ctx, step, (*run).connect, (*run).shut, (*run).drain, (*run).catchUp, (*run).refreshEvents)
}

func (r *run) catchUp(ctx context.Context) error {
	own, o, err := r.vet(ctx, nil)
	goal, stray := r.Order.Position, o.stray(own)
	if err = cmp.Or(err, r.refusePlanned(o)); err != nil || own.position(stray).Compare(goal) >= 0 {
		return err
	}
	r.Doing("find", "")
	unfit := func(p peer) error { return p.cannotSupply(own, stray, goal) }
	// A replica may have become errant since its fence.
	errant := func(p peer) bool {
		return p.flagged || p.link != nil && !own.executed.plus(p.fork).covers(p.executed.from(p.uuid))
	}
	errs := []error{fmt.Errorf("no closed member can supply the position %s", goal)}
	var doubtful []peer
	for others := r.Others(); len(others) > 0; {
		for _, p := range r.askAll(ctx, others, answerLimit, func(p peer) bool { return unfit(p) == nil }) {
			others = slices.DeleteFunc(others, func(m fence.Member) bool { return m == p.Member })
			if err = unfit(p); err == nil && errant(p) {
				doubtful, err = append(doubtful, p), fmt.Errorf("member %s is errant", p.Name)
			} else if err == nil {
				if err = r.fetch(ctx, p); err == nil {
					return nil
				}
			}
			errs = append(errs, err)
		}
	}
	if r.Planned || len(doubtful) == 0 {
		return errors.Join(errs...)
	}
	// Only errant members have the last writes. Their counts don't tell which one, so a Disaster takes everything from all of them.
	for _, p := range doubtful {
		err := r.note(func(n *notes) {
			n.Origin.Errant = cmp.Or(n.Origin.Errant, "has caught up from the errant member "+p.Name)
		})
		if err == nil {
			err = r.fetch(ctx, p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// cannotSupply returns why a peer can't bring a member to a position, or nil.
func (p peer) cannotSupply(own view, stray set, goal fence.Position) error {
	var why string
	switch {
	case p.err != nil:
		return p.err
	case p.lineage != own.lineage:
		why = "has another database"
	case p.open:
		why = "is open"
	case p.position(nil).Compare(goal) < 0:
		why = "has only " + p.position(nil).String()
	case !p.executed.covers(own.executed.minus(stray)):
		why = "lacks transactions that this member has: abort the switchover, and choose another target"
	case !own.executed.covers(p.purged):
		why = "has purged binlogs that this member needs: abort the switchover, and choose another target"
	default:
		return nil
	}
	return fmt.Errorf("member %s %s", p.Name, why)
}

// fetch copies all transactions of a closed member, and disconnects.
func (r *run) fetch(ctx context.Context, source peer) error {
	r.Doing("fetch", "")
	err := r.replicateFrom(ctx, source)
	if err == nil {
		err = r.await(ctx, "fetch", source.executed)
	}
	return errors.Join(err, r.drain(ctx))
}

// Promote implements fence.Database.
func (d *Driver) Promote(ctx context.Context, step fence.Step) error {
	if err := d.step(ctx, step, (*run).connect, (*run).promote); err != nil {
		return err
	}
	return family.ForgetReached(d.site, step.Task)
}

// promote closes the member and removes its source, unless this order has opened it already.
func (r *run) promote(ctx context.Context) error {
	own, err := look(ctx, r.db)
	if err == nil && opens(r.Task) && own.open && own.link == nil && (own.token == r.Order.Token || r.Order.Token == 0) {
		return nil
	}
	if err := r.shut(ctx); err != nil {
		return err
	}
	if err := r.drain(ctx); err != nil {
		return err
	}
	own, o, err := r.vet(ctx, nil)
	if err != nil || own.link == nil {
		return err
	}
	r.Doing("detach", "")
	if err := errors.Join(r.note(func(n *notes) { n.Origin = o.settled(own) }), r.stopDrained(ctx)); err != nil {
		return err
	}
	return r.db.Exec(ctx, "RESET REPLICA ALL FOR CHANNEL ''")
}

// Open implements fence.Database.
func (d *Driver) Open(ctx context.Context, step fence.Step) error {
	return d.step(ctx, step, (*run).connect, (*run).pauseForCopy, (*run).mayOpen, (*run).promote, (*run).open, (*run).enableEvents)
}

func (r *run) mayOpen(ctx context.Context) error {
	own, err := look(ctx, r.db)
	switch token := r.Order.Token; {
	case err != nil:
		return err
	case !own.logs:
		return errNoGTIDs
	case token != 0 && own.token > token:
		return fmt.Errorf("%w: the table pentad.token has %d, and the order has %d", fence.ErrLowerToken, own.token, token)
	case own.open:
		return nil
	}
	return r.mayReopen(ctx, own)
}

func (r *run) open(ctx context.Context) error {
	own, o, err := r.vet(ctx, nil)
	if err != nil {
		return err
	}
	r.Doing("open", "")
	if o.Errant != "" {
		o.Marking = cmp.Or(o.Marking, own.marks+1)
	}
	token, wasSynchronous := max(r.Order.Token, own.token), false
	err = r.note(func(n *notes) {
		wasSynchronous = n.Primary != nil && n.Primary.Synchronous
		n.Primary = &primaryNote{Token: token, UUID: own.uuid, Synchronous: r.Acknowledgements > 0}
		if !own.open || o.Known || o.Errant != "" {
			n.Origin = origin{UUID: own.uuid, Errant: o.Errant, Marking: o.Marking, Binlog: newWitness(r.config.DataDir, own)}
		}
	})
	if err := r.persistClosed(); err != nil { // the check start shows it, and the keeper tries again
		r.site.Log.Warn("a start without the keeper would accept writes", "error", err)
	}
	switch {
	case err != nil:
	case r.Acknowledgements > 0:
		err = startWaiting(ctx, r.db, r.Acknowledgements)
	case r.Order.Token != 0 || wasSynchronous: // the driver never weakens a database that it has only adopted
		err = r.db.Exec(ctx, stopWaiting)
	}
	if err != nil {
		return err
	}
	// read_only still keeps applications out. In plain rows, the count of a loss can tell the driver's own writes.
	r.startedClosed.Store(false)
	if err := r.db.Script(ctx, "SET binlog_format = ROW, binlog_transaction_compression = 0", "SET GLOBAL super_read_only = 0"); err != nil {
		return err
	}
	if own.token < token { // in a synchronous store, this waits for a replica
		r.Doing("token", "")
		err := r.db.Exec(ctx, "INSERT IGNORE INTO pentad.token VALUES (?, ?, ?, ?, NULL)", token, r.Self, own.executed.String(), o.Errant != "")
		if err != nil {
			return err
		}
	}
	if !own.open {
		if err := r.db.Exec(ctx, readWrite); err != nil {
			return err
		}
	}
	r.admitReplicas(ctx)
	if err := r.db.Exec(ctx, "SET GLOBAL read_only = 0, GLOBAL offline_mode = 0"); err != nil {
		return err
	}
	family.KeepReserve(r.config.DataDir, r.site.Log)
	if o.Errant != "" {
		if err := r.acceptErrant(ctx, own, o); err != nil {
			return err
		}
	}
	if own, _, err = r.vet(ctx, nil); err != nil { // some settings make only an open member errant
		return err
	}
	defer r.noteReached(ctx, r.db, own)
	return r.commit(ctx, "UPDATE pentad.token SET opened = UTC_TIMESTAMP(6) WHERE token = ? AND opened IS NULL", token)
}

// acceptErrant makes the data of an errant primary the store's data. The mark in the token's row makes all older copies errant instead.
func (r *run) acceptErrant(ctx context.Context, before view, o origin) error {
	if before.token >= r.Order.Token && before.marks < o.Marking {
		err := r.commit(ctx, "UPDATE pentad.token SET errant = errant + 1, fork = ? WHERE token = ?", before.executed.String(), before.token)
		if err != nil {
			return err
		}
	}
	return r.note(func(n *notes) { n.Origin.Errant, n.Origin.Marking = "", 0 })
}

// admitReplicas gives the other members a moment to connect before applications use up all connections again.
func (r *run) admitReplicas(ctx context.Context) {
	if !r.crowded.Swap(false) {
		return
	}
	began := time.Now()
	_ = until(ctx, func() (bool, error) { // the next statement reports a broken session
		replicas, err := r.db.Rows(ctx, "SHOW REPLICAS")
		return len(replicas) >= len(r.Others()) || time.Since(began) > answerLimit, err
	})
}
