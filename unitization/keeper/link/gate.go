package link

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/process/planted"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
)

// breakage is a set of rules that a test breaks on purpose.
type breakage struct {
	// anyNonce accepts a Task that was signed for another start of the keeper.
	anyNonce planted.Fault
	// anyMember accepts the Task of another store or member.
	anyMember planted.Fault
	// anyRevision accepts a Task that a later one has replaced.
	anyRevision planted.Fault
}

// gate lets valid Tasks pass to the keeper, one at a time and never an older one after a newer one. It needs no disk, because no Task
// outlives the nonce.
type gate struct {
	cfg    ServerConfig
	nonce  []byte
	broken breakage

	mu sync.Mutex
	// signed and content belong to the newest Task that has passed.
	signed  *keeperpb.SignedTask
	content Content
	// refused is the last refusal in the audit log.
	refused string
	// cancel ends the last call of the keeper, and ended is closed when that call has returned.
	cancel context.CancelFunc
	ended  chan struct{}
}

// carry checks a Task, and passes it to the keeper. It first ends the previous call, whose step goes on.
func (g *gate) carry(ctx context.Context, signed *keeperpb.SignedTask) (fence.State, error) {
	g.mu.Lock()
	task, err := g.admit(signed)
	if err != nil {
		if reason := shorten(err.Error()); reason != g.refused { // the agent repeats its Task every second
			g.refused = reason
			g.cfg.Log.Info("audit", "caller", "agent/"+g.cfg.Agent, "request", "a signed task", "decision", "refused", "reason", reason)
		}
		g.mu.Unlock()
		return fence.State{}, err
	}
	if g.cancel != nil {
		g.cancel()
		<-g.ended
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	g.cancel, g.ended = cancel, ended
	g.mu.Unlock()
	defer close(ended)
	defer cancel()
	state, err := g.cfg.Keeper.Carry(ctx, task)
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		err = fence.ErrUnderWay
	}
	return state, err
}

// admit returns the Task if the keeper may carry it out.
func (g *gate) admit(signed *keeperpb.SignedTask) (fence.Task, error) {
	if g.signed != nil && proto.Equal(signed, g.signed) { // the Task in force stays valid after its signer's certificate has expired
		return g.content.Task, nil
	}
	c, server, err := Verify(g.cfg.Identity, signed, time.Now())
	if err != nil {
		return fence.Task{}, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	t := c.Task
	if (t.Order.Store != g.cfg.Store || t.Self != g.cfg.Member) && !g.broken.anyMember.Active() {
		return fence.Task{}, fmt.Errorf("%w: it is for member %s of store %s, but this is member %s of store %s",
			ErrRefused, t.Self, t.Order.Store, g.cfg.Member, g.cfg.Store)
	}
	if !bytes.Equal(c.Nonce, g.nonce) && !g.broken.anyNonce.Active() {
		return fence.Task{}, ErrOtherNonce
	}
	if reflect.DeepEqual(t, g.content.Task) { // another server has signed the same Task, and that server may be behind
		g.signed, g.content.Revision = signed, max(c.Revision, g.content.Revision)
		return t, nil
	}
	if err := replaced(c, g.content); err != nil && !g.broken.anyRevision.Active() {
		return fence.Task{}, err
	}
	g.signed, g.content = signed, c
	g.cfg.Log.Info("received a task", "action", t.Action().String(), "target", t.Order.Member, "token", t.Order.Token,
		"switchover", t.Order.Switchover, "step", t.Order.Step, "revision", c.Revision, "signer", server.RoleName())
	return t, nil
}

// replaced returns an error if a Task is older than the newest one. Tokens decide first, because they also grow when an estate is restored.
func replaced(c, newest Content) error {
	o, n := c.Task.Order, newest.Task.Order
	if o.Token < n.Token {
		return fmt.Errorf("%w: it has %d, and the order has %d", fence.ErrLowerToken, n.Token, o.Token)
	}
	if cmp.Or(cmp.Compare(o.Token, n.Token), cmp.Compare(o.Step, n.Step), cmp.Compare(c.Revision, newest.Revision)) < 0 {
		return fmt.Errorf("%w: it has step %d and revision %d, but a task with step %d and revision %d has replaced it",
			ErrRefused, o.Step, c.Revision, n.Step, newest.Revision)
	}
	return nil
}
