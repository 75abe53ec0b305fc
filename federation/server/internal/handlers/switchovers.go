package handlers

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/controller"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/internal/targets"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/server/internal/replica"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/unitization/switchover"
)

// Switchovers explains what a switchover or a restored estate waits for.
type Switchovers struct {
	*replica.Replica
	Feeds    *feed.Set
	Targets  *targets.Watcher
	Observer interface {
		Clusters() []overview.ClusterStatus
		Evidence(v1alpha1.Lookup) []stores.Evidence
		ExplainTargets(context.Context, []v1alpha1.PlannedMove) []answers.TargetCell
		Unready(switchover string) string
		AwaitingStore(switchover string) []string
	}
	// Progress collects what every server knows about sessions.
	Progress func(context.Context) []*intentpb.SessionProgress
	// Ready returns an error while the server knows no leader.
	Ready func() error
}

// explain reports what a switchover waits for, from this server's replica and the reports that it receives.
func (s *Switchovers) explain(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	view := s.Machine.View()
	state, declared := view.Ownership(), view.Lookup()
	o := state.Switchovers[name]
	if o == nil {
		http.Error(w, fmt.Sprintf("switchover %q doesn't exist, as far as this server knows", name), http.StatusNotFound)
		return
	}
	e := answers.Explanation{Waiting: state.Waiting(name)}
	heard := map[string]*intentpb.SessionProgress{}
	for _, p := range s.Progress(r.Context()) {
		heard[p.GetSession()] = p
	}
	if o.Phase == switchover.PhasePlanned {
		e.Steps = s.rehearse(state, o, heard)
		if isDryRun(declared, name) {
			e.Waiting = "It is a dry run: it moves nothing and cannot be approved. To move, create a Switchover without spec.dryRun."
		}
	}
	e.Details = append(e.Details, relayDetails(state, o, heard)...)
	e.Details = append(e.Details, s.storeDetails(declared, state, o)...)
	s.explainKeepers(&e, declared, state, o)
	s.explainOutcome(r.Context(), &e, view, o)
	if s.Ready() != nil {
		e.Details = append(e.Details, "server "+s.Name+" knows no leader, so this answer may be outdated")
	}
	routes.Answer(w, e)
}

// relayDetails describes the relays that a switchover waits for. They must acknowledge its freeze or, before the freeze,
// be able to.
func relayDetails(
	state switchover.State, o *switchover.Switchover, heard map[string]*intentpb.SessionProgress,
) (details []string) {
	concerned := state.Concerned(o.Name)
	if o.Phase == switchover.PhaseApproved && o.Mode != switchover.Disaster {
		concerned = controller.Awaited(state, o)
	}
	for _, id := range concerned {
		session := state.Sessions[id]
		said := "no server that can be reached has heard from it"
		if p := heard[id]; p != nil {
			said = fmt.Sprintf("last heard %s ago", time.Duration(p.GetAgeMs())*time.Millisecond)
		}
		if session.Closed {
			said += "; its session is closed, and will be removed when its permits have ended"
		}
		details = append(details, fmt.Sprintf("relay %s must acknowledge the freeze: %s", session.Name, said))
	}
	return details
}

// storeDetails describes the members with webhooks that have not completed their orders, from their agents' reports.
func (s *Switchovers) storeDetails(declared v1alpha1.Lookup, state switchover.State, o *switchover.Switchover) (details []string) {
	for _, move := range o.Plan.Stores {
		store := state.Stores[move.Store]
		if store == nil || store.Order == nil || store.Order.UID != o.UID {
			continue
		}
		if object, ok := declared.Store(move.Store); ok && object.Spec.HasKeepers() {
			continue
		}
		members := store.Members
		if store.Order.Member != "" {
			members = []string{store.Order.Member}
		}
		for _, member := range members {
			if said := s.memberProblem(move.Store, member, store.Order); said != "" {
				details = append(details, fmt.Sprintf("store %s, member %s: %s", move.Store, member, said))
			}
		}
	}
	return details
}

// memberProblem returns an empty string if the member has completed its order.
func (s *Switchovers) memberProblem(store, member string, order *switchover.Order) string {
	said := s.reportOf(store, member)
	ordered := fmt.Sprintf("ordered to %s with token %d", order.Action, order.Token)
	switch {
	case said == nil:
		return ordered + "; its agent has never reported"
	case said.GetError() != "":
		return ordered + ": " + said.GetError()
	case said.GetSwitchoverUid() == order.UID && int(said.GetStep()) == order.Step:
		return ""
	}
	return ordered + "; its agent has not reported the result yet"
}

// reportOf returns the last report of the agent that drives a store's member, or nil.
func (s *Switchovers) reportOf(store, member string) *modelpb.StoreReport {
	declared := s.Machine.View().Lookup()
	for _, id := range s.Feeds.IDs() {
		cluster, source, ok := model.SplitFeedID(id)
		if !ok || source != model.ReportsSource || !controller.Drives(declared, cluster, store, member) {
			continue
		}
		log, ok := s.Feeds.Get(id)
		if !ok {
			return nil
		}
		record, ok := log.Get(model.KindStoreReport, store)
		if !ok {
			return nil
		}
		said, err := model.DecodeStoreReport(record.Key, record.Value)
		if err != nil || said.GetMember() != member {
			return nil
		}
		return said
	}
	return nil
}
