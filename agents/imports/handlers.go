package imports

import (
	"context"
	"fmt"

	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/agents/kubernetes"
)

// Handlers are event handlers of informers that end together. Add them with Handle, then call Run.
type Handlers struct {
	synced []cache.DoneChecker
	ends   []func() error
	err    error
}

// Handle calls changed for each object that is new, gone or not the same as before. What is there at the start is left out.
func Handle[T cache.Object](h *Handlers, from kubernetes.Informer[T], changed func(T), same func(a, b T) bool) {
	registration, err := from.AddTypedEventHandler(cache.TypedResourceEventHandlerDetailedFuncs[T]{
		AddFunc: func(o T, initial bool) {
			if !initial {
				changed(o)
			}
		},
		UpdateFunc: func(before, after T) {
			if same == nil || !same(before, after) {
				changed(after)
			}
		},
		DeleteFunc: func(gone cache.DeletedObject[T]) {
			if last := gone.OptionalObj; last != *new(T) {
				changed(last)
			}
		},
	})
	if err != nil {
		h.err = fmt.Errorf("the informers have stopped: %w", err)
		return
	}
	h.synced = append(h.synced, registration.HasSyncedChecker())
	h.ends = append(h.ends, func() error { return from.RemoveEventHandler(registration) })
}

// Run calls synced once the handlers have seen all objects, and removes them when ctx is done.
func (h *Handlers) Run(ctx context.Context, synced func()) error {
	if h.err == nil && cache.WaitFor(ctx, "", h.synced...) {
		synced()
		<-ctx.Done()
	}
	for _, end := range h.ends {
		_ = end() // fails only if the handler is gone
	}
	return h.err
}
