// Package reconcile runs the controllers of the kinds that act.
//
// While a server leads, each kind has a work queue and its own workers, so a slow kind doesn't delay another. Changes of objects and of the
// agents' reports fill the queue. A worker calls the object's Reconciler and proposes the result. The state machine refuses a step
// that was computed from an older revision of the object, so a deposed leader can do no harm.
package reconcile

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/model"
)

// After a failure, the pause before the next attempt grows from firstPause to longestPause.
const firstPause, longestPause = 100 * time.Millisecond, 10 * time.Second

// workers is how many objects of a kind are reconciled at once. A worker mostly waits for its proposal, and Raft commits those together.
const workers = 16

// Config holds the dependencies of the controllers. All fields must be set.
type Config struct {
	Machine *intent.FSM
	Env     contract.Env
	// Propose proposes a command through this server, and fails if the server isn't the leader.
	Propose func(context.Context, *intentpb.Command) (intent.Result, error)
	Log     *slog.Logger
}

// Controller is the controller of one kind on one server.
type Controller struct {
	contract.Controller[v1alpha1.Object]
	Kind *contract.Any
	cfg  Config
}

// Controllers are the controllers of a server.
type Controllers []*Controller

// New opens the controllers of kinds.
func New(cfg Config, kinds []*contract.Any) (all Controllers) {
	for _, kind := range kinds {
		all = append(all, &Controller{Controller: kind.Open(cfg.Env), Kind: kind, cfg: cfg})
	}
	return all
}

// Run lets the controllers observe until ctx ends. Every server calls it.
func (all Controllers) Run(ctx context.Context) error {
	var group sync.WaitGroup
	for _, c := range all {
		if c.Run != nil {
			group.Go(func() { c.Run(ctx) })
		}
	}
	group.Wait()
	return nil
}

// Lead reconciles all objects until ctx ends. The leader calls it once in each term.
func (all Controllers) Lead(ctx context.Context) {
	var group sync.WaitGroup
	for _, c := range all {
		t := &term{Controller: c, objects: map[string]*Object{}, queue: workqueue.NewTypedRateLimitingQueue(
			workqueue.NewTypedItemExponentialFailureRateLimiter[string](firstPause, longestPause))}
		context.AfterFunc(ctx, t.queue.ShutDown)
		for _, kind := range slices.Concat([]string{c.Kind.Name}, c.Kind.Watches, slices.Collect(maps.Keys(c.Kind.Owns))) {
			group.Go(func() { t.watch(ctx, kind) })
		}
		if c.Kind.Report != "" {
			group.Go(func() { t.watchReports(ctx) })
		}
		for range workers {
			group.Go(func() { t.work(ctx) })
		}
	}
	group.Wait()
}

// term is the work on one kind during one leadership term.
type term struct {
	*Controller
	queue workqueue.TypedRateLimitingInterface[string]
	// mu guards the map objects. The queue gives each name to one worker at a time.
	mu      sync.Mutex
	objects map[string]*Object
}

func (t *term) work(ctx context.Context) {
	for {
		name, closed := t.queue.Get()
		if closed || ctx.Err() != nil {
			return
		}
		after, ok := t.reconcile(ctx, name)
		if ok {
			t.queue.Forget(name)
		} else {
			t.queue.AddRateLimited(name)
		}
		if after > 0 {
			t.queue.AddAfter(name, after)
		}
		t.queue.Done(name)
	}
}

func (t *term) reconcile(ctx context.Context, name string) (after time.Duration, ok bool) {
	view := t.cfg.Machine.View()
	stored, exists := view.Get(t.Kind.Name, name)
	t.mu.Lock()
	if !exists {
		delete(t.objects, name)
		t.mu.Unlock()
		return 0, true
	}
	o, uid := t.objects[name], stored.Declared().GetUID()
	if o == nil || o.UID != uid {
		o = &Object{UID: uid, Reconciler: t.NewReconciler()}
		t.objects[name] = o
	}
	t.mu.Unlock()
	return o.Step(ctx, t.cfg, view, stored)
}

// Object is what the leader remembers about one object.
type Object struct {
	UID        types.UID
	Reconciler contract.Reconciler[v1alpha1.Object]
	refusal    string
}

func (t *term) addAll(view intent.View) {
	view.Range(t.Kind.Name, "", func(o *intent.Object) bool {
		t.queue.Add(o.Name)
		return true
	})
}

// watch queues the objects that the changes of a kind concern. It queues all objects whenever it may have missed a change.
func (t *term) watch(ctx context.Context, kind string) {
	for ctx.Err() == nil {
		view := t.cfg.Machine.View()
		t.addAll(view)
		cursor, err := t.cfg.Machine.Watch(kind, view.Revision())
		for err == nil {
			var changes []intent.Event
			changes, _, err = cursor.Next(ctx, nil)
			for _, change := range changes {
				t.changed(change)
			}
			if len(changes) > 0 && slices.Contains(t.Kind.Watches, kind) {
				t.addAll(t.cfg.Machine.View())
			}
		}
		if ctx.Err() == nil && !errors.Is(err, intent.ErrCompacted) {
			t.cfg.Log.Error("failed to watch a kind for a controller", "kind", kind, "error", err)
			return
		}
	}
}

func (t *term) changed(change intent.Event) {
	if change.Kind == t.Kind.Name {
		t.queue.Add(change.Name)
	}
	for _, owner := range cmp.Or(change.Object, change.Prev).Declared().GetOwnerReferences() {
		if owner.Kind == t.Kind.Name {
			t.queue.Add(owner.Name)
		}
	}
}

// watchReports queues the objects about which an agent has changed its report.
func (t *term) watchReports(ctx context.Context) {
	feeds := t.cfg.Env.Feeds
	watch := feeds.Watch()
	defer watch.Close()
	cursors := map[feed.ID]*feed.Cursor{}
	defer func() {
		for _, cursor := range cursors {
			cursor.Close()
		}
	}()
	for ids := feeds.IDs(); ; ids = watch.Changed() {
		for _, id := range ids {
			if _, source, _ := model.SplitFeedID(id); source != model.ReportsSource {
				continue
			}
			if log, ok := feeds.Get(id); ok && cursors[id] == nil {
				cursors[id] = log.Cursor(feed.Position{})
			}
			if cursor := cursors[id]; cursor != nil {
				t.reported(cursor)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-watch.C():
		}
	}
}

// reported reads what has changed in one cluster's reports. A reset doesn't say which reports are gone, so it queues all objects.
func (t *term) reported(cursor *feed.Cursor) {
	batch, ok := cursor.Next()
	if ok && batch.Reset {
		t.addAll(t.cfg.Machine.View())
		return
	}
	for _, r := range batch.Records {
		switch {
		case r.Kind != t.Kind.Report:
		case t.Kind.Reported != nil:
			t.queue.Add(t.Kind.Reported(r.Key))
		default:
			t.queue.Add(r.Key)
		}
	}
}
