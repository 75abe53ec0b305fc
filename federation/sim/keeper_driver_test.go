package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
)

const (
	// pollEvery is how often a step looks whether it can go on, and pollLimit how long it waits for another member.
	pollEvery = 100 * time.Millisecond
	pollLimit = 10 * time.Second
	// pingLimit is as in fence.Prober.
	pingLimit = 2 * time.Second
	// copyTakes is how long a CatchUp needs its source. It is longer than sickRun.
	copyTakes = 2 * time.Second
	// stalledAfter is the number of waiting commits at which the check commits appears.
	stalledAfter = int(3 * time.Second / beatEvery)
)

var (
	errNoAnswer = errors.New("the server doesn't answer")
	errNotYet   = errors.New("the step waits for another member")
)

// driver is a fence.Database and a fence.Prober for the model. It is no fence.Witness, so the search for a second writer
// hides no mistake in the proofs of a fence.
type driver struct {
	*keeperLife
	server fence.Server
}

// poll repeats f with the lock while it returns errNotYet, for at most limit.
func (d *driver) poll(ctx context.Context, limit time.Duration, f func() error) error {
	for end := time.Now().Add(limit); ; {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if err := d.act(f); !errors.Is(err, errNotYet) || !time.Now().Before(end) {
			return err
		}
		backoff.Sleep(ctx, pollEvery)
	}
}

// query is poll for what needs the member's own server.
func (d *driver) query(ctx context.Context, limit time.Duration, f func() error) error {
	return d.poll(ctx, limit, func() error {
		switch {
		case d.exit == nil:
			return errNoAnswer
		case !d.answers():
			return errNotYet
		}
		return f()
	})
}

// shut closes the member by a restart, and stops its replication.
func (d *driver) shut(ctx context.Context) error {
	restarts := false
	if err := d.do(func() { restarts = d.open || d.hung }); err != nil {
		return err
	}
	if restarts {
		if err := d.server.Stop(ctx, syscall.SIGINT); err != nil {
			return err
		}
	}

	if err := d.server.Start(ctx); err != nil {
		return err
	}
	return d.query(ctx, pollLimit, func() error {
		d.source = ""
		return nil
	})
}

func (d *driver) Prepare(context.Context) (fence.Launch, error) {
	return fence.Launch{Halt: syscall.SIGQUIT, Shutdown: syscall.SIGINT, WasPrimary: d.center == firstPrimary}, nil
}

func (d *driver) Status(context.Context) (open bool, at fence.Position, err error) {
	err = d.act(func() error {
		if !d.answers() {
			return errNoAnswer
		}
		open, at = d.open, d.data.position()
		return nil
	})
	return open, at, err
}

func (d *driver) Fence(ctx context.Context, _ fence.Step) error { return d.shut(ctx) }

func (d *driver) CatchUp(ctx context.Context, step fence.Step) error {
	if err := d.shut(ctx); err != nil {
		return err
	}

	want, began := step.Order.Position, time.Now()
	return d.query(ctx, pollLimit, func() error {
		if d.data.position().Compare(want) >= 0 {
			return nil
		}

		for _, other := range step.Others() {
			source := d.machines[other.Name]
			at := source.data.position()
			has := !source.open && at.Epoch == want.Epoch && at.Index >= want.Index
			if has && d.sees(source) && min(time.Since(began), time.Since(source.started)) >= copyTakes {
				return d.replace(step, source)
			}
		}
		return errNotYet
	})
}

// replace gives the member the data of another one.
func (d *driver) replace(step fence.Step, source *machine) error {
	kept := len(d.data)
	for !source.data.contains(d.data[:kept]) {
		kept--
	}

	if kept < len(d.data) {
		if !step.MayDiscard {
			return errors.New("the member has writes that its source lacks")
		}
		d.oracle.counts["keepers: rewinds"]++
	}
	d.data = slices.Clip(source.data)
	return nil
}

func (d *driver) Promote(ctx context.Context, step fence.Step) error {
	if step.Action() == fence.Promote {
		return d.shut(ctx)
	}
	return d.server.Start(ctx) // an Unfence leaves a primary open that the Fence has never reached
}

