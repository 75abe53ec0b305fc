package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// streamLimit is how long a standby may take to connect to its source.
const streamLimit = 10 * time.Second

// Follow implements fence.Database.
func (d *Driver) Follow(ctx context.Context, step fence.Step) error {
	target, found := step.Target()
	if !found || target.Name == step.Self {
		return fmt.Errorf("the order names %q as the primary, which is no other member of the store", step.Order.Member)
	}
	if opens(step.Order) {
		d.repairs.stop()
		err := errors.Join(d.noteGap("the member lost its role before it had searched the archive"),
			d.notes.change(func(n *notes) { n.Primary = tenure{target.Name, step.Order.Token} }))
		if err != nil { // a full disk must not keep the member open
			d.site.Log.Warn("can't record the new primary", "error", err)
		}
	}
	err := d.replicate(ctx, step, target, func(_, source *survey) error {
		switch token := step.Order.Token; {
		case token > 0 && source.token() > token:
			// A later switchover may have given up writes that this member has copied. Only its order may remove them.
			return fmt.Errorf("it has the newer token %d, and this member has not received that order: check the member's agent", source.token())
		case !source.open || token > 0 && source.token() != token:
			return fmt.Errorf("it is not open under the token %d yet", token)
		}
		return nil
	})
	if err != nil {
		return err
	}
	d.keepReserve()
	return d.settle(ctx, step, target)
}

// opens reports whether an order makes its target the primary.
func opens(order fence.Order) bool {
	return order.Action == fence.Open || order.Action == fence.Unfence
}

// approval returns an error unless the source's data may replace the member's. own is nil if the member has no usable data.
type approval func(own, source *survey) error

// replicate closes the member, and makes it stream from a source. If necessary, it rewinds or copies first.
func (d *Driver) replicate(ctx context.Context, step fence.Step, from fence.Member, approve approval) error {
	if _, _, err := splitAddress(from.Address); err != nil {
		return err
	}
	if d.needsCopy() == nil {
		err := d.resume(ctx, step, from)
		if err == nil {
			return d.attach(ctx, step, from, approve)
		} else if d.needsCopy() == nil {
			return err
		}
	}
	// The folder has nothing to lose, so this is allowed under the token 0 too.
	source, err := d.survey(ctx, from)
	if err != nil {
		return err
	}
	if err := approve(nil, source); err != nil {
		return fmt.Errorf("this member needs a copy of %s, but %w", from.Name, err)
	}
	if err := d.reportEmptied(step); err != nil {
		return err
	}
	return d.rebuild(ctx, step, source, false)
}

// resume closes the member. If its last rewind can't be completed, resume gives the data folder up.
func (d *Driver) resume(ctx context.Context, step fence.Step, from fence.Member) error {
	rewound := d.notes.read().Rewound
	if rewound == "" {
		return d.shut(ctx, step)
	}
	// A rewound server answers only after it has streamed from the source of the rewind.
	err := errEnded
	if lock, _ := d.data.lockFile(); rewound == from.Address || lock.ready && d.site.Server.PID() != 0 {
		err = d.shut(ctx, step)
	}
	if errors.Is(err, errEnded) {
		d.site.Log.Warn("the server doesn't recover after its rewind, so the member needs a copy")
		return errors.Join(err, d.notes.change(func(n *notes) { n.Damaged = true }))
	}
	return err
}

