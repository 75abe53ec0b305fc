// Package loadtest starts and stops LoadTests. See DESIGN.md.
package loadtest

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
)

const (
	// lookEvery is the time between two looks of the leader at an active test.
	lookEvery = 100 * time.Millisecond
	// forgetAfter is how long a server watches a test that isn't active after the last question about it.
	forgetAfter = time.Minute
)

// Kind is the behaviour of LoadTests.
var Kind = contract.Kind[*v1alpha1.LoadTest]{
	Admit: admit, Step: step, Act: act, Records: records, Open: open, Watches: []string{v1alpha1.KindSwitchover},
}

func open(env contract.Env) contract.Controller[*v1alpha1.LoadTest] {
	c := &controller{env: env, watches: map[types.UID]*watch{}}
	return contract.Controller[*v1alpha1.LoadTest]{
		Run: c.run, NewReconciler: c.newReconciler,
		Heartbeat: func(uid types.UID) { c.watchOf(uid).heartbeat.Store(new(time.Now())) },
		Explain: func(v contract.View, o *v1alpha1.LoadTest, about answers.About) any {
			return explain(o, c.watchOf(o.UID).look(v, o), about)
		},
	}
}

// controller has the watches of one server.
type controller struct {
	env     contract.Env
	mu      sync.Mutex
	watches map[types.UID]*watch
}

func (c *controller) watchOf(uid types.UID) *watch {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.watches[uid] == nil {
		c.watches[uid] = &watch{env: c.env}
	}
	c.watches[uid].used = time.Now()
	return c.watches[uid]
}

// run follows the active test, so that every server can explain its checks.
func (c *controller) run(ctx context.Context) {
	defer c.forget(0)
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
		view := c.env.View()
		for o := range v1alpha1.List[*v1alpha1.LoadTest](view.Lookup()) {
			if o.Status.Phase.Active() {
				c.watchOf(o.UID).look(view, o)
			}
		}
		c.forget(forgetAfter)
	}
}

func (c *controller) forget(unused time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for uid, w := range c.watches {
		if time.Since(w.used) >= unused {
			w.close()
			delete(c.watches, uid)
		}
	}
}

func (c *controller) newReconciler() contract.Reconciler[*v1alpha1.LoadTest] {
	var d decider
	return func(_ context.Context, r contract.Request[*v1alpha1.LoadTest]) (contract.Result, error) {
		o := r.Object
		if o.Status.Phase == v1alpha1.LoadTestStopped {
			return contract.Result{}, nil
		}
		var s seen
		w, result := c.watchOf(o.UID), contract.Result{RequeueAfter: time.Second}
		if o.Status.Phase.Active() {
			s, result.RequeueAfter = w.look(r.View, o), lookEvery
		}
		if at := w.heartbeat.Load(); at != nil {
			s.heartbeat = *at
		}
		if next := d.next(o, s, r.Now); next != nil {
			result.Status = next
		}
		return result, nil
	}
}