func (d *driver) Open(ctx context.Context, step fence.Step) error {
	token, length := step.Order.Token, 0

	err := d.query(ctx, pollLimit, func() error {
		d.opens(d.machine, token)
		d.open, d.source, d.needs, d.voters = true, "", step.Acknowledgements, nil
		for _, other := range step.Others() {
			d.voters = append(d.voters, other.Name)
		}
		if token == 0 && !d.waitsAtFirst {
			d.needs = 0
		}

		if token != d.token || len(d.data) == 0 {
			d.token, d.confirmed = token, token == 0
			d.add()
		}
		length = len(d.data)
		return nil
	})
	if err != nil {
		return err
	}

	return d.query(ctx, time.Hour, func() error {
		if !d.confirmed && !d.copied(length) {
			return errNotYet
		}
		d.confirmed = true
		return nil
	})
}

func (d *driver) Follow(ctx context.Context, step fence.Step) error {
	if err := d.shut(ctx); err != nil {
		return err
	}

	token, target := step.Order.Token, d.machines[step.Order.Member]
	var loss fence.Loss
	err := d.query(ctx, pollLimit, func() error {
		hasToken := target.open && target.token == token
		if !d.sees(target) || !hasToken && !target.data.contains(d.data) {
			return errNotYet
		}

		loss.Token = d.data.position().Epoch
		for n := len(d.data); !target.data.contains(d.data[:n]); n-- {
			loss.Transactions++
		}
		return nil
	})
	if err == nil {
		err = d.report(step, loss)
	}
	if err != nil {
		return err
	}

	return d.query(ctx, pollLimit, func() error {
		if !d.sees(target) {
			return errNotYet
		}
		if loss.Transactions > 0 && d.source == "" {
			if err := d.replace(step, target); err != nil {
				return err
			}
		}

		d.source, d.under = target.center, token
		if step.Order.Action != fence.Promote && d.data.position().Epoch < token {
			return errNotYet
		}
		return nil
	})
}

// report passes a loss to the keeper. Nobody promotes a member by hand here, so the keeper has no reason to refuse it.
func (d *driver) report(step fence.Step, loss fence.Loss) error {
	err := step.Lost(loss)
	if err != nil {
		_ = d.do(func() { d.oracle.violates("%s can't rejoin store %s without a person: %v", d.center, d.name, err) })
	}
	return err
}

// Inspect makes those checks of the driver postgres that servers interpret.
func (d *driver) Inspect(_ context.Context, task fence.Task) (e fence.Evidence) {
	add := func(name string, light fence.Light) {
		e.Checks = append(e.Checks, fence.Check{Name: name, Light: light, Finding: fmt.Sprint("the model says ", light)})
	}

	_ = d.do(func() {
		if !d.answers() {
			add(fence.CheckServer, fence.Red)
			return
		}

		d.noteReturn()
		add(fence.CheckServer, fence.Green)
		add(fence.CheckRole, d.role(task))
		add(fence.CheckReplication, d.replication(task))
		if len(d.waiting) > stalledAfter {
			add(fence.CheckCommits, fence.Yellow)
		}
		if primary := d.machines[task.Order.Member]; primary != nil && task.Action() == fence.Follow && primary.open && d.sees(primary) {
			add(fence.CheckPrimary, fence.Green)
		}
	})
	return e
}

func (d *driver) role(task fence.Task) fence.Light {
	action, primary := task.Action(), d.machines[task.Order.Member]
	opens := action == fence.Open || action == fence.Unfence

	switch {
	case opens && !d.open:
		return fence.Yellow
	case !opens && d.open:
		return fence.Red
	case action != fence.Follow || primary == nil || d.source == primary.center && d.streams():
		return fence.Green
	case d.sees(primary):
		return fence.Red
	}
	return fence.Yellow
}

func (d *driver) replication(task fence.Task) fence.Light {
	switch {
	case d.open && d.needs != task.Acknowledgements:
		return fence.Red
	case d.open && !d.copied(0):
		return fence.Yellow
	}
	return fence.Green
}

// Ping implements fence.Prober. A hung server still serves the old connections of other members.
func (d *driver) Ping(ctx context.Context, member fence.Member) error {
	target, limit := d.machines[member.Name], pingLimit
	if target == nil {
		target, limit = d.machine, time.Hour
	}

	return d.poll(ctx, limit, func() error {
		switch own := target == d.machine; {
		case own && d.hung, !own && !d.reaches(target):
			return errNotYet
		case target.exit == nil:
			return errNoAnswer
		case !target.answers():
			return fence.ErrInconclusive
		}
		return nil
	})
}

func (*driver) Directories() []string { return nil }
func (*driver) Close()                {}

func (*driver) Pause(context.Context, uint64) (_ fence.Pause, found bool, _ error) { return }
