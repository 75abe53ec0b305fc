package upstream

import (
	"context"
	"log/slog"
	"time"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// strayInterval is how often a process checks for feeds of its own cluster that belong to no source.
const strayInterval = 10 * time.Second

// strays removes feeds of the process's own cluster if no process publishes them and the agent's reports don't name
// them. They belong to a removed source, or have an invented name. The copies of other clusters' feeds are the same as
// those of the servers.
type strays struct {
	set   *feed.Set
	own   string
	every time.Duration
	log   *slog.Logger
}

func (s strays) run(ctx context.Context) error {
	look := time.NewTicker(s.every)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-look.C:
			s.remove()
		}
	}
}

func (s strays) remove() {
	named, known := s.sources()
	if !known {
		return
	}
	for _, id := range s.set.IDs() {
		cluster, source, ok := model.SplitFeedID(id)
		log, held := s.set.Get(id)
		if !ok || !held || cluster != s.own || source == model.ReportsSource || named[source] || log.Home() || log.Position().IsZero() {
			continue
		}
		if err := s.set.Remove(id); err != nil {
			s.log.Error("cannot delete on disk the feed of a source that no longer exists", "feed", string(id), "error", err)
			continue
		}
		s.log.Info("removed the feed of a source that no longer exists", "feed", string(id))
	}
}

// sources returns the sources that the agent has configured. They are known only while the agent is connected, has sent
// its ids, knows its Registries, and has read all sources. Before that, a source may be about to replace another one.
func (s strays) sources() (named map[string]bool, known bool) {
	reports, ok := s.set.Get(model.ReportsFeed(s.own))
	if !ok || !reports.Home() || reports.Stale() {
		return nil, false
	}
	named = map[string]bool{}
	for r := range reports.All() {
		if r.Kind == model.KindAgent {
			agent, err := model.DecodeAgent(r.Key, r.Value)
			known = err == nil && !agent.GetRegistriesUnknown()
		}
		if r.Kind != model.KindSourceReport {
			continue
		}
		said, err := model.DecodeSourceReport(r.Key, r.Value)
		if err != nil || said.GetState() == modelpb.SourceState_SOURCE_STATE_WAITING {
			return nil, false
		}
		named[r.Key] = true
	}
	return named, known
}
