// Package failover replaces the failed primary of a Store by an ordinary Disaster Switchover. See DESIGN.md.
package failover

import (
	"context"
	"fmt"
	"sync"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/unitization/shift"
)

const (
	// interval is how often the leader judges a store, and messageInterval how often it may write another obstacle.
	interval        = 250 * time.Millisecond
	messageInterval = 2 * time.Second
	// linger is how long a failover waits for other stores of its units that may be failing too.
	linger = 3 * time.Second
	// findingsLag is how long findings may still show a fault that has ended.
	findingsLag = 5 * time.Second
	// withdrawAfter is how long a failure must be gone until its proposal is withdrawn.
	withdrawAfter = 5 * time.Second
	// openEnded is the time until a failover's deadline. A rollback would give the store back to the failed member.
	openEnded = 30 * 24 * time.Hour
)

// Kind is the behaviour of Stores with spec.failover.
var Kind = contract.Kind[*v1alpha1.Store]{
	Admit:   admit,
	Act:     act,
	Step:    step,
	Own:     own,
	Effects: effects,
	Owns:    map[string]contract.Fate{v1alpha1.KindSwitchover: contract.Orphaned},
	Open:    open,
}

func open(env contract.Env) contract.Controller[*v1alpha1.Store] {
	shared := &evidence{gather: env.Evidence}

	return contract.Controller[*v1alpha1.Store]{NewReconciler: func() contract.Reconciler[*v1alpha1.Store] {
		return (&reconciler{evidence: shared, unserved: env.Unserved}).reconcile
	}}
}

// evidence lets the reconcilers of all stores share one look at the findings.
type evidence struct {
	gather func(v1alpha1.Lookup) []stores.Evidence

	mu       sync.Mutex
	revision uint64
	at       time.Time
	byStore  map[string]stores.Evidence
}

func (e *evidence) get(v contract.View, now time.Time) map[string]stores.Evidence {
	e.mu.Lock()
	defer e.mu.Unlock()

	if e.revision != v.Revision() || now.Sub(e.at) >= interval/2 {
		e.revision, e.at, e.byStore = v.Revision(), now, map[string]stores.Evidence{}
		for _, one := range e.gather(v.Lookup()) {
			e.byStore[one.Store.Name] = one
		}
	}
	return e.byStore
}

// reconciler runs the failover of one store during one term.
type reconciler struct {
	evidence *evidence
	unserved func([]v1alpha1.PlannedMove) bool

	// failingSince and lastFailing are when this leader first and last saw the present failure.
	failingSince, lastFailing time.Time
	// proposed says that the present failure has had its proposal. One that a person has dismissed doesn't return.
	proposed bool
	wrote    time.Time
	// stalled is when a fresh failure of a standby began, and maintained when a member was last in maintenance.
	stalled, maintained time.Time
}

type request = contract.Request[*v1alpha1.Store]

func (c *reconciler) reconcile(_ context.Context, r request) (contract.Result, error) {
	status := &r.Object.Status
	if status.Failover == nil || status.Switchover != "" || status.State != v1alpha1.StoreOpen {
		*c = reconciler{evidence: c.evidence, unserved: c.unserved}
		return contract.Result{}, nil
	}

	result := contract.Result{RequeueAfter: interval}
	next, created := c.next(r)
	if created != nil {
		result.Owned = append(result.Owned, created)
	} else if apiequality.Semantic.DeepEqual(next, status.Failover) || r.Now.Sub(c.wrote) < messageInterval {
		return result, nil
	} else {
		c.wrote = r.Now
	}

	result.Status = &v1alpha1.StoreStatus{Failover: next}
	return result, nil
}

// next returns the store's next status, and the Switchover to create with it, if any.
func (c *reconciler) next(r request) (*v1alpha1.FailoverStatus, *v1alpha1.Switchover) {
	v, f := r.View, r.Object.Status.Failover.DeepCopy()
	all := c.evidence.get(v, r.Now)
	d := judge(v, all[r.Object.Name], r.Now)
	if c.tooEarly(r, d) {
		return f, nil
	}
	c.track(r, d)

	f.AwaitsMembers = f.AwaitsMembers && !stores.Whole(all[r.Object.Name])
	f.Target, f.Obstacle = "", shift.Shorten(d.obstacle)
	waiting := proposal(v, f)
	if waiting != nil && (c.failingSince.IsZero() || waiting.Plan.Stores[0].Primary != d.move.Primary) {
		f.Switchover, f.Cause, waiting = "", "", nil
	}

	switch {
	case !armed(v, r.Object):
		f.Approval, f.Obstacle = nil, ""
	case r.Refusal != "":
		f.Obstacle = shift.Shorten("its switchover was refused: " + r.Refusal)
	case d.runs():
		together, complete := withSiblings(v, d, all, r.Now)
		if !complete && r.Now.Sub(c.failingSince) < linger {
			return r.Object.Status.Failover, nil
		}
		return f, c.create(r, f, together)
	case waiting != nil:
		f.Obstacle = advice(waiting.Name, f.Cause, d.obstacle)
	case d.cause != "" && d.move.Target != "" && !c.proposed && !overruled(v, f):
		return f, c.create(r, f, []verdict{d})
	case d.obstacle == "":
		f.Target = d.move.Target
	}
	return f, nil
}

