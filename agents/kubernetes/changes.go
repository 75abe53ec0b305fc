package kubernetes

import (
	"errors"
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/tools/cache"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
)

// changes collects what has changed in the informers since the source last took it. However much changes, it never holds more than
// names, so informers don't wait for the source.
type changes struct {
	// news gets a value when there is something to take.
	news chan struct{}

	mu      sync.Mutex
	changed changed
}

// changed is what the source has to translate anew.
type changed struct {
	// services have the slices that changed, or nil if the Service itself may have.
	services map[cache.ObjectName]map[string]bool
	// namespaces are those whose labels changed.
	namespaces map[string]bool
	// pods are those that are new, gone or have other labels.
	pods  map[cache.ObjectName]bool
	nodes bool
	// selected are the namespaces whose Services are all exported; nil: no change.
	selected labels.Selector
}

func newChanges() *changes {
	return &changes{news: make(chan struct{}, 1), changed: newChanged()}
}

func newChanged() changed {
	return changed{services: map[cache.ObjectName]map[string]bool{}, namespaces: map[string]bool{}, pods: map[cache.ObjectName]bool{}}
}

// take returns what has changed since the last call.
func (c *changes) take() changed {
	c.mu.Lock()
	defer c.mu.Unlock()
	taken := c.changed
	c.changed = newChanged()
	return taken
}

func (c *changes) add(change func(*changed)) {
	c.mu.Lock()
	change(&c.changed)
	c.mu.Unlock()
	select {
	case c.news <- struct{}{}:
	default:
	}
}

func (c *changes) service(namespace, name string) {
	c.add(func(c *changed) { c.services[cache.NewObjectName(namespace, name)] = nil })
}

func (c *changes) slice(s *discoveryv1.EndpointSlice) {
	c.add(func(c *changed) { c.slice(s) })
}

func (c *changed) slice(s *discoveryv1.EndpointSlice) {
	at := serviceOf(s)
	slices, known := c.services[at]
	if known && slices == nil {
		return // the whole Service changed
	}
	if slices == nil {
		slices = map[string]bool{}
		c.services[at] = slices
	}
	slices[s.Name] = true
}

func (c *changes) pod(p *pod) {
	c.add(func(c *changed) { c.pods[cache.MetaObjectToName(p)] = true })
}

func (c *changes) namespace(name string) {
	c.add(func(c *changed) { c.namespaces[name] = true })
}

func (c *changes) node() {
	c.add(func(c *changed) { c.nodes = true })
}

func (c *changes) selects(namespaces labels.Selector) {
	c.add(func(c *changed) { c.selected = namespaces })
}

// follow has the informers report their changes. It returns what tells whether they have reported all that there is, and a function
// that ends it.
func (c *changes) follow(from *Connection) (synced []cache.DoneChecker, stop func(), err error) {
	var ends []func() error
	stop = func() {
		for _, end := range ends {
			_ = end() // fails only if the handler is gone
		}
	}
	errs := []error{
		handle(from.Services, func(s *corev1.Service) { c.service(s.Namespace, s.Name) }, nil, &synced, &ends),
		handle(from.ServiceExports, func(e *mcsv1beta1.ServiceExport) { c.service(e.Namespace, e.Name) }, nil, &synced, &ends),
		handle(from.EndpointSlices, c.slice, nil, &synced, &ends),
		handle(from.Namespaces, func(n *corev1.Namespace) { c.namespace(n.Name) },
			func(a, b *corev1.Namespace) bool { return maps.Equal(a.Labels, b.Labels) }, &synced, &ends),
		handle(from.Pods, c.pod, samePod, &synced, &ends),
		handle(from.Nodes, func(*corev1.Node) { c.node() }, sameNode, &synced, &ends),
	}
	if err := errors.Join(errs...); err != nil {
		stop()
		return nil, nil, err
	}
	return synced, stop, nil
}

// handle calls changed for each object that is new, gone or not the same as before.
func handle[T cache.Object](from Informer[T], changed func(T), same func(a, b T) bool, synced *[]cache.DoneChecker, ends *[]func() error) error {
	registration, err := from.AddTypedEventHandler(cache.TypedResourceEventHandlerFuncs[T]{
		AddFunc: changed,
		UpdateFunc: func(before, after T) {
			if same != nil && same(before, after) {
				return
			}
			changed(before) // an EndpointSlice may have got another Service
			changed(after)
		},
		DeleteFunc: func(gone cache.DeletedObject[T]) {
			if last := gone.OptionalObj; last != *new(T) {
				changed(last)
			}
		},
	})
	if err != nil {
		return err
	}
	*synced = append(*synced, registration.HasSyncedChecker())
	*ends = append(*ends, func() error { return from.RemoveEventHandler(registration) })
	return nil
}

func sameNode(a, b *corev1.Node) bool {
	return slices.Equal(a.Spec.PodCIDRs, b.Spec.PodCIDRs) &&
		slices.EqualFunc(readiness(a), readiness(b), func(a, b corev1.NodeCondition) bool { return a.Status == b.Status })
}
