package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"pentad.dev/pentad/unitization/fence"
)

// Follow implements fence.Database.
func (d *Driver) Follow(ctx context.Context, step fence.Step) error {
	target, ok := step.Target()
	if !ok || target.Name == step.Self {
		return fmt.Errorf("the order names %q, which is not another member", step.Order.Member)
	}
	r := d.begin(ctx, step)
	defer r.end()
	err := r.connect(ctx)
	if errors.Is(err, fence.ErrNoData) {
		err = r.fill(ctx, target)
	}
	if err == nil {
		err = r.follow(ctx, target)
	}
	if err == nil {
		_, _, err = r.vet(ctx, nil) // findGap begins here
	}
	if err != nil {
		return err
	}
	d.keepReserve()
	_, _, err = r.learnEvents(ctx, r.db, &target)
	if step.Order.Token == 0 {
		err = errors.Join(err, r.note(func(n *notes) { n.Events.First = target.Name }))
	}
	r.logEvents("note the primary's events", err)
	return r.serve(ctx)
}

// fill makes the first copy in an empty data folder. That removes nothing, so it needs no decision.
func (r *run) fill(ctx context.Context, target fence.Member) error {
	primary := r.ask(ctx, target, answerLimit)
	if primary.err != nil {
		return primary.err
	}
	if !primary.open || r.Order.Token != 0 && primary.token() != r.Order.Token {
		return fmt.Errorf("%w: it gets a copy when member %s is open under the token %d", fence.ErrNoData, target.Name, r.Order.Token)
	}
	n, err := r.notes()
	if err == nil && n.Primary != nil && r.Order.Token != 0 {
		err = r.Lost(fence.Loss{Token: n.Primary.Token, Uncounted: "the data folder of the old primary is empty"})
	}
	if err == nil {
		err = r.note(func(n *notes) { *n = notes{WasPrimary: cmp.Or(n.WasPrimary, new(false))} })
	}
	if err == nil {
		err = r.copyObstacle(ctx, nil, primary)
	}
	if err == nil {
		err = r.replace(ctx, primary, "")
	}
	return err
}

func (r *run) follow(ctx context.Context, target fence.Member) error {
	// A primary that has missed its fence may have writes that the store has lost. It must close even if it can't refuse their readers.
	var open bool
	if r.db.QueryRowContext(ctx, "SELECT NOT @@read_only").Scan(&open) == nil && open {
		_ = r.db.admit(ctx, false)
	}
	if err := r.shut(ctx, true); err != nil {
		return err
	}
	if done, err := r.alreadyFollows(ctx, target); done || err != nil {
		return err
	}
	// A relay log that can't be applied is no loss if the primary is open, because the primary then decides what the store has.
	unapplied := r.drain(ctx)
	if r.db == nil { // a restart has failed
		return unapplied
	}
	own, err := r.db.look(ctx)
	if err != nil {
		return errors.Join(unapplied, err)
	}
	r.Doing("compare", "")
	primary := r.ask(ctx, target, answerLimit)
	decided := r.MayDiscard && primary.open && primary.token() == r.Order.Token
	switch {
	case primary.err != nil:
		return primary.err
	case unapplied != nil && !decided:
		return unapplied
	case primary.lineage != own.lineage:
		return fmt.Errorf("member %s has another database: its table pentad.token is from %s, and this member's from %s; correct the address, "+
			"or make this member a copy of the primary", target.Name, primary.lineage, own.lineage)
	case r.Order.Token == 0 && !primary.open && primary.link != nil:
		return fmt.Errorf("member %s is a replica of %s: name the real primary in the Store", target.Name, primary.link.source())
	}
	own, origin, err := r.vet(ctx, &primary.view)
	if err != nil {
		return err
	}
	n, err := r.notes()
	if err != nil {
		return err
	}
	if n.Primary != nil && n.Primary.Torn {
		origin.Errant = tornReason
		if err := r.note(func(n *notes) { n.Origin = origin }); err != nil {
			return err
		}
	}
	diverged := origin.incomplete() || !own.within(primary.history)
	if diverged {
		if err := r.turnAway(ctx); err != nil {
			return err
		}
	}
	if diverged && !decided {
		return r.undecided(fmt.Errorf("this member (%s) may have transactions that member %s (%s) lacks", own.at(), target.Name, primary.at()))
	}
	if err := r.reportLoss(ctx, own, origin, primary, diverged); err != nil {
		return err
	}
	if !diverged {
		if err := r.abandonCopy(ctx); err != nil {
			return err
		}
		if err := r.attach(ctx, primary); !errors.Is(err, errGap) {
			return err
		} else if !decided {
			return r.undecided(err)
		}
		if len(own.errant) > 0 { // the copy removes them
			if err := r.reportLoss(ctx, own, origin, primary, true); err != nil {
				return err
			}
		}
	}
	if err := r.copy(ctx, own, primary); err != nil {
		return fmt.Errorf("make a new copy of member %s: %w", target.Name, err)
	}
	return r.attach(ctx, primary)
}

