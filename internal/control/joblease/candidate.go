package joblease

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/unitization/permit"
)

// sameRun is how long after the start of a run other instances take their own start for the same entry of a crontab. It allows for
// clocks that differ, and stays below cron's shortest period.
const sameRun = 30 * time.Second

// ErrTaken means that another run has the job.
var ErrTaken = errors.New("another run has the job")

// Candidate is one instance that wants to run a job. It is not safe for concurrent use.
type Candidate struct {
	// Call sends a request to the servers.
	Call func(context.Context, *leasepb.Request) (*leasepb.Response, error)
	// Clock measures how long a lease has not changed.
	Clock permit.Clock
	// SinceBoot is the clock of Run.End. It must go on while the machine is suspended.
	SinceBoot func() time.Duration

	Cell, Job, Instance string
	// Address is where the instance takes requests. It may be empty.
	Address string
	// Scheduled says that each instance starts the job at the same times. The last holder then keeps it while it does.
	Scheduled bool

	// seen is the last lease that was read, and since when it has had that version.
	seen  *leasepb.Lease
	since permit.Instant
	// session is for the next run. It stays the same until a TAKE has succeeded, so that a lost answer costs no wait.
	session string
}

// Seen returns the last lease that Try has read, or nil.
func (c *Candidate) Seen() *leasepb.Lease { return c.seen }

// Try takes the lease if it is free. If it returns no run, the caller should try again soon, unless the error is ErrTaken: only a
// Scheduled candidate gets that, and should leave this run to another instance.
func (c *Candidate) Try(ctx context.Context) (*Run, error) {
	read, err := c.Call(ctx, &leasepb.Request{Cell: c.Cell, Job: c.Job})
	if err != nil {
		return nil, err
	}

	lease := read.GetLease()
	if c.seen == nil || !bytes.Equal(c.seen.GetVersion(), lease.GetVersion()) {
		c.seen, c.since = lease, c.Clock.Now()
	}
	if c.session == "" {
		c.session = rand.Text()
	}

	if free, err := c.mayTake(read); !free {
		return nil, err
	}
	return c.take(ctx, lease)
}

// mayTake reports whether the lease is free for this candidate.
func (c *Candidate) mayTake(read *leasepb.Response) (bool, error) {
	lease := read.GetLease()
	if lease == nil || lease.GetSession() == c.session {
		return true, nil
	}

	running := lease.GetSession() != ""
	expired := c.Clock.Now().Waited(c.since) >= permit.WithDrift(Lasts)
	if !c.Scheduled {
		return !running || expired, nil
	}

	age := func(unixMs int64) time.Duration { return time.Duration(read.GetNowUnixMs()-unixMs) * time.Millisecond }
	own := lease.GetInstance() == c.Instance && lease.GetCell() == c.Cell
	switch {
	case expired:
		return true, nil
	case running && age(lease.GetChangedAtUnixMs()) < Lasts, !own && age(lease.GetBeganAtUnixMs()) < sameRun:
		return false, fmt.Errorf("%w: instance %s in cell %s", ErrTaken, lease.GetInstance(), lease.GetCell())
	}
	// The last holder gets the time of a lease to begin this run, unless its cell has lost the unit.
	return !running && (own || !read.GetHolderActive()), nil
}

func (c *Candidate) take(ctx context.Context, lease *leasepb.Lease) (*Run, error) {
	asked := c.SinceBoot()
	answer, err := c.Call(ctx, &leasepb.Request{
		Action:   leasepb.Action_ACTION_TAKE,
		Cell:     c.Cell,
		Job:      c.Job,
		Session:  c.session,
		Instance: c.Instance,
		Address:  c.Address,
		Version:  lease.GetVersion(),
	})
	if err != nil {
		return nil, err
	}
	if answer.GetRefusal() != "" {
		return nil, errors.New(answer.GetRefusal())
	}

	run := &Run{candidate: *c}
	run.end.Store(int64(asked + Lasts))
	if lease.GetSession() != "" && lease.GetSession() != c.session {
		run.Interrupted = lease.GetInstance()
	}

	c.session, c.seen = "", nil
	return run, nil
}
