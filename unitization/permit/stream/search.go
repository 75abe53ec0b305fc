package stream

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/unitization/permit/permitpb"
)

// peerState is what a client remembers about a peer until it gets the next permit.
type peerState struct {
	// err is why the last stream ended, and pause how long the next one waits.
	err    error
	pause  time.Duration
	pauses backoff.Backoff
	// empty says that the client left the peer because it had no permit itself.
	empty bool
}

// failed records an error and chooses the next pause. The pause has jitter, so that many clients don't return at once.
func (p *peerState) failed(err error) {
	p.pauses.First, p.pauses.Longest = retryLeast, peering.RetryMost
	pause := p.pauses.Next()
	if denies(err) && denies(p.err) {
		pause = retryDenied
	}

	p.err = err
	p.pause = backoff.Jitter(pause, 0.5, 1)
}

// denies reports whether a peer has refused the holder itself, so that a quick retry is of no use.
func denies(err error) bool {
	switch status.Code(err) {
	case codes.PermissionDenied, codes.InvalidArgument, codes.Unimplemented, codes.Unauthenticated:
		return true
	}
	return false
}

// attempt is the result of opening a stream to a peer.
type attempt struct {
	reached
	peer    int
	session string
	err     error
}

// search returns the first peer that answers, or nil if ctx ends. It adds the next peer when a first attempt fails, or
// after a quarter of Timeout. Each peer is retried independently of the others. So a dead region can't keep the client
// from a near server that has only waited for an election.
//
// slow is a link whose answer is overdue, or nil. That answer still counts if it comes first: over a slow network, a new
// stream needs several round trips. search closes the link otherwise.
func (c *Client) search(ctx context.Context, slow *link) (found *reached) {
	var late <-chan *permitpb.HoldResponse
	if slow != nil {
		// New streams to its peer get another connection, because this one may be dead.
		conn := c.conns[slow.index]
		c.conns[slow.index], late = nil, slow.in

		defer func() { // it runs after all attempts have ended
			if found != nil && found.link == slow {
				c.disconnect(slow.index)
				c.conns[slow.index] = conn
				return
			}
			slow.cancel()
			_ = conn.Close()
			<-slow.ended
		}()
	}

	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	results := make(chan attempt)
	start := func(i int, pause time.Duration) {
		running.Go(func() { c.try(ctx, i, pause, results) })
	}

	// fresh has the peers that may have a permit, and have not failed in this search. They come first.
	var fresh, empty []int
	for i, p := range c.peers {
		switch {
		case p.empty:
			empty = append(empty, i)
		case p.err != nil:
			start(i, p.pause)
		default:
			fresh = append(fresh, i)
		}
	}

	waiting := slices.Concat(fresh, empty)
	next := time.NewTimer(0)
	defer next.Stop()

	for {
		select {
		case <-ctx.Done():
			return nil

		case <-next.C:
			if len(waiting) > 0 {
				start(waiting[0], 0)
				waiting = waiting[1:]
				next.Reset(c.cfg.Timeout / 4)
			}

		case m := <-late:
			if m.GetAnswer() == nil {
				continue
			}
			if p, err := slow.asker.Take(m.GetAnswer(), slow.clock.Now()); err == nil && p.Left(slow.clock.Now()) > 0 {
				return &reached{slow, p}
			}

		case a := <-results:
			switch {
			case a.err != nil:
				c.failed(a.peer, a.session, a.err)
				if at := slices.Index(fresh, a.peer); at >= 0 {
					fresh = slices.Delete(fresh, at, at+1)
					next.Reset(0)
				}
				start(a.peer, c.peers[a.peer].pause)

			case a.permit.Holds > 0 || !c.peers[a.peer].empty:
				return &a.reached

			case len(fresh) > 0: // a quick answer without a right must not always beat a slower permit
				a.link.close()
				start(a.peer, patienceLeast)

			default: // no peer has a permit, so the next search considers all of them again
				clear(c.peers)
				return &a.reached
			}
		}
	}
}

// try opens a stream to a peer after a pause, and sends the result unless ctx ends.
func (c *Client) try(ctx context.Context, i int, pause time.Duration, results chan<- attempt) {
	if !backoff.Sleep(ctx, pause) {
		return
	}

	a := attempt{peer: i, session: c.session()}
	a.link, a.permit, a.err = c.connect(ctx, i, a.session)
	if a.err != nil && ctx.Err() != nil {
		return
	}

	select {
	case results <- a:
	case <-ctx.Done():
		if a.link != nil {
			a.link.close()
		}
	}
}
