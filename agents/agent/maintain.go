package agent

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/beat"
)

const (
	// retireAfter is how long after the agent's start the feeds of unconfigured sources keep their endpoints while a configured
	// source has not answered yet, because that source may replace them under a new name.
	retireAfter = 30 * time.Second
	// allowedHolds is the number of heartbeats between two checks of what the cluster may not publish.
	allowedHolds = 5
	// maxAhead is how far an incarnation may be ahead of the clocks of servers and relays, which refuse higher ones. It leaves a
	// minute for differences between clocks.
	maxAhead = 24*time.Hour - time.Minute
)

// maintain does the agent's periodic work, once in each heartbeat.
func (a *Agent) maintain(ctx context.Context) {
	began, answered, next, check := time.Now(), 0, time.Time{}, time.Time{}
	tick := beat.Every(a.heartbeat())
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		a.incarnations.save()
		a.beginLower()
		if time.Now().After(check) {
			a.checkAllowed()
			check = time.Now().Add(allowedHolds * a.heartbeat())
		}
		if a.registriesKnown.Load() && !slices.ContainsFunc(a.allSources(), func(r *running) bool { return r.ready() != nil }) {
			answered++
		}
		// After the second heartbeat, readers have the content of the sources.
		if (answered > 2 || time.Since(began) > retireAfter) && time.Now().After(next) && taken(a.publisher.Status(), a.reports.log.ID()) {
			a.retire()
			next = time.Now().Add(10 * a.heartbeat())
		}
	}
}

func (a *Agent) heartbeat() time.Duration { return cmp.Or(a.cfg.Heartbeat, time.Second) }

// retire empties the feeds of this cluster whose sources are not configured. It finds them in the file of incarnations, and at the
// servers. Without this, readers would keep their last content for ever.
func (a *Agent) retire() {
	if !a.registriesKnown.Load() {
		return
	}
	a.changing.Lock()
	defer a.changing.Unlock()
	ids := a.incarnations.feeds()
	if a.cfg.Intent != nil {
		for _, server := range a.cfg.Intent.Status() {
			for _, f := range server.Feeds {
				ids = append(ids, f.ID)
			}
		}
	}
	for _, id := range ids {
		cluster, source, ok := model.SplitFeedID(id)
		if !ok || cluster != a.cfg.Cluster || source == model.ReportsSource || a.cfg.Sources[source] != nil || a.writerOf(id) != nil {
			continue
		}
		a.mu.Lock()
		w := a.newWriter(id, a.writable)
		a.retired[id] = w
		a.mu.Unlock()
		a.cfg.Log.Info("emptying the feed of a source that is no longer configured", "feed", id)
		if err := w.replace(nil); err != nil {
			a.cfg.Log.Error("can't empty the feed of a source that is no longer configured: its endpoints stay in use", "feed", id, "error", err)
		}
	}
}

// beginLower begins feeds again with a lower incarnation if readers refuse them, because this machine's clock was ahead when the
// feeds began.
func (a *Agent) beginLower() {
	peers := a.publisher.Status()
	for _, w := range a.writers() {
		id := w.log.ID()
		if _, refused := refusal(peers, id); !refused || !feed.IncarnationTime(w.log.Position().Incarnation).After(a.cfg.Clock().Add(maxAhead)) {
			continue
		}
		a.cfg.Log.Warn("this machine's clock was ahead when the feed began: the feed begins again", "feed", id, "position", w.log.Position().String())
		if err := w.beginLower(); err != nil {
			a.cfg.Log.Error("can't write the feed", "feed", id, "error", err)
		}
	}
}

// taken reports whether any of the peers accepts a feed.
func taken(peers []feed.PeerStatus, id feed.ID) bool {
	return slices.ContainsFunc(peers, func(p feed.PeerStatus) bool {
		return slices.ContainsFunc(p.Feeds, func(f feed.PeerFeed) bool { return f.ID == id && f.Open && f.Refused == "" })
	})
}

// refusal returns the reason why a server or a relay refuses a feed. False: none refuses it.
func refusal(peers []feed.PeerStatus, id feed.ID) (why string, refused bool) {
	for _, p := range peers {
		for _, f := range p.Feeds {
			if f.ID == id && f.Refused != "" {
				return p.Name + " refuses the endpoints of this source: " + f.Refused, true
			}
		}
	}
	return "", false
}

// notice is called by the publisher if a server or a relay sends a warning.
func (a *Agent) notice(peer string, _ feed.ID, text string) {
	a.cfg.Log.Warn("a server or a relay sent a warning", "peer", peer, "cluster", a.cfg.Cluster, "warning", text)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.warnings[text] = time.Now()
}

// warned is how long the status shows a warning that is not repeated.
const warned = 90 * time.Second

// recentWarnings returns the recent warnings, sorted.
func (a *Agent) recentWarnings() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.warnings, func(_ string, at time.Time) bool { return time.Since(at) > warned })
	return slices.Sorted(maps.Keys(a.warnings))
}
