package drill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/sample/record"
)

// The durations of the steps. A drill takes about two minutes.
const (
	steadyFor = 10 * time.Second
	// settlesIn is how long after the start an agent may still think that its instances are down. It started before them, and pauses
	// for up to 2.2 s between health checks.
	settlesIn = 2500 * time.Millisecond
	churnFor  = 35 * time.Second
	// shortChurnFor is for stories whose subject is something else.
	shortChurnFor = 10 * time.Second
	holdFor       = 5 * time.Second // how long the result of a step is shown
	quietFor      = time.Second
	movesIn       = 8 * time.Second // traffic must follow a policy within this time
	restoresIn    = 90 * time.Second
)

// step is one step of the drill. If run returns an error, the step failed, and the drill continues with the next one.
type step struct {
	name, what string
	run        func(context.Context) error
}

// untilFailure is for a story in which each step builds on the previous one. After a step has failed, the later ones are left out.
func untilFailure(steps []step) []step {
	failed := false
	for i, one := range steps {
		steps[i].run = func(ctx context.Context) error {
			if failed {
				return errors.New("it was left out, because an earlier step failed")
			}
			err := one.run(ctx)
			failed = err != nil
			return err
		}
	}
	return steps
}

// steps runs all steps. stopWriting ends the writers before the final comparison. The error says why the drill could not continue.
func (d *Drill) steps(ctx context.Context, stopWriting func()) error {
	for i, s := range d.story(stopWriting) {
		d.recorder.begin(i+1, s.name, s.what)
		err := s.run(ctx)
		if ctx.Err() != nil {
			return ErrInterrupted
		}
		if err != nil {
			d.recorder.expect("the step came to its end", false, err.Error())
		}
		if err := d.restore(ctx); err != nil {
			if ctx.Err() != nil {
				return ErrInterrupted
			}
			return fmt.Errorf("after step %d (%s): %w", i+1, s.name, err)
		}
	}
	return nil
}

// restore restarts all processes that a step has killed or that ended unexpectedly. It does nothing while a region must stay
// dead, or while the network is cut, because then they would not become ready.
func (d *Drill) restore(ctx context.Context) error {
	if d.staysDown {
		return nil
	}
	dead := d.site.Supervisor().NotRunning()
	if len(dead) == 0 {
		return nil
	}
	begun := record.Now()
	ctx, cancel := context.WithTimeout(ctx, restoresIn)
	defer cancel()
	if err := d.up(ctx); err != nil {
		return fmt.Errorf("start %v again: %w", dead, err)
	}
	d.recorder.note(fmt.Sprintf("%d processes started again, all ready after %s", len(dead), short(record.Now().Sub(begun))))
	return nil
}

// steady changes nothing and observes.
func (d *Drill) steady(ctx context.Context) error {
	if err := pause(ctx, settlesIn); err != nil {
		return err
	}
	from := record.Now()
	if err := pause(ctx, steadyFor); err != nil {
		return err
	}
	if d.cfg.Plant == PlantStarved {
		return d.starve(ctx)
	}
	d.expectLocal(from, record.Now())
	return nil
}

// expectLocal expects that every client got all answers from its own center.
func (d *Drill) expectLocal(from, to record.Time) {
	elsewhere, all := 0, 0
	for client, servers := range d.served(from, to, "") {
		for server, n := range servers {
			all += n
			if server != client {
				elsewhere += n
			}
		}
	}
	d.recorder.expect(
		"all traffic is local",
		all > 0 && elsewhere == 0,
		fmt.Sprintf("%d of %d answers came from another center", elsewhere, all),
	)
}

// liveClients returns the centers whose load generators run.
func (d *Drill) liveClients() []string {
	var centers []string
	for _, name := range d.running(dev.RoleLoad) {
		if s, ok := d.site.Supervisor().Status(name); ok {
			centers = append(centers, s.Spec.Center)
		}
	}
	return centers
}

func (d *Drill) regionOf(center string) string {
	for _, p := range d.site.Estate().Places() {
		if p.Center == center {
			return p.Region
		}
	}
	return ""
}

// short formats a duration for the report.
func short(d time.Duration) string {
	if d < time.Second {
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}
