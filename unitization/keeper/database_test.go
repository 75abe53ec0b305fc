package keeper

import (
	"cmp"
	"context"
	"errors"
	"syscall"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// This file makes a life a fence.Database.

var errNoServer = errors.New("the server doesn't run")

func (l *life) Prepare(context.Context) (launch fence.Launch, err error) {
	err = l.act(func() error {
		launch = fence.Launch{Halt: syscall.SIGQUIT, Shutdown: syscall.SIGINT, WasPrimary: l.wasPrimary}
		if l.empty {
			return fence.ErrNoData
		}
		return nil
	})
	return launch, err
}

func (l *life) Status(context.Context) (open bool, at fence.Position, err error) {
	err = l.act(func() error {
		if l.exit == nil || l.damaged {
			return errNoServer
		}
		open, at = l.open, fence.Position{Epoch: l.epoch, Index: 100}
		return nil
	})
	return open, at, err
}

// call checks the rules for every call of a step, and then lets the call take effect, even if its context has ended meanwhile.
func (l *life) call(ctx context.Context, action fence.Action, s fence.Step, effect func() error) error {
	o := s.Order
	if err := l.act(func() error {
		switch last := l.newest; {
		case l.step != nil || time.Now().Before(l.orphanEnd):
			l.violate("%s began while an earlier step ran", action)
		case l.token != o.Token:
			l.violate("%s began before its token was on disk", action)
		case last == nil:
		case cmp.Or(cmp.Compare(o.Token, last.Token), cmp.Compare(o.Step, last.Step)) < 0:
			l.violate("%s began after a newer order", action)
		case o.Token == last.Token && o.Member != last.Member && last.Member != "" && (o.Token > 0 || last.Member == l.self):
			l.violate("one token has named two primaries")
		}
		l.step, l.newest, l.calls = &s, &o, append(l.calls, action.String())
		return nil
	}); err != nil {
		return err
	}
	defer l.with(func() { l.step = nil })
	s.Doing("work", "")
	if l.before != nil {
		if err := l.before(ctx, action, s); err != nil {
			return err
		}
	}
	if action == fence.Follow {
		if err := l.repair(ctx, s); err != nil {
			return err
		}
	}
	if err := l.slowly(func() error {
		if l.exit == nil || l.damaged {
			return errNoServer
		}
		l.open, l.byOrder = l.open && action == fence.Open, l.byOrder && action == fence.Open
		l.promoting = false
		return effect()
	}); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return l.act(func() error {
		if l.exit != nil && (action != fence.Promote || o.Action == fence.Promote) {
			l.completed = &o
		}
		return nil
	})
}

func (l *life) Fence(ctx context.Context, s fence.Step) error {
	return l.call(ctx, fence.Fence, s, func() error {
		l.source = ""
		return nil
	})
}

func (l *life) CatchUp(ctx context.Context, s fence.Step) error {
	return l.call(ctx, fence.CatchUp, s, func() error { return nil })
}

func (l *life) Observe(_ context.Context, _ []fence.Member, patience time.Duration) (seen fence.Sightings, _ error) {
	var stalled bool
	l.with(func() { seen, stalled = l.others, l.stalled })

	if stalled {
		time.Sleep(patience) // in virtual time
	}
	return seen, nil
}

func (l *life) Promote(ctx context.Context, s fence.Step) error {
	return l.call(ctx, fence.Promote, s, func() error {
		l.source, l.entitled = "", l.entitled || s.Order.Action == fence.Promote
		return nil
	})
}

func (l *life) Open(ctx context.Context, s fence.Step) error {
	return l.call(ctx, fence.Open, s, func() error {
		switch {
		case !l.entitled:
			l.violate("a member was opened that was neither promoted nor the primary")
		case s.HoldsPermit && (l.deadline.IsZero() || l.deadline.After(l.permitEnds[s.Order.Token])):
			l.violate("the database opened without a fuse that fits its permit")
		}
		l.open, l.byOrder, l.epoch, l.own, l.protects = true, true, s.Order.Token, 3, nil
		return nil
	})
}

func (l *life) Follow(ctx context.Context, s fence.Step) error {
	return l.call(ctx, fence.Follow, s, func() error {
		l.source = s.Order.Member
		return nil
	})
}

// repair removes the member's own writes, and replaces a damaged data folder.
func (l *life) repair(ctx context.Context, s fence.Step) error {
	var loss fence.Loss
	damaged, empty := false, false
	if err := l.act(func() error {
		l.entitled, l.open, l.byOrder, l.promoting = false, false, false, false
		loss, damaged = fence.Loss{Token: l.epoch, Transactions: l.own}, l.damaged
		empty, l.empty = l.empty, false
		return nil
	}); err != nil {
		return err
	}
	if empty {
		return l.site.Server.Start(ctx)
	}
	if loss.Transactions == 0 && !damaged {
		return s.Lost(loss)
	}
	if !s.MayDiscard {
		return errors.New("the member has writes that the primary lacks")
	}
	if err := errors.Join(s.Lost(loss), ctx.Err()); err != nil {
		return err
	}
	s.Doing("rewind", "")
	if err := l.site.Server.Stop(ctx, syscall.SIGINT); err != nil {
		return err
	}
	if err := l.slowly(func() error {
		if l.exit != nil {
			l.violate("the server was started during a rewind")
		}
		if l.protects != nil && l.protects(s.Order) {
			l.violate("writes were removed although nobody had decided that")
		}
		l.own, l.damaged, l.protects = 0, false, nil
		return nil
	}); err != nil {
		return err
	}
	return l.site.Server.Start(ctx)
}

func (l *life) Inspect(_ context.Context, t fence.Task) fence.Evidence {
	check := fence.Check{Name: fence.CheckRole, Light: fence.Green}
	l.with(func() {
		if t.Self != "" && t.Action() == fence.Follow && l.source != t.Order.Member {
			check.Light = fence.Red
		}
	})
	return fence.Evidence{Checks: []fence.Check{check}}
}

func (l *life) Pause(_ context.Context, token uint64) (fence.Pause, bool, error) {
	return fence.Pause{LastCommit: time.Unix(0, 0), Opened: time.Unix(int64(token), 0)}, true, nil
}

func (l *life) Close() {}
