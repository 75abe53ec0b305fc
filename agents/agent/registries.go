package agent

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Begun returns a channel that is closed once Run has begun the feed of reports. Call the other methods in this file only after that.
func (a *Agent) Begun() <-chan struct{} { return a.begun }

// AddSource adds the source of a Registry, or replaces it. The feed keeps its content until the new source has answered. The caller calls
// run, which reads the source until its context ends, and lets run return before it replaces or removes the source.
func (a *Agent) AddSource(name string, src source.Source) (run func(context.Context), err error) {
	if errs := model.ValidateSourceName(field.NewPath("metadata", "name"), name); len(errs) > 0 {
		return nil, errs.ToAggregate()
	}
	if a.cfg.Sources[name] != nil || name == model.ReportsSource {
		return nil, fmt.Errorf("the agent's configuration has a source called %q: rename that source, or give the Registry another name", name)
	}
	a.changing.Lock()
	defer a.changing.Unlock()
	id := model.FeedID(a.cfg.Cluster, name)
	r := &running{name: name, source: src, writer: a.writerOf(id), report: &report{source: name, writer: a.reports, logger: a.cfg.Log}}
	a.mu.Lock()
	r.isNew = a.registriesKnown.Load() && a.added[name] == nil
	if r.writer == nil {
		r.writer = a.newWriter(id, a.writable)
	}
	a.added[name] = r
	delete(a.retired, id)
	a.mu.Unlock()
	r.report.change(func() {})
	wrapped := *r
	wrapped.source = demoting{Source: src, name: name, commit: r.writer.commit}
	return func(ctx context.Context) { a.read(ctx, &wrapped) }, nil
}

// RemoveSource removes a source that AddSource has added, and empties its feed at once. It ignores other names.
func (a *Agent) RemoveSource(name string) {
	a.changing.Lock()
	defer a.changing.Unlock()
	a.mu.Lock()
	r := a.added[name]
	if r != nil {
		delete(a.added, name)
		a.retired[r.writer.log.ID()] = r.writer
	}
	a.mu.Unlock()
	if r == nil {
		return
	}
	if err := r.writer.replace(nil); err != nil {
		a.cfg.Log.Error("can't empty the feed of a removed Registry: its endpoints stay in use", "feed", r.writer.log.ID(), "error", err)
	}
	if err := a.reports.commit(feed.Change{Kind: model.KindSourceReport, Key: name}); err != nil {
		a.cfg.Log.Error("can't delete the report about the source", "source", name, "error", err)
	}
}

// RegistriesKnown says that the sources of all Registries have been added. From then on, the agent empties the feeds that have no source.
func (a *Agent) RegistriesKnown() {
	if a.registriesKnown.Swap(true) {
		return
	}
	change, err := runRecord(a.run, true)
	if err == nil {
		err = a.reports.commit(change)
	}
	if err != nil {
		a.cfg.Log.Error("can't write the report about the agent", "error", err)
	}
}

// SourceStatus returns the state of a source that AddSource has added.
func (a *Agent) SourceStatus(name string) (SourceStatus, bool) {
	a.mu.Lock()
	r := a.added[name]
	a.mu.Unlock()
	if r == nil {
		return SourceStatus{}, false
	}
	return r.status(), true
}

// ReportRegistry writes the report about a Registry to the feed of reports, as ReportStore does for a store.
func (a *Agent) ReportRegistry(name string, report *modelpb.RegistryReport) error {
	return a.writeReport(model.KindRegistryReport, name, report)
}

// allSources returns the configured sources and the sources of Registries.
func (a *Agent) allSources() []*running {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.AppendSeq(slices.Clone(a.sources), maps.Values(a.added))
}
