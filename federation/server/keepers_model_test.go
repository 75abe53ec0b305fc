package server

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/link"
)

// modelKeeper is a keeper with a database in memory. Each step takes a fixed time, and goes on without its caller.
type modelKeeper struct {
	stepTime time.Duration
	address  string
	// stop ends the link.Server in front of the keeper.
	stop func()

	mu    sync.Mutex
	state fence.State
	// tasks are the Tasks that began a step. current is the last one, or nil after a crash. Its step ends at the time in ends.
	tasks   []fence.Task
	current *fence.Task
	ends    time.Time
	// copying keeps each Follow under way.
	copying bool
	changed chan struct{}
}

func (k *modelKeeper) Carry(ctx context.Context, t fence.Task) (fence.State, error) {
	k.mu.Lock()
	if t.Order.Token < k.state.Token {
		k.mu.Unlock()
		return fence.State{}, fence.ErrLowerToken
	}
	if k.current == nil || !reflect.DeepEqual(*k.current, t) {
		k.tasks, k.current, k.ends, k.state.Token = append(k.tasks, t), &t, time.Now().Add(k.stepTime), t.Order.Token
	}
	ended := time.After(time.Until(k.ends))
	if k.copying && t.Action() == fence.Follow {
		ended = nil
	}
	k.mu.Unlock()
	select {
	case <-ctx.Done():
		return fence.State{}, fence.ErrUnderWay
	case <-ended:
	}
	k.edit(func() {
		k.state.Open = t.Action() == fence.Open || t.Action() == fence.Unfence
		k.state.Primary = k.state.Open || t.Action() == fence.Promote
	})
	return k.Status(ctx)
}

func (k *modelKeeper) Status(context.Context) (fence.State, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.state, nil
}

func (k *modelKeeper) Findings(context.Context) (fence.Findings, error) {
	return fence.Findings{Time: time.Now(), Evidence: fence.Evidence{
		Version: "15", Instance: k.address, Checks: []fence.Check{{Name: fence.CheckServer, Light: fence.Green, Finding: "the server answers"}},
	}}, nil
}

func (k *modelKeeper) Doing() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.copying && k.current != nil && k.current.Action() == fence.Follow {
		return "copy, 120 of 800 MB"
	}
	return ""
}

func (k *modelKeeper) Role() (link.Role, <-chan struct{}) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return link.Role{Open: k.state.Open, Token: k.state.Token}, k.changed
}

// edit changes the keeper under its lock.
func (k *modelKeeper) edit(change func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	was := k.state
	if change(); k.state != was {
		close(k.changed)
		k.changed = make(chan struct{})
	}
}

// crash closes the database, as a restart does.
func (k *modelKeeper) crash() { k.edit(func() { k.state.Open, k.current = false, nil }) }

func (k *modelKeeper) isOpen() bool {
	role, _ := k.Role()
	return role.Open
}

// last returns the newest Task, or the zero Task.
func (k *modelKeeper) last() (task fence.Task) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if n := len(k.tasks); n > 0 {
		task = k.tasks[n-1]
	}
	return task
}

// actions returns the actions of all steps, without repetitions.
func (k *modelKeeper) actions() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	var actions []fence.Action
	for _, t := range k.tasks {
		actions = append(actions, t.Action())
	}
	return fmt.Sprint(slices.Compact(actions))
}
