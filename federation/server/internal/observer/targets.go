package observer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/targets"
	"pentad.dev/pentad/federation/load"
)

func (s *Observer) newTargets() *targets.Watcher {
	return &targets.Watcher{
		Feeds: s.Feeds, Heard: s.hearsNow, FailingStores: s.outageWatch.failingStores,
		Declared: func() v1alpha1.Lookup { return s.Machine.View().Lookup() },
		Up:       func() time.Duration { return s.uptime.at(time.Now()) },
	}
}

// RedTargets describes the target cells that stop the approval of a switchover. None stops a Disaster.
func (s *Observer) RedTargets(o *v1alpha1.Switchover) (red []string) {
	if o.Spec.Mode == v1alpha1.SwitchoverDisaster {
		return nil
	}
	workloads := s.Targets.Workloads(o.Status.Plan)
	cells := s.Targets.Look().With(workloads)
	red = workloads.Missing()
	for _, t := range cells.Lacking(o.Status.Plan) {
		red = append(red, t.Lack()+": "+cells.Remedy(t))
	}
	return red
}

// Unserved describes the target cells at which the calls of a switchover's shards would fail now, unless they await their store.
func (s *Observer) Unserved(name string) []string {
	failed, _ := s.lackingTargets(name)
	return failed
}

// AwaitingStore describes the target cells whose instances can't be judged until their store has been open for a while.
func (s *Observer) AwaitingStore(name string) []string {
	_, awaiting := s.lackingTargets(name)
	return awaiting
}

func (s *Observer) lackingTargets(name string) (failed, awaiting []string) {
	o, ok := v1alpha1.Get[*v1alpha1.Switchover](s.Machine.View().Lookup(), name)
	if !ok {
		return nil, nil
	}

	cells := s.Targets.Look()
	for _, t := range cells.Unserved(o.Status.Plan) {
		if cells.AwaitedStore(t) == "" {
			failed = append(failed, t.Lack())
		} else {
			awaiting = append(awaiting, t.Lack())
		}
	}

	return failed, awaiting
}

// Unready returns what the Applications in the target cells of a switchover still lack, or an empty string.
func (s *Observer) Unready(name string) string {
	if o, ok := v1alpha1.Get[*v1alpha1.Switchover](s.Machine.View().Lookup(), name); ok {
		return s.unreadyFor(o.Status.Plan)
	}
	return ""
}

func (s *Observer) unreadyFor(plan []v1alpha1.PlannedMove) string {
	workloads := s.Targets.Workloads(plan)
	if len(workloads.Rows) == 0 {
		return ""
	}
	return s.Targets.Look().With(workloads).Unready(plan, func(unitization, cell string) bool {
		u, ok := s.Machine.View().Lookup().Unitization(unitization)
		return ok && u.Spec.Guard && s.Loads.Live().Guarded.Lacks(cell)
	})
}

// obstacle returns why the moves of a shift must wait, or an empty string. The deadline of its switchover leaves no time for scaling.
func (s *Observer) obstacle(plan []v1alpha1.PlannedMove) string {
	if why := s.unreadyFor(plan); why != "" {
		return "the running shift scales its target cells, and waits for them: " + why
	}
	return s.Targets.Look().Obstacle(plan)
}

// lacksInstances implements contract.Env.Unserved.
func (s *Observer) lacksInstances(plan []v1alpha1.PlannedMove) bool {
	cells := s.Targets.Look()
	return slices.ContainsFunc(cells.Lacking(plan), func(t targets.Target) bool { return cells.AwaitedStore(t) == "" })
}

// RedStores is RedChecks for the name of a switchover.
func (s *Observer) RedStores(name string) []string {
	if o, ok := v1alpha1.Get[*v1alpha1.Switchover](s.Machine.View().Lookup(), name); ok {
		return s.RedChecks(o)
	}
	return nil
}

// ExplainTargets returns the state of a plan's target cells. It asks the other servers for outages that this one has missed.
func (s *Observer) ExplainTargets(ctx context.Context, plan []v1alpha1.PlannedMove) []answers.TargetCell {
	if len(plan) == 0 {
		return nil
	}
	return s.explainTargets(plan, s.Hearings(ctx))
}

// NoteHearings remembers the reports that the leader has collected, so that Reconnect needn't ask the servers.
func (s *Observer) NoteHearings(hearings map[string]*intentpb.HearingResponse) {
	s.lastHearings.Store(&hearings)
}

// Reconnect returns how long gRPC callers may still fail at the target cells of a switchover.
func (s *Observer) Reconnect(name string) (longest time.Duration) {
	o, ok := v1alpha1.Get[*v1alpha1.Switchover](s.Machine.View().Lookup(), name)
	if !ok || len(o.Status.Plan) == 0 {
		return 0
	}

	var hearings map[string]*intentpb.HearingResponse
	if last := s.lastHearings.Load(); last != nil {
		hearings = *last
	}

	for _, target := range s.explainTargets(o.Status.Plan, hearings) {
		longest = max(longest, target.Reconnect)
	}
	return longest
}

func (s *Observer) explainTargets(plan []v1alpha1.PlannedMove, hearings map[string]*intentpb.HearingResponse) []answers.TargetCell {
	cells, declared := s.Targets.Look().With(s.Targets.Workloads(plan)), s.Machine.View().Lookup()
	reports := s.targetReports(declared, cells)
	var up time.Duration
	for _, h := range hearings {
		up = max(up, time.Duration(h.GetUpMs())*time.Millisecond)
		for key, ms := range h.GetReconnectMs() {
			reports.Pauses[key] = max(reports.Pauses[key], ms)
		}
	}
	for u := range declared.Unitizations() {
		if time.Since(u.CreationTimestamp.Time) > up+SilentAfter {
			reports.Watched = max(up, time.Millisecond)
		}
	}
	return cells.Explain(plan, reports)
}

// targetReports returns what this server knows by itself.
func (s *Observer) targetReports(declared v1alpha1.Lookup, cells targets.Cells) targets.Reports {
	reports := targets.Reports{
		Load: s.Loads.Service, Pauses: cells.Pauses(), Relayless: s.relayless(declared), Guarded: s.Loads.Live().Guarded,
	}
	for c := range declared.Clusters() {
		if !slices.Contains(reports.Networks, c.Spec.Network) {
			reports.Networks = append(reports.Networks, c.Spec.Network)
		}
	}
	return reports
}

// relayless returns targets.Reports.Relayless. A server hears relays through their load reports.
func (s *Observer) relayless(declared v1alpha1.Lookup) map[string][]string {
	if v1alpha1.EstateLevel(declared) < load.Level {
		return nil
	}
	var centers []string
	relays, all := s.Loads.Live().Relays, map[string][]string{}
	for c := range declared.Centers() {
		if silence, ok := relays[c.Name]; !ok || silence > SilentAfter {
			centers = append(centers, c.Name)
		}
	}
	for u := range declared.Unitizations() {
		if u.Spec.Guard {
			all[u.Name] = centers
		}
	}
	return all
}

// TargetWarnings returns a warning about the worst target cell of a new switchover, if any has a problem.
func (s *Observer) TargetWarnings(ctx context.Context, o *v1alpha1.Switchover) []string {
	plan, _, _ := s.Machine.View().Plan(o.Spec) // the API has already refused a spec without a plan
	all := s.ExplainTargets(ctx, plan)
	if len(all) == 0 || all[0].Light == answers.Green {
		return nil
	}
	return []string{fmt.Sprintf("cell %s, service %s: %s (`pentad switchover explain %s` shows all target cells)",
		all[0].Cell, all[0].Service, all[0].Problems[0], o.Name)}
}
