package orders

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"reflect"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
	"pentad.dev/pentad/unitization/keeper/link"
)

const (
	// stepWait is how long a keeper waits for the end of a step before it answers with the step's progress.
	stepWait = time.Second
	// statusTimeout is short, because a Fence may be waiting behind the call.
	statusTimeout = time.Second
	// keeperTimeout limits a call, together with its signature.
	keeperTimeout = signTimeout + stepWait + fence.DefaultTimeout
	// watchPause is the time between two attempts to watch a keeper.
	watchPause = 100 * time.Millisecond
)

// errReplaced ends a call whose order was replaced while it ran. The Runner ignores the answer to such a call.
var errReplaced = errors.New("another order has replaced this one")

// storeIntent is what the intent feed says about a store.
type storeIntent struct {
	store *v1alpha1.Store
	// order is nil if the store has no StoreOrder.
	order *fence.Order
	at    feed.Position
	level string
}

// sameLife reports whether the Store was neither declared anew nor restored between two states of the intent.
func (i storeIntent) sameLife(other storeIntent) bool {
	return other.store != nil && i.store.UID == other.store.UID && i.at.Incarnation == other.at.Incarnation
}

// keeper carries signed tasks to the keeper of a member. The feed says when a new task is needed, and the signed task says which order is in
// force: the feed doesn't name the primary of a standing order, and a server may be ahead of the feed.
type keeper struct {
	member   *member
	client   *link.Client
	signer   *signer
	findings *findings

	// The member's lock guards the fields below.
	intent storeIntent
	// task is the last signed task, or nil.
	task *signedTask
	// refusals is the number of tasks in a row that the keeper has refused. Each time, another server signs the next task, because the
	// keeper may distrust one signer.
	refusals int
}

func (o *Orders) newKeeper(m *member, address string) (*keeper, error) {
	if o.cfg.Identity == nil || len(o.cfg.Servers) == 0 || o.cfg.ReportFindings == nil {
		return nil, errors.New("a member with a keeper needs the fields identity, servers and reportFindings in the configuration of Orders")
	}
	client, err := link.Dial(link.ClientConfig{Store: m.store, Member: m.spec.Center, Address: address, Identity: o.cfg.Identity, Dial: o.cfg.Dial})
	if err != nil {
		return nil, err
	}
	return &keeper{member: m, client: client, signer: o.signer, findings: &findings{
		store: m.store, member: m.spec.Center, fetch: client.Findings, report: o.cfg.ReportFindings, log: m.log, wake: make(chan struct{}, 1),
	}}, nil
}

// see applies a state of the intent. The caller holds the member's lock.
func (k *keeper) see(intent storeIntent) {
	switch {
	case !intent.sameLife(k.intent):
		k.task = nil
	case intent.store.Generation != k.intent.store.Generation: // two edits may have cancelled each other
	case intent.level != k.intent.level && intent.store.Spec.HoldsPermit: // the task may get further fields
	case reflect.DeepEqual(intent.order, k.intent.order) && reflect.DeepEqual(intent.store.Spec, k.intent.store.Spec):
		return
	}
	k.intent = intent
	k.findings.urgent.Store(intent.store.Spec.Failover != nil)
	order := intent.order
	switch {
	case k.task != nil && k.task.Revision >= intent.at.Seq:
		return
	case order != nil:
	case k.task != nil && k.task.Task.Order.Token == 0:
		order = &k.task.Task.Order
	default: // the signed task corrects this guess
		order = &fence.Order{Store: k.member.store, Action: fence.Open, Member: intent.store.Spec.Primary}
	}
	k.member.runner.Recheck()
	k.member.setOrder(order)
}

// call makes one of the Runner's calls.
func (k *keeper) call(ctx context.Context, action fence.Action) (fence.State, error) {
	if action == fence.Status {
		ctx, cancel := context.WithTimeout(ctx, statusTimeout)
		defer cancel()
		state, err := k.client.Status(ctx)
		if errors.Is(err, fence.ErrUnderWay) { // the keeper doesn't know its state yet, and the zero State says that
			err = nil
		}
		return state, err
	}
	state, err := k.carry(ctx)
	if errors.Is(err, link.ErrOtherNonce) { // the keeper has restarted, and its answer had the new nonce
		return k.carry(ctx)
	}
	return state, err
}

// carry passes the task in force to the keeper.
func (k *keeper) carry(ctx context.Context) (fence.State, error) {
	nonce, err := k.client.FetchNonce(ctx)
	if err != nil {
		return fence.State{}, err
	}
	task, outdated := k.signed(ctx, nonce)
	if task == nil {
		return fence.State{}, outdated
	}

	k.findings.timings.noteSigned(task.Task.Order, time.Now())
	state, err := k.client.Carry(ctx, task.message, stepWait)
	k.answered(task, err)
	if err == nil {
		k.findings.timings.noteEnded(task.Task.Order, time.Now())
		k.observe(task, state)
	}
	return state, cmp.Or(err, outdated)
}

// signed returns the signed task for the order in force. It asks the servers only if the order, the Store's spec or the nonce has changed. If
// only the spec has changed and no server signs, it returns the last task together with the error, so that a crashed database still reopens.
func (k *keeper) signed(ctx context.Context, nonce []byte) (*signedTask, error) {
	m := k.member
	m.mu.Lock()
	intent, order, last, refusals := k.intent, m.order, k.task, k.refusals
	m.mu.Unlock()
	if order == nil {
		return nil, errReplaced
	}
	if last != nil && (last.Task.Order != *order || !bytes.Equal(last.Nonce, nonce)) {
		last = nil
	}
	if last != nil && last.Revision >= intent.at.Seq {
		return last, nil
	}
	request := &keeperpb.SignRequest{Store: m.store, Member: m.spec.Center, Nonce: nonce, Revision: intent.at.Seq, Level: k.client.Level()}
	task, err := k.signer.sign(ctx, request, *order, refusals)

	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.order == nil || *m.order != *order || !intent.sameLife(k.intent):
		return nil, errReplaced
	case errors.Is(err, errNoOrder):
		k.task = nil
		m.setOrder(nil)
		return nil, errReplaced
	case err != nil:
		return last, err
	}
	k.task = task
	if task.Task.Order != *order {
		m.setOrder(&task.Task.Order)
		return nil, errReplaced
	}
	return task, nil
}

// answered forgets a task if the keeper has refused it.
func (k *keeper) answered(task *signedTask, err error) {
	k.member.mu.Lock()
	defer k.member.mu.Unlock()
	switch {
	case err == nil:
		k.refusals = 0
	case errors.Is(err, link.ErrRefused) && k.task == task:
		k.task = nil
		k.refusals++
	}
}

// watch repeats the task at once when the keeper is reachable again, and when a member that should be open has closed.
func (k *keeper) watch(ctx context.Context) {
	m := k.member
	for {
		connected := false
		_ = k.client.WatchRole(ctx, func(role link.Role) { // the Runner's calls report the errors
			m.mu.Lock()
			defer m.mu.Unlock()
			if !connected || !role.Open && m.runner.Done() && opens(*m.order, m.spec.Center) {
				m.runner.Recheck()
				m.poke()
				k.findings.refresh()
			}
			connected = true
		})
		select {
		case <-ctx.Done():
			return
		case <-time.After(watchPause):
		}
	}
}

// opens reports whether an order opens a member.
func opens(o fence.Order, member string) bool {
	action := o.At(member)
	return action == fence.Open || action == fence.Unfence
}
