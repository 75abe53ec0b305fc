package patroni

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// Follow makes the cluster a standby cluster of the order's target. Patroni rewinds as soon as it sees an open source that has diverged. So
// the cluster gets its source only after the target is open and the loss is stored.
func (d *Driver) Follow(ctx context.Context, step fence.Step) error {
	target, ok := step.Target()
	if !ok {
		return fmt.Errorf("the order names %q, which is no member", step.Order.Member)
	}
	if err := d.closeIfOpen(ctx, step); err != nil || step.Order.Action == fence.Promote {
		return err
	}
	c, err := d.api.read(ctx)
	if err != nil {
		return err
	}
	source := standbyOf(target.Address)
	if c.settings.Standby.Host != source.Host || c.settings.Standby.Port != source.Port {
		if err := d.leave(ctx, step, target); err != nil {
			return err
		}
	} else {
		source = c.settings.Standby // this keeps the operator's restore_command
	}
	return d.await(ctx, step, "follow", func(v view) error {
		if err := d.ask(ctx, v, source); err != nil {
			return err
		}
		// Only the token proves that the copying works. A cluster that has diverged on the same timeline may stream, but never gets it.
		if !v.state.streaming || v.state.position.Epoch < step.Order.Token {
			return errors.Join(v.unknown, fmt.Errorf("the cluster doesn't follow %s yet: if Patroni's log shows no rewind, the cluster "+
				"needs a new copy from %s (docs/guides/connect/stores/patroni.md)", target.Name, target.Address))
		}
		// A rewind needs a restart. So a server that has replayed the token without one had only a beginning of the primary's log.
		if u := d.unproved; u.token == step.Order.Token && u.leader == v.leader && u.state.started.Equal(v.state.started) {
			return step.Lost(fence.Loss{Token: u.state.position.Epoch})
		}
		return nil
	})
}

// failsToStartFor is how long Patroni must have tried in vain to start a fenced cluster, before Follow gives up counting its loss. A server
// never starts again by itself once it has copied a history file that forks off before its last checkpoint. Patroni rewinds it when it has a source.
const failsToStartFor = 15 * time.Second

// departure is the leader of a fenced cluster, just before it got a new source under a token.
type departure struct {
	token  uint64
	leader server
	state  state
}

// leave waits until the target is open, stops the copying from the old source, and stores what the cluster will lose.
func (d *Driver) leave(ctx context.Context, step fence.Step, target fence.Member) error {
	d.unproved = departure{}
	err := d.await(ctx, step, "wait for the primary", func(view) error {
		s, err := d.db.state(ctx, serverAt(target))
		if err == nil && (!s.open || s.position.Epoch != step.Order.Token) {
			return fmt.Errorf("%s is not open under the token %d", target.Name, step.Order.Token)
		}
		return err
	})
	if err != nil {
		return err
	}
	var v view
	var failing time.Time
	err = d.await(ctx, step, "close", func(now view) error {
		if v = now; v.unstarted && v.isStandby() && failing.IsZero() {
			failing = time.Now()
		} else if v.unstarted && v.isStandby() && time.Since(failing) > failsToStartFor {
			return nil
		}
		return d.close(ctx, v, v.fenced())
	})
	if err != nil {
		return err
	}
	step.Doing("count the loss", "")
	loss := &fence.Loss{Uncounted: "its server doesn't start, so its log can't be read"}
	if !v.unstarted {
		loss, err = d.loss(ctx, v, serverAt(target))
	}
	// The leader's log says nothing about a node that is down or further. In a planned move, no such node was the primary.
	complete := v.furthest == v.state.position && (step.Planned || v.read >= max(len(v.Nodes), len(d.api.cfg.Addresses)))
	switch {
	case err != nil:
		return err
	case !complete && (loss == nil || loss.Transactions == 0 && loss.Uncounted == "" && step.MayDiscard):
		return nil
	case loss == nil:
		if v.state.position.Epoch < step.Order.Token {
			d.unproved = departure{step.Order.Token, v.leader, v.state}
		}
		return nil
	case !step.MayDiscard && (loss.Bytes > 0 || loss.Uncounted != ""):
		return fmt.Errorf("this cluster has writes that %s lacks, and no switchover has decided to discard them: check spec.primary of the Store", target.Name)
	}
	if !complete && loss.Uncounted == "" {
		loss.Uncounted = "more may be lost, because a node of its Patroni cluster is down, or further than the leader"
	}
	return step.Lost(*loss)
}
