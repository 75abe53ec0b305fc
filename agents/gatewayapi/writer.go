package gatewayapi

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
)

const (
	// checkEvery is how often the writer reads the changes of services.
	checkEvery = 250 * time.Millisecond
	// patchAgain is the pause after a patch has failed, and patchWithin the time that one may take.
	patchAgain, patchWithin = 5 * time.Second, 10 * time.Second
	// patchesAtOnce lets a cluster that leaves update hundreds of routes in the seconds that it has.
	patchesAtOnce = 8
)

// statusWriter keeps the status of routes up to date. It has a catalog without endpoints, so it decides by the same code as the relays.
type statusWriter struct {
	cfg       Config
	informers []*informer
	// published reports whether the agent's feed has the cluster's services.
	published func() bool

	services *catalog.Catalog
	cursors  map[feed.ID]*feed.Cursor
	// left is true while the intent lacks the agent's Cluster. The agent then removes its entries.
	left bool
}

// run writes until ctx ends. changed gets a value after each change of a route. In a cluster without routes for services, it only waits.
func (w *statusWriter) run(ctx context.Context, changed <-chan struct{}) {
	for len(w.routes()) == 0 {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
	w.services, w.cursors = catalog.New(), map[feed.ID]*feed.Cursor{}
	w.services.Keep(w.cfg.Cluster)
	defer func() {
		for _, cursor := range w.cursors {
			cursor.Close()
		}
	}()
	intent := make(chan feed.Batch)
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() {
		w.cfg.Intent.Read(ctx, func(b feed.Batch) {
			select {
			case intent <- b:
			case <-ctx.Done():
			}
		})
	})
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	// A status that is written before the whole estate is known would report services as missing.
	declared, complete, due := false, false, true
	var pauseUntil time.Time
	clusters := model.NewDeclared(nil)
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
			due = true
		case b := <-intent:
			clusters.Apply(b)
			left := !clusters.Knows(w.cfg.Cluster)
			declared, due, w.left = true, len(w.services.Apply(feed.IntentID, b)) > 0 || due || left != w.left, left
			if left {
				pauseUntil = time.Time{} // the agent is about to be deleted
			}
		case now := <-tick.C:
			complete = complete || declared && w.published() && w.cfg.Others.Complete()
			if due = w.readServices() || due; due && (complete || w.left) && now.After(pauseUntil) && w.cfg.Active() {
				if due = !w.write(ctx); due {
					pauseUntil = time.Now().Add(patchAgain)
				}
			}
		}
	}
}

// routes returns the routes that need or have an entry of the agent in their status.
func (w *statusWriter) routes() (all []*route) {
	for _, i := range w.informers {
		all = append(all, slices.DeleteFunc(i.routes(), func(r *route) bool { return len(r.parents) == 0 && len(r.written) == 0 })...)
	}
	return all
}

// readServices applies the new Service records of all clusters, and reports whether a service has changed.
func (w *statusWriter) readServices() (changed bool) {
	for _, set := range []*feed.Set{w.cfg.Own(), w.cfg.Others.Feeds()} {
		for _, id := range set.IDs() {
			if log, ok := set.Get(id); ok && w.cursors[id] == nil {
				w.cursors[id] = log.Cursor(feed.Position{})
			}
		}
	}
	for id, cursor := range w.cursors {
		for batch, ok := cursor.Next(); ok; batch, ok = cursor.Next() {
			batch.Records = slices.DeleteFunc(slices.Clone(batch.Records), func(r *feed.Record) bool { return r.Kind != model.KindService })
			changed = len(w.services.Apply(id, batch)) > 0 || changed
		}
	}
	return changed
}

// write patches each status that differs. It returns false if it must be called again.
func (w *statusWriter) write(ctx context.Context) (done bool) {
	// The routes come from the informers, not from the feed, so that each status is about the generation that it names.
	routes, whole := w.routes(), feed.Batch{Reset: true}
	for _, r := range routes {
		if r.value != nil {
			whole.Records = append(whole.Records, &feed.Record{Kind: model.KindRoute, Key: r.key(), Value: r.value})
		}
	}
	w.services.Apply(model.FeedID(w.cfg.Cluster, version.Group), whole)
	var failed atomic.Bool
	var patches errgroup.Group
	patches.SetLimit(patchesAtOnce)
	for _, r := range routes {
		if w.left {
			r = &route{ObjectMeta: r.ObjectMeta, kind: r.kind, written: r.written} // without parents, it gets no entries
		}
		if parents, differs := r.status(w.services); differs && ctx.Err() == nil {
			patches.Go(func() error { failed.CompareAndSwap(false, !w.patch(ctx, r, parents)); return nil })
		}
	}
	_ = patches.Wait() // they return no errors
	return !failed.Load()
}

// patch writes status.parents, unless the route has changed: the entries of other controllers must not be lost. It returns false if it
// must be repeated.
func (w *statusWriter) patch(ctx context.Context, r *route, parents []any) (done bool) {
	patch, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"resourceVersion": r.ResourceVersion}, "status": map[string]any{"parents": parents},
	})
	if err == nil {
		call, cancel := context.WithTimeout(ctx, patchWithin)
		defer cancel()
		_, err = w.cfg.Connection.Dynamic.Resource(r.kind.resource).Namespace(r.Namespace).Patch(call, r.Name, types.MergePatchType, patch,
			metav1.PatchOptions{FieldManager: kubernetes.Manager}, "status")
	}
	switch {
	case apierrors.IsConflict(err) || apierrors.IsNotFound(err) || ctx.Err() != nil:
		return true // the informer reports the change
	case err == nil || kubernetes.LacksRight(err):
		w.cfg.Connection.Note("patch", version.WithResource(r.kind.resource.Resource+"/status").GroupResource(), err)
	default:
		w.cfg.Log.Warn("can't write the status of a route", "route", r.key(), "error", err)
	}
	return err == nil
}
