package imports

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"pentad.dev/pentad/agents/kubernetes"
)

const (
	// workers is how many imports are written at once.
	workers = 4
	// writesPerSecond and writesAtOnce are the budget of requests.
	writesPerSecond, writesAtOnce = 50, 100
	// callWithin bounds one request. By default, the API server waits 10 s for a webhook before it names it in an error.
	callWithin = 15 * time.Second
	// endpointsEvery is how often the endpoints of one import are changed at most.
	endpointsEvery = time.Second
	// pause is how long a worker waits when the API server doesn't answer, or another replica may be active.
	pause = time.Second
	// slowest is the longest time between two attempts.
	slowest = time.Minute
	// askAgain is how often it is asked whether a silent cluster has withdrawn a service.
	askAgain = 10 * time.Second
)

// Offers says what the imports of a sink should be.
type Offers interface {
	// Names returns the services that may be imported.
	Names() []cache.ObjectName
	// Offer returns false if it isn't known yet what an import should be.
	Offer(cache.ObjectName, *corev1.Namespace) (Offer, bool)
}

// Writer makes the cluster's objects what is offered. Methods may be called from any goroutine.
type Writer struct {
	connection *kubernetes.Connection
	sink       Sink
	offers     Offers
	// active reports whether this replica may write.
	active func() bool
	log    *slog.Logger

	order  *order
	queue  workqueue.TypedRateLimitingInterface[cache.ObjectName]
	budget *rate.Limiter

	mu sync.Mutex
	// problems are why imports aren't as they should be.
	problems map[cache.ObjectName]error
	// written is when the endpoints of an import were last changed.
	written map[cache.ObjectName]time.Time
	// lacking has the imports that wait for each missing right.
	lacking map[right]map[cache.ObjectName]bool
}

// NewWriter returns a Writer that writes while active returns true. Call Run once.
func NewWriter(c *kubernetes.Connection, sink Sink, offers Offers, active func() bool, log *slog.Logger) *Writer {
	w := &Writer{
		connection: c, sink: sink, offers: offers, active: active, log: log,
		order: &order{changed: map[cache.ObjectName]bool{}}, budget: rate.NewLimiter(writesPerSecond, writesAtOnce),
		problems: map[cache.ObjectName]error{}, written: map[cache.ObjectName]time.Time{}, lacking: map[right]map[cache.ObjectName]bool{},
	}
	w.queue = workqueue.NewTypedRateLimitingQueueWithConfig(
		workqueue.NewTypedItemExponentialFailureRateLimiter[cache.ObjectName](pause, slowest),
		workqueue.TypedRateLimitingQueueConfig[cache.ObjectName]{
			DelayingQueue: workqueue.NewTypedDelayingQueueWithConfig(workqueue.TypedDelayingQueueConfig[cache.ObjectName]{
				Queue: workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[cache.ObjectName]{Queue: w.order}),
			}),
		})
	return w
}

// Changed has an import written soon.
func (w *Writer) Changed(at cache.ObjectName) {
	w.order.prefer(at)
	w.queue.Add(at)
}

// compareAll has the imports of a namespace, or of NamespaceAll, compared when there is nothing more urgent.
func (w *Writer) compareAll(namespace string) {
	w.mu.Lock()
	troubled := slices.Collect(maps.Keys(w.problems))
	w.mu.Unlock()
	for _, at := range slices.Concat(w.offers.Names(), w.sink.Existing(), troubled) {
		if namespace == metav1.NamespaceAll || at.Namespace == namespace {
			w.queue.Add(at)
		}
	}
}

// Run writes until ctx is done. It begins when the cluster's objects are read.
func (w *Writer) Run(ctx context.Context) error {
	var h Handlers
	Handle(&h, w.connection.Namespaces, func(n *corev1.Namespace) { w.compareAll(n.Name) },
		func(a, b *corev1.Namespace) bool { return maps.Equal(a.Labels, b.Labels) })
	Handle(&h, w.connection.Roles, func(*rbacv1.ClusterRole) { w.compareAll(metav1.NamespaceAll) },
		func(a, b *rbacv1.ClusterRole) bool { return a.UID == b.UID })
	group, ctx := errgroup.WithContext(ctx)
	write := func() {
		w.compareAll(metav1.NamespaceAll)
		for range workers {
			group.Go(func() error { w.work(ctx); return nil })
		}
	}
	watchSink := func() { group.Go(func() error { return w.sink.Watch(ctx, w.Changed, write) }) }
	group.Go(func() error { return h.Run(ctx, watchSink) })
	<-ctx.Done()
	w.queue.ShutDown()
	return group.Wait()
}

