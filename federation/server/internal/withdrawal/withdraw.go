// Package withdrawal removes the feeds of deleted Clusters from a server.
package withdrawal

import (
	"context"
	"fmt"
	"sync"
	"time"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/server/internal/replica"
	"pentad.dev/pentad/process/backoff"
)

// checkEvery is the time between two attempts to catch up with the leader.
const checkEvery = time.Second

// Withdrawal removes the feeds of deleted Clusters from this server, and refuses copies that others still hold. It acts
// on deletions in the replicated log, never on the absence of a Cluster. The one exception is WithdrawOrphans.
type Withdrawal struct {
	*replica.Replica
	feeds *feed.Set
	// Service and Follower must be set before Run.
	Service  *feed.Service
	Follower *feed.Follower

	mu       sync.Mutex
	declared *model.Declared
}

// New starts from the feeds that were removed before.
func New(b *replica.Replica, feeds *feed.Set) *Withdrawal {
	var before []string
	for _, id := range feeds.Ended() {
		if cluster, _, ok := model.SplitFeedID(id); ok {
			before = append(before, cluster)
		}
	}
	return &Withdrawal{Replica: b, feeds: feeds, declared: model.NewDeclared(before)}
}

// Refusal returns why a feed is refused, or nil.
func (w *Withdrawal) Refusal(id feed.ID) error {
	cluster, _, ok := model.SplitFeedID(id)
	if !ok {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.declared.Deleted(cluster) {
		return fmt.Errorf("feed %s: Cluster %q was deleted: declare it again, or stop its agent", id, cluster)
	}
	return nil
}

// Want selects the feeds to copy from other servers: all but the withdrawn ones and the intent, which every server
// writes itself.
func (w *Withdrawal) Want(id feed.ID) (feed.Filter, bool) {
	return feed.Filter{}, id != feed.IntentID && w.Refusal(id) == nil
}

// orphansAfter is how long after its start a server keeps feeds that have neither a declared Cluster nor a live writer.
const orphansAfter = time.Minute

// Run removes the feeds of deleted Clusters until ctx ends. If a Cluster is declared again, its feeds start with what
// its agent publishes from then on. Run first waits until this replica has caught up with the leader; before that, it
// would see old deletions.
func (w *Withdrawal) Run(ctx context.Context) error {
	if !w.caughtUp(ctx) {
		return nil
	}
	watch := w.feeds.Watch()
	defer watch.Close()
	cursor := w.Machine.Feed().Cursor(feed.Position{})
	defer cursor.Close()
	orphans := time.NewTimer(orphansAfter)
	defer orphans.Stop()
	var others []feed.ID
	for {
		changed := append(watch.Changed(), others...)
		if w.declare(cursor) {
			changed = w.feeds.IDs() // copies may now belong to an earlier Cluster of the same name
		}
		var again <-chan time.Time
		if others = w.label(changed); len(others) > 0 && w.isCaughtUp(ctx) {
			w.declare(cursor)
			w.labelAnew(others)
			others = nil
		} else if len(others) > 0 {
			again = time.After(checkEvery)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-watch.C():
		case <-again:
		case <-orphans.C:
			w.WithdrawOrphans()
		}
	}
}

// declare applies the declarations and deletions of Clusters since its last call, and removes the feeds of deleted
// ones. It returns false if there were none.
func (w *Withdrawal) declare(cursor *feed.Cursor) (news bool) {
	for batch, ok := cursor.Next(); ok; batch, ok = cursor.Next() {
		news = true
		w.mu.Lock()
		deleted, again := w.declared.Apply(batch)
		w.mu.Unlock()
		for _, cluster := range deleted {
			w.withdrawFeeds("its Cluster was deleted", func(of string, _ *feed.Log) bool { return of == cluster })
		}
		if len(again) > 0 {
			w.Service.Reconsider(func(feed.ID) bool { return true })
			w.Follower.Reconsider()
		}
	}
	return news
}

// label marks each copy of a feed with the UID of its Cluster. It returns the copies that are marked with another UID than that
// of the declared Cluster. Which of the two Clusters is the later one, this replica can only tell after a linearizable read.
func (w *Withdrawal) label(ids []feed.ID) (others []feed.ID) {
	for _, id := range ids {
		log, uid := w.copyOf(id)
		switch {
		case log == nil || uid == "" || log.Label() == uid:
		case log.Label() != "":
			others = append(others, id)
		default:
			w.setLabel(log, uid)
		}
	}
	return others
}

// labelAnew decides, after a linearizable read, about copies that are marked with another Cluster's UID. If the writer is
// silent, the copy is removed: its Cluster was deleted and declared again while this server was down, or a server that was down
// has brought the copy back. If the writer is live, the copy belongs to the present Cluster and gets its UID.
func (w *Withdrawal) labelAnew(ids []feed.ID) {
	for _, id := range ids {
		switch log, uid := w.copyOf(id); {
		case log == nil || uid == "" || log.Label() == uid:
		case log.Label() != "" && log.Stale() && !log.Home():
			w.withdrawFeed(id, "it belongs to an earlier Cluster of that name, and its writer is silent")
		default:
			w.setLabel(log, uid)
		}
	}
}

func (w *Withdrawal) setLabel(log *feed.Log, uid string) {
	if err := log.SetLabel(uid); err != nil {
		w.Log.Error("failed to mark a feed with the UID of its Cluster", "feed", string(log.ID()), "uid", uid, "error", err)
	}
}

// copyOf returns this server's copy of a feed, and the UID of the declared Cluster with that name. Without a copy, log is nil.
func (w *Withdrawal) copyOf(id feed.ID) (log *feed.Log, uid string) {
	cluster, _, ok := model.SplitFeedID(id)
	log, there := w.feeds.Get(id)
	if !ok || !there || log.Position().IsZero() {
		return nil, ""
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return log, w.declared.UID(cluster)
}

// WithdrawOrphans removes feeds whose Cluster was deleted while this server was down: no Cluster of that name is declared, and
// the writer is silent. If no Cluster is declared at all, it keeps everything, since they may be declared later.
func (w *Withdrawal) WithdrawOrphans() {
	w.withdrawFeeds("no Cluster of that name is declared, and its writer is silent", func(of string, log *feed.Log) bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.declared.Any() && !w.declared.Knows(of) && log.Stale() && !log.Home()
	})
}

// withdrawFeeds removes the feeds that goes selects.
func (w *Withdrawal) withdrawFeeds(why string, goes func(cluster string, log *feed.Log) bool) {
	for _, id := range w.feeds.IDs() {
		cluster, _, ok := model.SplitFeedID(id)
		log, there := w.feeds.Get(id)
		if ok && there && goes(cluster, log) {
			w.withdrawFeed(id, why)
		}
	}
}

func (w *Withdrawal) withdrawFeed(id feed.ID, why string) {
	if err := w.feeds.Remove(id); err != nil {
		w.Log.Error("failed to remove a feed from disk: it is removed from memory only", "feed", string(id), "why", why, "error", err)
		return
	}
	w.Log.Info("removed a feed", "feed", string(id), "why", why)
}

// caughtUp waits until this replica has applied everything that was acknowledged before the call. It returns false if
// ctx ends first.
func (w *Withdrawal) caughtUp(ctx context.Context) bool {
	for ctx.Err() == nil {
		revision, err := w.Backend.ReadRevision(ctx)
		if err == nil && w.Machine.WaitRevision(ctx, revision) == nil {
			return true
		}
		backoff.Sleep(ctx, checkEvery)
	}
	return false
}

// isCaughtUp is caughtUp with a short time limit.
func (w *Withdrawal) isCaughtUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*checkEvery)
	defer cancel()
	return w.caughtUp(ctx)
}

// Knows reports whether Run has seen the declaration of a Cluster.
func (w *Withdrawal) Knows(cluster string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.declared.Knows(cluster)
}