// undecided explains why a member that needs a new copy gets none yet.
func (r *run) undecided(reason error) error {
	if !r.MayDiscard {
		return fmt.Errorf("%w: no switchover has decided which data is right, so nothing is replaced; correct the Store's primary, "+
			"or make a new copy by hand", reason)
	}
	return fmt.Errorf("%w: this member gets a new copy when member %s is open under the token %d", reason, r.Order.Member, r.Order.Token)
}

// alreadyFollows reports whether the member streams from the target, and acknowledges as the Store says. It returns an error if the member is
// set up for that, but the target doesn't answer. The server then goes on trying by itself.
func (r *run) alreadyFollows(ctx context.Context, target fence.Member) (bool, error) {
	l, named, err := r.db.links(ctx)
	if err != nil || !l.follows(target) || !l.receives() || !l.applies() || len(named) > 0 {
		return false, err
	}
	if !l.streams() || r.staleLogin(l) {
		return false, r.ask(ctx, target, answerLimit).err
	}
	status, err := r.db.named(ctx, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_slave_status'")
	if err != nil {
		return false, err
	}
	n, err := r.notes()
	return n.Primary == nil && n.Copy == nil && n.Origin.Known && (r.Acknowledgements == 0 || status["rpl_semi_sync_slave_status"] == "ON"), err
}

// reportLoss reports what the member has and the primary lacks. An old primary reports also if that is nothing, or if the logs can't tell.
func (r *run) reportLoss(ctx context.Context, own view, origin originNote, primary peer, diverged bool) error {
	n, err := r.notes()
	if err != nil || n.Primary == nil && (!diverged || n.phase() == loading) {
		return err // a copy begins only after the report
	}
	loss := fence.Loss{Token: own.token()}
	switch {
	case n.Primary != nil && n.Primary.Loss != nil:
		loss = *n.Primary.Loss
	case diverged || len(own.errant) > 0:
		r.Doing("count", "")
		if loss, err = r.countLoss(ctx, own.binlogIndex, own.without(nil).history, primary.history); err != nil {
			return fmt.Errorf("save the lost transactions: %w", err)
		}
	}
	filters, err := r.db.binlogFilters(ctx)
	switch {
	case err != nil:
		return err
	case loss.Uncounted != "":
	case origin.incomplete():
		loss.Uncounted = fmt.Sprintf("member %s %s", r.Self, origin.Errant)
	case n.Primary != nil && n.Primary.ReopenedTorn:
		loss.Uncounted = fmt.Sprintf("member %s %s", r.Self, tornReason)
	case len(filters) > 0:
		loss.Uncounted = fmt.Sprintf("member %s has %s, so its binlog doesn't show all writes", r.Self, filters[0])
	case primary.loose || primary.marks > own.marks:
		loss.Uncounted = "an errant member was promoted, so the numbers of transactions don't prove what the primary has"
	}
	if r.Order.Token != 0 {
		if err := r.Lost(loss); err != nil {
			return fmt.Errorf("report the lost transactions: %w", err)
		}
	}
	return r.note(func(n *notes) { n.Primary = nil })
}

// attach returns when the member streams from the primary.
func (r *run) attach(ctx context.Context, primary peer) error {
	r.Doing("attach", "")
	// The replica's half of semi-sync is always on. It costs nothing while the primary's half is off.
	if err := r.replicateFrom(ctx, primary, true, nil); err != nil {
		return err
	}
	for {
		l, _, err := r.db.links(ctx)
		if err != nil || l.streams() {
			return err
		}
		if err := l.failure(); err != nil {
			return err
		}
		if !l.receives() || !l.applies() {
			return errors.New("replication has stopped without an error")
		}
		if err := sleep(ctx, tick); err != nil {
			return fmt.Errorf("connect to member %s: %w", primary.Name, err)
		}
	}
}