// work updates imports until the queue is shut down.
func (w *Writer) work(ctx context.Context) {
	for {
		at, end := w.queue.Get()
		if end {
			return
		}
		w.update(ctx, at)
		w.queue.Done(at)
	}
}

// update does what is possible now for an import. The informers report its results, which leads to the next steps.
func (w *Writer) update(ctx context.Context, at cache.ObjectName) {
	if ctx.Err() != nil {
		return
	}
	if !w.active() {
		w.queue.AddAfter(at, pause)
		return
	}
	namespace := Get[corev1.Namespace](w.connection.Namespaces.GetIndexer(), at.Namespace)
	if namespace == nil || namespace.DeletionTimestamp != nil {
		w.note(at, nil)
		return
	}
	offered, known := w.offers.Offer(at, namespace)
	if !known {
		return
	}
	plan, err := w.sink.Plan(at, offered, w.problem(at))
	if rest := w.rests(at, plan.Paced); rest > 0 {
		w.queue.AddAfter(at, rest)
		return
	}
	w.finish(ctx, at, errors.Join(err, w.send(ctx, at, plan.Steps)), plan.Kept)
}

// rests returns how long the endpoints of an import must stay as they are, if a plan changes them.
func (w *Writer) rests(at cache.ObjectName, changes bool) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if rest := endpointsEvery - time.Since(w.written[at]); rest > 0 && changes {
		return rest
	}
	if delete(w.written, at); changes {
		w.written[at] = time.Now()
	}
	return 0
}

// finish decides when an import is looked at again.
func (w *Writer) finish(ctx context.Context, at cache.ObjectName, err error, kept bool) {
	switch {
	case ctx.Err() != nil:
	case err == nil:
		w.note(at, nil)
		w.queue.Forget(at)
		if kept {
			w.queue.AddAfter(at, askAgain)
		}
	case errors.As(err, new(ForeignError)):
		w.note(at, err) // the informers say when it is gone
	case apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause):
		w.queue.Forget(at) // the informers say when there is a new one
	case apierrors.IsConflict(err), apierrors.IsAlreadyExists(err), apierrors.IsNotFound(err):
		w.queue.AddRateLimited(at) // the informers are behind
	case Refused(err) && !apierrors.IsInternalError(err):
		w.note(at, err)
		w.queue.AddRateLimited(at)
	default: // the API server doesn't answer, or not as it should
		if apierrors.IsInternalError(err) {
			w.note(at, err) // such as a webhook that is down
		}
		w.queue.AddRateLimited(at)
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// note remembers why an import isn't as it should be; nil: it is.
func (w *Writer) note(at cache.ObjectName, problem error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.problems[at]
	if problem == nil {
		delete(w.problems, at)
		for r := range w.lacking {
			w.release(r, at)
		}
		return
	}
	if before == nil || before.Error() != problem.Error() {
		w.log.Warn("a service isn't imported as it should be", "import", at.String(), "error", problem)
	}
	w.problems[at] = problem
}

func (w *Writer) problem(at cache.ObjectName) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.problems[at]
}

// Problems returns why services aren't imported as they should be, sorted.
func (w *Writer) Problems() (all []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for at, err := range w.problems {
		all = append(all, fmt.Sprintf("%s: %s", at, strings.ReplaceAll(err.Error(), "\n", "; ")))
	}
	slices.Sort(all)
	return all
}

// Get returns an object of an informer; nil: it isn't there.
func Get[T any](from cache.Indexer, key string) *T {
	found, _, _ := from.GetByKey(key)
	object, _ := found.(*T)
	return object
}