// tooEarly reports whether the standby of a pair gets more time. The primary's keeper doesn't know of the standby's
// maintenance, so it has counted that time too.
func (c *reconciler) tooEarly(r request, d verdict) bool {
	if len(r.Object.Spec.Maintenance) > 0 {
		c.maintained = r.Now
	}
	if !d.fresh {
		c.stalled = time.Time{}
	} else if c.stalled.IsZero() {
		c.stalled = r.Now
	}

	patience := r.Object.Spec.FailoverAfter() + findingsLag
	return d.move.Target == d.move.Primary && min(r.Now.Sub(c.maintained), r.Now.Sub(c.stalled)) < patience
}

// track follows the present failure. A new leader takes a waiting proposal as its start.
func (c *reconciler) track(r request, d verdict) {
	waits := proposal(r.View, r.Object.Status.Failover) != nil

	switch {
	case d.cause != "" || waits && c.lastFailing.IsZero():
		if c.lastFailing = r.Now; c.failingSince.IsZero() {
			c.failingSince = r.Now
		}
		c.proposed = c.proposed || waits
	case r.Now.Sub(c.lastFailing) >= withdrawAfter:
		c.failingSince, c.proposed = time.Time{}, false
	}
}

// withSiblings adds the other failed stores of a store's units, because a unit is in one switchover at a time. complete
// is false if another one may be about to fail, because it has the same primary.
func withSiblings(v contract.View, d verdict, all map[string]stores.Evidence, now time.Time) (_ []verdict, complete bool) {
	together, complete := []verdict{d}, true

	for _, name := range siblings(v, d.store.Name) {
		if s := all[name].Store; !armed(v, s) || s.Status.Switchover != "" || ignoresSiblings.Active() {
			continue
		}

		switch other := judge(v, all[name], now); {
		case other.runs() && !other.fresh:
			together = append(together, other)
		case other.cause == "" && other.move.Primary == d.move.Primary:
			complete = false
		}
	}
	return together, complete
}

// create returns the Switchover for some verdicts, and records it in f. The first is about the reconciled store. If the
// Switchover has no plan, create records why, and returns nil.
func (c *reconciler) create(r request, f *v1alpha1.FailoverStatus, all []verdict) *v1alpha1.Switchover {
	d, spec := all[0], disaster(all, r.Now)
	if _, _, errs := r.View.Plan(spec); len(errs) > 0 {
		f.Obstacle = shift.Shorten(d.cause + ", but " + errs[0].Detail)
		return nil
	}

	// Writes from another region are better than none, so shards stay unless their new cells can serve.
	withShards := spec
	withShards.Moves = followers(r.View, all)
	if moves, closed, errs := r.View.Plan(withShards); len(errs) == 0 && len(closed) == len(all) && !c.unserved(moves) {
		spec = withShards
	}

	name := freeName(r.View, d.store.Name, r.Now)
	action, cause := v1alpha1.TriggerRun, shift.Shorten(d.cause)
	if d.runs() {
		noteRun(f, name, cause, d.move, r.Now)
	} else {
		action = v1alpha1.TriggerPropose
		f.Switchover, f.Cause, f.Obstacle = name, cause, advice(name, cause, d.obstacle)
	}

	return &v1alpha1.Switchover{Spec: spec, ObjectMeta: metav1.ObjectMeta{
		Name:        name,
		Labels:      map[string]string{actionLabel: string(action)},
		Annotations: map[string]string{v1alpha1.CauseAnnotation: cause},
	}}
}

func disaster(all []verdict, now time.Time) v1alpha1.SwitchoverSpec {
	spec := v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverDisaster, Deadline: new(metav1.NewTime(now.Add(openEnded)))}

	for _, d := range all {
		spec.Stores = append(spec.Stores, v1alpha1.StoreTarget{Store: d.move.Store, ToPrimary: d.move.Target})
		if d.move.WithoutStandby {
			spec.WithoutStandby = append(spec.WithoutStandby, d.move.Store)
		}

		mayLose := d.store.Spec.Replication != v1alpha1.ReplicationSynchronous || d.store.Status.Degraded != ""
		spec.AcceptDataLoss = spec.AcceptDataLoss || mayLose && d.move.Target != d.move.Primary
	}
	return spec
}

// freeName returns a name with the time. If that is taken, it uses a later second.
func freeName(v contract.View, store string, now time.Time) string {
	for ; ; now = now.Add(time.Second) {
		if name := store + now.UTC().Format("-failover-20060102-150405"); v.Ownership().Switchovers[name] == nil {
			return name
		}
	}
}

func advice(proposal, cause, obstacle string) string {
	return shift.Shorten(fmt.Sprintf("a person must decide, see `pentad switchover explain %s`: %s; but %s", proposal, cause, obstacle))
}
