package guard

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/process/backoff"
)

// The pauses between attempts.
const (
	pauseLeast = 20 * time.Millisecond
	pauseMost  = 200 * time.Millisecond
)

// attempts is the state of one call over all its attempts.
type attempts struct {
	client *Client
	method string
	begun  time.Time
	pauses backoff.Backoff
	// cell is the cell that the next attempt is sent to. If it is empty, routing chooses one.
	cell string
	// readdressed says that the call was already sent to the cell in a refusal without a pause. That happens only once.
	readdressed bool
	// once says that the call can't be sent again.
	once bool
}

func (c *Client) attempts(method string) *attempts {
	c.count.calls.Add(1)
	return &attempts{client: c, method: method, begun: time.Now(), pauses: backoff.Backoff{First: pauseLeast, Longest: pauseMost}}
}

// again reports whether to repeat the call after err, and returns when the time for that has come. Only refusals are repeated: a
// guard refuses before the handler begins, so nothing has been done.
func (a *attempts) again(ctx context.Context, err error) bool {
	r, refused := refusedBefore(err)
	if !refused {
		return false
	}
	c := a.client
	c.count.refused.Add(1)
	a.tell(CallRefused, r)
	if r.Reason.Final() || a.once {
		return a.giveUp(r)
	}
	// The owner in a refusal is only a hint: the next guard decides for itself.
	a.cell = ""
	if r.Reason == WrongCell {
		a.cell = r.Cell
	}
	if a.cell != "" && !a.readdressed {
		a.readdressed = true
		c.count.readdressed.Add(1)
		a.tell(Readdressed, r)
		return ctx.Err() == nil
	}
	if !a.wait(ctx) {
		return a.giveUp(r)
	}
	if a.cell != "" {
		c.count.readdressed.Add(1)
		a.tell(Readdressed, r)
	} else {
		c.count.retried.Add(1)
		a.tell(Retried, r)
	}
	return true
}

func (a *attempts) giveUp(r *Refusal) bool {
	a.client.count.givenUp.Add(1)
	a.tell(GivenUp, r)
	return false
}

// wait pauses. It returns false if Patience or the deadline would end before.
func (a *attempts) wait(ctx context.Context) bool {
	pause := backoff.Jitter(a.pauses.Next(), 0.5, 1)
	until := time.Now().Add(pause)
	if until.Sub(a.begun) > a.client.cfg.Patience {
		return false
	}
	if deadline, ok := ctx.Deadline(); ok && !until.Before(deadline) {
		return false
	}
	return backoff.Sleep(ctx, pause)
}

func (a *attempts) tell(kind Kind, r *Refusal) {
	if observe := a.client.cfg.Observer; observe != nil {
		observe(Event{
			Kind: kind, At: time.Now(), Cell: r.Cell, Unitization: r.Unitization, Shard: r.Shard, Since: r.Since,
			Method: a.method,
			Reason: r.Reason,
		})
	}
}

// Messages of fault filters. With these, a route refuses a request because its shard is frozen or no route matches (rules 17 and 18
// of xDS). These errors have no details, and a handler may use the same code itself, so the message decides.
const (
	abortOfGRPC  = "RPC terminated due to fault injection"
	abortOfEnvoy = "fault filter abort"
)

// refusedBefore finds the refusal of a guard or of a route in an error.
func refusedBefore(err error) (*Refusal, bool) {
	if err == nil {
		return nil, false
	}
	if r, ok := RefusalOf(err); ok {
		return r, true
	}
	st, ok := status.FromError(err)
	if ok && st.Code() == codes.FailedPrecondition && (st.Message() == abortOfGRPC || st.Message() == abortOfEnvoy) {
		return &Refusal{Reason: Frozen, Shard: -1, Detail: "by the route"}, true
	}
	return nil, false
}
