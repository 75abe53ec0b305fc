//go:build linux && e2e

package clusters

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/e2e-multicluster/kube/providers"
)

// changes counts events by names such as "Deployment changed" or "canary Pod deleted".
type changes map[string]int

func (c changes) and(more changes) changes {
	sum := changes{}
	maps.Copy(sum, c)
	for event, n := range more {
		sum[event] += n
	}
	return sum
}

// ledger counts what happens to the objects with the label app=orders in one cluster. It asks the API server, never Pentad.
type ledger struct {
	mu      sync.Mutex
	last    map[types.UID]*unstructured.Unstructured
	deleted map[types.UID]bool
	seen    changes
}

func (w *world) startLedger(c providers.Cluster) *ledger {
	l := &ledger{last: map[types.UID]*unstructured.Unstructured{}, deleted: map[types.UID]bool{}, seen: changes{}}
	apps, core := appsv1.SchemeGroupVersion.WithResource, corev1.SchemeGroupVersion.WithResource
	for _, resource := range []schema.GroupVersionResource{apps("deployments"), apps("replicasets"), core("pods"), core("services"), core("configmaps")} {
		_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
			ListerWatcher: labelled(dynamic.NewForConfigOrDie(c.Config).Resource(resource).Namespace("default"), "app=orders"),
			ObjectType:    &unstructured.Unstructured{},
			Handler: cache.ResourceEventHandlerFuncs{
				AddFunc:    func(o any) { l.note(o, false) },
				UpdateFunc: func(_, o any) { l.note(o, false) },
				DeleteFunc: func(o any) { l.note(o, true) },
			},
		})
		go informer.RunWithContext(w.Context())
	}
	return l
}

func labelled(objects dynamic.ResourceInterface, selector string) *cache.ListWatch {
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			options.LabelSelector = selector
			return objects.List(ctx, options)
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			options.LabelSelector = selector
			return objects.Watch(ctx, options)
		},
	}
}

// note counts by uids and generations, which also show what happened to a Deployment while its watch was broken.
func (l *ledger) note(object any, gone bool) {
	if missed, ok := object.(cache.DeletedFinalStateUnknown); ok {
		object = missed.Obj
	}
	o := object.(*unstructured.Unstructured)
	what, uid := o.GetKind(), o.GetUID()
	if strings.Contains(o.GetName(), "-canary") {
		what = "canary " + what
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	last, generation := l.last[uid], int64(1)
	if l.last[uid] = o; last == nil {
		l.seen[what+" created"]++
	} else {
		generation = last.GetGeneration()
	}
	switch kind := o.GetKind(); {
	case l.deleted[uid]:
	case gone || o.GetDeletionTimestamp() != nil:
		l.deleted[uid] = true
		l.seen[what+" deleted"]++
	case kind == "Deployment" && o.GetGeneration() > generation:
		l.seen[what+" changed"] += int(o.GetGeneration() - generation)
	case (kind == "Service" || kind == "ConfigMap") && last != nil && o.GetResourceVersion() != last.GetResourceVersion():
		l.seen[what+" changed"]++
	}
}

// take starts a new count if exactly these changes have happened. A wanted number below 0 matches any.
func (l *ledger) take(want changes) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for event := range want.and(l.seen) {
		if want[event] >= 0 && l.seen[event] != want[event] {
			return fmt.Errorf("%s %d times, want %d; all changes: %v", event, l.seen[event], want[event], l.seen)
		}
	}
	clear(l.seen)
	return nil
}
