package mysql

import (
	"context"
	"fmt"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// turnLimit is how long a source keeps the turn of a member that has gone silent.
const turnLimit = time.Minute

// awaitTurn returns when no other member copies from a source (rule 41 of stores). The turn is a named lock of the returned session. The
// source releases it when that session ends, or has been idle for the limit.
func (r *run) awaitTurn(ctx context.Context, source fence.Member) (*session, error) {
	try, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	s, err := r.remote(try, source)
	if err != nil {
		return nil, err
	}
	err = s.exec(try, "SET wait_timeout = ?", int(r.turnLimit.Seconds()))
	for began := time.Now(); err == nil; {
		var got bool
		try, cancel := context.WithTimeout(ctx, r.turnLimit)
		err = s.QueryRowContext(try, "SELECT GET_LOCK('pentad.copy', 1) IS TRUE").Scan(&got)
		if cancel(); got {
			return s, nil
		}
		// A new detail counts as progress. The other member's keeper ends a copy that makes none.
		r.Doing("queue", fmt.Sprintf("another member copies from %s, waited %s", source.Name, time.Since(began).Truncate(r.turnLimit/6)))
	}
	s.close()
	return nil, err
}

// inTurn calls load in the member's turn, and cancels it if the turn is lost.
func (r *run) inTurn(ctx context.Context, source fence.Member, load func(context.Context, fence.Member) (position, error)) (position, error) {
	s, err := r.awaitTurn(ctx, source)
	if err != nil {
		return nil, fmt.Errorf("wait for the turn to copy from member %s: %w", source.Name, err)
	}
	defer s.close()
	var heartbeat sync.WaitGroup
	defer heartbeat.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	heartbeat.Go(func() {
		for sleep(ctx, r.turnLimit/6) == nil {
			try, done := context.WithTimeout(ctx, r.turnLimit*5/6)
			if err := s.PingContext(try); err != nil {
				cancel(fmt.Errorf("member %s no longer reserves the turn for this copy: %w", source.Name, err))
			}
			done()
		}
	})
	r.Doing("copy", "")
	end, err := load(ctx, source)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return end, err
}
