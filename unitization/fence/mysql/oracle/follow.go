package oracle

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// Follow implements fence.Database.
func (d *Driver) Follow(ctx context.Context, step fence.Step) error {
	target, ok := step.Target()
	if !ok || target.Name == step.Self {
		return fmt.Errorf("the order names %q, which is not another member", step.Order.Member)
	}
	return d.step(ctx, step, func(r *run, ctx context.Context) error {
		if err := r.connect(ctx); !errors.Is(err, fence.ErrNoData) {
			return err
		}
		return r.fill(ctx, r.ask(ctx, target, answerLimit))
	}, (*run).shut, func(r *run, ctx context.Context) error {
		if err := r.follow(ctx, target); err != nil {
			return err
		}
		family.KeepReserve(d.config.DataDir, d.site.Log)
		r.crowded.Store(false)
		return r.admitReaders(ctx)
	})
}

// fill copies the primary into an empty data directory.
func (r *run) fill(ctx context.Context, primary peer) error {
	n, err := r.notes()
	switch err = cmp.Or(err, primary.err); {
	case err != nil:
		return err
	case !primary.open || r.Order.Token != 0 && primary.token != r.Order.Token:
		return fmt.Errorf("%w: it gets a copy when member %s is open under the token %d", fence.ErrNoData, primary.Name, r.Order.Token)
	case n.Primary != nil && r.Order.Token != 0:
		if err := r.Lost(fence.Loss{Token: n.Primary.Token, Uncounted: "the data directory of the old primary is empty"}); err != nil {
			return err
		}
	}
	return r.copy(ctx, primary)
}

func (r *run) follow(ctx context.Context, target fence.Member) error {
	if done, err := r.follows(ctx, target); done || err != nil {
		return err
	}
	unapplied := r.drain(ctx)
	if r.db == nil { // a restart has failed
		return unapplied
	}
	r.Doing("compare", "")
	primary := r.ask(ctx, target, answerLimit)
	if primary.err != nil {
		return primary.err
	}
	own, o, err1 := r.vet(ctx, &primary.view)
	n, err2 := r.notes()
	decided := r.MayDiscard && primary.open && primary.token == r.Order.Token
	switch err := cmp.Or(err1, err2); {
	case err != nil:
		return err
	case unapplied != nil && !decided:
		return unapplied
	case primary.lineage != own.lineage:
		return fmt.Errorf("member %s has another database, which was set up at %s and not at %s: correct its address, or copy this member anew",
			target.Name, primary.lineage, own.lineage)
	case r.Order.Token == 0 && !primary.open && primary.link != nil:
		return fmt.Errorf("member %s is a replica of %s: name the real primary in the Store", target.Name, primary.link.source())
	}
	need := needsCopy(own, o, primary, n.Primary != nil)
	if need != "" {
		switch err := r.hide(ctx, true); {
		case err != nil:
			return err
		case !r.MayDiscard:
			return fmt.Errorf("this member %s, but no switchover has decided which data is right: correct the Store's primary, or %s", need, copyAnew)
		case !decided:
			return fmt.Errorf("this member %s: it gets a new copy when member %s is open under the token %d", need, target.Name, r.Order.Token)
		}
	}
	if r.Order.Token != 0 && (n.Primary != nil || need != "" && !primary.executed.covers(own.executed)) {
		if err := r.reportLoss(ctx, own, o, n.Primary, primary); err != nil {
			return fmt.Errorf("report the lost transactions: %w", err)
		}
	}
	if need != "" {
		if err := r.copy(ctx, primary); err != nil {
			return err
		}
		if primary = r.ask(ctx, target, answerLimit); primary.err != nil {
			return primary.err
		}
	}
	if n.Primary != nil {
		r.notePrepared(ctx)
	}
	return r.attach(ctx, primary)
}

// needsCopy says why a member can't replicate from the primary, or returns "". An errant replica can, and keeps its data for the operator.
func needsCopy(own view, o origin, primary peer, wasPrimary bool) string {
	surplus := own.executed.minus(primary.executed)
	if !wasPrimary {
		surplus = surplus.minus(o.stray(own))
	}
	switch {
	case o.Errant == resetReason || wasPrimary && o.Errant == tornReason:
		return o.Errant
	case len(surplus) > 0:
		return fmt.Sprintf("has the transactions %.200s, which member %s lacks", surplus, primary.Name)
	case !own.executed.covers(primary.purged):
		return fmt.Sprintf("needs binlogs that member %s has purged", primary.Name)
	}
	return ""
}

// follows reports whether the driver has attached the member to the target already. If the target is down, it returns an error, and leaves
// the server to reconnect.
func (r *run) follows(ctx context.Context, target fence.Member) (bool, error) {
	own, o, err := r.vet(ctx, nil)
	l := own.link
	switch {
	case err != nil || l.source() != target.Address || !l.receives() || !l.applies() || l["Auto_Position"] != "1" || len(own.named) > 0:
		return false, err
	case !l.streams() || r.staleLogin(ctx, r.db, l):
		return false, r.ask(ctx, target, answerLimit).err
	}
	status, err := r.db.Named(ctx, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_replica_status'")
	return o.Source == l["Source_UUID"] && o.Binlog.File == "" && status["rpl_semi_sync_replica_status"] == "ON", err
}

// attach returns when the member streams from the primary.
func (r *run) attach(ctx context.Context, primary peer) error {
	r.Doing("attach", "")
	if err := r.note(func(n *notes) { n.Primary, n.Origin.Binlog = nil, witness{} }); err != nil {
		return err
	}
	if err := r.replicateFrom(ctx, primary); err != nil {
		return err
	}
	return until(ctx, func() (bool, error) {
		l, _, err := links(ctx, r.db)
		if err = cmp.Or(err, l.failure("SQL", "IO")); err == nil && (!l.receives() || !l.applies()) {
			err = errStopped
		}
		return l.streams(), err
	})
}