// attach makes a closed member stream from a source.
func (d *Driver) attach(ctx context.Context, step fence.Step, from fence.Member, approve approval) error {
	name, err := d.nameAt(ctx, step.Task)
	if err != nil {
		return err
	}
	conninfo, err := d.conninfo(from, name)
	if err != nil {
		return err
	}
	if err := d.writePassfile(); err != nil {
		return err
	}
	if err := d.useSlot(ctx, step, from); err != nil {
		return err
	}
	// The driver sets this value only after the checks below.
	configured, err := d.isSet(ctx, primaryConninfo, conninfo)
	if err != nil {
		return err
	}
	if streams, err := d.streamsFrom(ctx, from); err != nil || configured && streams {
		return err
	}
	step.Doing("compare", "")
	switch {
	case configured:
	case step.Order.Token > 0:
		err = d.detach(ctx, step)
	default: // at its adoption, a standby keeps a connection that works until the new one is known to work
		if err = d.tryReplication(ctx, from); err != nil {
			err = fmt.Errorf("open a replication connection to %s: %w", from.Name, err)
		}
	}
	if err != nil {
		return err
	}
	own, err := d.survey(ctx, self)
	if err != nil {
		return err
	}
	source, err := d.survey(ctx, from)
	if err != nil {
		return err
	}
	r, err := d.relate(ctx, own, source)
	if err != nil {
		return err
	}
	behind, archived := own.end < source.oldest, false
	if r.follows && behind {
		// The member's next record may end in the following segment.
		next := own.end + own.segmentSize
		if archived, err = d.fetch(ctx, source.fileOf(own.end), nil); archived && next < source.oldest {
			archived, err = d.fetch(ctx, source.fileOf(next), nil)
		}
		if err != nil {
			d.site.Log.Warn("the archive doesn't answer, so the member needs a copy", "error", err)
		}
	}
	if own.diverged = !r.follows; own.diverged || behind && !archived {
		return d.rejoin(ctx, step, own, source, r, approve)
	}
	if err := d.reportLoss(ctx, step, own, source, own.end); err != nil {
		return err
	}
	if err := d.notes.change(func(n *notes) { n.Wrote, n.Replaced, n.Timeline, n.Reached = false, false, 0, 0 }); err != nil {
		return err
	}
	if !configured && step.Order.Token > 0 { // the server fetches no history file that it has, not even in place of a wrong one
		if err := d.dropTimelinesAfter(own.timeline()); err != nil {
			return err
		}
		if err := d.seed(ctx, step, own, source); err != nil {
			return err
		}
	}
	if archived {
		if err := d.admitArchive(&source.wal, source.open); err != nil {
			return err
		}
	}

	step.Doing("connect", from.Name)
	if err := d.set(ctx, primaryConninfo, conninfo); err != nil {
		return err
	}
	return d.awaitStream(ctx, step, from)
}

// nameAt returns the member's application_name at its source. Under the token 0, a standby keeps the name that the operator gave it, because
// the primary's synchronous_standby_names may list that one. An empty name means the server's default.
//
// Under the order Promote, the name has the next token. The order Open gets that token unless another switchover takes it first,
// so the standby needn't connect again while commits wait for it. No other member can be opened under that token.
func (d *Driver) nameAt(ctx context.Context, task fence.Task) (string, error) {
	if task.Order.Action == fence.Promote {
		return d.standbyName(task.Self, task.Order.Token+1), nil
	}

	name := d.standbyName(task.Self, task.Order.Token)
	if task.Order.Token > 0 {
		return name, nil
	}
	conninfo, err := d.setting(ctx, primaryConninfo)
	if err != nil || conninfo == "" {
		return name, err
	}
	return applicationName(conninfo), nil
}

// streamsFrom reports whether the member's WAL receiver is connected to a source.
func (d *Driver) streamsFrom(ctx context.Context, from fence.Member) (streams bool, err error) {
	host, port, err := splitAddress(from.Address)
	if err == nil {
		err = d.ask(ctx, `SELECT count(*) > 0 FROM pg_stat_wal_receiver
			WHERE status = 'streaming' AND sender_host = E`+quoted(host)+` AND sender_port = `+port, &streams)
	}
	return streams, err
}

func (d *Driver) awaitStream(ctx context.Context, step fence.Step, from fence.Member) error {
	began := time.Now()
	var last fence.Position
	return poll(ctx, func() (bool, error) {
		streams, err := d.streamsFrom(ctx, from)
		if err == nil && !streams {
			// A member that replays from the archive connects only afterwards.
			if _, at, err := d.Status(ctx); err == nil && at != last {
				last, began = at, time.Now()
				step.Doing("connect", from.Name+", at "+lsn(at.Index).String())
			}
			err = d.unblock(ctx, step)
		}
		if err == nil && !streams && time.Since(began) > streamLimit {
			err = errors.Join(fmt.Errorf("the server doesn't stream from %s yet: its log says why", from.Name), d.tryReplication(ctx, from))
		}
		return streams, err
	})
}
