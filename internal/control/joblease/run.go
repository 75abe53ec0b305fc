package joblease

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/process/backoff"
)

// renewEvery is the pause between two renewals, and retryEvery the one after a call that failed.
const renewEvery, retryEvery = 2 * time.Second, 250 * time.Millisecond

// Run is one run of a job, which holds the lease. It is safe for concurrent use.
type Run struct {
	// Interrupted names the instance whose run this one has replaced without a report of its end. It is usually empty.
	Interrupted string

	candidate Candidate
	end       atomic.Int64
}

// End returns the time on the clock of SinceBoot by which all processes of the run must have ended.
func (r *Run) End() time.Duration { return time.Duration(r.end.Load()) }

// Keep renews the lease until ctx ends, or until the servers refuse that. It then returns their reason.
func (r *Run) Keep(ctx context.Context) error {
	for pause := renewEvery; backoff.Sleep(ctx, pause); {
		asked := r.candidate.SinceBoot()
		answer, err := r.candidate.Call(ctx, r.request(leasepb.Action_ACTION_RENEW))

		switch {
		case err != nil:
			pause = retryEvery
		case answer.GetRefusal() != "":
			return errors.New(answer.GetRefusal())
		default:
			pause = renewEvery
			r.end.Store(int64(asked + Lasts))
		}
	}
	return nil
}

// Release reports that all processes of the run have ended. It tries until ctx ends. If it fails, a successor waits for the lease's end.
func (r *Run) Release(ctx context.Context, interrupted bool) error {
	request := r.request(leasepb.Action_ACTION_RELEASE)
	request.Interrupted = interrupted

	for {
		_, err := r.candidate.Call(ctx, request) // a refusal means that the run holds nothing
		if err == nil || !backoff.Sleep(ctx, retryEvery) {
			return err
		}
	}
}

func (r *Run) request(action leasepb.Action) *leasepb.Request {
	return &leasepb.Request{Action: action, Cell: r.candidate.Cell, Job: r.candidate.Job, Session: r.candidate.session}
}
